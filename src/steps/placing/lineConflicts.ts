import type { Finding } from '../../plan/finding.ts'
import type { Check } from '../../plan/step.ts'
import { getProperty, formatJsonValue, textArg } from '../../catalog/os/text.ts'
import type { ExpandedEntry } from '../expand.ts'
import { stepFinding } from '../pages.ts'
import { compileLinePattern } from '../kinds/pattern.ts'

/** Reports `line` steps that remove each other's lines, or that edit a file which another step overwrites. */
export function findLineConflicts(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  const edits = expanded.flatMap(entry =>
    entry.steps.flatMap(({ host, goal }) =>
      goal.flatMap(check =>
        check.fact === 'step.line' ? [{ entry, check, place: `${host} ${textArg(check.args, 'path')}` }] : [],
      ),
    ),
  )
  if (edits.length === 0) return []
  const writers = new Map<string, ExpandedEntry>()
  for (const entry of expanded)
    for (const { host, run } of entry.steps)
      for (const op of run) if ('write' in op) writers.set(`${host} ${op.replaces ?? op.write}`, entry)
  const byPlace = new Map<string, (typeof edits)[number][]>()
  for (const edit of edits) byPlace.set(edit.place, [...(byPlace.get(edit.place) ?? []), edit])
  const found = new Map<ExpandedEntry, Finding>()
  const report = (entry: ExpandedEntry, message: string, help: string): void => {
    if (!found.has(entry)) found.set(entry, stepFinding('RB0916', entry.path, message, help))
  }
  for (const { entry, check, place } of edits) {
    const path = textArg(check.args, 'path')
    const writer = writers.get(place)
    if (writer !== undefined)
      report(
        entry,
        `it edits ${path}, which '${writer.spec.name}' writes whole: each apply would change the file twice`,
        'add the line to the content of that step',
      )
    const other = byPlace.get(place)?.find(edit => edit.entry !== entry && removesLineOf(edit.check, check))
    if (other !== undefined)
      report(
        entry,
        `'${other.entry.spec.name}' takes its line out of ${path} again: each apply would change the file twice`,
        "let 'match' of each find its own line alone",
      )
  }
  return [...found.values()]
}

/** True if the first edit removes the line that the second edit adds. */
function removesLineOf({ args: edit }: Check, { args: wanted }: Check): boolean {
  const text = textArg(wanted, 'text')
  const differs = (name: string): boolean =>
    formatJsonValue(getProperty(edit, name)) !== formatJsonValue(getProperty(wanted, name))
  if (getProperty(wanted, 'state') === 'absent' || text.includes('\n')) return false
  if (getProperty(edit, 'section') !== undefined && differs('section')) return false
  const pattern = getProperty(edit, 'match')
  const isFound = typeof pattern === 'string' && compileLinePattern(pattern, [])(text)
  return differs('text') ? isFound : getProperty(edit, 'state') === 'absent'
}
