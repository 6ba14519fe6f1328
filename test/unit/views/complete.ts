import { quote } from '../../../src/plan/quote.ts'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Op } from '../../../src/plan/step.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { listPendingSteps } from '../../../src/views/overview.ts'
import { getPlanReport, renderPlan } from '../../../src/workflow/plans/planFile.ts'

const ENTITIES: { readonly [name: string]: string } = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" }

const removeLayout = (text: string): string => text.replaceAll(/[\s\\]+/g, '')

/** Returns the arguments and paths of a plan's pending steps that `--commands` in text or Markdown, or the HTML page, does not show. */
export async function findMissingParts(saved: SavedPlan): Promise<readonly string[]> {
  const parts = new Set(listPendingSteps(getPlanReport(saved)).flatMap(step => step.run.flatMap(listParts)))
  if (parts.size === 0) throw new Error('this plan runs nothing')
  const missing: string[] = []
  for (const format of ['text', 'md', 'html'] as const) {
    const rendered = await renderPlan(saved, format, plainStyle, { commands: true })
    const decoded =
      format === 'html'
        ? rendered.replaceAll(/&(\w+|#39);/g, (whole, name: string) => ENTITIES[name] ?? whole)
        : rendered
    const text = removeLayout(decoded.replaceAll('&#8203;', ''))
    // An argument that differs between many hosts is shown with a placeholder, so only its words can be found.
    const isShown = (part: string): boolean =>
      [part, quote(part)].some(form => text.includes(removeLayout(form))) ||
      (text.includes('«') &&
        !part.includes('\n') &&
        part.split(/[^\w.-]+/).every(word => text.includes(word)))
    missing.push(...[...parts].filter(part => !isShown(part)).map(part => `${format}: ${part}`))
  }
  return missing
}

function listParts(op: Op): readonly string[] {
  if ('exec' in op) return op.exec.argv.map(showValue).filter(word => word !== '-c')
  return 'write' in op ? [op.write] : []
}
