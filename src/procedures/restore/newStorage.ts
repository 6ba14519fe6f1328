// Handles a restore after a registry has lost its storage and the playbook names a new storage.
// The images are restored into the new storage, nothing else is changed, and unreachable hosts are skipped.
import { type Product, withPlanner, type Context } from '../../compile/product.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { findLostStorage } from '../../diagnosis/lostStorage.ts'
import { findHostsWithStorageMarker } from '../../diagnosis/registry.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { stepDefaults } from '../../os/steps.ts'
import { chainSteps, filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { type Facts, lookUpAnswer, factKey } from '../../plan/fact.ts'
import { listSilentHosts } from './silentHosts.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { createSwitchContext, planLeavingLostStorage } from '../apply/dtr/leaveLostStorage.ts'
import { checkSwitchKeepsTags } from '../apply/dtr/storageFindings.ts'
import { convergeRegistry } from '../apply/registry/converge.ts'
import { buildFillNewStorageStep } from './dtrImages.ts'
import { listFormerStorageIsEmptyChecks, withImageRestoreStep, checkFormerStorage } from './openImages.ts'
import type { RestoreSource } from './steps.ts'
import { nameStorage, isOfSwarm } from '../../products/backupSets/backupSet.ts'
import { storedImagesQuery } from '../../products/backupSets/facts.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { sharedMountQuery } from '../../products/registry/mount.ts'
import { runningQuery } from '../../products/registry/running.ts'
import { registryScriptOp, detachScript } from '../../products/registry/scripts.ts'
import { isRemoval } from '../../products/stepEffects.ts'
import { replicaHosts } from '../../products/storage/target.ts'
import { planBalancedLogins } from '../apply/dtr/balanceLogins.ts'
import { withoutStorageGuard } from '../../products/registry/newMembers.ts'
import { willChangeCertificate } from '../apply/dtr/weakPoint.ts'

function isRestoreIntoNewStorage(topology: Topology, facts: Facts, { set }: RestoreSource): boolean {
  const { dtr, registry, storage } = topology
  if (!(dtr ? set.dtr : set.registry)) return false
  if (findLostStorage(topology, facts)) return true
  if (!registry || isOfSwarm(set) || set.images?.kind !== 'copy') return false
  // Take the old storage from the backup. The registry hosts no longer report it after a reboot or an interrupted restore.
  const members = registry.hosts.flatMap(
    host => lookUpAnswer(registryMemberQuery(registry, host), facts) ?? [],
  )
  const areAllStopped = members.length > 0 && members.every(({ code }) => code === 0)
  return (
    areAllStopped &&
    set.registry?.storage !== nameStorage(storage) &&
    listSilentHosts(topology, facts).length > 0
  )
}

/**
 * Adapts a plugin for a restore into a new storage, after the registry has lost its old storage.
 * The plugin then plans only the steps that the switch needs. Other restores are not affected.
 */
export function withRestoreIntoNewStorage(product: Product, source: RestoreSource): Product {
  const isDue = (topology: Topology, facts: Facts) => isRestoreIntoNewStorage(topology, facts, source)
  const { name, place, planners } = product
  return {
    ...withPlanner(product, context => {
      const { topology, facts } = context
      if (!isDue(topology, facts)) return planners.converge(context)
      const isLeftToApply = name === 'dtrLogins' && !canBalanceLogins(topology, facts)
      return isLeftToApply
        ? []
        : planShare(product, { ...context, topology: withSurvivorsOnly(topology, facts) }, source)
    }),
    quorums: (topology, facts) =>
      product.quorums(isDue(topology, facts) ? withoutSilentHosts(topology, facts) : topology, facts),
    findings(topology, facts) {
      if (!isDue(topology, facts)) return product.findings(topology, facts)
      if (name !== 'storage') return []
      const remaining = withSurvivorsOnly(topology, facts)
      return [
        ...product.findings(remaining, facts),
        ...checkNewStorage(remaining, facts, source),
        ...checkDtrCanSwitch(remaining, facts),
      ]
    },
    ...(place && {
      place: (context, builtIn) =>
        isDue(context.topology, context.facts)
          ? builtIn.flatMap(({ steps }) => steps)
          : place(context, builtIn),
    }),
  }
}

function planShare({ name, planners }: Product, context: Context, source: RestoreSource): readonly Step[] {
  if (name === 'dtr') return planDtrSwitch(context, source)
  if (name === 'registry') return planRegistrySwitch(context, source)
  if (name === 'storage') {
    const proofs = planners.converge(context)
    return [
      ...proofs,
      ...planRegistryLeaves({ ...context, after: [...context.after, ...proofs.map(({ id }) => id)] }, source),
    ]
  }
  if (name === 'dtrLogins') return planBalancedLogins(context)
  if (name !== 'docker') return []
  const startsMember = ({ kind, host }: Step) =>
    kind === 'docker.start' && replicaHosts(context.topology).includes(host)
  return filterStepsKeepingDependencies(planners.converge(context), startsMember)
}

/**
 * True if this plan can send DTR's logins through the load balancer again.
 * The storage switch points them at a single UCP manager.
 */
function canBalanceLogins(topology: Topology, facts: Facts): boolean {
  const dtrTopology = asDtrTopology(topology)
  return (
    !!dtrTopology &&
    !willChangeCertificate(dtrTopology, facts) &&
    listSilentHosts(topology, facts).length === 0
  )
}

const withoutSilentHosts = (topology: Topology, facts: Facts) =>
  withoutLostHosts(topology, listSilentHosts(topology, facts))

/**
 * Returns a copy of the playbook without the hosts that are unreachable or have lost their registry.
 * A later plan of the repair sets up the missing registries.
 */
function withSurvivorsOnly(topology: Topology, facts: Facts): Topology {
  const answering = withoutSilentHosts(topology, facts)
  const dtrTopology = asDtrTopology(answering)
  if (dtrTopology) return { ...answering, dtr: createSwitchContext(dtrTopology, facts).dtr }
  const { registry } = answering
  if (!registry) return answering
  const hosts = registry.hosts.filter(
    host => lookUpAnswer(registryMemberQuery(registry, host), facts) !== null,
  )
  return { ...answering, registry: { ...registry, hosts } }
}

const canFill = ({ storage }: Topology, { set }: RestoreSource): boolean =>
  set.images?.kind === 'copy' && getStorageFolder(storage) !== undefined

function planDtrSwitch({ topology, facts, after }: Context, source: RestoreSource): readonly Step[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const context = createSwitchContext(dtrTopology, facts)
  const fill = canFill(topology, source)
    ? [buildFillNewStorageStep(topology, source, context.contactReplica)]
    : []
  return chainSteps(after, [...fill, ...planLeavingLostStorage(context)])
}

function checkDtrCanSwitch(topology: Topology, facts: Facts): readonly Finding[] {
  const dtrTopology = asDtrTopology(topology)
  const context = dtrTopology && createSwitchContext(dtrTopology, facts)
  return context ? checkSwitchKeepsTags(context, context.contactReplica.host) : []
}

/**
 * Stops the registry and unmounts the old storage on all hosts, before any host switches.
 * The old mount would block every later check, and the old storage server could come back in the middle of the restore.
 */
function planRegistryLeaves({ topology, after }: Context, source: RestoreSource): readonly Step[] {
  return (topology.registry?.hosts ?? []).map((host): Step => ({
    ...stepDefaults,
    id: `storage.leave@${host}`,
    kind: 'storage.leave',
    title: `Stop the registry on ${host}, and unmount its old storage`,
    section: 'Registry',
    host,
    needs: after,
    requires: listFormerStorageIsEmptyChecks(topology, source),
    run: [registryScriptOp(detachScript, 'unmount', [], { timeoutSeconds: 150 })],
    goal: [],
    // Tell the planner that this step unmounts the old storage, so that images restored into it no longer count.
    afterwards: [sharedMountQuery(host), storedImagesQuery(topology, source.set.set, host) ?? []]
      .flat()
      .map(query => ({ ...query, is: null })),
    withinSeconds: 10,
    risk: 'interrupts',
    takes: { p50Seconds: 2, p90Seconds: 90 },
  }))
}

function planRegistrySwitch({ topology, facts, after }: Context, source: RestoreSource): readonly Step[] {
  const { registry } = topology
  if (!registry) return []
  const factsAfterLeaving = new Map(facts)
  for (const host of registry.hosts) {
    const member = registryMemberQuery(registry, host)
    factsAfterLeaving.set(factKey(member), { ...lookUpAnswer(member, facts), serves: false, code: 0 })
    const gone = [
      runningQuery(registry, host),
      sharedMountQuery(host),
      storedImagesQuery(topology, source.set.set, host),
    ]
    for (const query of gone) if (query) factsAfterLeaving.set(factKey(query), null)
  }
  const plan = canFill(topology, source) ? withImageRestoreStep(source, convergeRegistry) : convergeRegistry
  const steps = plan({
    topology: withoutStorageGuard(topology),
    facts: factsAfterLeaving,
    after,
  })
  return filterStepsKeepingDependencies(steps, step => !isRemoval(step))
}

/** Refuses to switch the registry to a new storage that neither has the images nor can get them from the backup. */
function checkNewStorage(topology: Topology, facts: Facts, source: RestoreSource): readonly Finding[] {
  const { set } = source
  if (!isBackupOf(topology, set, 'name')) {
    const message = `backup ${set.set} was made of the cluster ${set.cluster}, but the playbook is for ${topology.name}`
    return [createFinding('RB0531', ['name'], message, 'use the playbook of the cluster that was backed up')]
  }
  const hasMarkers = (findHostsWithStorageMarker(topology, facts) ?? []).length > 0
  if (canFill(topology, source) || hasMarkers) return checkFormerStorage(topology, facts, source)
  const code = topology.dtr ? 'RB0858' : 'RB1057'
  const message = `backup ${set.set} cannot restore images into ${nameStorage(topology.storage)}, and no test file there shows that it is a copy of the old storage`
  const origin = set.images?.kind === 'elsewhere' ? set.images.where : 'a replica or snapshot'
  const help =
    set.images?.kind === 'copy'
      ? 'name a folder or an NFS export as the storage, and move the images from there after the repair'
      : `fill the storage from ${origin}, including the top-level files .runbook-*. If it has the images but not those files, accept ${code}`
  return [createFinding(code, ['storage'], message, help)]
}
