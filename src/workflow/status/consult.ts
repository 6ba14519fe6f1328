import { dirname } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { type ConsultRemedies, getRunAddress, isRunOfCopy } from '../runs/outdated.ts'
import { loadRun } from '../runs/runFolder.ts'
import { loadValidPlaybook } from '../observe/load.ts'

/** Returns a function that diagnoses the cluster as `status` does, and formats the advice that ends a failed run's output. */
export function createRemedyConsultant(io: Io): ConsultRemedies {
  return async (run, mayResume) => {
    if (isRunOfCopy(run)) return undefined
    const quiet = { ...io, err: () => undefined }
    const { file } = getRunAddress(run, io.cwd)
    const consult = async () => {
      // Import these modules lazily, since only a failed run needs them.
      const { inspectCluster } = await import('./observeCluster.ts')
      const { judgeStoppedRun } = await import('../planning/judgeStoppedRun.ts')
      const { reportStatus } = await import('./statusReport.ts')
      const { renderShortStatus } = await import('../../views/statusScreen.ts')
      return inspectCluster(await loadValidPlaybook(file, quiet), quiet, async context => {
        if (mayResume) {
          const stored = loadRun(dirname(run.at.folder), run.at.id)
          const { state } = await judgeStoppedRun(stored, { cluster: context }, quiet)
          if (state.is === 'resumable' || state.is === 'waiting') return undefined
        }
        const report = await reportStatus(context, { ownRun: run.at.id })
        // Omit advice that starts with `runbook plan`: it would lead to the same plan that has just failed.
        if (report.next.length === 0 || report.advice.some(({ showsPlan }) => showsPlan)) return undefined
        const command = formatCommand({ verb: 'status', file })
        return renderShortStatus(report, { command, mayWatch: io.interactive }, io.errStyle.columns)
      })
    }
    return consult().catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error
      return undefined
    })
  }
}
