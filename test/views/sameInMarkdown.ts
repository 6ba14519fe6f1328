import type { SavedPlan } from '../../src/plan/saved.ts'
import { noPaint } from '../../src/views/layout.ts'
import { renderPlan } from '../../src/workflow/review/planFile.ts'

/** Returns the titles of steps that will run, and the names of their scripts, that a plan's Markdown does not have. */
export async function findMissingInMarkdown(saved: SavedPlan): Promise<readonly string[]> {
  const text = await renderPlan(saved, 'text', noPaint)
  const markdown = (await renderPlan(saved, 'md', noPaint)).replaceAll('\\', '')
  const titles = [...text.matchAll(/^ *\d+ \+ ([\w ]+\w)/gm)].map(([, title = '']) => title)
  if (titles.length === 0) throw new Error('the text of this plan has no step that runs')
  return [...titles, ...(text.match(/\brunbook-[a-z-]+/g) ?? [])].filter(part => !markdown.includes(part))
}
