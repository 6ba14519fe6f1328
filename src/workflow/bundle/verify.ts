import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { formatBytes } from '../../plan/size.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { hashFile } from './archive.ts'

/** Verifies the checksum of every bundle file that the plan will upload, before any host is changed. */
export async function verifyBundleFiles(
  { topology, folder, file }: ValidPlaybook,
  report: Pick<PlanReport, 'plan' | 'forecasts'>,
  io: Pick<Io, 'err' | 'env'>,
): Promise<void> {
  const { bundle } = topology
  if (!bundle) return
  const pendingOps = listPendingSteps(report).flatMap(step => step.run)
  const uploads = new Set(pendingOps.flatMap(op => ('send' in op ? [op.send] : [])))
  const files = [...bundle.archives, ...bundle.packages].filter(entry => uploads.has(entry.file))
  if (files.length === 0) return
  if (bundle.store) await (await import('./store.ts')).fetchMissingBundleFiles(files, bundle, folder, io)
  const bytes = files.reduce((sum, entry) => sum + entry.bytes, 0)
  io.err(`reading ${formatBytes(bytes)} of ${bundle.folder} to verify the checksums\n`)
  const damaged: string[] = []
  for (const entry of files) {
    const sha256 = await hashFile(resolve(folder, entry.file)).catch(() => undefined)
    if (sha256 === undefined) damaged.push(`${entry.file} cannot be read`)
    else if (sha256 !== entry.sha256)
      damaged.push(
        `${entry.file} is damaged: its sha256 is ${sha256.slice(0, 12)}, but should be ${entry.sha256.slice(0, 12)}`,
      )
  }
  if (damaged.length === 0) return
  throw new CommandError(
    'refused',
    damaged.join('; '),
    `copy the bundle again, or rebuild it with \`${formatCommand({ verb: 'bundle', file })}\` on a machine with internet access; nothing was changed`,
  )
}
