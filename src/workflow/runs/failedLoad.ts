// Tells the user what to do after a volume could not be restored. Resuming does not help if the backup is at fault.
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Step, Value } from '../../plan/step.ts'
import { getSubject } from '../../plan/stepId.ts'
import type { RunReport } from '../../views/summary.ts'
import type { PlanWithOrigin } from './runFolder.ts'

function listScriptArgs({ run }: Step, name: string): readonly Value[] {
  const argv = run.map(op => ('exec' in op ? op.exec.argv : [])).find(words => words[3] === name)
  return argv?.slice(4) ?? []
}
const listServices = (step: Step) => listScriptArgs(step, 'runbook-volume-hold')
const fillsVolume = (step: Step): boolean => listScriptArgs(step, 'runbook-volume-swap').length > 0

/**
 * If restoring a volume has failed, returns advice on trying another backup, which is printed instead of "resume the run".
 * Returns undefined for any other failure.
 */
export function adviseIfVolumeRestoreFailed(
  { plan, origin: { by, named: file } }: PlanWithOrigin,
  { run, next }: RunReport,
): readonly string[] | undefined {
  const unrestored = plan.steps.filter(step => fillsVolume(step) && run.steps.get(step.id)?.state !== 'done')
  const failed = unrestored.find(({ id }) => run.steps.get(id)?.failure?.why === 'exit')
  if (!failed || by?.verb !== 'restore') return undefined
  const formatRestore = (steps: readonly Step[], backup: string | undefined): string => {
    const volume = steps.map(getSubject)
    return formatCommand({ verb: 'restore', file, flags: { backup, volume, to: by.only?.to } })
  }
  const later = unrestored.filter(step => step !== failed)
  // Volumes that share a service must be restored together.
  // Restoring only one would start the service while its other volume still lacks data.
  const sharesService = later.flatMap(listServices).some(service => listServices(failed).includes(service))
  const olderRestore = formatRestore(sharesService ? unrestored : [failed], 'NAME')
  // If the failed command was a full restore, omit `--backup`, so that each volume comes from its newest intact backup.
  const restOfRestore = sharesService || later.length === 0 ? '' : formatRestore(later, by.only && by.set)
  const listing = formatCommand({ verb: 'backup list', file })
  const hasFailedAgain = (run.steps.get(failed.id)?.attempt ?? 0) > 1
  return [
    `If the backup is the cause, choose another from \`${listing}\`, and run \`${olderRestore}\`.`,
    ...(restOfRestore ? [`To restore the other volumes now, run \`${restOfRestore}\`.`] : []),
    `next: ${hasFailedAgain && !next.includes('--replan') ? restOfRestore || listing : next}`,
  ]
}

/** Like `adviseIfVolumeRestoreFailed`, for a custom service whose dump has failed to load. */
export function adviseIfServiceLoadFailed(
  { plan, origin: { by, named: file } }: PlanWithOrigin,
  { run, next }: RunReport,
): readonly string[] | undefined {
  const failed = plan.steps.find(
    ({ id, kind }) => kind === 'service.load' && run.steps.get(id)?.failure?.why === 'exit',
  )
  if (!failed || by?.verb !== 'restore') return undefined
  const service = getSubject(failed)
  const restore = formatCommand({ verb: 'restore', file, flags: { backup: 'NAME', service } })
  const listing = formatCommand({ verb: 'backup list', file })
  const hasFailedAgain = (run.steps.get(failed.id)?.attempt ?? 0) > 1
  return [
    `If ${service} was closed to clients, it stays closed until a restore of it has finished.`,
    `If the backup is the cause, choose another from \`${listing}\`, and run \`${restore}\`.`,
    `next: ${hasFailedAgain && !next.includes('--replan') ? listing : next}`,
  ]
}
