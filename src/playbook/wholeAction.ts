import type { Code } from '../findings/registry.ts'
import type { Json } from '../plan/step.ts'
import { type Path, toNodeAtRange } from './placed.ts'
import { type Actions, resolveStepActions, type LocalFileAccess } from './resolveActions.ts'
import { describeSchemaErrors, MINIMAL_PLAYBOOK } from './shape.ts'
import { expandShortForms, IMPLIED_KEY_BY_SCHEMA } from './shortForms.ts'
import type { ActionSpec, WholeAction } from './steps.ts'
import validate from './generated/validate.gen.js'

/** A validation error in an action that was computed from an expression. */
export interface ActionError {
  readonly code: Code
  readonly path: Path
  readonly message: string
  readonly help: string | undefined
}

const nowhere = { start: 0, end: 0 }

/**
 * Returns the key that an action's shorthand stands for, such as 'names' for `package: ${{ vars.list }}`.
 * Commands have no such shorthand, so that a computed string never runs as a script without an explicit `shell` key.
 */
export function findShortKey(kind: WholeAction['kind']): string | undefined {
  return kind === 'command' ? undefined : IMPLIED_KEY_BY_SCHEMA[`${kind}Action`]
}

/** Validates an action computed from an expression against the playbook schema, and applies its defaults. */
export function parseComputedAction(kind: WholeAction['kind'], keys: Json): ActionSpec | ActionError {
  const playbook = { ...MINIMAL_PLAYBOOK, steps: [{ name: 'x', [kind]: keys }] }
  const root = expandShortForms(toNodeAtRange(playbook, nowhere))
  const { value } = root
  if (!validate(value)) {
    const [error] = validate.errors ?? []
    const [problem] = error === undefined ? [] : describeSchemaErrors([error], root, '').problems
    if (error === undefined || problem === undefined)
      throw new Error('internal error: schema validation failed without an error message')
    const key = error.params['additionalProperty']
    const [_root, _steps, _index, _kind, ...segmentsInAction] = error.instancePath.split('/')
    const path = segmentsInAction.map(word => (/^\d+$/.test(word) ? Number(word) : word))
    const message = problem.message.replace(`steps[0].${kind}`, kind)
    const { code, help } = problem
    return { code, path: typeof key === 'string' ? [...path, key] : path, message, help }
  }
  let failure: ActionError | undefined
  const refuse = <Result>(result: Result): Result => {
    const message = `the path of a local file must be written in the step itself, not in a variable`
    const help = `write the path of the source file directly in the step, as in ${kind}: { source: … }`
    failure = { code: 'RB0903', path: ['source'], message, help }
    return result
  }
  const noFile = { file: '', sha256: '' }
  const noFiles: LocalFileAccess = {
    folder: '',
    text: () => refuse({ pinned: noFile, text: '' }),
    copy: () => refuse(noFile),
    listMatchingFiles: () => refuse([]),
    tree: () => undefined,
    warnAboutCrlf: () => undefined,
  }
  const [action] = resolveStepActions(value.steps?.[0] as Actions, [], noFiles)
  return failure ?? action ?? { code: 'RB0901', path: [], message: '', help: '' }
}
