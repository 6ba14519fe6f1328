import { canonicalJson } from '../../plan/canonical.ts'
import { mapValues } from '../../plan/collections.ts'
import { isSecretName } from '../../plan/secretNames.ts'
import type { Json } from '../../plan/step.ts'
import type { Remark } from '../../playbook/draft.ts'
import type { HostSpec, Playbook } from '../../playbook/generated/schema.gen.ts'
import type { ImportResult } from '../launchpad.ts'
import {
  reportCopied,
  reportChanged,
  reportDropped,
  type Outcome,
  type ImportReportEntry,
} from '../outcome.ts'
import { reportAnsibleVariable, TASK_USER_VARIABLES } from './decisions.ts'
import type { Inventory, InventoryValue, InventoryValues } from './inventory.ts'
import { convertInventoryValue, MAY_BE_OVERRIDDEN } from './inventoryValues.ts'
import {
  type VarsFiles,
  listHostLayers,
  listVarsFilesOf,
  mergeLayers,
  createGroupLister,
  selectValuesToKeep,
} from './precedence.ts'
import { hideUrlPasswords } from './secretValues.ts'
import { type Settings, getDefaultLogin } from './settings.ts'
import { findOverridingVault, ENCRYPTED_FILE_KEY, type VaultNames } from './vaultFiles.ts'
import { ENCRYPTED_VALUE } from './yamlValues.ts'

type VariableMap = { [name: string]: Json }

/** Patterns for the names and addresses that a playbook accepts. */
const HOST_NAME = /^[A-Za-z0-9]([\w.-]{0,251}[A-Za-z0-9])?$/
const ADDRESS = /^[A-Za-z0-9]([\w.:-]*[A-Za-z0-9])?$/
const MAX_PORT = 65_535

interface InventoryImportOptions {
  readonly name: string
  readonly head: readonly string[]
  readonly mayBeInVault: VaultNames
  readonly settings: Settings
  /**
   * The host that represents the machine on which Ansible runs. It is imported as an SSH host despite
   * `ansible_connection: local`.
   */
  readonly localHost?: string | undefined
  /**
   * Caches the converted form of inventory values that contain Jinja.
   * An undefined entry means that the value cannot become a variable, and must be inlined into steps.
   */
  readonly expressions?: ReadonlyMap<InventoryValue, Json | undefined>
  /** Converts a path that is relative to the working directory into a path that is relative to the generated file. */
  readonly relocate?: (path: string) => string
}

/** Converts an Ansible inventory with its `group_vars` and `host_vars`. Secrets are never copied or printed. */
export function importInventory(
  inventory: Inventory,
  varsFiles: VarsFiles,
  { name, head, mayBeInVault, settings, localHost, expressions, relocate }: InventoryImportOptions,
): ImportResult {
  const listGroupsOf = createGroupLister(inventory)
  const report: ImportReportEntry[] = []
  const remarks: Remark[] = []
  const addToReport = (at: string, { line, file }: Omit<InventoryValue, 'value'>, outcome: Outcome): void =>
    void report.push({ line, at, ...outcome, ...(file !== undefined && { file }) })

  const layersByHost = [...inventory.hosts.keys()].map(
    host => [host, listHostLayers(host, inventory, varsFiles, listGroupsOf(host))] as const,
  )
  const effective = new Map(
    layersByHost.map(([host, layers]) => [host, new Map(layers.flatMap(layer => [...layer]))]),
  )
  const vaultByPlainValue = new Map<InventoryValue, string>()
  for (const [, layers] of layersByHost) {
    const hostVars = mergeLayers(layers)
    for (const [key, variable] of layers.flatMap(layer => [...layer])) {
      const vault = isPlainText(key, variable) ? nameOverridingVault(key, hostVars, mayBeInVault) : undefined
      if (vault !== undefined) vaultByPlainValue.set(variable, vault)
    }
  }
  const isCopiedAsItIs = (key: string, variable: InventoryValue): boolean =>
    variable.sopsFile === undefined &&
    !vaultByPlainValue.has(variable) &&
    canonicalJson(convertInventoryValue(key, variable.value).value ?? null) === canonicalJson(variable.value)
  const keptValues = selectValuesToKeep(layersByHost, inventory, varsFiles, isCopiedAsItIs)
  /** Caches converted inventory values, so that each appears only once in the import report. */
  const converted = new Map<InventoryValue, Json | undefined>()
  const sopsFiles = new Map<string, Set<string>>()
  const listVarsFiles = (at: string) => sopsFiles.has(at) && { varsFiles: [...(sopsFiles.get(at) ?? [])] }
  const convertLayers = (at: string, ...layers: readonly (InventoryValues | undefined)[]): VariableMap => {
    const values: VariableMap = {}
    for (const [key, variable] of layers.flatMap(layer => [...(layer ?? [])])) {
      if (!converted.has(variable)) converted.set(variable, convertAndReport(key, variable, at))
      const value = converted.get(variable)
      if (value === undefined) Reflect.deleteProperty(values, key)
      else values[key] = value
    }
    return values
  }
  const convertAndReport = (key: string, variable: InventoryValue, at: string): Json | undefined => {
    const place = `${at}.${key}`
    if (key.startsWith('ansible_')) {
      addToReport(place, variable, reportAnsibleVariable(key, variable.value, true))
      return undefined
    }
    if (variable.sopsFile !== undefined) {
      sopsFiles.getOrInsertComputed(at, () => new Set()).add(variable.sopsFile)
      return undefined
    }
    const vault = vaultByPlainValue.get(variable)
    if (key === ENCRYPTED_FILE_KEY || vault !== undefined) {
      const why =
        vault === undefined
          ? `${variable.file ?? ''} is encrypted, and the import does not decrypt it`
          : `${vault} ${MAY_BE_OVERRIDDEN}`
      addToReport(place, variable, reportDropped(why))
      const text = vault === undefined ? why : `${key}: ${why}`
      remarks.push({ path: splitVarsPath(at), text, todo: true })
      return undefined
    }
    if (!keptValues.has(variable)) {
      addToReport(place, variable, reportDropped('another definition overrides this variable on every host'))
      return undefined
    }
    const whole = expressions?.get(variable)
    if (whole === undefined && expressions?.has(variable)) {
      addToReport(
        place,
        variable,
        reportChanged('the variable reads a secret or a fact, so it is inlined wherever it is used'),
      )
      return undefined
    }
    const { value, lost } =
      whole === undefined ? convertInventoryValue(key, variable.value) : { value: whole, lost: [] }
    for (const { path, why } of lost) {
      addToReport([at, ...path].join('.'), variable, reportDropped(why))
      remarks.push({ path: splitVarsPath(at), text: `${path.join('.')}: ${why}`, todo: true })
    }
    if (value === undefined) return undefined
    const isSame = canonicalJson(value) === canonicalJson(variable.value)
    const outcome = isSame ? reportCopied(place) : reportChanged('Jinja was rewritten as runbook expressions')
    addToReport(
      place,
      variable,
      lost.length > 0 ? reportChanged('copied without the parts that are reported above') : outcome,
    )
    return value
  }

  const convertGroupVars = (at: string, group: string): VariableMap =>
    convertLayers(at, inventory.groups.get(group)?.vars, ...listVarsFilesOf(varsFiles, 'groups', group))

  const vars = convertGroupVars('vars', 'all')
  const roles = new Map<string, VariableMap>()
  const hosts: { [name: string]: HostSpec } = {}
  for (const [host, effectiveVars] of effective) {
    const at = effectiveVars.get('ansible_host') ?? { line: 1 }
    const connection = toOptionalString(effectiveVars.get('ansible_connection')?.value) ?? 'ssh'
    if (host !== localHost && !['ssh', 'smart', 'paramiko', 'paramiko_ssh'].includes(connection)) {
      const reason = `runbook reaches hosts over SSH, not by '${connection}'`
      addToReport(`hosts.${host}`, at, reportDropped(reason))
      continue
    }
    const connectionVars = { ...getDefaultLogin(settings), ...mergeLayers([effectiveVars]) }
    const login = convertConnection(host, connectionVars, remarks)
    const fault = describeUnusableHost(host, login.address)
    if (fault !== undefined) {
      const text = `${fault}, so ${host} is left out: correct the inventory, and import again`
      addToReport(`hosts.${host}`, at, reportDropped(text))
      remarks.push({ path: ['hosts'], text, todo: true, isReported: true })
      continue
    }
    const groups = listGroupsOf(host).filter(group => group !== 'ungrouped')
    for (const group of groups)
      roles.getOrInsertComputed(group, () => convertGroupVars(`roles.${toRoleName(group)}.vars`, group))
    const hostVarsFiles = listVarsFilesOf(varsFiles, 'hosts', host)
    const hostVars = convertLayers(`hosts.${host}.vars`, inventory.hosts.get(host), ...hostVarsFiles)
    const conflicts = resolveGroupConflicts(groups, roles, hostVars, effectiveVars, converted)
    const text = `${conflicts.map(([key]) => key).join(', ')}: this host's groups set different values; this is the value that Ansible uses`
    if (conflicts.length > 0) remarks.push({ path: ['hosts', host], text })
    const values = { ...hostVars, ...Object.fromEntries(conflicts) }
    hosts[host] = {
      ...login,
      ...(relocate &&
        /^[^/~]/.test(login.identityFile ?? '') && { identityFile: relocate(login.identityFile ?? '') }),
      ...(groups.length > 0 && { roles: [...new Set(groups.map(toRoleName))] }),
      ...listVarsFiles(`hosts.${host}.vars`),
      ...(Object.keys(values).length > 0 && { vars: values }),
    }
    addToReport(`hosts.${host}`, at, reportCopied(`hosts.${host}`))
  }
  for (const group of [...roles.keys()].filter(name => toRoleName(name) !== name))
    remarks.push({
      path: ['hosts'],
      text: `the inventory group '${group}' became the host role '${toRoleName(group)}'`,
    })
  remarks.push({ path: ['steps'], text: 'add steps for these hosts', todo: true })
  const toSection = (at: string, values: VariableMap) => ({
    ...listVarsFiles(at),
    ...(Object.keys(values).length > 0 && { vars: values }),
  })
  const roleSections = [...roles]
    .map(
      ([group, values]) => [toRoleName(group), toSection(`roles.${toRoleName(group)}.vars`, values)] as const,
    )
    .filter(([, section]) => Object.keys(section).length > 0)
  const ssh = findMostFrequentLogin(hosts)
  const playbook: Playbook = {
    runbook: 1,
    name,
    ...(ssh !== undefined && { ssh }),
    hosts: ssh === undefined ? hosts : omitDefaultLoginFromHosts(hosts, ssh),
    ...(roleSections.length > 0 && { roles: Object.fromEntries(roleSections) }),
    ...toSection('vars', vars),
    steps: [],
  }
  return {
    draft: { playbook, remarks: hideUrlPasswords(remarks), head },
    reportEntries: hideUrlPasswords(report),
  }
}

function describeUnusableHost(name: string, address: string): string | undefined {
  if (!HOST_NAME.test(name)) return `'${name}' is not a valid host name in runbook`
  return ADDRESS.test(address) ? undefined : `'${address}' is not a valid host address in runbook`
}

function isPlainText(name: string, { value }: InventoryValue): boolean {
  return name !== ENCRYPTED_FILE_KEY && value !== ENCRYPTED_VALUE
}

/**
 * Names the Ansible Vault file or `!vault` value that may override a host's variable.
 * The import must not copy such a variable, because the host would get the plain value rather than the secret.
 */
function nameOverridingVault(name: string, vars: VariableMap, mayBeInVault: VaultNames): string | undefined {
  const encryptedFile = mayBeInVault(name) ? findOverridingVault(vars, name) : undefined
  if (encryptedFile !== undefined) return `the encrypted ${encryptedFile}`
  return vars[name] === ENCRYPTED_VALUE ? 'a !vault value' : undefined
}

/**
 * Resolves conflicts between a host's groups: returns the value that Ansible would pick for each variable on which they differ.
 * These values must be set on the host itself, because runbook has no precedence between groups (roles).
 */
function resolveGroupConflicts(
  groups: readonly string[],
  roles: ReadonlyMap<string, VariableMap>,
  hostVars: VariableMap,
  effectiveVars: ReadonlyMap<string, InventoryValue>,
  converted: ReadonlyMap<InventoryValue, Json | undefined>,
): readonly (readonly [string, Json])[] {
  const names = new Set(groups.flatMap(group => Object.keys(roles.get(group) ?? {})))
  return [...names].flatMap(name => {
    const wanted = effectiveVars.get(name)
    const value = wanted && converted.get(wanted)
    if (Object.hasOwn(hostVars, name)) return []
    const ofGroups = groups.map(group => roles.get(group)?.[name])
    const rivalValues = [value, ...ofGroups].filter(one => one !== undefined)
    if (new Set(rivalValues.map(one => canonicalJson(one))).size < 2) return []
    // The host needs its own value to settle the conflict. If Ansible's value was not imported, use an expression that fails.
    return [[name, value ?? `\${{ refuse("the value of ${name} on this host was not imported") }}`] as const]
  })
}

type Login = Pick<HostSpec, 'user' | 'sudo'>

/** Returns the most frequent combination of user and sudo mode, provided that every host has a user. */
function findMostFrequentLogin(hosts: { readonly [name: string]: HostSpec }): Login | undefined {
  const logins = Object.values(hosts).map(({ user, sudo }) => ({ user, sudo }))
  if (logins.some(({ user }) => user === undefined)) return undefined
  const equalLogins = Map.groupBy(logins, login => JSON.stringify(login))
  const [mostFrequent] = [...equalLogins].sort(([, a], [, b]) => b.length - a.length)
  return mostFrequent === undefined ? undefined : (JSON.parse(mostFrequent[0]) as Login)
}

function omitDefaultLoginFromHosts(hosts: { readonly [name: string]: HostSpec }, login: Login): typeof hosts {
  return mapValues(hosts, ({ address, user, sudo, ...host }) => ({
    address,
    ...(user !== undefined && user !== login.user && { user }),
    ...(sudo !== undefined && sudo !== login.sudo && { sudo }),
    ...host,
  }))
}

/** Splits a path such as 'hosts.web1.example.com.vars' without splitting the host name at its dots. */
function splitVarsPath(at: string): readonly string[] {
  const [, host] = /^hosts\.(.*)\.vars$/.exec(at) ?? []
  return host === undefined ? at.split('.') : ['hosts', host, 'vars']
}

/** Numbers are converted too, because YAML parses a user name such as 1001 as a number. */
function toOptionalString(value: Json | undefined): string | undefined {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined
}

/**
 * Converts the name of an Ansible group to the name of a runbook role. Names such as `manager` are reserved for runbook's
 * built-in roles, so they get the suffix `-hosts`.
 */
export function toRoleName(group: string): string {
  const name = group.replaceAll(/[^A-Za-z0-9_-]/g, '-')
  if (/^(manager|worker|dtr|loadBalancer)$/.test(name)) return `${name}-hosts`
  return /^[A-Za-z]/.test(name) ? name : `g${name}`
}

function convertConnection(host: string, variables: VariableMap, remarks: Remark[]): HostSpec {
  const todo = (text: string): void => void remarks.push({ path: ['hosts', host], text, todo: true })
  const findName = (...names: readonly string[]): string | undefined =>
    names.find(name => (variables[name] ?? '') !== '')
  const readText = (...names: readonly string[]): string | undefined => {
    const name = findName(...names)
    const text = toOptionalString(variables[name ?? ''])?.replaceAll(
      /\{\{ *(\w+) *\}\}/g,
      (whole, other: string) =>
        other === 'inventory_hostname'
          ? host
          : (!isSecretName(other) && toOptionalString(variables[other])) || whole,
    )
    if (text === undefined || !(/\{[{%]/.test(text) || text.includes(ENCRYPTED_VALUE))) return text
    todo(`'${name ?? ''}' is encrypted or computed, and is left out: write its value`)
    return undefined
  }
  const user = readText(...TASK_USER_VARIABLES.login)
  const port = Number(readText('ansible_ssh_port', 'ansible_port') ?? 22)
  const isPort = Number.isInteger(port) && port > 0 && port <= MAX_PORT
  if (!isPort) todo(`the SSH port is not a number from 1 to ${MAX_PORT}, and is left out: set it here`)
  const key = readText('ansible_ssh_private_key_file', 'ansible_private_key_file')
  const isRoot = user === undefined || user === 'root'
  if (findName('ansible_password', 'ansible_ssh_pass', 'ansible_ssh_password') !== undefined)
    todo('this host uses an SSH password: refer to it as a secret, as in password: env:SSH_PASSWORD')
  const hasPassword =
    findName('ansible_become_password', 'ansible_become_pass', 'ansible_sudo_pass') !== undefined
  if (hasPassword) todo('sudo asks for a password, which is read from SUDO_PASSWORD')
  return {
    address: readText('ansible_ssh_host', 'ansible_host') ?? host,
    ...(!isRoot && { user, sudo: hasPassword ? ('password' as const) : ('nopasswd' as const) }),
    ...(!isRoot && hasPassword && { sudoPassword: 'env:SUDO_PASSWORD' }),
    ...(port !== 22 && isPort && { port }),
    ...(key !== undefined && { identityFile: key }),
  }
}
