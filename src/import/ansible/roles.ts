import type { Json } from '../../plan/step.ts'
import { stringifyValue } from './celValue.ts'
import type { Handlers } from './handlers.ts'
import { loadVariablesUnlessEncrypted, MAX_INCLUDE_DEPTH, findTaskFile } from './includes.ts'
import { convertInventoryValue } from './inventoryValues.ts'
import { type InheritedContext, type ModuleCall, isKeyword, parseModuleCall } from './keywords.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { childLocation, type SourceLocation, valueAt, loadYamlSourceFile } from './source.ts'
import { UnsupportedError, fallBackIfUnsupported } from './unsupported.ts'
import { asList, asMap } from './variables.ts'
import { mergeVariables } from './vaultFiles.ts'

export interface RoleCall {
  readonly name: string
  readonly location: SourceLocation
  /** The `vars` of this entry in a `roles` or `dependencies` list. The role's own vars file overrides them. */
  readonly vars?: VariableMap
  /** The role entry rewritten as an `import_role` task, so that both forms are converted by the same code. */
  readonly task: VariableMap
}

/** Reads the entries under `roles` of a play, or under `dependencies` of a role. */
export function convertRoleListToIncludeTasks(location: SourceLocation | undefined): readonly RoleCall[] {
  if (location === undefined) return []
  return asList(valueAt(location)).map((value, i) => {
    const fields: VariableMap = typeof value === 'string' ? { role: value } : asMap(value)
    const { role, name = role, vars, ...otherFields } = fields
    const selectFields = (areKeywords: boolean): VariableMap =>
      Object.fromEntries(Object.entries(otherFields).filter(([key]) => isKeyword(key) === areKeywords))
    const roleName = [role, name].find(given => typeof given === 'string') ?? ''
    const entry = {
      params: selectFields(false),
      vars: asMap(vars),
      keys: [fields['when'] ?? null, fields['tags'] ?? null],
    }
    return {
      name: roleName,
      vars: entry.vars,
      location: childLocation(location, i),
      task: { import_role: { name: roleName, entry }, ...selectFields(true) },
    }
  })
}

export type RoleWithVars = Pick<RoleCall, 'name' | 'vars'>

/** Lists the roles that tasks name with `import_role`, also in blocks and imported files. The whole play sees their variables. */
export function listImportedRoles(
  location: SourceLocation,
  scope: Scope,
  depth = 0,
): readonly RoleWithVars[] {
  return asList(valueAt(location)).flatMap((value, i) => {
    const task = asMap(value)
    if (task['block'] !== undefined)
      return ['block', 'rescue', 'always'].flatMap(key =>
        listImportedRoles(childLocation(location, i, key), scope, depth),
      )
    return fallBackIfUnsupported([], () => {
      const { module, args } = parseModuleCall(task)
      const { name, _raw_params: raw, file = raw } = args
      const role = { name: stringifyValue(name), vars: asMap(task['vars']) }
      if (module === 'import_role') return [...listRolesImportedBy(role, scope, depth), role]
      if (module !== 'import_tasks' || depth > MAX_INCLUDE_DEPTH) return []
      const path = findTaskFile(stringifyValue(file), location, scope)
      return listImportedRoles(loadYamlSourceFile(path, scope.fields.files), scope, depth + 1)
    })
  })
}

/**
 * Lists the roles that a role or its dependencies load with `import_role`. Ansible loads all of them before it runs the first
 * task.
 */
export function listRolesImportedBy(
  { name }: RoleWithVars,
  scope: Scope,
  depth = 0,
  from = 'main',
): readonly RoleWithVars[] {
  const { files } = scope.fields
  const [meta, tasks] =
    depth > MAX_INCLUDE_DEPTH ? [] : [files.part(name, 'meta'), files.part(name, 'tasks', from)]
  return fallBackIfUnsupported([], () => [
    ...listDependencies(meta, scope).flatMap(dependency => listRolesImportedBy(dependency, scope, depth + 1)),
    ...(tasks === undefined
      ? []
      : listImportedRoles(loadYamlSourceFile(tasks, files), scope.with({ role: name }), depth + 1)),
  ])
}

function listDependencies(meta: string | undefined, { fields: { files } }: Scope): readonly RoleCall[] {
  return convertRoleListToIncludeTasks(
    meta === undefined ? undefined : childLocation(loadYamlSourceFile(meta, files), 'dependencies'),
  )
}

export function withRoleAndDependencyVars(
  role: RoleWithVars,
  outer: Scope,
  dependents: readonly string[] = [],
): Scope {
  const { name } = role
  const scope = listDependencies(outer.fields.files.part(name, 'meta'), outer)
    .filter(dependency => !dependents.includes(dependency.name))
    .reduce((inner, dependency) => withRoleAndDependencyVars(dependency, inner, [...dependents, name]), outer)
  return withRoleVarsExceptDependencies(role, scope)
}

/** Adds the variables of the current role, its dependencies and its calling roles to a scope. Inner roles override outer roles. */
export function withRoleChain(outer: Scope): Scope {
  const { roleChain = [] } = outer.fields
  const [callingRoles, currentRole] = [roleChain.slice(0, -1), roleChain.at(-1)]
  const callersScope = callingRoles.reduce(
    (scope, role) => withRoleVarsExceptDependencies(role, scope),
    outer,
  )
  return currentRole === undefined ? outer : withRoleAndDependencyVars(currentRole, callersScope)
}

function withRoleVarsExceptDependencies({ name, vars: entryVars = {} }: RoleWithVars, scope: Scope): Scope {
  const { files, defaults, vars, taskVars } = scope.fields
  const loadRoleFile = (part: 'defaults' | 'vars'): VariableMap => {
    const path = files.part(name, part)
    if (path === undefined) return {}
    // `defaults/main` and `vars/main` may be directories instead of files. In that case, load the files inside.
    const names = files.list?.(path)?.filter(file => /^[^.]+$|^[^.].*\.(ya?ml|json)$/.test(file))
    const paths = names?.map(file => `${path}/${file}`) ?? [path]
    return mergeVariables(...paths.map(file => loadVariablesUnlessEncrypted(file, scope)))
  }
  return scope.with({
    defaults: mergeVariables(defaults, loadRoleFile('defaults')),
    vars: mergeVariables(vars, entryVars, loadRoleFile('vars'), taskVars),
  })
}

/**
 * Adds the parameters of a dynamic include, or of an entry in `roles`, to the scope.
 * Include parameters normally override role parameters. The precedence is reversed when one role includes another role.
 */
export function withIncludeParameters({ module, args }: ModuleCall, task: VariableMap, scope: Scope): Scope {
  const caller = scope.fields.paramsBySource
  const entryOfRolesList = args['entry']
  const isStaticImport = module.startsWith('import')
  const includeVars = isStaticImport ? {} : asMap(task['vars'])
  const callsRoleFromTask = module.endsWith('role') && entryOfRolesList === undefined
  const passedOnByCallingRole = callsRoleFromTask ? caller.roleParams : {}
  const roleParams = { ...caller.roleParams, ...asMap(asMap(entryOfRolesList)['params']) }
  const includeParams = { ...caller.includeParams, ...includeVars, ...passedOnByCallingRole }
  const params = { ...roleParams, ...includeParams }
  return scope.with({ paramsBySource: { roleParams, includeParams }, params })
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
  role: RoleWithVars,
  from: string,
  outer: InheritedContext,
  handlers: Handlers,
): EnteredRole {
  const { name } = role
  const { files } = outer.scope.fields
  const tasks = files.part(name, 'tasks', from)
  const meta = files.part(name, 'meta')
  const others = [meta, files.part(name, 'handlers'), files.part(name, 'defaults'), files.part(name, 'vars')]
  if (tasks === undefined && (from !== 'main' || others.every(path => path === undefined)))
    throw new UnsupportedError(
      `the role '${name}'${from === 'main' ? '' : ` with '${from}'`} was not found next to the playbook: install it with ansible-galaxy, and import again`,
    )
  const roleChain = [...(outer.scope.fields.roleChain ?? []), role]
  const { defaults, vars, beforeRoles = { defaults, vars } } = outer.scope.fields
  const scope = withRoleChain(outer.scope.with({ ...beforeRoles, beforeRoles, role: name, roleChain }))
  const { store, params, defaults: ownDefaults } = scope.fields
  for (const given of Object.keys({ ...params, ...role.vars }))
    store.givenNames.getOrInsert(given, 'parameter')
  const isPlain = ([key, value]: readonly [string, Json]): boolean => {
    const converted = convertInventoryValue(key, value)
    return converted.lost.length === 0 && !JSON.stringify(converted.value).includes('${{')
  }
  store.overriddenDefaults.set(name, Object.fromEntries(Object.entries(ownDefaults).filter(isPlain)))
  const inherited = { ...outer, scope }
  registerRoleHandlers(name, inherited, handlers)
  return { inherited, tasks, meta: meta === undefined ? undefined : loadYamlSourceFile(meta, files) }
}
