import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Product } from '../../compile/product.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { findAgreedRecord, listRecordHosts, listRecordQueries } from '../../diagnosis/record.ts'
import { tolerateReturnedMembers } from '../../diagnosis/returnedMember.ts'
import type { PinnedHostKeys } from '../../hosts/login/pins.ts'
import type { Unreachable } from '../../hosts/session.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { withErrorsForWhatIsNew } from '../../procedures/apply/refuseIfNew.ts'
import { listLostHostsRemovedBySteps } from '../../procedures/removals.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import { buildSilentServerGuard } from '../../products/storage/target.ts'
import { UnresolvedReferenceError } from '../../run/bind.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { openSessions, type Sessions, type Runtime } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { prefixWithHost } from '../../views/layout.ts'
import { groupBy } from '../../views/lists.ts'
import { hasErrors } from '../../views/findings.ts'
import { describeRefusal, type RefusedPlan } from '../../views/refusal.ts'
import { checkRecord, getRecordOfLastApplyByHost } from './checkRecord.ts'
import { connectRuntime, indexFactDefinitions, type RuntimeOptions } from './connect.ts'
import { excludeHosts } from './excludeHosts.ts'
import { checkWipedVolumeHostsAboutToJoin } from './emptyVolumeHosts.ts'
import { warnOfVolumesOnRemovedNodes } from './givenUpVolumes.ts'
import { warnOfReplacedMembers } from './replacedMembers.ts'
import { type Connection, URGENT_TCP_SECONDS, disposable } from './hostSessions.ts'
import { readKnownImageLoss } from './knownLoss.ts'
import { findLeavingMachines, withLeavingMachines } from './leavingHosts.ts'
import { addLostDataItems } from './lostDataItems.ts'
import type { ValidPlaybook } from './load.ts'
import { addPlaybookFindings } from './playbookFindings.ts'
import { addSafetyFindings } from './quorumGuard.ts'
import { addLostDataFinding } from './restorable.ts'
import { reportSlowHostsDuring } from './slowHosts.ts'
import { addUnfetchedSets } from './unfetchedSets.ts'
import { planForEmptyHosts, type Observation, observeHosts } from './observation.ts'
import { checkQueriesAnswered } from '../../diagnosis/unanswered.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findMachinesStillServing } from './formerMachines.ts'
import type { BlockedCommand } from '../../findings/doc.ts'
import { tolerateRisk, withRisksThatBlock } from '../../findings/finding.ts'

export interface HostsRead extends AsyncDisposable {
  /**
   * The playbook that the plan was made from. Its `topology` also lists cluster members that are still running although their
   * machines were removed from the playbook.
   */
  readonly plannedFrom: ValidPlaybook
  readonly runtime: Runtime
  readonly sessions: Sessions
  readonly observation: Observation
  /** The SSH host keys that the hosts presented, if the transport exposes them. */
  readonly hostKeys: PinnedHostKeys
}

/** The command that a plan is made for. 'start' is the preliminary plan with which `runbook apply` starts a stopped cluster. */
export type Purpose =
  | 'apply'
  | 'converge'
  | 'start'
  | 'recover'
  | 'restore'
  | 'backup'
  | 'fetch'
  | 'collect'
  | 'reset'
  | 'migrate'

/** Kinds of plans that would succeed on hosts whose data was wiped. Without an extra check, nobody would notice the data loss. */
const MAY_HIDE_LOSS: readonly Purpose[] = ['apply', 'converge', 'recover', 'collect', 'backup']

/**
 * The operations that each kind of plan may perform. A risk that these operations cause blocks the plan.
 * Other risks are just warnings for commands that maintain a running cluster.
 * `recover` lists every kind of recovery, because each recovery procedure has already dropped the errors that do not concern it.
 */
const WORK_OF_PURPOSE: { readonly [purpose in Purpose]?: readonly BlockedCommand[] } = {
  converge: ['recover', 'rebuild'],
  recover: ['recover', 'rebuild', 'joinManager', 'repairDtr', 'repairStorage'],
  restore: ['restore'],
  reset: ['reset'],
  migrate: ['migrate'],
}

export interface ReadOptions {
  readonly memory?: Runtime['memory']
  /** Default: 'apply'. */
  readonly purpose?: Purpose
  readonly pins?: PinnedHostKeys | undefined
  /** Extra data to scan for secret references. Those secrets are loaded along with the plan's secrets. */
  readonly alsoNeeded?: unknown
  /** Extra queries to send with the plan's first batch of queries. Their answers are in `observation.firstRound`. */
  readonly prefetch?: readonly FactRef[]
  readonly excludedHostsHelp?: Observation['excludedHostsHelp']
  /**
   * True to use a short connect timeout, so that a dead host causes little delay. A timeout that the playbook sets still applies.
   */
  readonly isUrgent?: boolean
}

/**
 * Connects to the hosts, reads their state and compiles the plan. Changes nothing.
 * @param access 'look' opens read-only sessions; 'change' also loads the secrets that the run will need
 */
export async function readHosts(
  playbook: ValidPlaybook,
  products: readonly Product[],
  access: 'look' | 'change',
  io: Io,
  options: ReadOptions = {},
): Promise<HostsRead> {
  const { purpose = 'apply', pins, alsoNeeded, prefetch = [], excludedHostsHelp, isUrgent, memory } = options
  const { topology, folder, spareManagers = [] } = playbook
  const hosts = { ...topology.hosts, ...topology.leaving }
  const offlineObservation = excludeHosts(
    { ...planForEmptyHosts(topology, playbook.digest, products), findings: [] },
    playbook.without,
  )
  const definitions = indexFactDefinitions(products)
  const queries = offlineObservation.refs.map(ref => definitions.get(ref.fact)?.probe(ref.args))
  const steps = access === 'change' ? offlineObservation.plan.steps : []
  const secretReferences = listSecretReferences([hosts, offlineObservation.refs, queries, steps, alsoNeeded])
  // The swarm's unlock key is read lazily, since we can't tell whether a step needs it until the hosts have been queried.
  const unlockKey = access === 'change' && getClusterSpec(topology)?.unlockKey
  const secretsReadOnDemand = unlockKey ? [unlockKey.secret] : []
  const secret = await fetchAndMaskSecrets(secretReferences, { env: io.env, folder }, secretsReadOnDemand)
  const isHurried = isUrgent && !playbook.hasOwnConnectTimeout
  const ssh = {
    ...topology.ssh,
    ...(pins !== undefined && { pins }),
    ...(isHurried && { tcpTimeoutSeconds: URGENT_TCP_SECONDS, silentAddresses: memory?.silentAddresses }),
  }
  const probeGuard = isUrgent ? buildSilentServerGuard(topology) : ''
  const runtimeOptions = { hosts, ssh, folder, products, secret, may: access, io, probeGuard, memory }
  const manager = await findManagerWithLeader(spareManagers, runtimeOptions)
  const without = [...new Set([...playbook.without, ...spareManagers])]
    .filter(host => host !== manager)
    .sort()
  const runtime = connectRuntime({ ...runtimeOptions, without })
  const sessions = openSessions(hosts, runtime.connect)
  // Start connecting now, while the plan is still being compiled.
  const queriedHosts = new Set(offlineObservation.refs.map(ref => ref.host))
  for (const host of queriedHosts) if (!without.includes(host)) sessions.to(host).catch(() => undefined)
  const recordHosts = listRecordHosts(topology).filter(host => queriedHosts.has(host) || host === manager)
  const firstQueries = [...prefetch, ...listRecordQueries(topology.name, recordHosts)]
  const observe = (current: Topology) =>
    reportSlowHostsDuring(sessions, io.err, watched =>
      observeHosts(current, playbook.digest, products, runtime, watched, { without, prefetch: firstQueries }),
    ).catch(async (error: unknown) => {
      if (!(error instanceof UnresolvedReferenceError)) throw error
      await sessions.closeAll()
      throw error.cause
    })
  const first = await observe(topology)
  const mayReachLeavingHosts = purpose === 'apply' && !isUrgent && !topology.leaving && !topology.only
  const leaving = mayReachLeavingHosts ? await findLeavingMachines(playbook, first, io) : []
  if (leaving.length > 0) {
    await sessions.closeAll()
    const withLeaving = { ...playbook, topology: withLeavingMachines(topology, leaving) }
    return readHosts(withLeaving, products, access, io, options)
  }
  const stillServing = topology.stillServing
    ? []
    : await findMachinesStillServing(playbook, first, io, memory)
  const planned =
    stillServing.length > 0 ? { ...playbook, topology: { ...topology, stillServing } } : playbook
  const observation = planned === playbook ? first : await observe(planned.topology)
  const connection = { runtime, sessions }
  const guarded = await guardPlan(
    { ...observation, excludedHostsHelp },
    { ...planned, without },
    purpose,
    connection,
    io,
    access === 'change' ? secret : undefined,
  )
  const warnOfUnreadKey = (host: string): void => {
    if (ssh.transport === 'openssh')
      io.err(`warning: ssh did not name the host key of ${host}, so plans and runs cannot record it\n`)
  }
  return {
    ...disposable(connection),
    plannedFrom: planned,
    observation: guarded,
    hostKeys: await collectHostKeys(observation, sessions, warnOfUnreadKey),
  }
}

/** Tries the managers one by one until one sees a leader, so that the run neither waits for the others nor locks them. */
async function findManagerWithLeader(managers: readonly HostName[], options: RuntimeOptions) {
  for (const host of managers) {
    const runtime = connectRuntime({ ...options, may: 'look' })
    await using connection = disposable({ sessions: openSessions(options.hosts, runtime.connect) })
    const ask = (watched: Sessions) => readFactsFromHosts([swarmQuery(host)], runtime, watched)
    const { facts } = await reportSlowHostsDuring(connection.sessions, options.io.err, ask)
    if (diagnoseHost(facts, host).seesLeader) return host
  }
  return undefined
}

/**
 * Removes the steps of excluded hosts from a plan. Then runs the safety checks that need the whole plan, such as for lost quorum
 * or lost data, and adds their errors and warnings.
 */
export async function guardPlan(
  observation: Observation,
  playbook: ValidPlaybook,
  purpose: Purpose,
  hosts: Connection,
  io: Io,
  secret?: (reference: string) => string,
): Promise<Observation> {
  const unanswered = [...(observation.unanswered ?? [])]
  const connection = { ...hosts, unanswered }
  const isApplyOrConverge = purpose === 'apply' || purpose === 'converge'
  const { topology, without } = playbook
  const givenUp =
    purpose === 'recover'
      ? listLostHostsRemovedBySteps(observation.plan.steps, without, topology, observation.facts)
      : []
  const safe = addSafetyFindings({ ...observation, givenUp }, without, topology, isApplyOrConverge)
  const skipped = [...without, ...observation.unreachable.keys()]
  const hasAllProducts = topology.only?.products === undefined
  // Check for lost registry images. A migration skips this, because it mixes two playbooks.
  // A plan that just starts the cluster skips it too, and leaves the check to the next plan.
  const knownLoss =
    purpose === 'migrate' || purpose === 'start' || !hasAllProducts
      ? undefined
      : await readKnownImageLoss(topology, observation.facts, skipped, connection)
  // Without a stored copy of the last applied playbook, a repair has to apply the current playbook, including any edits.
  // It therefore gets the same strict checks as `runbook apply`.
  const recordCopies = getRecordOfLastApplyByHost(playbook, observation)
  const lacksRecord = recordCopies.size > 0 && !findAgreedRecord(recordCopies)
  const record = observation.record ?? findAgreedRecord(recordCopies)
  const mayCarryOutEdits = purpose === 'apply' || (purpose === 'converge' && lacksRecord)
  const ruled = addPlaybookFindings(safe, playbook, secret)
  const guarded = {
    ...ruled,
    ...(mayCarryOutEdits && { findings: withErrorsForWhatIsNew(ruled.findings, topology, ruled.facts) }),
    ...(knownLoss && { knownLoss }),
  }
  const withLoss =
    hasAllProducts && MAY_HIDE_LOSS.includes(purpose)
      ? await addLostDataFinding(playbook, guarded, connection, io)
      : guarded
  const checked =
    hasAllProducts && isApplyOrConverge
      ? await addLostDataItems(playbook, withLoss, connection, io).then(withItems =>
          addUnfetchedSets(playbook, withItems, connection, io),
        )
      : withLoss
  const givenUpVolumes =
    isApplyOrConverge || purpose === 'recover'
      ? await warnOfVolumesOnRemovedNodes(playbook, checked, purpose === 'recover', connection)
      : []
  const emptyVolumeHosts =
    purpose === 'recover' ? await checkWipedVolumeHostsAboutToJoin(playbook, checked, connection, io) : []
  // Insert the playbook's path into the commands that the help texts suggest, so that they can be copied and run.
  const findings = [
    ...checkQueriesAnswered(topology, checked, unanswered),
    ...givenUpVolumes,
    ...(purpose === 'recover' ? warnOfReplacedMembers(playbook, observation) : []),
    ...tolerateReturnedMembers(checked.findings, { topology, facts: checked.facts }, record, io.clock.now()),
    ...emptyVolumeHosts,
    ...checkRecord(playbook, observation, purpose === 'apply'),
  ].map(finding =>
    finding.help === undefined
      ? finding
      : { ...finding, help: insertPlaybookPath(finding.help, playbook.file) },
  )
  const rated = topology.toleratesRisks
    ? withRisksThatBlock(WORK_OF_PURPOSE[purpose] ?? [], findings.map(tolerateRisk))
    : findings
  return { ...checked, findings: rated, unanswered, record }
}

async function collectHostKeys(
  { refs, unreachable }: Observation,
  sessions: Sessions,
  onUnreadKey: (host: string) => void,
): Promise<PinnedHostKeys> {
  const queriedHosts = [...new Set(refs.map(ref => ref.host))].filter(host => !unreachable.has(host)).sort()
  const entries = await Promise.all(
    queriedHosts.map(async host => {
      const session = await sessions.to(host).catch(() => undefined)
      const key = await session?.hostKey?.().catch(() => undefined)
      if (key === undefined && session?.hostKey) onUnreadKey(host)
      return [host, key] as const
    }),
  )
  const knownEntries = entries.filter((entry): entry is [string, string] => entry[1] !== undefined)
  return Object.fromEntries(knownEntries)
}

/** Throws if a required host is unreachable. The error lists those hosts and may suggest excluding them with `--without`. */
export function requireReachable(
  observation: Pick<Observation, 'unreachable'>,
  tolerated: readonly string[] = [],
  playbook?: Pick<ValidPlaybook, 'topology' | 'without'>,
  fallbackHelp = '',
): void {
  const errors = [...observation.unreachable.values()].filter(({ host }) => !tolerated.includes(host))
  const only = playbook?.topology.only
  const hasEnough =
    only?.products && only.hosts.some(host => !observation.unreachable.has(host) && !tolerated.includes(host))
  if (errors.length === 0 || hasEnough) return
  const failures = [...observation.unreachable].filter(([, error]) => errors.includes(error))
  const excluded = [...(playbook?.without ?? []), ...errors.map(error => error.host)]
  const hasHostsLeft =
    playbook !== undefined && Object.keys(playbook.topology.hosts).some(host => !excluded.includes(host))
  // When suggesting a `--without` flag, leave out the hosts that the `--only` flag already excludes.
  const suggested =
    only === undefined
      ? excluded
      : excluded.filter(host => only.hosts.includes(host) || errors.some(error => error.host === host))
  const subject = errors.length === 1 ? 'a host is' : `${errors.length} hosts are`
  const pronoun = suggested.length === 1 ? 'it' : 'them'
  const withoutHelp = `; --without ${suggested.join(',')} leaves out the steps that need ${pronoun}`
  throw new CommandError(
    'unreachable',
    `${subject} unreachable\n${formatConnectionFailures(failures)}`,
    `nothing was changed${hasHostsLeft ? withoutHelp : fallbackHelp}`,
  )
}

/** Groups identical errors, such as those of all hosts behind one failing jump host. */
function formatConnectionFailures(failures: readonly (readonly [string, Unreachable])[]): string {
  const lines: string[] = []
  for (const group of groupBy(failures, ([, error]) => `${error.message}\n${error.help}`)) {
    const [, error] = group[0]
    const hosts = group.map(([host]) => host)
    lines.push(`  ${prefixWithHost(error.host, sanitizeOutput(error.message))}`)
    if (hosts.length > 1) lines.push(`    the same applies to ${hosts.join(', ')}`)
    lines.push(`    = help: ${sanitizeOutput(error.help)}`)
  }
  return lines.join('\n')
}

/** Throws if any finding is an error. */
export function requireNoErrorFindings({ findings }: Pick<Observation, 'findings'>): void {
  requireNoErrors({ findings: findings.map(finding => ({ finding })) })
}

/** Throws if a plan has errors. The exception lists them all, because they were not printed with the plan. */
export function requireNoErrors(report: RefusedPlan): void {
  if (hasErrors(report)) throw new CommandError('refused', ...describeRefusal(report))
}
