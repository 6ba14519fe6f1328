import {
  asOperand,
  type CelValue,
  createLiteral,
  requireValue,
  stringifyValue,
  type ValueKind,
} from './celValue.ts'
import { toRoleName } from './importInventory.ts'
import type { Scope } from './scope.ts'
import { buildSystemName } from './systems.ts'
import { UnsupportedError } from './unsupported.ts'

const EXPRESSIONS: { readonly [name: string]: readonly [string, ValueKind] } = {
  inventory_hostname: ['host.name', 'text'],
  inventory_hostname_short: ['host.name.split(".")[0]', 'text'],
  ansible_host: ['host.address', 'text'],
  ansible_ssh_host: ['host.address', 'text'],
  ansible_user: ['host.user', 'text'],
  ansible_ssh_user: ['host.user', 'text'],
  ansible_port: ['host.port', 'number'],
  group_names: ['sortBy(host.roles, host.roles)', 'list'],
  ansible_nodename: ['machine.hostname', 'text'],
  ansible_hostname: ['machine.hostname.split(".")[0]', 'text'],
  ansible_processor_vcpus: ['machine.cpus', 'number'],
  ansible_processor_nproc: ['machine.cpus', 'number'],
  ansible_memtotal_mb: ['machine.memoryMb', 'number'],
  ansible_distribution_version: ['machine.release', 'text'],
  ansible_distribution_major_version: ['machine.release.split(".")[0]', 'text'],
}

const CONSTANTS: { readonly [name: string]: string | boolean } = {
  ansible_managed: 'Ansible managed',
  ansible_check_mode: false,
  ansible_system: 'Linux',
  ansible_service_mgr: 'systemd',
}

const ROUTE = 'ip -4 route get 192.0.2.1 | sed -n'

/** Shell commands that print a fact as Ansible gathers it. */
const COMMANDS: { readonly [name: string]: string } = {
  ansible_distribution_release: '. /etc/os-release; echo "$VERSION_CODENAME"',
  ansible_architecture: 'uname -m',
  ansible_machine: 'uname -m',
  ansible_kernel: 'uname -r',
  ansible_fqdn: 'hostname -f 2>/dev/null || uname -n',
  ansible_domain: '{ hostname -f 2>/dev/null || uname -n; } | cut -s -d . -f 2-',
  ansible_python_version: 'python3 -c "import platform; print(platform.python_version())"',
  ansible_selinux_status: 'if selinuxenabled 2>/dev/null; then echo enabled; else echo disabled; fi',
  ansible_machine_id: 'cat /etc/machine-id',
  ansible_default_ipv4_address: `${ROUTE} 's/.* src \\([^ ]*\\).*/\\1/p'`,
  ansible_default_ipv4_interface: `${ROUTE} 's/.* dev \\([^ ]*\\).*/\\1/p'`,
  ansible_default_ipv4_gateway: `${ROUTE} 's/.* via \\([^ ]*\\).*/\\1/p'`,
}

const SAME_FACT: { readonly [name: string]: string } = {
  ansible_lsb_codename: 'ansible_distribution_release',
  ansible_lsb_id: 'ansible_distribution',
  ansible_lsb_release: 'ansible_distribution_version',
  ansible_lsb_major_release: 'ansible_distribution_major_version',
}

/** Translates Ansible's built-in variables and facts. Returns undefined for a user-defined name. */
export function resolveBuiltin(name: string, scope: Scope): CelValue | undefined {
  const { store, role, vars, defaults } = scope.fields
  const define = (cel: string): CelValue => ({
    cel: `vars.${store.define(name, `\${{ ${cel} }}`)}`,
    kind: 'text',
  })
  const [cel, kind] = Object.hasOwn(EXPRESSIONS, name) ? (EXPRESSIONS[name] ?? []) : []
  if (cel !== undefined && kind !== undefined) return { cel, kind }
  if (name === 'omit') return { cel: 'null', mayBeOmitted: true }
  if (name === 'role_name' && role !== undefined) return createLiteral(role)
  if (name === 'groups') return { cel: 'roles', kind: 'map', member: key => resolveGroup(key, scope) }
  if (name === 'hostvars') return byMember(host => byMember(key => resolveHostVariable(host, key, scope)))
  if (/^(playbook_dir|role_path|inventory_dir|play_hosts|vars)$/.test(name)) throw noEquivalent(name)
  if (!name.startsWith('ansible_') || Object.hasOwn(vars, name) || Object.hasOwn(defaults, name))
    return undefined
  const [constant, shell, same] = [CONSTANTS[name], COMMANDS[name], SAME_FACT[name]]
  if (constant !== undefined) return createLiteral(constant)
  if (shell !== undefined) return { cel: store.facts.defineFixed(name, shell), kind: 'text' }
  if (same !== undefined) return scope.resolve(same)
  switch (name) {
    case 'ansible_facts':
      return byMember(key => scope.resolve(`ansible_${requireName(key).replace(/^ansible_/, '')}`))
    case 'ansible_default_ipv4':
    case 'ansible_lsb':
    case 'ansible_selinux':
      return byMember(key => scope.resolve(`${name}_${requireName(key)}`))
    case 'ansible_version':
      return createLiteral({ full: '2.14.18', string: '2.14.18', major: 2, minor: 14, revision: 18 })
    case 'ansible_virtualization_type':
    case 'ansible_virtualization_role': {
      scope.remark(
        "the kind of virtual machine or container has systemd's name, which can differ from Ansible's",
      )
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

function noEquivalent(name: string): UnsupportedError {
  return new UnsupportedError(`'${name}' is an Ansible variable without a runbook equivalent`)
}

/** Creates an object-like value whose fields can be translated individually, but which cannot be used as a whole. */
export function byMember(member: (key: CelValue) => CelValue): CelValue {
  return { cel: '', member }
}

export function requireName({ constant, cel }: CelValue): string {
  if (constant === undefined) throw new UnsupportedError(`the name of a fact or result is given by '${cel}'`)
  return stringifyValue(constant)
}

function resolveGroup(key: CelValue, scope: Scope): CelValue {
  const names = scope.fields.store.hosts.map(({ view }) => view.name)
  if (names.join() !== names.toSorted().join())
    scope.remark(
      "'groups' lists hosts in the order of their names here, and in that of the inventory in Ansible",
    )
  if (key.constant === 'all') return { cel: 'hosts.map(h, h.name)', kind: 'list' }
  const role = key.constant === undefined ? requireValue(key) : createLiteral(toRoleName(requireName(key)))
  return { cel: `roles[${role.cel}]`, kind: 'list', definedIf: `${asOperand(role)} in roles` }
}

function resolveHostVariable(host: CelValue, key: CelValue, scope: Scope): CelValue {
  const name = requireName(key)
  if (host.cel === 'host.name') return scope.resolve(name)
  const other = `hosts.filter(h, h.name == ${asOperand(requireValue(host))})[0]`
  const [own = '', kind] = Object.hasOwn(EXPRESSIONS, name) ? (EXPRESSIONS[name] ?? []) : []
  if (own.startsWith('host.') && kind !== undefined) return { cel: own.replace('host', () => other), kind }
  const { inventory, assigned } = scope.fields.store
  const values = [...inventory.values()].flatMap(vars => (Object.hasOwn(vars, name) ? [vars[name]] : []))
  if (name.startsWith('ansible_') || assigned.has(name) || JSON.stringify(values).includes('{{'))
    throw new UnsupportedError(`'${name}' of another host is not a plain value of the inventory`)
  const optional = `${other}.vars[?${JSON.stringify(name)}]`
  return { cel: `${other}.vars[${JSON.stringify(name)}]`, optional, definedIf: `${optional}.hasValue()` }
}
