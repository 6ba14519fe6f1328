import { Quit } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { products } from '../../procedures/catalog/products.ts'
import { loadValidPlaybook } from '../survey/load.ts'
import { getWithoutAndOnlyFlagValues } from '../survey/onlyFlag.ts'
import { readHosts } from '../survey/readHosts.ts'
import { replayJournal } from './openCommands.ts'
import { formatRunArgument, type StoredRun } from './runFolder.ts'

const isStorageMoveError = (finding: Finding): boolean =>
  means(finding, 'dataElsewhere') && finding.path[0] === 'storage' && finding.severity === 'error'

/**
 * Refuses to resume a run if the open-source registry has lost its images and a backup still has them. The user should
 * restore that backup first. A resumed run could push test images or back up the empty storage, and the loss would go
 * unnoticed.
 */
export async function requireImagesNotLost(run: StoredRun, io: Io): Promise<void> {
  const { at, plan, origin } = run
  const { steps } = replayJournal(run)
  const usesRegistry = plan.steps.some(
    ({ id, kind }) => steps.get(id)?.state !== 'done' && /^(registry\.|backup\.(images|snapshot))/.test(kind),
  )
  const willRestoreImages = plan.steps.some(
    ({ id, kind }) => kind.startsWith('restore.') && steps.get(id)?.state !== 'done',
  )
  if (!usesRegistry || willRestoreImages || origin.by?.verb === 'migrate') return
  const quiet = { ...io, err: () => undefined }
  const playbook = await loadValidPlaybook(
    origin.playbook,
    quiet,
    false,
    getWithoutAndOnlyFlagValues(plan).without,
  ).catch((error: unknown) => {
    if (!(error instanceof Quit)) throw error
  })
  if (!playbook?.topology.registry || !playbook.topology.backup) return
  const { seen, sessions } = await readHosts(playbook, products, 'look', io)
  await sessions.closeAll()
  if (playbook.digest !== origin.inputs?.playbook && seen.findings.some(isStorageMoveError))
    throw new Quit(
      'refused',
      `the storage in ${origin.named} was changed after run ${at.id} began, so runbook cannot tell whether the storage of that run still has its images`,
      "nothing was changed. Put the previous 'storage' setting back, then resume",
    )
  const { data, finding } = seen.restorable ?? {}
  if (data?.is !== 'lost' || data.part !== 'openRegistry' || !finding) return
  throw new Quit(
    'refused',
    `${finding.code}: ${finding.message}`,
    `nothing was changed. Give up this run, then, ${finding.help ?? ''}\nnext: runbook abandon ${formatRunArgument(at, io.cwd)}`,
  )
}
