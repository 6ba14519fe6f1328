import { isSecretName } from '../../../plan/secretNames.ts'
import type { Json } from '../../../plan/step.ts'
import type { CustomStep, Playbook } from '../../../playbook/generated/schema.gen.ts'
import { stringifyValue } from '../celValue.ts'
import { matchHosts, chooseHostSelector, splitHostPattern, listMinimumGroupSizes } from '../hostPatterns.ts'
import { loadOrDeferVarsFile } from '../includes.ts'
import { evaluateKeywordAtImport } from '../keywords.ts'
import { resolveIgnoringRoleParams } from '../names.ts'
import {
  convertRoleListToIncludeTasks,
  listImportedRoles,
  withRoleAndDependencyVars,
  listRolesImportedBy,
} from '../roles.ts'
import type { VariableMap } from '../samples.ts'
import type { Scope } from '../scope.ts'
import { type SourceLocation, childLocation } from '../source.ts'
import { omitUndefined } from '../task.ts'
import { UnsupportedError, MissingFileError } from '../unsupported.ts'
import { asList, asMap } from '../variables.ts'
import { mergeVariables } from '../vaultFiles.ts'
import { ENCRYPTED_VALUE } from '../yamlValues.ts'

/**
 * The hosts of an Ansible play that share one batch size. For example, `serial: [1, 5]` splits a play into two parts: the first
 * host, and then the remaining hosts in batches of five.
 */
export interface PlayPart {
  readonly group: Pick<CustomStep, 'hosts' | 'atOnce' | 'mayFail'>
  /** All hosts of the play, not yet sorted by its `order` keyword. Absent if the play cannot be converted. */
  readonly playHosts?: readonly string[]
  readonly batches?: readonly (readonly string[])[]
}

export const NOT_OVER_SSH = "the play's hosts are not reached over SSH"

const ORDERS: { readonly [order: string]: (hosts: readonly string[]) => readonly string[] } = {
  inventory: hosts => hosts,
  shuffle: hosts => hosts,
  reverse_inventory: hosts => hosts.toReversed(),
  sorted: hosts => hosts.toSorted(),
  reverse_sorted: hosts => hosts.toSorted().reverse(),
}

/**
 * Splits a play into one part per batch size, using its `hosts`, `order`, `serial` and `max_fail_percentage`.
 * Returns an empty list if no host matches the play.
 */
export function dividePlay(play: VariableMap, playbook: Playbook, scope: Scope): readonly PlayPart[] {
  const read = (key: string): readonly Json[] => asList(evaluateKeywordAtImport(key, play[key], scope))
  const { store } = scope.fields
  const terms = splitHostPattern(read('hosts').map(stringifyValue), store.localHost)
  for (const { group, minHostCount } of listMinimumGroupSizes(terms))
    store.recordUsedGroup(group, minHostCount)
  const sizes = read('serial').map(stringifyValue)
  if (!sizes.every(size => /^(\d+|([1-9]\d?|100)%)$/.test(size)))
    throw new UnsupportedError("'serial' must be a number or a percentage")
  const share = Number.parseInt(stringifyValue(read('max_fail_percentage')[0]), 10)
  const createGroup = (hosts: readonly string[] | undefined, size = '0'): PlayPart['group'] =>
    omitUndefined({
      hosts: hosts && [...hosts],
      atOnce: size.endsWith('%') ? size : Number(size) || undefined,
      mayFail: share > 0 ? `${Math.min(share, 100)}%` : undefined,
    })
  const order = ORDERS[stringifyValue(read('order')[0] ?? 'inventory')]
  if (order === undefined) throw new UnsupportedError("'order'")
  const matched = matchHosts(terms, store.groups)
  const playHosts = matched.filter(host => Object.hasOwn(playbook.hosts, host))
  const remaining = [...order(playHosts)]
  if (remaining.length === 0 && matched.length > 0) throw new UnsupportedError(NOT_OVER_SSH)
  if (remaining.length === 0 && store.isExample)
    throw new UnsupportedError(`the host pattern '${terms.join(':')}' needs an inventory: pass --inventory`)
  return (sizes.length === 0 ? ['0'] : sizes).flatMap((size, i): readonly PlayPart[] => {
    const count = size.endsWith('%')
      ? Math.max(1, Math.floor((matched.length * Number.parseInt(size, 10)) / 100))
      : Number(size) || matched.length
    const hosts = remaining.splice(0, i < sizes.length - 1 ? count : remaining.length)
    if (hosts.length === 0) return []
    const batches = hosts.flatMap((_, at) => (at % count === 0 ? [hosts.slice(at, at + count)] : []))
    const names = sizes.length > 1 ? hosts : chooseHostSelector(terms, hosts, batches.length > 1, playbook)
    return [{ group: createGroup(names, sizes.length > 1 ? String(count) : size), playHosts, batches }]
  })
}

/**
 * Returns the scope in which a play's tasks are converted. It is limited to the play's hosts, and has the variables from the
 * play's `vars_prompt`, `vars_files` and roles.
 */
export function buildPlayScope(
  location: SourceLocation,
  play: VariableMap,
  outer: Scope,
  { playHosts, batches }: PlayPart,
): Scope {
  const targets = batches?.flat()
  const { store, situations } = outer.fields
  let scope = outer.with({
    situations: situations.filter(({ host }) => targets?.includes(host.view.name) ?? true),
    play: omitUndefined({ hosts: playHosts, targets }),
  })
  const addVariables = (values: VariableMap): Scope =>
    scope.with({ vars: mergeVariables(scope.fields.vars, values) })
  for (const prompt of asList(play['vars_prompt'])) {
    const name = stringifyValue(asMap(prompt)['name'])
    // If a variable with the prompt's name already exists, store the answer as `NAME_answer` to keep both values.
    const asked = resolveIgnoringRoleParams(name, scope) === undefined ? name : `${name}_answer`
    const { default: usual, encrypt } = asMap(prompt)
    if (isSecretName(name)) scope = addVariables({ [name]: ENCRYPTED_VALUE })
    else if (usual !== undefined && encrypt === undefined) scope = addVariables({ [asked]: usual })
    else store.unsetVariables.set(asked, 'needed')
    if (asked !== name && !isSecretName(name)) scope = addVariables({ [name]: `{{ ${asked} }}` })
  }
  for (const entry of asList(play['vars_files']))
    try {
      scope = addVariables(loadOrDeferVarsFile(entry, scope))
    } catch (error) {
      if (!(error instanceof MissingFileError)) throw error
      store.missingFiles.push(
        `${error.message}, so the play's steps do not get its variables: add the file, and import again`,
      )
    }
  for (const name of Object.keys(scope.fields.vars)) store.givenNames.set(name, 'play')
  const entries = convertRoleListToIncludeTasks(childLocation(location, 'roles'))
  const roles = [
    ...entries,
    ...entries.flatMap(role => listRolesImportedBy(role, scope)),
    ...['pre_tasks', 'post_tasks', 'tasks'].flatMap(key =>
      listImportedRoles(childLocation(location, key), scope),
    ),
  ]
  scope = scope.with({ play: { ...scope.fields.play, roles: roles.map(({ name }) => name) } })
  return roles.reduce((inner, role) => withRoleAndDependencyVars(role, inner), scope)
}
