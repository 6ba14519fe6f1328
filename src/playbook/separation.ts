/**
 * Checks that a playbook does not accidentally share machines or addresses with the playbook that it extends, or with another
 * environment.
 */
import { basename, dirname, resolve } from 'node:path'
import { getFileAt, type PlaybookFile, type PlaybookFiles } from './bases.ts'
import { MEMBER_LISTS } from './hostsFrom.ts'
import { findHighlightRangeForKeyPath, getNodeAt, type LocatedNode, type Path } from './placed.ts'
import type { Problem } from './problem.ts'

/**
 * Playbook keys for addresses that two environments must not share, such as storage, URLs and the backup location.
 * Each inner list describes one address. Overriding any one of its keys is enough to make the address differ.
 */
export const ADDRESS_KEYS = [
  ['storage.url'],
  ['storage.bucket', 'storage.container', 'storage.rootDirectory'],
  ['dtr.externalUrl'],
  ['registry.externalUrl'],
  ['loadBalancer.address'],
  ['loadBalancer.address.ip'],
  ['loadBalancer.ucp.name'],
  ['loadBalancer.dtr.name'],
  ['loadBalancer.dtr.servedBy'],
  ['loadBalancer.registry.name'],
  ['loadBalancer.add'],
  ['loadBalancer.remove'],
  ['backup.to.directory'],
  ['backup.to.s3.bucket', 'backup.to.s3.prefix'],
  ['backup.restic.repository'],
  ['backup.images.snapshot.command'],
  ['backup.images.snapshot.restore'],
]

/** Reports external addresses, such as the storage URL, that an environment inherits instead of setting them itself. */
export function checkInheritedAddresses(merged: LocatedNode, files: PlaybookFiles): readonly Problem[] {
  const [own] = files
  return ADDRESS_KEYS.flatMap((group): readonly Problem[] => {
    const paths = group.map(key => key.split('.')).filter(path => getNodeAt(merged, path) !== undefined)
    const ranges = paths.map(path => findHighlightRangeForKeyPath(merged, path))
    const [range] = ranges
    if (range === undefined || ranges.some(one => getFileAt(files, one) === own)) return []
    const keys = paths.map(path => `'${path.join('.')}'`)
    const risk = group[0]?.startsWith('backup') ? 'prune or restore the backups of' : 'act on'
    const message = `${basename(own.file)} would inherit ${keys.join(' and ')}, and could ${risk} another environment`
    const isInventory = own.root?.members?.has('inventory')
    const advice = isInventory
      ? '; keep the current value if its cluster already exists'
      : '; to share it on purpose, repeat the same value there'
    const help = `write ${keys.join(' or ')} in ${basename(own.file)}${advice}`
    return [{ code: 'RB0252', message, help, range }]
  })
}

/** Reports a playbook that has the same name or any of the same machines as a file that it extends. */
export function checkOwnIdentity(merged: LocatedNode, files: PlaybookFiles): readonly Problem[] {
  const [own, ...bases] = files
  return bases.flatMap((base, i) => {
    const { root } = base
    if (root === undefined) return []
    const report = (path: Path, message: string, help: string): Problem => ({
      code: 'RB0251',
      message: `${message} of ${basename(base.file)}`,
      help,
      range: findHighlightRangeForKeyPath(merged, path),
    })
    const problems: Problem[] = []
    const name = getText(merged, 'name')
    if (name !== undefined && name === getText(root, 'name'))
      problems.push(report(['name'], `'${name}' is also the name`, 'give each environment its own name'))
    const help = 'give each environment its own machines; only a jump host outside the cluster may be shared'
    const portsAlongChain = bases.slice(i).map(one => one.root && getText(one.root, 'ssh', 'port'))
    const baseRoutes = listSshRoutes(root, portsAlongChain.find(Boolean))
    for (const { host, route } of listSshRoutes(merged, getText(merged, 'ssh', 'port'))) {
      const twin = baseRoutes.find(other => other.route === route)?.host
      if (twin !== undefined && !isOnlyJumpHost(merged, host))
        problems.push(report(['hosts', host, 'address'], `'${host}' has the address of host '${twin}'`, help))
    }
    const sharesGroup = listInventoryGroupIds(own).some(id => listInventoryGroupIds(base).includes(id))
    if (sharesGroup) problems.push(report(['hostsFrom'], "'hostsFrom' names the hosts", help))
    return problems
  })
}

/** Returns each host's SSH route: its jump host, address and port. Two hosts with the same route are the same machine. */
export function listSshRoutes(
  root: LocatedNode,
  defaultPort = '22',
): readonly { host: string; route: string }[] {
  const getAddress = (host = ''): string | undefined =>
    (getText(root, 'hosts', host, 'address') ?? getText(root, 'hosts', host))?.toLowerCase()
  const hostsWithAddress = listHostNames(root).filter(host => getAddress(host) !== undefined)
  return hostsWithAddress.map(host => {
    const jumpAddress = getAddress(getText(root, 'hosts', host, 'jump'))
    const port = getText(root, 'hosts', host, 'port') ?? defaultPort
    return { host, route: [jumpAddress, getAddress(host), port].join(' ') }
  })
}

/** True if the host is an SSH jump host and not a cluster member. */
export function isOnlyJumpHost(root: LocatedNode, host: string): boolean {
  const members = MEMBER_LISTS.flatMap(path => getNodeAt(root, path)?.items ?? [])
  const isMember = members.some(member => (getText(member, 'host') ?? getText(member)) === host)
  const isJumpHost = listHostNames(root).some(name => getText(root, 'hosts', name, 'jump') === host)
  return isJumpHost && !isMember
}

function listHostNames(root: LocatedNode): readonly string[] {
  return [...(getNodeAt(root, ['hosts'])?.members?.keys() ?? [])]
}

function listInventoryGroupIds({ root, file }: PlaybookFile): readonly string[] {
  const hostsFrom = root && getNodeAt(root, ['hostsFrom'])
  if (hostsFrom === undefined) return []
  const inventoryPath = resolve(dirname(file), getText(hostsFrom, 'file') ?? '')
  const toIdUniqueAcrossFiles = (group: LocatedNode): string => `${inventoryPath} ${getText(group)}`
  const groups = getNodeAt(hostsFrom, ['outputs']) ?? getNodeAt(hostsFrom, ['groups'])
  return (groups?.items ?? []).map(toIdUniqueAcrossFiles)
}

export function getText(root: LocatedNode, ...path: Path): string | undefined {
  const value = getNodeAt(root, path)?.value
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined
}
