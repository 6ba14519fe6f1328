// The phases of a drill that restores a cluster's backup on spare hosts.
import { CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import type { Product } from '../compile/product.ts'
import type { Phase } from '../plan/drill.ts'
import type { Plan } from '../plan/step.ts'
import { productsForCopy } from '../procedures/copy/restore.ts'
import {
  buildCheckStep,
  productsToClaimSpareHosts,
  productsToWipeSpareHosts,
} from '../procedures/copy/spareHosts.ts'
import { warnOfReplacedClients } from '../procedures/copy/remainingWays.ts'
import type { RestoreSource } from '../procedures/restore/steps.ts'
import { findNamedOrBestBackup } from '../workflow/backups/backups.ts'
import { createBackupHold } from '../workflow/backups/inUse.ts'
import { rememberRestore } from '../workflow/backups/lastRestore.ts'
import { toSourceOfCopy } from '../workflow/backups/original.ts'
import { listCaveatsOfBackup, proveCopy, withMissingDataFailed } from '../workflow/backups/proofs.ts'
import { verifyBackupForRestore } from '../workflow/backups/restoreSource.ts'
import type { Connection } from '../workflow/observe/hostSessions.ts'
import type { ValidPlaybook } from '../workflow/observe/load.ts'
import { type PhaseContext, PhaseEnd, type PhasePlan } from './engine/context.ts'
import { computeDrillMetrics } from './engine/metrics.ts'
import { executePhasePlan } from './engine/phase.ts'
import { filterByKind } from './engine/state.ts'
import type { ValidDrill } from './load.ts'
import { planFromHosts, openBackupsOfDrill, withEarlierBackup, wrapStepsInPlan } from './phasePlan.ts'

interface SpareDrill {
  readonly id: string
  readonly validDrill: ValidDrill
  readonly io: Io
  readonly savePhasePlan: (phase: string, planned: PhasePlan) => void
}

function failPhase(error: unknown): never {
  if (!(error instanceof Error)) throw error
  const help = error instanceof CommandError && error.help ? `; ${error.help}` : ''
  throw new PhaseEnd('failed', `${error.message}${help}`.replaceAll(/\n\s*/g, '; '))
}

/** @param connection a connection to the spare hosts only, so that the test restore cannot reach the original cluster */
export function createSparePhaseRunner(job: SpareDrill, spare: ValidPlaybook, connection: Connection) {
  const { id, validDrill, io } = job
  const { drill, playbook: original } = validDrill
  const backups = { ...openBackupsOfDrill(spare, connection), playbook: original }
  const hold = drill.mode === 'rehearse' ? undefined : createBackupHold(io)
  let source: RestoreSource
  let restorePlan: Plan

  /**
   * Verifies the backup to restore. A backup known to be damaged is not skipped, because the drill is
   * meant to expose such damage.
   */
  const readNewestSet = async (): Promise<RestoreSource> => {
    const log = (line: string) => io.err(`${line}\n`)
    const { name } = await findNamedOrBestBackup(backups, undefined, log, { retriesDamaged: true })
    return toSourceOfCopy(await verifyBackupForRestore(backups, name, { log, hold }), spare)
  }

  const read = async ({ record }: PhaseContext): Promise<void> => {
    source = await readNewestSet().catch(failPhase)
    for (const detail of listCaveatsOfBackup(original.topology, source.set))
      record({ kind: 'caveat', detail })
    const untried = warnOfReplacedClients(spare.topology).filter(({ severity }) => severity === 'warning')
    for (const { message } of untried) record({ kind: 'caveat', detail: message })
  }

  const planPhase = async (phase: Phase): Promise<PhasePlan> => {
    const planWith = (products: readonly Product[]) =>
      planFromHosts(spare, phase, `the ${phase.kind}`, { purpose: 'restore', products }, connection, io)
    if (phase.kind === 'claim') return planWith(productsToClaimSpareHosts(source, id))
    if (phase.kind === 'wipe') return planWith(productsToWipeSpareHosts(source))
    if (phase.kind !== 'check') return withEarlierBackup(await planWith(productsForCopy(source)), source, id)
    return {
      plan: wrapStepsInPlan(spare, phase.id, [buildCheckStep(phase)]),
      observed: { facts: new Map(), refs: [] },
      faults: [],
    }
  }

  const execute = async (phase: Phase, context: PhaseContext): Promise<void> => {
    const planned = await planPhase(phase).catch(failPhase)
    if (phase.kind === 'restore') restorePlan = planned.plan
    job.savePhasePlan(phase.id, planned)
    await executePhasePlan(phase, `${id}.${phase.id}`, planned, context)
  }

  const compare = async ({ events, record }: PhaseContext): Promise<void> => {
    const run = { plan: restorePlan, events }
    const ofCopy = await proveCopy(spare.topology, source.set, run, backups.store, connection).catch(
      failPhase,
    )
    const proofs = withMissingDataFailed(ofCopy, original.topology, source.set)
    for (const proof of proofs) record({ kind: 'proof', ...proof })
    const failures = proofs.filter(({ ok }) => ok === false).map(({ part, detail }) => `${part}: ${detail}`)
    if (failures.length > 0) throw new PhaseEnd('failed', failures.join('; '))
  }

  const rememberIfProved = async ({ events }: PhaseContext): Promise<void> => {
    const { seconds = null } = computeDrillMetrics(events, drill).restore ?? {}
    if (seconds === null || drill.mode === 'rehearse' || !filterByKind(events, 'proof').every(({ ok }) => ok))
      return
    const at = new Date(io.clock.now()).toISOString()
    await rememberRestore(
      original,
      backups.store,
      { set: source.set.set, at, seconds, into: spare.topology.name },
      io,
    )
  }

  return async (phase: Phase, context: PhaseContext): Promise<void> => {
    if (phase.kind === 'read') await read(context)
    else if (phase.kind === 'compare') await compare(context)
    else await execute(phase, context)
    if (phase !== drill.phases.findLast(({ kind }) => kind !== 'wipe')) return
    await rememberIfProved(context)
    await hold?.release(backups.store)
  }
}
