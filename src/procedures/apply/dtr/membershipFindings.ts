import {
  findUnlistedInstalledReplicas,
  mayHaveReplicaOnStoppedEngine,
} from '../../../diagnosis/dtrMembers.ts'
import { describeDtrHealthVerdict, type Verdict, ALLOWED_OPERATIONS } from '../../../diagnosis/dtrVerdict.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { FactRef } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import {
  chooseContactReplica,
  dtrClusterQuery,
  dtrReplicaQuery,
  getReplicaRunState,
  wasInstallOrJoinInterrupted,
} from '../../../products/dtr/queries.ts'
import type { DtrChanges, ObservedDtr } from './changes.ts'
import { hasId } from './context.ts'
import { convergeDtr } from './converge.ts'
import { findForbiddenSteps } from './forbiddenSteps.ts'
import { hostsWithStoppedEngine } from './selfRecovery.ts'

const path = ['dtr', 'replicas']

export function checkMembership(observed: ObservedDtr): readonly Finding[] {
  return [
    ...checkLostMajority(observed),
    ...checkUnknownMembers(observed),
    ...checkPortChangeDuringUpgrade(observed.changes),
    ...checkUnlistedMembers(observed),
    ...checkUnlistedLeftovers(observed),
    ...checkDatabaseMatchesHosts(observed),
    ...checkShrinkToOneReplica(observed),
    ...checkDatabaseNotices(observed),
  ]
}

function checkDatabaseNotices(observed: ObservedDtr): readonly Finding[] {
  const { facts } = observed
  const cluster = lookUpAnswer(dtrClusterQuery(observed, chooseContactReplica(observed, facts)), facts)
  if (cluster?.whole !== true) return []
  const help = "the registry works; check the memory and the disk of the replicas' hosts"
  return cluster.issues.map(issue =>
    createFinding('RB1149', ['dtr'], `DTR's database reports: ${issue}`, help),
  )
}

const SEE_STATUS =
  'get the replicas healthy first; `runbook status FILE --verbose` shows what is wrong with each'

function checkLostMajority({ dtr, changes, facts }: ObservedDtr): readonly Finding[] {
  if (changes.diagnosis.verdict !== 'lost') return []
  const stoppedHosts = dtr.replicas
    .filter(
      replica =>
        getReplicaRunState(replica, facts) === 'stopped' ||
        mayHaveReplicaOnStoppedEngine(facts, replica.host),
    )
    .map(({ host }) => host)
  const volumeHosts = changes.membership.withVolumesOnly.map(({ host }) => host)
  const help =
    volumeHosts.length > 0
      ? '`runbook recover dtr-majority-loss` rebuilds the registry from these volumes; remove the volumes dtr-* only if the data is not needed or you will restore a backup'
      : SEE_STATUS
  if (stoppedHosts.length > 0) {
    const message = `the registry has lost its quorum; ${stoppedHosts.join(', ')} can be started, and apply tries that first`
    return [createFinding('RB0884', path, message, help)]
  }
  const message =
    volumeHosts.length > 0
      ? `the containers of the registry are gone, and its data is still in volumes on ${volumeHosts.join(', ')}`
      : 'the registry has lost its quorum, and no reachable host has a stopped replica to start'
  return [createFinding('RB0891', path, message, help)]
}

function checkUnknownMembers(observed: ObservedDtr): readonly Finding[] {
  const { topology, dtr, changes, facts } = observed
  const { members, installed, database } = changes.membership
  const hasListedReplica = [...members, ...installed].some(({ id }) => hasId(dtr.replicas, id))
  const unlistedReplicas = findUnlistedInstalledReplicas(observed, changes.membership)
  const unlisted = unlistedReplicas.map(({ id, host }) => `${id} on ${host}`)
  const listAgain = `list ${unlistedReplicas.map(({ host }) => host).join(', ')} under dtr.replicas in the playbook`
  const findings: Finding[] = []
  if (!hasListedReplica && unlisted.length > 0) {
    const message = `DTR is already installed (${unlisted.join(', ')}), but none of the playbook's replicas belongs to it`
    const help = `if that DTR belongs to this playbook, ${listAgain}, with these ids, until the new replicas have joined. If you changed \`name:\`, restore it: replica ids are derived from the name`
    findings.push(createFinding('RB0888', path, message, help))
  }
  if (database === 'listed') return findings
  if (hasListedReplica && unlisted.length > 0) {
    const message = `DTR does not report its replicas, and ${unlisted.join(', ')} may be among them`
    const help = installed.some(({ containers, running, half }) => containers > 0 && !running && !half)
      ? '`runbook apply FILE` first starts every replica that is stopped, then plans again'
      : `${listAgain} until the registry works again, or leave out a host whose replica is obsolete with --without`
    findings.push(createFinding('RB0893', path, message, help))
  }
  const stoppedEngineHosts = hostsWithStoppedEngine(observed, facts)
  // If no host has a replica on its disk, there is nothing to report. Restoring DTR will start Docker on the stopped hosts.
  const mayExist =
    installed.length > 0 || stoppedEngineHosts.some(host => mayHaveReplicaOnStoppedEngine(facts, host))
  if (allowsRemovingMembers(topology) && stoppedEngineHosts.length > 0 && mayExist) {
    const message = `DTR does not report its replicas, and some may be on ${stoppedEngineHosts.join(', ')}, where the engine is off`
    const help = '`runbook apply FILE` first starts the engines, then plans again'
    findings.push(createFinding('RB0893', path, message, help))
  }
  return findings
}

/** Reports an error if DTR's ports would change during an unfinished upgrade. A port change needs all replicas on one version. */
function checkPortChangeDuringUpgrade({ membership, portChanges }: DtrChanges): readonly Finding[] {
  if (!membership.hasMixedVersions || portChanges.length === 0) return []
  const message = 'the playbook changes the ports of DTR replicas, but a DTR upgrade is still unfinished'
  const help = 'set the current ports in the playbook and apply to finish the upgrade, then change the ports'
  return [createFinding('RB0894', path, message, help)]
}

/** Reports the DTR replicas that are not in the playbook. They share one error, so the user gets one `absent:` entry to paste. */
function checkUnlistedMembers({ ucp, changes }: ObservedDtr): readonly Finding[] {
  const unlisted = changes.unlistedReplicas.filter(({ id }) => hasId(changes.membership.members, id))
  if (unlisted.length === 0) return []
  const nodes = unlisted
    .flatMap(({ host }) => host ?? [])
    .filter(host => ![...ucp.managers, ...ucp.workers].includes(host))
    .sort()
  const ids = unlisted.filter(({ host = '' }) => !nodes.includes(host)).map(({ id }) => `"${id}"`)
  const absent = Object.entries({ nodes, replicas: ids })
    .filter(([, names]) => names.length > 0)
    .map(([key, names]) => `${key}: [${names.join(', ')}]`)
  const places = unlisted.map(({ id, host }) => `${host ?? 'an unknown host'} (id ${id})`).sort()
  const [replicas, them] = unlisted.length === 1 ? ['a replica', 'it'] : ['replicas', 'them']
  const message = `DTR has ${replicas} on ${places.join(', ')}, but the playbook does not list ${them}`
  const help = `to remove ${them} for good, add --prune to this command, or write \`absent: {${absent.join(', ')}}\`. To keep ${them}, list ${them} under \`dtr.replicas\` with host and id`
  return [createFinding('RB0855', path, message, help)]
}

function checkUnlistedLeftovers({ dtr, changes }: ObservedDtr): readonly Finding[] {
  return changes.unlistedReplicas.flatMap(({ id, host }) => {
    if (hasId(changes.membership.members, id)) return []
    const onHost = host === undefined ? '' : ` on ${host}`
    if (dtr.replicas.some(replica => replica.host === host)) return []
    const message = `found leftovers of replica ${id}${onHost}, which is not a member of the registry`
    const help = `name it under 'absent: {replicas: ["${id}"]}' or use --prune to delete its containers and volumes`
    return [createFinding('RB0883', path, message, help)]
  })
}

function checkDatabaseMatchesHosts({ dtr, changes, facts }: ObservedDtr): readonly Finding[] {
  const { diagnosis, membership, leftoversToDestroy } = changes
  return dtr.replicas.flatMap((replica, index) => {
    const { id, host } = replica
    if (diagnosis.vanishedIds.includes(id)) {
      const message = `DTR still lists a dead replica on ${host} (${id}), whose containers and volumes are gone`
      const help = 'apply removes the dead replica from the list, then adds a new replica'
      return [createFinding('RB0856', [...path, index], message, help, host)]
    }
    if (!membership.leftovers.some(leftover => leftover.id === id && leftover.host === host)) return []
    if (hasId(leftoversToDestroy, id) || wasInstallOrJoinInterrupted(replica, facts)) return []
    const message = `${host} has a replica (${id}) that DTR does not list`
    const help = ALLOWED_OPERATIONS[diagnosis.verdict].includes('destroy')
      ? 'its data is no longer in use. To delete that replica and add a new one, run `runbook recover site-rejoin FILE`, or apply with --prune'
      : 'leave that replica as it is until most of the others are healthy. `runbook repair FILE` then replaces it'
    return [createFinding('RB0857', [...path, index], message, help, host)]
  })
}

function checkShrinkToOneReplica({ dtr, changes }: ObservedDtr): readonly Finding[] {
  const { version } = changes.membership
  const removesReplicas = changes.blockingMembers.length > 0 || changes.healthyToRemove.length > 0
  const shrinksToOne = removesReplicas && dtr.replicas.length === 1
  if (!shrinksToOne || version === undefined || compareVersions(version, '2.6.1') >= 0) return []
  const message = `DTR ${version} cannot shrink from two replicas to one`
  return [createFinding('RB0890', path, message, 'upgrade to 2.6.1 or later first, or keep three replicas')]
}

/** Reports the first planned step that is unsafe, given the health that DTR is expected to have when that step starts. */
export function checkForbiddenSteps({ topology, changes, facts }: ObservedDtr): readonly Finding[] {
  // Ignore the steps for unreachable hosts, since they will never run.
  const isAnswered = (query: FactRef): boolean => lookUpAnswer(query, facts) !== undefined
  const steps = convergeDtr({ topology, facts, after: [] }).filter(
    ({ host }) => isAnswered(engineQuery(topology, host)) || isAnswered(dtrReplicaQuery({ host })),
  )
  return findForbiddenSteps(steps, changes, facts)
    .slice(0, 1)
    .map(({ step, operation, verdict: forecast }) => {
      // If DTR is out of service right now, report that state, not the state predicted for later in the plan.
      const { verdict: current } = changes.diagnosis
      const reported = ['lost', 'unknown', 'unwell', 'no-login'].includes(current) ? current : forecast
      // If we found no DTR but could not query some hosts, DTR may still be installed there, so its state is unknown.
      const verdict =
        reported === 'none' && changes.membership.unreadableHosts.length > 0 ? 'unknown' : reported
      const finding = createFinding(
        'RB0885',
        ['dtr'],
        `${step.id} (${operation}) is not allowed while the registry is ${describeDtrHealthVerdict(verdict)}`,
        suggestFixForRegistryState(verdict, changes),
      )
      return { ...finding, step: step.id }
    })
}

function suggestFixForRegistryState(verdict: Verdict, { membership, unlistedReplicas }: DtrChanges): string {
  const stopped = membership.installed.filter(
    replica => replica.containers > 0 && !replica.running && !replica.half,
  )
  if (stopped.length > 0 && ['lost', 'unknown', 'unwell'].includes(verdict))
    return `containers are stopped on ${stopped.map(({ host }) => host).join(', ')}: \`runbook apply FILE\` first starts them, then plans again`
  const unhealthyMember = membership.members.find(
    member => member.state !== 'healthy' && hasId(unlistedReplicas, member.id),
  )
  return unhealthyMember
    ? `member ${unhealthyMember.id} is unhealthy and no longer in the playbook: list it under 'absent: {replicas: ["${unhealthyMember.id}"]}' or use --prune`
    : SEE_STATUS
}

export function allowsRemovingMembers({ prune, absent }: Topology): boolean {
  return prune === true || absent !== undefined
}
