// If a restored database is incomplete, the restore continues, since most of the data is better than none.
// It must not be reported as a full success, though.
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { COPY_DIFFERS } from '../../findings/volumes.ts'
import { getSubject } from '../../plan/stepId.ts'
import { NOT_WHOLE } from '../../products/backupSets/trials.ts'
import { findWarningCode } from '../../run/outputLines.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { recordIncompleteRestores } from './hostRecords.ts'
import type { RestoreRun } from './proofs.ts'

/**
 * Saves on the hosts which volumes a run has restored with data missing. If there are any, returns the error that the command
 * should fail with.
 */
export async function noteIncompleteVolumes(
  playbook: ValidPlaybook,
  { plan, events }: RestoreRun,
  io: Io,
): Promise<CommandError | undefined> {
  const started = new Set(events.flatMap(event => (event.kind === 'op-started' ? event.step : [])))
  const restored = plan.steps
    .filter(({ id, kind }) => kind === 'volume.restore' && started.has(id))
    .map(step => ({ id: step.id, part: `volume ${getSubject(step)}` }))
  if (restored.length === 0) return undefined
  const tellsOfLoss = (line: string): boolean =>
    findWarningCode(line) === COPY_DIFFERS && line.includes(NOT_WHOLE)
  const incomplete = restored
    .filter(({ id }) =>
      events.some(event => event.kind === 'output' && event.step === id && tellsOfLoss(event.line)),
    )
    .map(({ part }) => part)
  await recordIncompleteRestores(
    playbook,
    restored.map(({ part }) => part),
    incomplete,
    io,
  )
  if (incomplete.length === 0 || isAccepted(playbook.topology, COPY_DIFFERS)) return undefined
  return new CommandError(
    'failed',
    `the restore has ended and the services run, but ${incomplete.join(', ')} is missing data, a database grant or a login`,
    `the run's output.log names each difference. Restore another backup, or add the missing items and accept ${COPY_DIFFERS}\nnext: runbook explain ${COPY_DIFFERS}`,
  )
}
