import { posix } from 'node:path'
import { mapValues } from '../../plan/collections.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { Template, TemplateSpec } from '../../playbook/steps.ts'
import { invalidKeys, type KeyPath } from '../errors.ts'
import { renderTemplate } from '../language/render.ts'
import { draftWriteStep } from './file.ts'
import { listFileWriteWarnings, mountedFact } from './replacedFiles.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'

function draftTemplateStep(spec: TemplateSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { read } = context
  const variables = mapValues(spec.variables, (value, name) =>
    read.plain(value, [...keyPath, 'variables', name]),
  )
  const sourcePath = [...keyPath, 'source']
  const { text, source } = selectTemplate(spec, context, sourcePath)
  const content = renderTemplate(text, source.file, variables, read.scope, sourcePath, read.unseen)
  return draftWriteStep(content, spec, context, keyPath)
}

/** Selects this host's template when `source` contains an expression. @throws StepError, UndecidedError */
function selectTemplate(spec: TemplateSpec, { read }: HostContext, keyPath: KeyPath): Template {
  if (spec.candidates === undefined) return spec
  const name = read.text(spec.source.file, keyPath)
  const template = spec.candidates.find(
    ({ source }) => posix.normalize(source.file) === posix.normalize(name),
  )
  if (template !== undefined) return template
  const files = spec.candidates.map(({ source }) => source.file)
  throw invalidKeys(
    keyPath,
    `template '${name}' does not exist`,
    suggestName(name, files, 'the files that match'),
  )
}

export const templateKind: StepKind<TemplateSpec> = {
  title: 'Create a file from a template',
  does: 'Writes a file on the host from a Liquid template that is stored beside the playbook. An undefined variable is an error. runbook queries the host first if the template uses facts about it.',
  care: 'An existing file is replaced atomically.',
  draft: draftTemplateStep,
  forecast: listFileWriteWarnings,
  warningFact: mountedFact,
  touches: () => ({ goalPaths: true }),
}
