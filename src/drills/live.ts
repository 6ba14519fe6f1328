import { type ExitName, CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { parseDurationFlag } from '../adapters/terminal/seconds.ts'
import { getClusterSpec } from '../compile/clusterSpec.ts'
import { compilePlan } from '../compile/compile.ts'
import { lockableHosts, usedHosts } from '../compile/usedHosts.ts'
import { findPossiblyWipedRegistry } from '../diagnosis/loss.ts'
import { means } from '../findings/finding.ts'
import type { Drill } from '../plan/drill.ts'
import type { Facts } from '../plan/fact.ts'
import { computeQuorumMargins } from '../plan/quorum.ts'
import type { HostName, Plan } from '../plan/step.ts'
import { products } from '../procedures/catalog/products.ts'
import { recipes } from '../procedures/recover/recipes.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import type { DrillOutcome } from '../run/drillEvent.ts'
import { wrapSessionsWithLockCheck } from '../run/lease.ts'
import { listLocksInSnapshot, lockHosts, releasedOnDispose } from '../workflow/runs/lock.ts'
import { indexFactDefinitions } from '../workflow/observe/connect.ts'
import { type Connection } from '../workflow/observe/hostSessions.ts'
import { recordImageLossBeforeRun } from '../workflow/observe/knownLoss.ts'
import { readHosts, requireNoErrorFindings, requireReachable } from '../workflow/observe/readHosts.ts'
import { compareRegistryWithBackup } from '../workflow/backups/compare.ts'
import { type DrillContext, PhaseEnd } from './engine/context.ts'
import { listHostsWithFaults } from './file/customServices.ts'
import { openLocalSources } from './procedures.ts'
import { doesDrillUseBackups, type ValidDrill } from './load.ts'
import { forecastLosses, judgeLoss } from './losses.ts'
import { type DrillSegment, runDrillSegment } from './runSegment.ts'
import { warnOfReplacedClients } from '../procedures/copy/remainingWays.ts'
import { productsToGuardSpareHosts } from '../procedures/copy/spareHosts.ts'
import type { ValidPlaybook } from '../workflow/observe/load.ts'
import { planForEmptyHosts } from '../workflow/observe/observation.ts'

interface LiveSegment extends DrillSegment {
  readonly lockTimeout?: string
  /** Called once all hosts are locked. May throw CommandError to prevent the drill from starting. */
  readonly onHeld: () => void
}

/** Interval for renewing the host locks. Well below the time after which a lock counts as abandoned. */
const HEARTBEAT_MS = 20_000

/** True if the drill would leave the swarm without a leader. In that state, no manager can tell us the swarm's unlock key. */
function wouldLoseQuorum({ mode, phases }: Drill, managers: readonly HostName[]): boolean {
  if (mode === 'readiness') return false
  return phases.some(phase => {
    if (phase.kind !== 'fault') return 'recipe' in phase && phase.recipe.endsWith('-quorum-loss')
    const stopped = phase.faults.filter(fault => fault.do === 'stop-engine').flatMap(({ hosts }) => hosts)
    return 2 * managers.filter(host => stopped.includes(host)).length >= managers.length
  })
}

/** Describes the data that the drill would destroy. Shown to the user who is asked to confirm the drill. */
export async function describeLosses({ drill, playbook }: ValidDrill, io: Io): Promise<readonly string[]> {
  const { topology } = playbook
  if (forecastLosses(drill, topology).length === 0) return []
  await using hostsRead = await readHosts(playbook, products, 'change', io, { alsoNeeded: topology.backup })
  const {
    observation: { facts },
    ...connection
  } = hostsRead
  const check = { playbook, facts, connection, io, trustsArchives: true }
  const results = await Promise.all(
    forecastLosses(drill, topology, facts).map(loss => judgeLoss(loss, check)),
  )
  return results.map(([, detail]) => detail)
}

function createBackupChecks(
  { id: drillId, validDrill: { drill, playbook }, io }: DrillSegment,
  facts: Facts,
  connection: Connection,
): Pick<DrillContext, 'judgeLosses' | 'pullTagsOf'> {
  const losses = forecastLosses(drill, playbook.topology, facts)
  let wereArchivesRead = false
  return {
    judgeLosses(donePhases, phase) {
      // Verify the backup's archives only in the first check.
      // A newer backup that the drill makes is verified by its backup phase.
      const check = { playbook, facts, connection, io, drillId, donePhases, trustsArchives: wereArchivesRead }
      const due = losses.filter(({ faultPhase }) => !phase || faultPhase === phase)
      wereArchivesRead ||= due.length > 0
      return Promise.all(due.map(loss => judgeLoss(loss, check)))
    },
    async pullTagsOf(backupName) {
      try {
        return (await compareRegistryWithBackup(playbook, backupName, io)).replaceAll('\n', '; ')
      } catch (error) {
        throw error instanceof CommandError ? new PhaseEnd('failed', error.message) : error
      }
    },
  }
}

/**
 * Runs a drill on real hosts, which stay locked for its whole duration, even while a fault makes one unreachable.
 * @throws CommandError if a host is locked by another run, or is unreachable at the start
 */
export async function runDrillWithLocks(job: LiveSegment, io: Io): Promise<DrillOutcome> {
  const { playbook, drill, spare, procedureByPhase: procedures } = job.validDrill
  if (spare) return runOnSpareHosts(job, spare, io)
  const isFirstStart = job.past.length === 0
  const localSources = await openLocalSources(procedures, io)
  const mayRestore = doesDrillUseBackups(drill) || forecastLosses(drill, playbook.topology).length > 0
  const backupSpec = mayRestore ? playbook.topology.backup : undefined
  await using hostsRead = await readHosts(playbook, products, 'change', io, { alsoNeeded: backupSpec })
  const { runtime: base, sessions, observation } = hostsRead
  // A drill may run any of the built-in recoveries, so register the host queries that these recoveries need.
  const runtime = {
    ...base,
    facts: indexFactDefinitions([...recipes.flatMap(recipe => recipe.products([])), ...products]),
  }
  const unreachable = [...observation.unreachable.keys()]
  if (unreachable.length > 0 && isFirstStart)
    throw new CommandError(
      'unreachable',
      `${unreachable.join(', ')} cannot be reached`,
      'all hosts must be reachable when a drill starts; nothing was done',
    )
  // Read the unlock key now, so that a missing one stops the drill before any fault is injected.
  const { managers = [], unlockKey } = getClusterSpec(playbook.topology) ?? {}
  const hasAutolock = managers.some(host => getSwarmField(observation.facts, host, 'autolock'))
  if (isFirstStart && unlockKey && hasAutolock && wouldLoseQuorum(drill, managers))
    runtime.secret(unlockKey.secret)
  // Refuse to start a drill if the registry has lost its images. The drill's test images would cover up the loss.
  // The regular check can miss a loss after the user has changed the playbook's storage, so check that case separately.
  const mayBeWiped = findPossiblyWipedRegistry(playbook.topology, observation.facts) !== undefined
  const losses = observation.findings.filter(finding => mayBeWiped && means(finding, 'dataElsewhere'))
  if (isFirstStart)
    requireNoErrorFindings({
      findings: observation.losses?.length ? observation.losses.map(loss => loss.finding) : losses,
    })
  if (observation.knownLoss)
    await recordImageLossBeforeRun(playbook.topology, observation.knownLoss, { runtime, sessions }, io)
  const plan = compilePlan(playbook.topology, playbook.digest, products, observation.facts)
  const allVoters = computeQuorumMargins(plan.quorums, observation.facts)
  const ofPlaybooks = [playbook, ...(procedures?.values() ?? [])].flatMap(one => usedHosts(one.topology))
  const involved = new Set([...ofPlaybooks, ...listHostsWithFaults(drill.phases)])
  const scope = [...involved].filter(host => !unreachable.includes(host))
  const backupChecks = createBackupChecks(job, observation.facts, { runtime, sessions })
  return await runSegmentUnderLock({ ...job, ...backupChecks, allVoters, localSources }, scope, plan, {
    runtime,
    sessions,
  })
}

/**
 * Runs a drill on spare hosts. The hosts are not locked until they have passed the safety checks. If an earlier drill left its
 * lock behind and is no longer running, this drill takes the lock over.
 */
async function runOnSpareHosts(job: LiveSegment, spare: ValidPlaybook, io: Io): Promise<DrillOutcome> {
  const { topology, digest } = spare
  const installation = planForEmptyHosts(topology, digest, products)
  const alsoNeeded = [topology.backup, installation.plan.steps, installation.refs]
  await using hostsRead = await readHosts(spare, productsToGuardSpareHosts, 'change', io, {
    purpose: 'restore',
    alsoNeeded,
  })
  const { observation, ...connection } = hostsRead
  requireReachable(observation)
  requireNoErrorFindings(observation)
  // Print the warnings about the spare hosts. Most warnings about the playbook file are left out.
  // The exception is a warning that a stack's test request is redirected or not sent.
  const ofClients = new Set(warnOfReplacedClients(topology).map(({ code }) => code))
  const ofGuards = observation.findings.filter(
    ({ code }) => ofClients.has(code) || !spare.findings?.some(one => one.code === code),
  )
  for (const { severity, code, message, help } of ofGuards)
    io.err(`${severity}[${code}] ${message}\n${help === undefined ? '' : `  = help: ${help}\n`}`)
  const holders = listLocksInSnapshot(observation.before).flatMap(({ holder }) => holder ?? [])
  const earlierDrills = holders
    .filter(({ drill, name }) => drill && name === topology.name)
    .map(({ run }) => run)
  return await runSegmentUnderLock(job, lockableHosts(topology), observation.plan, connection, earlierDrills)
}

async function runSegmentUnderLock(
  job: LiveSegment,
  scope: readonly HostName[],
  plan: Plan,
  { runtime, sessions }: Connection,
  continues: readonly string[] = [],
): Promise<DrillOutcome> {
  const { io, validDrill } = job
  const locked = await lockHosts(scope, plan, sessions, {
    run: job.id,
    drill: true,
    continues,
    lockTimeoutSeconds: parseDurationFlag(job.lockTimeout ?? '0s', '--lock-timeout'),
    io,
  })
  const nameResult = (exit: ExitName): string => `drill ${validDrill.drill.name}: ${exit}`
  await using lock = releasedOnDispose(locked, nameResult('bug'), io)
  const lockLost = new AbortController()
  using heartbeat = setInterval(() => {
    lock.lease.beat().then(
      host => {
        if (host === undefined) return
        io.err(`the drill stops, because another run has taken over the lock on host ${host}\n`)
        lockLost.abort()
      },
      () => undefined,
    )
  }, HEARTBEAT_MS)
  heartbeat.unref()
  try {
    job.onHeld()
    const signal = AbortSignal.any([job.signal, lockLost.signal])
    const outcome = await runDrillSegment(
      { ...job, signal, continued: lock.lease.continued },
      runtime,
      wrapSessionsWithLockCheck(sessions, lock.lease),
    )
    lock.result = nameResult(outcome === 'done' ? 'ok' : 'failed')
    return outcome
  } catch (error) {
    if (error instanceof CommandError) lock.result = nameResult(error.exit)
    throw error
  }
}
