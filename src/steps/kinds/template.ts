import { posix } from 'node:path'
import { suggestName } from '../../plan/nearest.ts'
import type { Template, TemplateSpec } from '../../playbook/steps.ts'
import type { StepKind, StepDraft, HostContext } from '../stepKind.ts'
import { draftWriteStep } from './file.ts'
import { invalidKeys, type StepError } from '../errors.ts'
import { renderTemplate } from '../language/render.ts'

function draftTemplateStep(spec: TemplateSpec, context: HostContext, at: StepError['path']): StepDraft {
  const { read } = context
  const variables = Object.fromEntries(
    Object.entries(spec.variables).map(([name, value]) => [
      name,
      read.plain(value, [...at, 'variables', name]),
    ]),
  )
  const { text, source } = selectTemplate(spec, context, [...at, 'source'])
  const content = renderTemplate(text, source.file, variables, read.scope, [...at, 'source'], read.unseen)
  return draftWriteStep(content, spec, context, at)
}

/** Selects this host's template when `source` contains an expression. @throws StepError, UndecidedError */
function selectTemplate(spec: TemplateSpec, { read }: HostContext, at: StepError['path']): Template {
  if (spec.candidates === undefined) return spec
  const name = read.text(spec.source.file, at)
  const template = spec.candidates.find(
    ({ source }) => posix.normalize(source.file) === posix.normalize(name),
  )
  if (template !== undefined) return template
  const files = spec.candidates.map(({ source }) => source.file)
  throw invalidKeys(at, `template '${name}' is not there`, suggestName(name, files, 'the files that match'))
}

export const templateKind: StepKind<TemplateSpec> = {
  title: 'Create a file from a template',
  does: 'Writes a file on the host from a Liquid template that is stored beside the playbook. An undefined variable is an error. If the template uses facts about the host, they are read first.',
  care: 'An existing file is replaced atomically.',
  draft: draftTemplateStep,
  touches: () => ({ goalPaths: true }),
}
