import type { Step } from '../../plan/step.ts'
import { listRemovedIds } from '../stepEffects.ts'

/**
 * Plans up to version 0.7.0 have one step for each dead replica, and DTR refuses the first while another replica is dead.
 * Adds to such a stored call the ids of the plan's later steps, whose goals then hold.
 */
export function withLaterDeadReplicas(
  argv: readonly string[],
  steps: readonly Pick<Step, 'id' | 'kind' | 'title'>[],
): readonly string[] {
  const isPlainRemoval = argv[0] === 'docker' && argv.at(-2) === '--replica-ids'
  if (!isPlainRemoval) return argv
  const deadIds = steps
    .filter(({ kind, title }) => kind === 'dtr.remove' && /^Remove (failed|ghost|half|stopped) /.test(title))
    .flatMap(listRemovedIds)
  const position = deadIds.indexOf(argv.at(-1) ?? '')
  return position < 0 ? argv : argv.with(-1, deadIds.slice(position).join(','))
}
