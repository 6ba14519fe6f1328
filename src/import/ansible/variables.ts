import { canonicalJson } from '../../plan/canonical.ts'
import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { translateJinja } from './cel.ts'
import { isSecretVariable } from './inventoryValues.ts'
import {
  inferKind,
  createLiteral,
  type CelValue,
  type NameResolver,
  asOperand,
  toPrintable,
  stringifyValue,
} from './celValue.ts'
import { splitJinjaString, convertValue } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'
import { VAULTED } from './yamlValues.ts'

/** Wildcard secret name for a fully encrypted vault file, whose variable names are unknown. */
export const ENCRYPTED = '*'

export type VariableMap = { readonly [name: string]: Json }

/** The imported hosts with their variables and roles. */
export interface KnownHosts {
  /** Converted variables per host, including those from its roles. */
  readonly values: { readonly [host: string]: VariableMap }
  readonly roles: { readonly [role: string]: readonly string[] }
  readonly names: readonly string[]
}

/** Maps Ansible's OS families to IDs in /etc/os-release. Non-Linux families are empty, since steps only run on Linux. */
const FAMILIES: { readonly [family: string]: readonly string[] } = {
  Alpine: ['alpine'],
  Archlinux: ['arch', 'manjaro'],
  Darwin: [],
  FreeBSD: [],
  OpenBSD: [],
  Suse: ['sles', 'opensuse-leap', 'opensuse-tumbleweed'],
  Windows: [],
  Debian: ['debian', 'ubuntu', 'raspbian', 'linuxmint', 'kali', 'pop'],
  RedHat: ['rhel', 'centos', 'fedora', 'rocky', 'almalinux', 'ol', 'amzn'],
}

const DISTRIBUTIONS: { readonly [name: string]: string } = {
  AlmaLinux: 'almalinux',
  Amazon: 'amzn',
  CentOS: 'centos',
  Debian: 'debian',
  Fedora: 'fedora',
  OracleLinux: 'ol',
  RedHat: 'rhel',
  Rocky: 'rocky',
  Ubuntu: 'ubuntu',
}

const createStringValue = (cel: string): CelValue => ({ cel, values: ['text'] })

/** Translates Ansible's built-in variables and facts. Returns undefined for a user-defined name. */
function resolveBuiltinVariable(name: string, hosts: KnownHosts): CelValue | undefined {
  switch (name) {
    case 'inventory_hostname':
      return { cel: 'host.name', values: hosts.names }
    case 'inventory_hostname_short':
      return createStringValue('host.name.split(".")[0]')
    case 'ansible_host':
    case 'ansible_ssh_host':
      return createStringValue('host.address')
    case 'ansible_user':
    case 'ansible_ssh_user':
      return createStringValue('host.user')
    case 'ansible_port':
      return { cel: 'host.port', values: [22] }
    case 'group_names':
      return { cel: 'host.roles', values: [Object.keys(hosts.roles)] }
    case 'groups':
      return { cel: 'roles', values: [hosts.roles] }
    case 'ansible_nodename':
      return createStringValue('machine.hostname')
    case 'ansible_hostname':
      return createStringValue('machine.hostname.split(".")[0]')
    case 'ansible_processor_vcpus':
    case 'ansible_processor_nproc':
      return { cel: 'machine.cpus', values: [2] }
    case 'ansible_memtotal_mb':
      return { cel: 'machine.memoryMb', values: [2048] }
    case 'ansible_distribution_major_version':
      return createStringValue('machine.release.split(".")[0]')
    case 'ansible_os_family':
      return {
        cel: 'machine.distribution',
        testMachineType: value => {
          const family = FAMILIES[value]
          if (family?.length === 0) return 'false'
          return family && `machine.distribution in ${JSON.stringify(family).replaceAll(',', ', ')}`
        },
      }
    case 'ansible_distribution':
      return {
        cel: 'machine.distribution',
        testMachineType: value => {
          const id = DISTRIBUTIONS[value]
          return id && `machine.distribution == ${JSON.stringify(id)}`
        },
      }
  }
  if (name.startsWith('ansible_') || ['hostvars', 'playbook_dir', 'role_path', 'role_name'].includes(name))
    throw new UnsupportedError(`'${name}' is an Ansible variable without a runbook equivalent`)
  return undefined
}

/** Collects the variables of an Ansible playbook and resolves references to them. */
export class PlaybookVariables {
  /** Converted playbook-level variables. Null marks a value that the user must supply. */
  readonly all: { [name: string]: Json }
  /** Variables that could not be converted, each with the reason. */
  readonly lost = new Map<string, string>()
  /** Names of the secret variables, which will be read from the environment. */
  readonly secrets = new Set<string>()
  /** Variables that tasks set at run time with `register` or `set_fact`. */
  readonly found = new Set<string>()
  /** Variables that are used but never defined. */
  asked = new Set<string>()
  /** Variables of the hosts that the current play targets. */
  here: readonly VariableMap[]
  readonly #hosts: KnownHosts
  /** Names that come from role defaults and may be overridden. */
  readonly #defaults = new Set<string>()

  constructor(vars: VariableMap, hosts: KnownHosts) {
    this.all = { ...vars }
    this.#hosts = hosts
    this.here = Object.values(hosts.values)
  }

  readonly names: NameResolver = name => {
    const builtin = resolveBuiltinVariable(name, this.#hosts)
    if (builtin !== undefined) return builtin
    if (this.found.has(name))
      throw new UnsupportedError(`'${name}' is what an earlier task found: ask for it with 'facts'`)
    const isSet = Object.hasOwn(this.all, name) || this.here.some(values => Object.hasOwn(values, name))
    // If there is an encrypted vault file, assume that it defines every otherwise unknown variable.
    if (this.secrets.has(name) || (this.secrets.has(ENCRYPTED) && !isSet && !this.lost.has(name)))
      return { cel: `secret("env:${name.toUpperCase()}")`, isSecret: true, values: ['text'] }
    const why = this.lost.get(name)
    if (why !== undefined) throw new UnsupportedError(`'${name}' is not carried over: ${why}`)
    const cel = `vars.${name}`
    const hostValues = this.here.flatMap(values =>
      Object.hasOwn(values, name) ? this.#resolveReferences(values[name] ?? null) : [],
    )
    if (Object.hasOwn(this.all, name) && this.all[name] !== null)
      return { cel, values: [...this.#resolveReferences(this.all[name] ?? null), ...hostValues] }
    if (hostValues.length === 0) return { cel, missing: 'all', ask: () => void this.asked.add(name) }
    // Leave it to `runbook validate` to report hosts that lack this variable.
    return {
      cel,
      values: hostValues,
      ...(hostValues.length < this.here.length && { missing: 'some', ask: () => undefined }),
    }
  }

  /** Follows references to other variables and returns all values that they can lead to. */
  #resolveReferences(value: Json, depth = 0): readonly Json[] {
    const [, name = ''] = /^\$\{\{ vars\.(\w+) \}\}$/.exec(stringifyValue(value)) ?? []
    const all = [this.all, ...this.here].flatMap(values =>
      Object.hasOwn(values, name) ? [values[name] ?? null] : [],
    )
    return name === '' || all.length === 0 || depth > 9
      ? [value]
      : all.flatMap(target => this.#resolveReferences(target, depth + 1))
  }

  /**
   * Adds the variables of a play or role.
   * @returns the variables that conflict with an existing definition, which the caller must keep local
   */
  declare(values: VariableMap, isDefault: boolean): VariableMap {
    const conflicting: { [name: string]: Json } = {}
    const added: string[] = []
    for (const [name, value] of Object.entries(values)) {
      if (name.startsWith('ansible_')) continue
      if (isSecretVariable(name, value)) this.secrets.add(name)
      else if (value === null || this.secrets.has(name)) continue
      else if (this.#canBeGlobal(name, isDefault)) {
        this.all[name] = value
        added.push(name)
        if (isDefault) this.#defaults.add(name)
      } else if (isDefault && !this.#defaults.has(name)) continue
      else if (canonicalJson(this.all[name] ?? null) !== canonicalJson(value)) conflicting[name] = value
    }
    // Repeat until stable, because a variable that cannot be converted also invalidates those that refer to it.
    for (let before = -1; before !== this.lost.size;) {
      before = this.lost.size
      for (const name of added) this.#convert(name, values[name] ?? null)
    }
    return conflicting
  }

  #convert(name: string, value: Json): void {
    if (this.lost.has(name)) return
    try {
      this.all[name] = convertValue(value, this.names)
    } catch (error) {
      if (!(error instanceof UnsupportedError)) throw error
      this.lost.set(name, error.message)
      Reflect.deleteProperty(this.all, name)
    }
  }

  /**
   * True if the name can become a playbook-level variable. Host variables override those, which is only right for
   * defaults.
   */
  #canBeGlobal(name: string, isDefault: boolean): boolean {
    const isOfHosts = Object.values(this.#hosts.values).some(values => Object.hasOwn(values, name))
    return !Object.hasOwn(this.all, name) && (isDefault || !isOfHosts)
  }
}

/** Returns a resolver that inlines the given variables and falls back to the outer scope. */
export function withLocalVariables(locals: VariableMap, outer: NameResolver): NameResolver {
  if (Object.keys(locals).length === 0) return outer
  const cache = new Map<string, CelValue>()
  const resolving = new Set<string>()
  const resolve: NameResolver = name => {
    // A variable that refers to its own name gets the value from the outer scope.
    if (!Object.hasOwn(locals, name) || resolving.has(name)) return outer(name)
    resolving.add(name)
    const resolved = cache.get(name) ?? toCelValue(locals[name] ?? null, resolve)
    resolving.delete(name)
    cache.set(name, resolved)
    return resolved
  }
  return resolve
}

function toCelValue(value: Json, names: NameResolver): CelValue {
  if (typeof value !== 'string') {
    if (JSON.stringify(value).includes('{{'))
      throw new UnsupportedError('a list or map with expressions in it')
    return createLiteral(value)
  }
  if (value === VAULTED) throw new UnsupportedError('an encrypted value')
  const parts = splitJinjaString(value).map(part =>
    typeof part === 'string' ? createLiteral(part) : translateJinja(part.expression, names),
  )
  const [first, ...others] = parts
  if (first === undefined) return createLiteral('')
  if (others.length === 0) return first
  const texts = parts.map(part => {
    const printable = toPrintable(part)
    return inferKind(printable) === 'text' ? asOperand(printable) : `string(${printable.cel})`
  })
  return { cel: texts.join(' + '), needsParentheses: true, values: ['text'] }
}

export function mergeHostAndRoleVars(
  hosts: { readonly [name: string]: { readonly roles?: readonly string[]; readonly vars?: object } },
  roles: { readonly [name: string]: { readonly vars?: object } } = {},
): { readonly [host: string]: VariableMap } {
  return Object.fromEntries(
    Object.entries(hosts).map(([name, host]) => [
      name,
      Object.assign({}, ...(host.roles ?? []).map(role => roles[role]?.vars), host.vars) as VariableMap,
    ]),
  )
}

export function asMap(value: Json | undefined): VariableMap {
  return isObject(value) ? value : {}
}
