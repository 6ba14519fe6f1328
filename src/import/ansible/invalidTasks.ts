import { isMap, LineCounter, parseDocument, visit } from 'yaml'
import { means } from '../../findings/finding.ts'
import type { LoadedPlaybook } from '../../playbook/read.ts'
import { identifyLocation, type SourceLocation } from './source.ts'

/**
 * Maps the validation errors of a generated file back to the Ansible tasks that caused them.
 * @param origins maps each step name to the position of the Ansible task that the step came from
 */
export function listInvalidTasks(
  { source, file, diagnostics }: Pick<LoadedPlaybook, 'source' | 'file' | 'diagnostics'>,
  origins: ReadonlyMap<string, SourceLocation>,
): readonly (readonly [task: string, why: string])[] {
  // Ignore errors that the playbook raises on purpose. An `assert` or `fail` task that rejects the current variables has still
  // been converted correctly.
  const errors = diagnostics.filter(
    error => error.severity === 'error' && error.file === file && !means(error, 'ownCheck'),
  )
  // Blame no task while the user still has to fill in a variable, because the missing value may be the cause of the errors.
  if (errors.length === 0 || diagnostics.some(error => means(error, 'valueMissing'))) return []
  const lineCounter = new LineCounter()
  const found: (readonly [string, string])[] = []
  visit(parseDocument(source, { lineCounter }).get('steps', true) as never, {
    Seq(_, { items }) {
      for (const step of items.filter(isMap)) {
        const task = origins.get(String(step.get('name')))
        const [first = 0, last = 0] = (step.range ?? []).map(
          (at, i) => lineCounter.linePos(at - Math.sign(i)).line,
        )
        const error = errors.find(({ line }) => line >= first && line <= last)
        if (task !== undefined && error !== undefined)
          found.push([identifyLocation(task), `${error.message} (${error.code})`])
      }
    },
  })
  return found
}
