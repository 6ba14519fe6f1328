/**
 * The stages of `runbook repair` that deal with old machines: declaring them lost, and stopping them if they come back.
 * These stages need no plan. On the playbook's hosts, they only update the stored cluster description.
 */
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import { type FormerMachine, labelMachine } from '../../diagnosis/machines.ts'
import {
  listRecordQueries,
  readRecordCopies,
  type RecordCopies,
  withMachinesGivenUp,
  withMachineStopped,
} from '../../diagnosis/record.ts'
import { Unreachable } from '../../hosts/session.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { RunArgs } from '../apply/planRequest.ts'
import { type ApprovalArgs, findRequiredApprovals } from '../approvals/approvals.ts'
import { connectToFormerMachine } from '../observe/formerLogin.ts'
import { listUnitQueries, readServingUnits } from '../observe/formerMachines.ts'
import { openHostSessions } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { createFreezeExemption, newNonce, requireUnlocked } from '../runs/lock.ts'
import { createRecordUpdater, type UpdateRecord } from '../runs/updateRecord.ts'

interface Cluster {
  readonly playbook: ValidPlaybook
  readonly diagnosis: Diagnosis
  readonly copies: RecordCopies
}

const STOP_TIMEOUT_MS = 300_000

/**
 * Marks the replaced machines as lost in the cluster description that the hosts store.
 * From then on, repairs treat their replacements as part of the cluster.
 */
export function giveUpReplacedMachines(cluster: Cluster, args: RunArgs, io: Io): Promise<number> {
  const { successions = [] } = cluster.diagnosis
  const machines = successions.filter(({ isWorking }) => !isWorking).map(({ machine }) => machine)
  // The timestamp must not be earlier than the real time, even in a simulation.
  // It is later compared with the timestamps of host locks, which always come from this machine's real clock.
  return changeRecord(cluster, args, io, update =>
    update((record, nowMs) => withMachinesGivenUp(record, machines, Math.max(nowMs, Date.now()))),
  )
}

export function stopReturnedMachines(
  cluster: Cluster,
  args: RunArgs & ApprovalArgs,
  io: Io,
): Promise<number> {
  const { playbook, diagnosis } = cluster
  const { returned = [] } = diagnosis
  if (findRequiredApprovals(args, args.file, io)) {
    const commands = returned.map(
      ({ label, units }) => `on ${label}: systemctl disable --now ${units.join(' ')}`,
    )
    throw new CommandError(
      'refused',
      `this stage has no plan that could be approved. Run by hand ${commands.join('; ')}`,
    )
  }
  return changeRecord(cluster, args, io, async update => {
    const failures: string[] = []
    for (const { machine, label } of returned) {
      const failure = await stopMachine(playbook, machine, io).catch((error: unknown) => {
        if (error instanceof Unreachable) return error.message
        throw error
      })
      if (failure === undefined) await update((record, nowMs) => withMachineStopped(record, machine, nowMs))
      else failures.push(`${label} may still serve: ${failure}. Switch that machine off`)
    }
    if (failures.length > 0) throw new CommandError('failed', sanitizeOutput(failures.join('. ')))
  })
}

/** Stops the machine's services. Returns undefined on success, or else the reason why they may still run. */
async function stopMachine(
  playbook: ValidPlaybook,
  machine: FormerMachine,
  io: Io,
): Promise<string | undefined> {
  const { topology } = playbook
  const label = labelMachine(topology, machine)
  await using connection = await connectToFormerMachine(playbook, machine, 'change', io)
  if (!connection) return 'its address is not known'
  const { runtime, sessions } = connection
  const session = await sessions.to(label)
  const units = (await readServingUnits(topology, machine, connection)).units.map(({ name }) => name)
  const errors: string[] = []
  for (const unit of units) {
    const options = { job: `stop-${newNonce()}`, timeoutMs: STOP_TIMEOUT_MS, onLine: () => undefined }
    const { code, stderr } = await session.exec(
      { argv: ['systemctl', 'disable', '--now', unit], env: {} },
      options,
    )
    if (code !== 0) errors.push(stderr.trim())
  }
  const queries = listUnitQueries(topology, machine).filter(({ name }) => units.includes(name))
  const { facts } = await readFactsFromHosts(
    queries.map(({ query }) => query),
    runtime,
    sessions,
  )
  const left = queries.find(({ query }) => {
    const unit = lookUpAnswer(query, facts)
    return unit === undefined || unit?.active || unit?.enabled
  })
  if (left) return [`${left.name} may still be running or enabled`, ...errors].join(': ')
  if (units.length > 0) io.err(`${label}: stopped and disabled ${units.join(', ')}\n`)
  return undefined
}

/**
 * Updates the cluster description that the hosts store. Reads it again first, since a confirmation prompt may have been open for
 * a long time. Throws if the hosts are locked by a run or a change freeze.
 */
async function changeRecord(
  { playbook, copies }: Cluster,
  args: RunArgs,
  io: Io,
  change: (update: UpdateRecord) => Promise<void>,
): Promise<number> {
  const { topology, folder } = playbook
  const hosts = [...copies.keys()]
  await using connection = await openHostSessions(topology, folder, io)
  const { runtime, sessions } = connection
  await requireUnlocked(hosts, sessions, [], createFreezeExemption(args))
  const { facts } = await readFactsFromHosts(listRecordQueries(topology.name, hosts), runtime, sessions)
  const current = [...readRecordCopies(topology.name, hosts, facts)].filter(([, copy]) => copy !== null)
  await change(createRecordUpdater(topology.name, new Map([...copies, ...current]), sessions, io))
  return exits.ok
}
