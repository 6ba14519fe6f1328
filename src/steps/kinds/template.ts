import type { TemplateSpec } from '../../playbook/steps.ts'
import type { StepKind, StepDraft, HostContext } from '../stepKind.ts'
import { draftWriteStep } from './file.ts'
import type { StepError } from '../errors.ts'
import { renderTemplate } from '../language/render.ts'

function draftTemplateStep(spec: TemplateSpec, context: HostContext, at: StepError['path']): StepDraft {
  const { read } = context
  const variables = Object.fromEntries(
    Object.entries(spec.variables).map(([name, value]) => [
      name,
      read.plain(value, [...at, 'variables', name]),
    ]),
  )
  const content = renderTemplate(
    spec.text,
    spec.source.file,
    variables,
    read.scope,
    [...at, 'source'],
    read.unseen,
  )
  return draftWriteStep(content, spec, context, at)
}

export const templateKind: StepKind<TemplateSpec> = {
  title: 'Create a file from a template',
  does: 'Renders a Liquid template beside the playbook; an unknown name is an error. If the text depends on the host, it is rendered once the host has been read.',
  care: 'An existing file is replaced atomically.',
  draft: draftTemplateStep,
  touches: () => ({ goalPaths: true }),
}
