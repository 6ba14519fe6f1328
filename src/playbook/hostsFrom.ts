import { canonicalJson } from '../plan/canonical.ts'
import { mapValues } from '../plan/collections.ts'
import type { HostName } from '../plan/step.ts'
import validate from './generated/validate.gen.js'
import { type HostsFile, HostsFileError, type InventoryHosts, readHostsFile } from './hostsFile.ts'
import type { ReadLocal } from './localFile.ts'
import {
  findHighlightRangeForKeyPath,
  getNodeAt,
  type LocatedNode,
  setMember,
  toNodeAtRange,
  withItems,
  withMembers,
} from './placed.ts'
import type { Problem } from './problem.ts'
import { BUILT_IN_ROLES } from './references.ts'
import { describeSchemaErrors, MINIMAL_PLAYBOOK } from './shape.ts'

/** The playbook's host lists in which a group name (from `hostsFrom` or an inventory) may be used in place of host names. */
export const MEMBER_LISTS = [
  ['ucp', 'managers'],
  ['ucp', 'workers'],
  ['swarm', 'managers'],
  ['swarm', 'workers'],
  ['dtr', 'replicas'],
  ['registry', 'hosts'],
  ['loadBalancer', 'hosts'],
] as const

export interface WithInventoryHosts {
  /** The playbook with the hosts from `hostsFrom` added. Absent if the playbook or the `hostsFrom` file cannot be read. */
  readonly root?: LocatedNode
  readonly problems: readonly Problem[]
  /** A copy of the `hostsFrom` file that contains just the hosts, and none of the file's secrets. */
  readonly hostsFile?: { readonly name: string; readonly withoutSecrets: string }
}

/**
 * Adds the hosts from the `hostsFrom` file to the playbook's `hosts`, and expands group names into host names, so that later code
 * need not know about that file. An error about an added value points at the file name or group name in the playbook.
 */
export function addInventoryHosts(
  root: LocatedNode | undefined,
  source: string,
  read: ReadLocal,
): WithInventoryHosts {
  if (root === undefined) return { problems: [] }
  const section = getNodeAt(root, ['hostsFrom'])
  if (section === undefined) return { root, problems: [] }
  const playbook: unknown = { ...MINIMAL_PLAYBOOK, hostsFrom: section.value }
  if (!validate(playbook) || playbook.hostsFrom === undefined)
    return { problems: describeSchemaErrors(validate.errors ?? [], root, source).problems }
  const { file } = playbook.hostsFrom
  const range = findHighlightRangeForKeyPath(root, ['hostsFrom', 'file'])
  try {
    const { groups, warnings, withoutSecrets } = readHostsFile(playbook.hostsFrom, read)
    const withHosts = appendInventoryHosts(root, toNodeAtRange(mergeGroups(groups, root, file), range))
    // Sort the names, because a dynamic inventory may list them in another order each time.
    const hostsByGroup = new Map(Object.entries(mapValues(groups, members => Object.keys(members).sort())))
    return {
      root: MEMBER_LISTS.reduce((node, path) => replaceGroupsByHosts(node, path, hostsByGroup), withHosts),
      problems: warnings.map(warning => ({ ...warning, range })),
      hostsFile: { name: file, withoutSecrets: `${JSON.stringify(withoutSecrets, undefined, 2)}\n` },
    }
  } catch (error) {
    if (!(error instanceof HostsFileError)) throw error
    return { problems: [{ ...error.problem, range }] }
  }
}

/**
 * Returns all hosts from the `hostsFrom` file. The groups that a host belongs to become its roles.
 * @throws HostsFileError if one name is used for two different hosts, or for both a host and a group
 */
function mergeGroups(groups: HostsFile['groups'], root: LocatedNode, file: string): InventoryHosts {
  const isHandwrittenHost = (name: string): boolean => {
    const entry = getNodeAt(root, ['hosts', name])
    return entry !== undefined && !isAddition(entry)
  }
  const refuse = (fault: string, help: string): never => {
    throw new HostsFileError('RB0246', `in '${file}', ${fault}`, help)
  }
  const hosts = new Map<HostName, InventoryHosts[string]>()
  for (const [group, members] of Object.entries(groups))
    for (const [name, host] of Object.entries(members)) {
      if (isHandwrittenHost(name))
        refuse(
          `'${group}' has the host '${name}', which is under 'hosts' too`,
          "delete one of the two; an entry without 'address' adds its keys to the file's host",
        )
      if (canonicalJson(hosts.get(name) ?? host) !== canonicalJson(host))
        refuse(
          `'${group}.${name}' differs from '${name}' in another output`,
          'give the host the same values in both outputs',
        )
      hosts.set(name, host)
    }
  for (const [group, members] of Object.entries(groups)) {
    const isNamedAfterOnlyMember = Object.keys(members).join() === group
    if ((isHandwrittenHost(group) || hosts.has(group)) && !isNamedAfterOnlyMember)
      refuse(`'${group}' is also the name of a host`, 'rename one of the two')
  }
  const reserved = [...BUILT_IN_ROLES, 'all', ...(root.members?.has('registry') ? ['registry'] : [])]
  const roles = Object.entries(groups).filter(([group]) => !reserved.includes(group))
  return mapValues(Object.fromEntries(hosts), (host, name) => ({
    ...host,
    roles: roles.filter(([, members]) => Object.hasOwn(members, name)).map(([group]) => group),
  }))
}

function appendInventoryHosts(playbook: LocatedNode, inventoryHosts: LocatedNode): LocatedNode {
  const handwrittenHosts = getNodeAt(playbook, ['hosts'])
  if (handwrittenHosts === undefined || handwrittenHosts.value === null)
    return setMember(playbook, 'hosts', inventoryHosts)
  // If `hosts` is not a map, leave it unchanged. Schema validation reports the wrong type later.
  if (handwrittenHosts.members === undefined) return playbook
  const allHosts = new Map(handwrittenHosts.members)
  for (const [name, listed] of inventoryHosts.members ?? []) {
    const own = allHosts.get(name)
    allHosts.set(name, own ? { key: own.key, node: withAdditions(listed.node, own.node) } : listed)
  }
  return setMember(playbook, 'hosts', withMembers(handwrittenHosts, allHosts))
}

/** True for an entry under `hosts` without an `address`. Such an entry adds settings to a host imported by `hostsFrom`. */
const isAddition = ({ members }: LocatedNode): boolean => members !== undefined && !members.has('address')

function withAdditions(listed: LocatedNode, own: LocatedNode): LocatedNode {
  const host = withMembers(own, new Map([...(listed.members ?? []), ...(own.members ?? [])]))
  const ownRoles = getNodeAt(own, ['roles'])
  if (ownRoles === undefined) return host
  const roles = [...(getNodeAt(listed, ['roles'])?.items ?? []), ...(ownRoles.items ?? [ownRoles])]
  const distinct = new Map(roles.map(role => [role.value, role]))
  return setMember(host, 'roles', withItems(ownRoles, [...distinct.values()]))
}

/** Expands role names into host names in lists such as `swarm.managers`. The hosts stay in inventory order. */
export function replaceRolesByHosts(root: LocatedNode): LocatedNode {
  const hosts = getNodeAt(root, ['hosts'])?.members ?? new Map<HostName, never>()
  const declaredRoles = [...(getNodeAt(root, ['roles'])?.members?.keys() ?? [])]
  const hostsByRole = new Map(declaredRoles.map(role => [role, [] as HostName[]]))
  for (const [host, { node }] of hosts)
    for (const { value } of getNodeAt(node, ['roles'])?.items ?? [])
      hostsByRole.getOrInsert(String(value), []).push(host)
  for (const host of hosts.keys()) hostsByRole.delete(host)
  return MEMBER_LISTS.reduce((node, path) => replaceGroupsByHosts(node, path, hostsByRole), root)
}

function replaceGroupsByHosts(
  root: LocatedNode,
  [sectionName, key]: (typeof MEMBER_LISTS)[number],
  groups: ReadonlyMap<string, readonly HostName[]>,
): LocatedNode {
  const [section, list] = [getNodeAt(root, [sectionName]), getNodeAt(root, [sectionName, key])]
  if (section === undefined || list?.items === undefined) return root
  const items = list.items.flatMap(item => {
    // An item of `dtr.replicas` may be a map such as `{ host: GROUP, … }`. Each host of the group then gets a copy of that map.
    const nameNode = getNodeAt(item, ['host']) ?? item
    const members = typeof nameNode.value === 'string' ? groups.get(nameNode.value) : undefined
    if (members === undefined) return [item]
    const hosts = members.map(name => toNodeAtRange(name, nameNode.range))
    return nameNode === item ? hosts : hosts.map(host => setMember(item, 'host', host))
  })
  return setMember(root, sectionName, setMember(section, key, withItems(list, items)))
}
