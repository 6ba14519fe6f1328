import type { ReplaceSpec } from '../../playbook/steps.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { compilePattern } from '../language/pattern.ts'
import { REPLACEMENT_ESCAPE } from '../language/replaceText.ts'
import { draftEditStep } from './editFile.ts'
import { listFileEditWarnings, mountedFact } from './replacedFiles.ts'
import { type HostContext, listCheckedValues, type StepDraft, type StepKind } from './stepKind.ts'

function draftReplaceStep(spec: ReplaceSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { read } = context
  const patterns: { [key: string]: string } = {}
  for (const key of ['match', 'after', 'before'] as const) {
    if (spec[key] === undefined) continue
    const pattern = read.text(spec[key], [...keyPath, key])
    if (pattern === '') throw invalidValue([...keyPath, key], `'${key}' must not be empty`)
    compilePattern(pattern, [...keyPath, key])
    patterns[key] = pattern
  }
  const replacement = read.text(spec.with, [...keyPath, 'with'])
  const groupCount = compilePattern(patterns['match'] ?? '', keyPath).groupCount()
  for (const [reference, long, short] of replacement.matchAll(REPLACEMENT_ESCAPE))
    if (Number(long ?? short) > groupCount)
      throw invalidValue(
        [...keyPath, 'with'],
        `'${reference}' refers to a capture group that 'match' does not have`,
        String.raw`put that part of the pattern in parentheses, or write \\ for a backslash`,
      )
  return draftEditStep(spec, { ...patterns, with: replacement }, context, keyPath)
}

export const replaceKind: StepKind<ReplaceSpec> = {
  title: 'Replace text in a file by a pattern',
  does: 'Replaces every match of the pattern `match` in a file. The keys `after` and `before` limit this to a part of the file. The edit is made on a copy, which must pass the `validate` command. `runbook rollback` restores the previous file.',
  care: 'The step fails, and changes nothing, if a second replacement would change the file again. The host needs perl 5.26 or later.',
  draft: draftReplaceStep,
  forecast: listFileEditWarnings,
  warningFact: mountedFact,
  // Report the whole file as changed, because a replacement can affect any line that a later step checks.
  touches: draft => ({ goalPaths: true, paths: listCheckedValues(draft, 'path') }),
}
