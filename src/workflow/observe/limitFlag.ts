import { CommandError } from '../../adapters/terminal/exit.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/**
 * Resolves an Ansible host pattern such as 'web:db:&east:!w3'.
 * As in Ansible, unions are always applied first, then intersections (`&`), then exclusions (`!`).
 * @param source the flag or command that was given the pattern, for error messages
 */
export function resolveHostPattern(
  pattern: string,
  topology: Topology,
  source = '--limit',
): readonly HostName[] {
  const parts = pattern.match(/(?:[^:[]|\[[^\]]*\]?)+/g)?.map(part => part.trim()) ?? []
  const select = (operator: string): readonly (readonly HostName[])[] =>
    parts
      .filter(part => (/^[&!]/.exec(part)?.[0] ?? '') === operator)
      .map(part => resolveHostOrRoleGlob(part.slice(operator.length), topology, source))
  const [joined, intersected, removed] = [select(''), select('&'), select('!')]
  const hosts = Object.keys(topology.hosts).filter(host => {
    const hasHost = (list: readonly HostName[]): boolean => list.includes(host)
    return (
      (joined.length === 0 || joined.some(hasHost)) && intersected.every(hasHost) && !removed.some(hasHost)
    )
  })
  if (parts.length > 0 && hosts.length > 0) return hosts
  throw new CommandError(
    'usage',
    `${source} '${pattern}' selects no host`,
    `for example: ${source} web,db1 or ${source} web:!w3`,
  )
}

/** Resolves a host, a role or `all`, which may have the wildcards `*` and `?`, and a subscript such as `[0]` or `[0:2]`. */
function resolveHostOrRoleGlob(
  part: string,
  { hosts, roles }: Topology,
  source: string,
): readonly HostName[] {
  const [, name = part, from, range, to] = /^(.+)\[(-?\d+)(:(\d*))?\]$/.exec(part) ?? []
  const wildcard = name
    .replaceAll(/[^\w*?]/g, '\\$&')
    .replaceAll('?', '.')
    .replaceAll(/\*+/g, '.*')
  const names = Object.keys(hosts)
  const lists = [
    ['all', names] as const,
    ...Object.entries(roles),
    ...names.map(host => [host, [host]] as const),
  ]
  const matching = lists.filter(
    ([key]) => new RegExp(`^${wildcard}$`).test(key) && (key !== 'all' || name === 'all'),
  )
  const found = [...new Set(matching.flatMap(([, members]) => members))]
  if (found.length === 0) {
    const namesWithHosts = lists.filter(([, members]) => members.length > 0).map(([key]) => key)
    const help = suggestName(name, namesWithHosts, 'hosts and roles')
    throw new CommandError('usage', `${source}: no host and no role matches '${name}'`, help)
  }
  if (from === undefined) return found
  if (range === undefined) return found.slice(Number(from)).slice(0, 1)
  return found.slice(Number(from), to === '' ? undefined : Number(to) + 1)
}
