import { resolve } from 'node:path'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { isWaitingForAnswer } from '../../run/fold.ts'
import type { StatusReport } from '../../views/status.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { listOpenApplies } from '../runs/openApplies.ts'
import { replayJournal } from '../runs/openCommands.ts'

/**
 * Reminds the user of a local run that is waiting for an answer, or that has left a one-off procedure half done.
 * Nothing else in the report shows such a run, because it holds no locks and the hosts look healthy.
 */
export async function withAdviceOnOpenRun(
  report: StatusReport,
  playbook: ValidPlaybook,
  cwd: string,
): Promise<StatusReport> {
  if (report.verdict !== 'ok' || report.run) return report
  const [newest] = await listOpenApplies(playbook, resolve(cwd, RUNS_DIR))
  if (!newest) return report
  const { at, plan } = newest.run
  const isWaiting = isWaitingForAnswer(replayJournal(newest.run))
  if (newest.undoSteps.size > 0 || !(isWaiting || plan.procedure)) return report
  const resume = formatCommand({ verb: 'resume', subject: at.id })
  const abandon = formatCommand({ verb: 'abandon', subject: at.id })
  const state = isWaiting ? 'waits for an answer' : 'has not finished'
  const advice = {
    say: `resume run ${at.id}, which ${state}, or give it up with \`${abandon}\``,
    next: [resume],
  }
  return { ...report, advice: [advice, ...report.advice], next: [resume, ...report.next] }
}
