import type { Json } from '../../plan/step.ts'
import type { HostSpec, Playbook } from '../../playbook/generated/schema.gen.ts'
import { anyOf, stringifyValue } from './celValue.ts'
import { toRoleName } from './importInventory.ts'
import { UnsupportedError } from './unsupported.ts'
import { asList } from './variables.ts'

/**
 * Converts a play's `hosts` pattern to role and host names. Returns undefined for all hosts.
 * Without an inventory, each group gets a placeholder host in the playbook, whose address the user fills in.
 */
export function convertHostPattern(
  pattern: Json | undefined,
  { hosts }: Playbook,
  hasInventory: boolean,
): readonly string[] | undefined {
  const names = asList(pattern)
    .flatMap(part => stringifyValue(part).split(/[,:]/))
    .map(part => part.trim())
  if (names.length === 0 || names.includes('')) throw new UnsupportedError("the play has no 'hosts'")
  if (names.includes('localhost') || names.includes('127.0.0.1'))
    throw new UnsupportedError('it runs on this machine, and steps run on hosts')
  const unsupported = names.find(name => !/^[\w.-]+$/.test(name) && name !== '*')
  if (unsupported !== undefined)
    throw new UnsupportedError(`hosts by the pattern '${unsupported}': name roles and hosts`)
  if (names.includes('all') || names.includes('*')) return undefined
  return names.map(name => {
    const role = toRoleName(name)
    if (Object.values(hosts).some(host => host.roles?.includes(role))) return role
    if (Object.hasOwn(hosts, name)) return name
    if (hasInventory) throw new UnsupportedError(`no host of the inventory is in '${name}'`)
    hosts[`${role}1`] = { address: null, roles: [role] } as unknown as HostSpec
    return role
  })
}

export function listHostsByNameOrRole(
  selection: readonly string[] | undefined,
  { hosts }: Playbook,
): readonly string[] {
  return Object.entries(hosts)
    .filter(
      ([name, { roles = [] }]) =>
        selection === undefined || [name, ...roles].some(nameOrRole => selection.includes(nameOrRole)),
    )
    .map(([name]) => name)
}

export function buildHostCondition(selection: readonly string[] | undefined, { hosts }: Playbook): string {
  if (selection === undefined) return 'true'
  return anyOf(
    selection.map(name =>
      Object.hasOwn(hosts, name) ? `host.name == "${name}"` : `"${name}" in host.roles`,
    ),
  )
}
