import type { TemplateSpec } from '../../playbook/steps.ts'
import type { Action, Deed, Site } from './action.ts'
import { written } from './file.ts'
import type { Mistake } from './mistake.ts'
import { render } from './render.ts'

function templateDeed(spec: TemplateSpec, context: Site, at: Mistake['path']): Deed {
  const { read } = context
  const variables = Object.fromEntries(
    Object.entries(spec.variables).map(([name, value]) => [
      name,
      read.plain(value, [...at, 'variables', name]),
    ]),
  )
  const content = render(spec.text, spec.source.file, variables, read.scope, [...at, 'source'], read.unseen)
  return written(content, spec, context, at)
}

export const template: Action<TemplateSpec> = {
  title: 'Create a file from a template',
  does: 'Renders a Liquid template beside the playbook; an unknown name is an error. If the text depends on the host, it is rendered once the host has been read.',
  care: 'An existing file is replaced atomically.',
  draft: templateDeed,
  touches: () => ({ goalPaths: true }),
}
