import { getOwn } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import { MAX_EXPRESSION_CHARS } from '../../steps/language/expression.ts'
import {
  anyOf,
  asOperand,
  type CelValue,
  createCall,
  createLiteral,
  createCelTernary,
  requireOperand,
  stringifyValue,
  getDefinedCondition,
  NO_CEL_FOR_WHOLE_VALUE,
} from './celValue.ts'
import { COUNTS, findFactCommand, INTERFACE, LISTS } from './factCommands.ts'
import { toRoleName } from './importInventory.ts'
import { asEvaluatedOnHost } from './otherHosts.ts'
import type { Scope } from './scope.ts'
import { buildSystemName } from './systems.ts'
import { UnsupportedError } from './unsupported.ts'
import { findOverridingVault } from './vaultFiles.ts'
import { containsVaulted } from './yamlValues.ts'

const EXPRESSIONS = new Map<string, CelValue>([
  ['inventory_hostname', { cel: 'host.name', kind: 'text' }],
  ['inventory_hostname_short', { cel: 'host.name.split(".")[0]', kind: 'text' }],
  ['ansible_host', { cel: 'host.address', kind: 'text' }],
  ['ansible_ssh_host', { cel: 'host.address', kind: 'text' }],
  ['ansible_user', { cel: 'host.user', kind: 'text' }],
  ['ansible_ssh_user', { cel: 'host.user', kind: 'text' }],
  ['ansible_ssh_port', { cel: 'host.port', kind: 'number' }],
  ['ansible_port', { cel: 'host.port', kind: 'number' }],
  ['ansible_nodename', { cel: 'machine.hostname', kind: 'text' }],
  ['ansible_hostname', { cel: 'machine.hostname.split(".")[0]', kind: 'text' }],
  ['ansible_processor_vcpus', { cel: 'machine.cpus', kind: 'number' }],
  ['ansible_processor_nproc', { cel: 'machine.cpus', kind: 'number' }],
  ['ansible_memtotal_mb', { cel: 'machine.memoryMb', kind: 'number' }],
  ['ansible_distribution_version', { cel: 'machine.release', kind: 'text' }],
  ['ansible_distribution_major_version', { cel: 'machine.release.split(".")[0]', kind: 'text' }],
])

const CONSTANTS: { readonly [name: string]: string | number | boolean } = {
  ansible_managed: 'Ansible managed',
  ansible_connection: 'ssh',
  ansible_check_mode: false,
  ansible_diff_mode: false,
  ansible_verbosity: 0,
  ansible_system: 'Linux',
  ansible_service_mgr: 'systemd',
}

const TIME_FORMATS: { readonly [field: string]: string } = {
  date: '%F',
  time: '%T',
  iso8601: '%FT%TZ',
  iso8601_basic_short: '%Y%m%dT%H%M%S',
}

const SORTED_ROLES_OF_HOST = 'sortBy(host.roles, host.roles)'

const SAME_FACT: { readonly [name: string]: string } = {
  ansible_env_HOME: 'ansible_user_dir',
  ansible_env_USER: 'ansible_user_id',
  ansible_lsb_codename: 'ansible_distribution_release',
  ansible_lsb_id: 'ansible_distribution',
  ansible_lsb_release: 'ansible_distribution_version',
  ansible_lsb_major_release: 'ansible_distribution_major_version',
}

/** Translates Ansible's built-in variables and facts. Returns undefined for a user-defined name. */
export function resolveBuiltin(name: string, scope: Scope): CelValue | undefined {
  const { play, role, vars, defaults, files } = scope.fields
  const expression = EXPRESSIONS.get(name)
  if (name === 'ansible_distribution_version')
    scope.warn("Debian's version has no point release here: it is '12' where Ansible may say '12.11'")
  if (name === 'group_names') return translateAnsibleGroupNamesVariable(scope)
  if (expression !== undefined && !Object.hasOwn(vars, name)) return { ...expression }
  if (name === 'omit') return { cel: 'null', mayBeOmitted: true }
  if (/^(ansible_)?role_name$/.test(name) && role !== undefined) return createLiteral(role)
  if (name === 'groups')
    return {
      get cel() {
        return translateAnsibleGroupsVariable(scope)
      },
      kind: 'map',
      readField: key => translateHostsOfAnsibleGroup(key, scope),
    }
  if (name === 'hostvars')
    return createFieldOnlyValue(host =>
      createFieldOnlyValue(key => translateHostvarsLookup(host, key, scope)),
    )
  if (name === 'vars') return createFieldOnlyValue(key => translateDynamicVariableLookup(key, scope))
  if (/^((ansible_)?play_hosts|ansible_play_hosts_all)$/.test(name) && play?.hosts !== undefined) {
    scope.warn(
      `'${name}' is fixed to the play's hosts at import time, including failed hosts and other batches`,
    )
    return createLiteral(name === 'play_hosts' ? (play.targets ?? play.hosts) : play.hosts)
  }
  if (files.locate && (name === 'playbook_dir' || (name === 'role_path' && role !== undefined))) {
    scope.warn(`'${name}' is fixed to its path at import time, and does not change if the project moves`)
    return createLiteral(files.locate(name === 'role_path' ? role : undefined))
  }
  if (/^(playbook_dir|role_path|inventory_dir|play_hosts)$/.test(name)) throw noEquivalent(name)
  const isSetting = name === 'ansible_python_interpreter'
  if (!name.startsWith('ansible_') || isSetting || Object.hasOwn(vars, name) || Object.hasOwn(defaults, name))
    return undefined
  return resolveFact(name, scope)
}

/**
 * Translates an Ansible fact that a shell command can print, or a map of such facts, such as `ansible_default_ipv4`.
 * @param define adds the command to the playbook, and returns the CEL expression that reads the command's output
 */
function translateShellFact(
  name: string,
  define: (fact: string, shell: string) => string,
): CelValue | undefined {
  const shell = findFactCommand(name)
  if (shell !== undefined) {
    const cel = define(name, shell)
    return { cel, kind: 'text', ...(name.includes('_ipv4_') && { definedIf: `${cel} != ""` }) }
  }
  const [, device] = INTERFACE.exec(name.replace(/_ipv4$/, '')) ?? []
  if (device === undefined && name !== 'ansible_default_ipv4') return undefined
  const map = createFieldOnlyValue(key => {
    const member = translateShellFact(`${name}_${requireLiteralKey(key)}`, define)
    if (member === undefined) throw noEquivalent(`${name}.${requireLiteralKey(key)}`)
    return member
  })
  if (device === undefined) return map
  const found = name.endsWith('_ipv4')
    ? translateShellFact(`${name}_address`, define)?.cel
    : define(name, `ls /sys/class/net | grep -x ${device} || :`)
  return { ...map, definedIf: `${found ?? ''} != ""` }
}

export function defineLoginHomeFact({ fields: { store } }: Scope): string {
  return store.facts.defineFixed('ansible_user_dir', 'getent passwd ${{ quote(host.user) }} | cut -d : -f 6')
}

function resolveFact(name: string, scope: Scope): CelValue {
  const { store } = scope.fields
  const define = (cel: string): CelValue => ({
    cel: `vars.${store.define(name, `\${{ ${cel} }}`)}`,
    kind: 'text',
  })
  const [constant, list, count, same] = [CONSTANTS[name], LISTS[name], COUNTS[name], SAME_FACT[name]]
  if (list !== undefined) {
    scope.warn(`'${name}' may be in a different order than in Ansible`)
    return createCall('lines', [store.facts.defineFixed(name, list)], 'list')
  }
  if (name === 'ansible_service_mgr')
    scope.warn(`'${name}' is always 'systemd' here, so tasks for other service managers are left out`)
  if (constant !== undefined) return createLiteral(constant)
  if (count !== undefined) return createCall('toInt', [store.facts.defineFixed(name, count)], 'number')
  if (same !== undefined) return scope.resolve(same)
  const asked = translateShellFact(name, (fact, shell) => store.facts.defineFixed(fact, shell))
  if (asked !== undefined) return asked
  switch (name) {
    case 'ansible_user_id':
    case 'ansible_user_dir': {
      const { becomesRoot } = scope.fields.play ?? {}
      if (becomesRoot === undefined) throw noEquivalent(name)
      if (name.endsWith('id')) return becomesRoot ? createLiteral('root') : { cel: 'host.user', kind: 'text' }
      return becomesRoot ? createLiteral('/root') : { cel: defineLoginHomeFact(scope), kind: 'text' }
    }
    case 'ansible_facts':
      return createFieldOnlyValue(key => {
        const fact = evaluateKeyOnceAtImport(key, scope)
        return store.gathered.get(fact) ?? scope.resolve(`ansible_${fact.replace(/^ansible_/, '')}`)
      })
    case 'ansible_date_time':
      return createFieldOnlyValue(key => {
        const format = getOwn(TIME_FORMATS, requireLiteralKey(key))
        if (format === undefined) throw noEquivalent(`${name}.${requireLiteralKey(key)}`)
        scope.warn(
          `'${name}' becomes the run's start time in UTC, which can be inserted into a string, but not compared or sliced`,
        )
        return { cel: `startTime("${format}")`, kind: 'text' }
      })
    case 'ansible_python': {
      const version = scope.resolve('ansible_python_version').cel
      const readVersion = (key: CelValue): CelValue => {
        const index = ['major', 'minor', 'micro'].indexOf(requireLiteralKey(key))
        if (index < 0) throw noEquivalent(`${name}.version.${requireLiteralKey(key)}`)
        return createCall('toInt', [`${version}.split(".")[${index}]`], 'number')
      }
      return createFieldOnlyValue(key =>
        key.constant === 'version'
          ? createFieldOnlyValue(readVersion)
          : scope.resolve(`${name}_${requireLiteralKey(key)}`),
      )
    }
    case 'ansible_lsb':
      return createFieldOnlyValue(key => scope.resolve(`${name}_${requireLiteralKey(key)}`))
    case 'ansible_apparmor':
    case 'ansible_env':
    case 'ansible_selinux':
      return createFilledMap(key => scope.resolve(`${name}_${requireLiteralKey(key)}`))
    case 'ansible_version':
      scope.warn(`'${name}' is always 2.14 here`)
      return createLiteral({ full: '2.14.18', string: '2.14.18', major: 2, minor: 14, revision: 18 })
    case 'ansible_virtualization_type':
    case 'ansible_virtualization_role': {
      scope.warn("the virtualization type is named as systemd names it, which can differ from Ansible's name")
      const type = store.facts.defineFixed(
        'ansible_virtualization_type',
        'systemd-detect-virt | sed s/^none$/NA/',
      )
      return { cel: name.endsWith('type') ? type : `(${type} == "NA" ? "NA" : "guest")`, kind: 'text' }
    }
    case 'ansible_os_family':
      return define(buildSystemName('family'))
    case 'ansible_distribution':
      return define(buildSystemName('distribution'))
    case 'ansible_pkg_mgr':
      return define(
        `${scope.resolve('ansible_os_family').cel} == "RedHat" ? (machine.release.split(".")[0] == "7" ? "yum" : "dnf") : {"Debian": "apt", "Suse": "zypper", "Archlinux": "pacman"}[${scope.resolve('ansible_os_family').cel}]`,
      )
    default:
      throw noEquivalent(name)
  }
}

/**
 * Translates Ansible's `vars[expression]`, which reads a variable whose name is computed.
 * The result is a lookup in a CEL map, which holds each variable that the expression can name with the current inventory.
 */
export function translateDynamicVariableLookup(key: CelValue, scope: Scope): CelValue {
  if (key.constant !== undefined) return scope.resolve(requireLiteralKey(key))
  const candidates = scope.listTexts(requireOperand(key).cel)
  if (candidates.length === 0)
    throw new UnsupportedError(`a computed variable name ('${key.cel}') is not supported`)
  const variables = candidates.map(name => [name, scope.resolve(name)] as const)
  const buildCelMapLookup = (toEntry: (variable: CelValue) => string): string => {
    const entries = variables.map(([name, variable]) => `${JSON.stringify(name)}: dyn(${toEntry(variable)})`)
    return `{${entries.join(', ')}}[${key.cel}]`
  }
  return { cel: buildCelMapLookup(toCelValueOrNull), definedIf: buildCelMapLookup(getDefinedCondition) }
}

/**
 * Returns CEL code for a variable's value, with null for an undefined variable.
 * `onUse` is dropped so that this read does not make the variable a required input.
 */
function toCelValueOrNull({ onUse, ...variable }: CelValue): string {
  if (variable.optional !== undefined) return `${variable.optional}.orValue(null)`
  return createCelTernary(getDefinedCondition(variable), requireOperand(variable), createLiteral(null)).cel
}

function noEquivalent(name: string): UnsupportedError {
  return new UnsupportedError(`'${name}' is an Ansible variable without a runbook equivalent`)
}

/** Creates a value that cannot be used as a whole, such as Ansible's `hostvars`. Expressions can only read its fields. */
export function createFieldOnlyValue(readField: (key: CelValue) => CelValue): CelValue {
  return { cel: NO_CEL_FOR_WHOLE_VALUE, readField }
}

/** Like `createFieldOnlyValue`, but for a map that is never empty. A Jinja condition treats such a map as true. */
export function createFilledMap(readField: (key: CelValue) => CelValue): CelValue {
  return { ...createFieldOnlyValue(readField), condition: 'true' }
}

export function requireLiteralKey(key: CelValue): string {
  if (key.constant === undefined) throw createComputedKeyError(key)
  return stringifyValue(key.constant)
}

function createComputedKeyError({ cel }: CelValue): UnsupportedError {
  return new UnsupportedError(`a computed name of a fact or result ('${cel}') is not supported`)
}

/**
 * Evaluates the key of a lookup such as `ansible_facts[interface]` during the import. Throws if the key differs between hosts.
 */
function evaluateKeyOnceAtImport(key: CelValue, scope: Scope): string {
  if (key.constant !== undefined) return stringifyValue(key.constant)
  const name = scope.evaluateIfSameEverywhere(key.cel)
  if (typeof name !== 'string') throw createComputedKeyError(key)
  scope.warn(`the name '${name}' was computed at import time, and does not change with the variables`)
  return name
}

/**
 * Translates Ansible's `groups` variable to CEL. runbook has a similar variable, `roles`, but it is no substitute:
 * it changes group names, sorts the hosts and omits empty groups.
 */
function translateAnsibleGroupsVariable(scope: Scope): string {
  const { store } = scope.fields
  const hostsByGroup = [...store.groups].map(([group, hostsAtImport]): readonly [string, Json] => {
    const cel = buildCelForGroupInAnsibleOrder(group, hostsAtImport, scope)
    if (cel.length <= MAX_EXPRESSION_CHARS) return [group, `\${{ ${cel} }}`]
    scope.warnOutcomeMayDiffer(
      `'groups' lists the hosts that '${group}' had at import time, and is not updated`,
    )
    return [group, hostsAtImport]
  })
  return `vars.${store.define('groups', Object.fromEntries(hostsByGroup))}`
}

/**
 * Returns a CEL expression that lists the hosts of a group. The hosts of the Ansible inventory come first, in Ansible's order.
 * Hosts that the user adds to the playbook after the import come last.
 */
function buildCelForGroupInAnsibleOrder(group: string, hosts: readonly string[], scope: Scope): string {
  const playbookHostsCel = buildCelForPlaybookHostsOfGroup(group)
  // A group must list all its hosts, even those that the import has skipped (such as hosts without SSH).
  const notImported = hosts.filter(host => !scope.fields.store.inventory.has(host))
  const isSortedLikePlaybook = hosts.join() === hosts.toSorted().join()
  if (notImported.length === 0 && isSortedLikePlaybook) return playbookHostsCel
  const wasNotImported = notImported.length > 0 ? `one in ${createLiteral(notImported).cel}` : 'false'
  const isStillInGroup = anyOf([`one in ${playbookHostsCel}`, wasNotImported])
  const inAnsibleOrder = `${createLiteral(hosts).cel}.filter(one, ${isStillInGroup})`
  return `unique(${inAnsibleOrder} + ${playbookHostsCel})`
}

function buildCelForPlaybookHostsOfGroup(group: string): string {
  if (group === 'all') return 'hosts.map(h, h.name)'
  if (group === 'ungrouped') return 'hosts.filter(h, size(h.roles) == 0).map(h, h.name)'
  return `dyn(roles)[?"${toRoleName(group)}"].orValue([])`
}

function translateHostsOfAnsibleGroup(groupName: CelValue, scope: Scope): CelValue {
  if (namesUserDefinedGroup(groupName)) scope.fields.store.recordUsedGroup(requireLiteralKey(groupName))
  if (hasRoleWithSameHostsAsGroup(groupName, scope)) return lookUpHostsOfEquivalentRole(groupName)
  const key = requireOperand(groupName)
  return lookUpHostList(translateAnsibleGroupsVariable(scope), key)
}

function namesUserDefinedGroup({ constant: literalName }: CelValue): boolean {
  return literalName !== undefined && literalName !== 'all' && literalName !== 'ungrouped'
}

function lookUpHostsOfEquivalentRole(groupName: CelValue): CelValue {
  const { constant: literalName } = groupName
  if (literalName === 'all') return { cel: buildCelForPlaybookHostsOfGroup('all'), kind: 'list' }
  if (literalName === undefined) return lookUpHostList('roles', requireOperand(groupName))
  return lookUpHostList('roles', createLiteral(toRoleName(stringifyValue(literalName))))
}

function lookUpHostList(mapCel: string, key: CelValue): CelValue {
  return { cel: `${mapCel}[${key.cel}]`, kind: 'list', definedIf: `${asOperand(key)} in ${mapCel}` }
}

function hasRoleWithSameHostsAsGroup(groupName: CelValue, { fields: { store } }: Scope): boolean {
  const group = stringifyValue(groupName.constant)
  const roleHosts = store.hosts.filter(
    ({ view }) => group === 'all' || view.roles.includes(toRoleName(group)),
  )
  const sortedNames = roleHosts.map(({ view }) => view.name).sort()
  return sortedNames.length > 0 && store.groups.get(group)?.join() === sortedNames.join()
}

function translateAnsibleGroupNamesVariable(scope: Scope): CelValue {
  const groups = [...scope.fields.store.groups].filter(([name, hosts]) => name !== 'all' && hosts.length > 0)
  const eachHasRoleOfSameName = groups.every(([name]) => name !== 'ungrouped' && toRoleName(name) === name)
  if (eachHasRoleOfSameName) return { cel: SORTED_ROLES_OF_HOST, kind: 'list' }
  const sortedNames = createLiteral(groups.map(([name]) => name).sort()).cel
  const hostsByGroup = translateAnsibleGroupsVariable(scope)
  return { cel: `${sortedNames}.filter(group, host.name in ${hostsByGroup}[group])`, kind: 'list' }
}

/** Translates `hostvars[HOST].NAME` for a variable that was set by `register` or `set_fact`. */
function translateHostvarSetByTask(otherHost: CelValue, name: string, scope: Scope): CelValue {
  const scopeOfHostVariablesOnly = scope.with({ params: {}, locals: new Map() })
  const variable = scopeOfHostVariablesOnly.resolve(name)
  const [hostName, ...furtherHosts] = scope.listTexts(otherHost.cel)
  if (hostName === undefined || furtherHosts.length > 0)
    throw new UnsupportedError(`reading '${name}' from several other hosts is not supported`)
  const isHostNameComputed = otherHost.constant === undefined
  if (isHostNameComputed)
    scope.warn(`'${name}' is always read from ${hostName}: that host name was computed at import time`)
  const variableOfOtherHost = asEvaluatedOnHost(variable, hostName, scope)
  const isNeverSetThere = scope.isAlwaysFalse(getDefinedCondition(variableOfOtherHost))
  if (isNeverSetThere)
    throw new UnsupportedError(
      `'${name}' is read from ${hostName}, but the last task that sets it does not run there`,
    )
  return variableOfOtherHost
}

function translateHostvarsLookup(host: CelValue, variableName: CelValue, scope: Scope): CelValue {
  const name = evaluateKeyOnceAtImport(variableName, scope)
  if (host.cel === 'host.name') return scope.resolve(name)
  const otherHost = `hosts.filter(h, h.name == ${asOperand(requireOperand(host))})[0]`
  const builtin = EXPRESSIONS.get(name)
  if (builtin?.cel.startsWith('host.'))
    return { ...builtin, cel: builtin.cel.replace('host', () => otherHost) }
  const { inventory, setByTasks, facts } = scope.fields.store
  if (setByTasks.has(name)) return translateHostvarSetByTask(host, name, scope)
  const asked = translateShellFact(name, (fact, shell) => {
    const hosts = scope.listTexts(host.cel)
    if (hosts.length === 0 || hosts.some(other => !inventory.has(other)))
      throw new UnsupportedError(`'${name}' is read from a host that is not in the inventory`)
    const members = hosts.map(other => `${JSON.stringify(other)}: ${facts.defineFixed(fact, shell, other)}`)
    return `{${members.join(', ')}}[${host.cel}]`
  })
  if (asked !== undefined) return asked
  const inventoryValues = [...inventory.values()].map(vars => getOwn(vars, name) ?? null)
  if (name.startsWith('ansible_') || JSON.stringify(inventoryValues).includes('{{'))
    throw new UnsupportedError(`'${name}' is read from another host, but is not a plain inventory value`)
  const mayBeOverridden = [...inventory.values()].some(vars => findOverridingVault(vars, name) !== undefined)
  if (containsVaulted(inventoryValues) || (mayBeOverridden && scope.fields.store.mayBeInVault(name)))
    throw new UnsupportedError(`'${name}' is read from another host, where it may be encrypted`)
  const optionalAccess = `${otherHost}.vars[?${JSON.stringify(name)}]`
  return {
    cel: `${otherHost}.vars[${JSON.stringify(name)}]`,
    optional: optionalAccess,
    definedIf: `${optionalAccess}.hasValue()`,
  }
}
