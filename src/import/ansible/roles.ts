import type { Handlers } from './handlers.ts'
import { loadVariablesUnlessEncrypted } from './includes.ts'
import { type InheritedContext, isKeyword } from './keywords.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { childLocation, type SourceLocation, valueAt, loadYamlSourceFile } from './source.ts'
import { UnsupportedError } from './unsupported.ts'
import { asList, asMap } from './variables.ts'
import { mergeVariables } from './vaultFiles.ts'

export interface RoleCall {
  readonly name: string
  readonly location: SourceLocation
  /** The role entry rewritten as an `include_role` task, so that both forms are converted by the same code. */
  readonly task: VariableMap
}

/** Reads the entries under `roles` of a play, or under `dependencies` of a role. */
export function convertRoleListToIncludeTasks(location: SourceLocation | undefined): readonly RoleCall[] {
  if (location === undefined) return []
  return asList(valueAt(location)).map((entry, i) => {
    const fields: VariableMap = typeof entry === 'string' ? { role: entry } : asMap(entry)
    const { role, name = role, vars, ...otherFields } = fields
    const selectFields = (areKeywords: boolean): VariableMap =>
      Object.fromEntries(Object.entries(otherFields).filter(([key]) => isKeyword(key) === areKeywords))
    const params = { ...asMap(vars), ...selectFields(false) }
    const roleName = typeof role === 'string' ? role : typeof name === 'string' ? name : ''
    // Ansible runs a role once in a play, unless its parameters or conditions differ.
    const call = { name: roleName, once: [params, otherFields['when'] ?? null] }
    return {
      name: roleName,
      location: childLocation(location, i),
      task: { include_role: call, ...selectFields(true), vars: params },
    }
  })
}

/** Lists the roles that the tasks of a play name with `import_role`. The whole play sees their variables. */
export function listImportedRoles(play: VariableMap): readonly string[] {
  return ['pre_tasks', 'tasks', 'post_tasks']
    .flatMap(key => asList(play[key]).map(asMap))
    .map(task => asMap(task['import_role'] ?? task['ansible.builtin.import_role'])['name'])
    .filter(name => typeof name === 'string')
}

/** Adds the variables of a role, on top of those of the roles that it depends on. */
export function withRoleVariables(name: string, outer: Scope, dependents: readonly string[] = []): Scope {
  const meta = outer.fields.files.part(name, 'meta')
  const dependencies = convertRoleListToIncludeTasks(
    meta === undefined
      ? undefined
      : childLocation(loadYamlSourceFile(meta, outer.fields.files), 'dependencies'),
  )
  const scope = dependencies
    .filter(dependency => !dependents.includes(dependency.name))
    .reduce((inner, dependency) => withRoleVariables(dependency.name, inner, [...dependents, name]), outer)
  const { files, defaults, vars } = scope.fields
  const loadRoleFile = (part: 'defaults' | 'vars'): VariableMap => {
    const path = files.part(name, part)
    if (path === undefined) return {}
    // `main` may be a folder of files.
    const names = files.list?.(path)?.filter(file => /^[^.]+$|^[^.].*\.(ya?ml|json)$/.test(file))
    const paths = names?.map(file => `${path}/${file}`) ?? [path]
    return mergeVariables(...paths.map(file => loadVariablesUnlessEncrypted(file, scope)))
  }
  return scope.with({
    defaults: mergeVariables(defaults, loadRoleFile('defaults')),
    vars: mergeVariables(vars, loadRoleFile('vars')),
  })
}

/** Registers the handlers of a role. They do not inherit the conditions under which the role is included. */
export function registerRoleHandlers(name: string, inherited: InheritedContext, handlers: Handlers): void {
  const { files } = inherited.scope.fields
  const path = files.part(name, 'handlers')
  if (path === undefined) return
  const scope = inherited.scope.onAllHosts().with({ role: name, loopVars: new Map() })
  const { causes, ignoresErrors, ...sharedSettings } = inherited
  handlers.register(loadYamlSourceFile(path, files), { ...sharedSettings, scope, when: [], notify: [] })
}

interface EnteredRole {
  readonly inherited: InheritedContext
  readonly tasks: string | undefined
  readonly meta: SourceLocation | undefined
}

/** Loads an Ansible role's variables and handlers, and locates its task file `from` (usually 'main'). */
export function enterRole(
  name: string,
  from: string,
  outer: InheritedContext,
  handlers: Handlers,
): EnteredRole {
  const { files } = outer.scope.fields
  const tasks = files.part(name, 'tasks', from)
  const meta = files.part(name, 'meta')
  const others = [meta, files.part(name, 'handlers'), files.part(name, 'defaults'), files.part(name, 'vars')]
  if (tasks === undefined && (from !== 'main' || others.every(path => path === undefined)))
    throw new UnsupportedError(
      `the role '${name}'${from === 'main' ? '' : ` with '${from}'`} was not found next to the playbook`,
    )
  const inherited = { ...outer, scope: withRoleVariables(name, outer.scope).with({ role: name }) }
  registerRoleHandlers(name, inherited, handlers)
  return { inherited, tasks, meta: meta === undefined ? undefined : loadYamlSourceFile(meta, files) }
}
