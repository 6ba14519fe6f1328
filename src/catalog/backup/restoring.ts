import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askSwarm } from '../docker/swarmFacts.ts'
import { observeMembership } from '../dtr/members.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import { diagnoseRegistry } from '../dtr/verdict.ts'
import { products } from '../index.ts'
import type { Context, Play, Product } from '../product.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { listImageRestoreQueries, checkRegistryRestore, withImageRestore } from './plays/openImages.ts'
import { restoreFindings } from './restoreFindings.ts'
import {
  type RestoreSource,
  buildAttachNfsExportSteps,
  buildRestoreDtrStep,
  buildRestoreImageSteps,
  buildRestoreSwarmStep,
  buildRestoreUcpStep,
  buildSnapshotPendingCheck,
} from './plays/restore.ts'
import { askUcpNode } from '../ucp/facts.ts'

/** Returns the products of `apply`, with the install steps of swarm, UCP and DTR replaced by restore steps. */
export function productsForRestore(source: RestoreSource): readonly Product[] {
  return products.map(product => {
    if (product.name === 'ucp' || product.name === 'swarm')
      return {
        ...product,
        plays: {
          ...product.plays,
          converge: replaceSteps(source, product.plays.converge, replaceClusterInstall),
        },
        findings: (topology, facts) =>
          product.findings(putBackupHostsFirst(topology, source), facts).filter(
            finding =>
              // The pod address range is restored from the backup, regardless of the playbook.
              finding.code !== 'RB0829' &&
              !(
                finding.code === 'RB0840' &&
                finding.host !== undefined &&
                isWaitingForOldManager(finding.host, source, facts)
              ),
          ),
      }
    if (product.name === 'dtr')
      return {
        ...product,
        plays: {
          ...product.plays,
          converge: replaceSteps(source, product.plays.converge, replaceDtrInstall),
        },
        // Until UCP is restored, a surviving DTR refuses logins or appears to have lost its majority.
        findings: (topology, facts) =>
          product
            .findings(topology, facts)
            .filter(({ code }) => code !== 'RB0806')
            .filter(
              finding =>
                !['RB0854', 'RB0891'].includes(finding.code) ||
                lookUpAnswer(askUcpNode(source.set.swarm.host), facts) !== null,
            ),
      }
    if (product.name === 'registry' && source.set.registry)
      return { ...product, plays: { converge: withImageRestore(source, product.plays.converge) } }
    if (product.name === 'acceptance')
      return {
        ...product,
        plays: { ...product.plays, converge: allowRestoreToSatisfyGoals(source, product.plays.converge) },
      }
    if (product.name !== 'backup') return product
    return {
      ...product,
      wanted: () => true,
      asks: topology => [
        ...restoreFindings.asks(topology),
        ...listImageRestoreQueries(topology, source),
        ...(source.set.dtr && topology.hosts[source.set.dtr.host]
          ? [buildSnapshotPendingCheck(source.set.dtr.host, source)]
          : []),
      ],
      findings: (topology, facts) => [
        ...(includesSwarm(source) ? restoreFindings.findings(topology, source.set, facts) : []),
        ...checkRegistryRestore(topology, facts, source),
        ...warnOfSkippedSnapshot(topology, facts, source),
      ],
    }
  })
}

function includesSwarm({ set }: RestoreSource): boolean {
  return set.parts.includes('swarm')
}

/** True if restoring the snapshot would delete newer images: DTR runs, and this is not a resumed restore. */
function mustKeepCurrentImages(topology: Topology, facts: Facts, source: RestoreSource): boolean {
  const dtrTopology = asDtrTopology(topology)
  const { dtr, images } = source.set
  if (
    !dtrTopology ||
    !dtr ||
    images?.kind !== 'snapshot' ||
    checkHolds(buildSnapshotPendingCheck(dtr.host, source), facts)
  )
    return false
  return ['healthy', 'degraded', 'unwell', 'ghost'].includes(
    diagnoseRegistry(observeMembership(dtrTopology, facts)).verdict,
  )
}

function warnOfSkippedSnapshot(topology: Topology, facts: Facts, source: RestoreSource): readonly Finding[] {
  const { images, set } = source.set
  if (images?.kind !== 'snapshot' || !mustKeepCurrentImages(topology, facts, source)) return []
  return [
    restoreFindings.find(
      'RB0535',
      ['dtr'],
      `the registry still exists, so its images are kept and snapshot ${set} is not restored`,
      `restoring the snapshot would delete the images pushed since; to do it anyway, run on ${images.host}: ${images.restore.map(word => word.replaceAll('{set}', set)).join(' ')}`,
    ),
  ]
}

/** True for a surviving worker that still contacts the old manager address and will rejoin automatically. */
function isWaitingForOldManager(host: HostName, { set }: RestoreSource, facts: Facts): boolean {
  const membership = lookUpAnswer(askSwarm(host), facts)
  return (
    membership?.worker === true &&
    membership.managers.some(manager => manager.startsWith(`${set.swarm.address}:`))
  )
}

/** Matches the kinds of steps whose settings a backup also restores. */
const RESTORED_SETTING_KINDS =
  /^(ucp\.(license|scheduling|config|sans)|swarm\.(node|autolock)|dtr\.(storage|reconfigure|settings|certificate))/

/** Marks each step as possibly unnecessary after a restore, since the backup may already contain the test image. */
function allowRestoreToSatisfyGoals(source: RestoreSource, play: Play): Play {
  return context =>
    play(context).map(step => ({
      ...step,
      mayFollow: { checks: step.goal, hosts: [source.set.swarm.host] },
    }))
}

type StepReplacer = (context: Context, source: RestoreSource, step: Step) => readonly Step[] | undefined

/** Replaces some steps of a play. Dependencies on a replaced step move to the last of its replacements. */
function replaceSteps(source: RestoreSource, play: Play, replace: StepReplacer): Play {
  return given => {
    const context = { ...given, topology: putBackupHostsFirst(given.topology, source) }
    const replacementIds = new Map<StepId, StepId>()
    const steps = play(context).flatMap(step => {
      const replacements = replace(context, source, step)
      const last = replacements?.at(-1)
      if (replacements === undefined || last === undefined) return [step]
      replacementIds.set(step.id, last.id)
      return replacements
    })
    const restored = [...replacementIds.values()]
    return steps.map(step => ({
      ...step,
      needs: step.needs.map(id => replacementIds.get(id) ?? id),
      // The restore may already bring back these settings.
      ...(restored.length > 0 &&
        !restored.includes(step.id) &&
        RESTORED_SETTING_KINDS.test(step.kind) && {
          mayFollow: { checks: step.goal, hosts: [source.set.swarm.host, step.host] },
        }),
    }))
  }
}

const replaceClusterInstall: StepReplacer = ({ topology, facts }, source, step) => {
  const { ucp } = topology
  if ((step.kind !== 'ucp.install' && step.kind !== 'swarm.init') || !includesSwarm(source)) return undefined
  const outlived = (getClusterSpec(topology)?.workers ?? []).filter(host =>
    isWaitingForOldManager(host, source, facts),
  )
  const swarm = buildRestoreSwarmStep(topology, source, step.needs, outlived)
  return [swarm, ...(ucp ? [buildRestoreUcpStep(topology, ucp, source, [swarm.id], outlived)] : [])]
}

const replaceDtrInstall: StepReplacer = (context, source, step) => {
  if (step.kind !== 'dtr.install' || source.set.dtr === undefined) return undefined
  const restored = buildRestoreDtrStep(context, source, step)
  const replica = context.topology.dtr?.replicas.find(spec => spec.host === step.host)
  const mounted = buildAttachNfsExportSteps(context, restored)
  const needs = [(mounted.at(-1) ?? restored).id]
  const images =
    replica && !mustKeepCurrentImages(context.topology, context.facts, source)
      ? buildRestoreImageSteps(context.topology, source, replica, needs)
      : []
  return [restored, ...mounted, ...images]
}

/** Moves the backed-up manager and replica to the front of their lists, because the other hosts join the first one. */
export function putBackupHostsFirst(topology: Topology, { set }: RestoreSource): Topology {
  const { ucp, swarm, dtr } = topology
  const isBackupHost = (host: string): boolean => host === set.swarm.host
  const backupHostFirst = (managers: readonly HostName[]): readonly HostName[] => [
    ...managers.filter(isBackupHost),
    ...managers.filter(host => !isBackupHost(host)),
  ]
  return {
    ...topology,
    ...(ucp && { ucp: { ...ucp, managers: backupHostFirst(ucp.managers) } }),
    ...(swarm && { swarm: { ...swarm, managers: backupHostFirst(swarm.managers) } }),
    ...(dtr && {
      dtr: {
        ...dtr,
        replicas: [
          ...dtr.replicas.filter(replica => replica.id === set.dtr?.replicaId),
          ...dtr.replicas.filter(replica => replica.id !== set.dtr?.replicaId),
        ],
      },
    }),
  }
}
