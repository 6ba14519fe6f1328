import { dirname, join } from 'node:path/posix'
import type { Json } from '../../plan/step.ts'
import { translateCondition } from './cel.ts'
import { allOf, createLiteral, fromPlaybookValue, stringifyValue } from './celValue.ts'
import { type InheritedContext, withTaskVariables } from './keywords.ts'
import { assignVariable } from './names.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { loadSourceFile, type SourceLocation } from './source.ts'
import { convertString } from './strings.ts'
import { MissingFileError, UnsupportedError } from './unsupported.ts'
import { asList, asMap } from './variables.ts'

/**
 * Adds the `vars` and `when` of a block or an include to the context of its tasks.
 * @param isDynamic true for an include, whose condition is evaluated once
 */
export function withCondition(
  task: VariableMap,
  inherited: InheritedContext,
  isDynamic: boolean,
): InheritedContext {
  const scope = withTaskVariables(task, inherited.scope)
  if (task['when'] === undefined) return { ...inherited, scope }
  const once = isDynamic ? translateCondition(task['when'], scope) : undefined
  return {
    ...inherited,
    scope,
    when: [...inherited.when, inner => once ?? translateCondition(task['when'], inner)],
  }
}

/** Strips the role's or playbook's folder from the start of a file name, since files are searched in that folder anyway. */
export function stripOwnFolder(name: string): string {
  return name.replace(/^\{\{\s*(role_path|playbook_dir)\s*\}\}\//, '')
}

/** Finds an included task file, searching next to the including file first. @throws MissingFileError */
export function findTaskFile(
  name: string,
  { source }: SourceLocation,
  { fields: { files, role } }: Scope,
  folder = 'tasks',
): string {
  const sibling = source.file === undefined ? undefined : join(dirname(source.file), name)
  if (sibling !== undefined && files.read(sibling) !== undefined) return sibling
  const found = files.find(`${folder}/${name}`, 'tasks', role) ?? files.find(name, 'tasks', role)
  if (found === undefined || found.isFolder) throw new MissingFileError(name)
  return found.path
}

/** A file that an include with a variable name may refer to. The first candidate whose condition holds is used. */
interface Candidate {
  readonly when: string
  readonly name: string
  readonly path: string
}

export interface Candidates {
  readonly files: readonly Candidate[]
  readonly isRequired: boolean
}

/** Lists the existing files that an include's name can resolve to on any known operating system. Supports `first_found`. */
export function listCandidates(
  task: VariableMap,
  given: Json | undefined,
  scope: Scope,
  find: (name: string) => string,
): Candidates {
  const { names, isRequired } = listNamePatterns(task, stringifyValue(given), scope)
  const files = names.flatMap(pattern => {
    const { cel, constant } = fromPlaybookValue(convertString(stripOwnFolder(pattern), scope))
    const values = scope.listValues(cel)
    if (values.length === 0)
      throw new UnsupportedError(`the name '${pattern}' depends on values that are not known yet`)
    return values.map(stringifyValue).flatMap(name => {
      try {
        return [{ name, path: find(name), when: constant === undefined ? compareName(cel, name) : 'true' }]
      } catch (error) {
        if (error instanceof MissingFileError) return []
        throw error
      }
    })
  })
  if (files.length === 0 && isRequired) throw new MissingFileError(names.join("' or '"))
  return { files, isRequired }
}

/**
 * Returns a CEL condition that a file name expression yields `name`.
 * For `setup-{{ family }}.yml`, it compares just the variable.
 */
function compareName(cel: string, name: string): string {
  const [, before = '', variable, after = ''] =
    /^(?:"([^"\\]*)" \+ )?string\((vars\.ansible_\w+)\)(?: \+ "([^"\\]*)")?$/.exec(cel) ?? []
  if (variable === undefined) return `(${cel}) == ${createLiteral(name).cel}`
  return `${variable} == ${createLiteral(name.slice(before.length, name.length - after.length)).cel}`
}

function listNamePatterns(
  task: VariableMap,
  name: string,
  scope: Scope,
): { readonly names: readonly string[]; readonly isRequired: boolean } {
  const lookup =
    /^\{\{\s*(?:lookup|query|q)\(\s*['"](?:ansible\.builtin\.)?first_found['"]\s*,\s*(\w+)\s*\)\s*\}\}$/
  const isItem =
    name.replaceAll(/\s/g, '') === `{{${stringifyValue(asMap(task['loop_control'])['loop_var'] ?? 'item')}}}`
  const [, variable] = lookup.exec(isItem ? stringifyValue(task['loop']) : name) ?? []
  const terms =
    variable === undefined ? (isItem ? task['with_first_found'] : undefined) : scope.fields.vars[variable]
  if (terms === undefined) return { names: [name], isRequired: true }
  const groups = asList(terms).map(term => (typeof term === 'string' ? { files: [term] } : asMap(term)))
  const names = groups.flatMap(({ files, paths = '' }) =>
    asList(files).flatMap(file =>
      asList(paths).map(path => join(stringifyValue(path), stringifyValue(file))),
    ),
  )
  return { names, isRequired: !groups.some(group => 'skip' in group && group['skip'] === true) }
}

export function isFirstFound(task: VariableMap): boolean {
  return task['with_first_found'] !== undefined || stringifyValue(task['loop']).includes('first_found')
}

/** Records `include_vars`, and returns the files that it may load. The variables are converted where later tasks use them. */
export function includeVariables(
  task: VariableMap,
  args: VariableMap,
  when: string,
  scope: Scope,
): Candidates {
  const { files: lookup, role, store } = scope.fields
  const { _raw_params: raw, file = raw, ...others } = args
  const [unsupported] = Object.keys(others)
  if (unsupported !== undefined) throw new UnsupportedError(`'include_vars' with '${unsupported}'`)
  const { files, isRequired } = listCandidates(task, file, scope, name => {
    const found = lookup.find(name, 'vars', role)
    if (found === undefined || found.isFolder) throw new MissingFileError(name)
    return found.path
  })
  const loaded = files.map(({ path, name, when: fits }) => ({
    name,
    when: fits,
    values: loadVariables(path, scope),
  }))
  store.included.push({ when, files: loaded, isRequired })
  return { files, isRequired }
}

/** Loads a variable file. An encrypted file yields no variables, and undefined variables are then assumed to be secrets. */
export function loadVariables(path: string, { fields: { files, store } }: Scope): VariableMap {
  if (files.read(path)?.startsWith('$ANSIBLE_VAULT') !== true) return asMap(loadSourceFile(path, files).value)
  store.hasVault = true
  return {}
}

/** Records `set_fact`. `when: NAME is not defined` makes the value a default, which the inventory and `--set` override. */
export function setFacts(task: VariableMap, args: VariableMap, around: string, scope: Scope): void {
  const { cacheable, ...values } = args
  const { assigned } = scope.fields.store
  const before = new Map(assigned)
  // Evaluate all values of a `set_fact` task against the variables from before the task, as Ansible does.
  const after = Object.entries(values).map(([name, raw]) => {
    if (!/^[A-Za-z_]\w*$/.test(name)) throw new UnsupportedError(`'${name}' as the name of a variable`)
    const isUndefinedTest = (term: Json): boolean =>
      new RegExp(`^\\s*${name} is (not defined|undefined)\\s*$`).test(stringifyValue(term))
    const terms = asList(task['when'])
    const isDefault = Object.keys(values).length === 1 && terms.some(isUndefinedTest)
    const own = translateCondition(isDefault ? terms.filter(term => !isUndefinedTest(term)) : terms, scope)
    const value =
      typeof raw === 'string' && /^(true|false|yes|no)$/i.test(raw) ? /^(true|yes)$/i.test(raw) : raw
    assignVariable(name, value, allOf([around, own]), scope, isDefault)
    const result = assigned.get(name)
    const old = before.get(name)
    if (old === undefined) assigned.delete(name)
    else assigned.set(name, old)
    return [name, result] as const
  })
  for (const [name, value] of after) if (value !== undefined) assigned.set(name, value)
}

/**
 * Loads an entry of `vars_files`. For a list, loads the first file that exists. A host-dependent name is handled
 * like `include_vars`.
 */
export function loadVarsFile(entry: Json, scope: Scope): VariableMap {
  const { files: lookup, store } = scope.fields
  const { files } = listCandidates({ with_first_found: entry }, '{{ item }}', scope, name => {
    const found = lookup.find(name, 'vars')
    if (found === undefined) throw new MissingFileError(name)
    return found.path
  })
  const [first] = files
  if (first?.when === 'true') return loadVariables(first.path, scope)
  const loaded = files.map(({ when, name, path }) => ({ when, name, values: loadVariables(path, scope) }))
  store.included.push({ when: 'true', files: loaded, isRequired: true })
  return {}
}
