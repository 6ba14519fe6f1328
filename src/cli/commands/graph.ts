import { resolve } from 'node:path'
import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { buildClusterOverview } from '../../procedures/catalog/clusterOverview.ts'
import { renderMermaid } from '../../views/pictureMermaid.ts'
import { buildPicture, buildPlanPicture, type Picture } from '../../views/picture.ts'
import { renderPictureSvg, WIDTHS } from '../../views/pictureSvg.ts'
import { escapeStringsDeep } from '../../plan/visible.ts'
import { getPlanReport, loadSavedPlan, readFileTextIfSavedPlan } from '../../workflow/plans/planFile.ts'
import { loadPlaybookToApply } from '../../workflow/observe/load.ts'

/**
 * Prints a diagram of the cluster that a playbook describes. Given a saved plan instead, the diagram also shows the planned
 * changes. Contacts no host.
 */
export async function graph(
  { file, format }: { readonly file: string; readonly format: 'mermaid' | 'svg' },
  io: Io,
): Promise<number> {
  const picture = escapeStringsDeep(await readPicture(file, io))
  io.out(`${format === 'svg' ? renderPictureSvg(picture, WIDTHS.wide) : renderMermaid(picture)}\n`)
  return exits.ok
}

async function readPicture(file: string, io: Io): Promise<Picture> {
  if (readFileTextIfSavedPlan(resolve(io.cwd, file)) !== undefined)
    return buildPlanPicture(getPlanReport(loadSavedPlan(file, io)))
  const { topology } = await loadPlaybookToApply(file, io)
  return buildPicture(Object.values(topology.hosts), buildClusterOverview(topology))
}
