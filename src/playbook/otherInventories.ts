/**
 * Checks that an inventory shares no machines, name or addresses with neighbouring inventory files. Users create a new
 * environment by copying an existing inventory, and can easily forget to change a line.
 */
import { createFinding, type Finding } from '../findings/finding.ts'
import { readPlaybookFiles } from './bases.ts'
import { readInventoryFile } from './inventoryFile.ts'
import type { ReadLocal } from './localFile.ts'
import { declaresCluster, mergeInventory } from './mergeInventory.ts'
import { getNodeAt, type LocatedNode } from './placed.ts'
import { ADDRESS_KEYS, getText, isOnlyJumpHost, listSshRoutes } from './separation.ts'

/**
 * Reports what `inventory` has in common with the other inventory files in `neighbours`. Files that cannot be loaded are skipped.
 * All inventory paths are relative to the playbook's folder.
 */
export function checkOtherInventories(
  playbook: { readonly source: string; readonly file: string; readonly read: ReadLocal },
  inventory: string,
  neighbours: readonly string[],
): readonly Finding[] {
  const { source, file, read } = playbook
  const merge = (name: string): LocatedNode | undefined => {
    const parsed = readInventoryFile(name, file, read)
    if ('code' in parsed) return undefined
    return mergeInventory(parsed, readPlaybookFiles(source, file, read, parsed.source.length + 1).files, read)
      .root
  }
  const own = neighbours.length > 0 ? merge(inventory) : undefined
  if (own === undefined) return []
  return neighbours.flatMap(name => {
    const other = merge(name)
    return other ? compareEnvironments(own, other, name) : []
  })
}

function compareEnvironments(own: LocatedNode, other: LocatedNode, otherName: string): readonly Finding[] {
  const listMachines = (root: LocatedNode) => listSshRoutes(root, getText(root, 'ssh', 'port'))
  const [machines, otherMachines] = [listMachines(own), listMachines(other)]
  const otherHostByRoute = new Map(otherMachines.map(({ route, host }) => [route, host]))
  const common = machines.filter(({ route }) => otherHostByRoute.has(route))
  const members = common.filter(({ host }) => !isOnlyJumpHost(own, host))
  const name = getText(own, 'name')
  const hasSameName = name !== undefined && name === getText(other, 'name')
  // Two inventory files may describe the same environment, for example if one file lists just some of its machines.
  const isSameEnvironment =
    hasSameName && members.length > 0 && common.length >= Math.min(machines.length, otherMachines.length)
  if (isSameEnvironment) return []
  const findings = members.map(({ host, route }) =>
    createFinding(
      'RB0254',
      ['hosts', host, 'address'],
      `'${host}' has the address of host '${otherHostByRoute.get(route)}' of ${otherName}`,
      'give each environment its own machines',
    ),
  )
  if (!declaresCluster([...(own.members?.keys() ?? [])])) return findings
  if (hasSameName) {
    const message = `'${name}' is also the name of the cluster of ${otherName}`
    const help =
      "write another 'name' in the inventory of the new environment; a cluster that exists must keep its name"
    findings.push(createFinding('RB0254', ['name'], message, help))
  }
  return [...findings, ...checkSharedAddresses(own, other, otherName)]
}

function checkSharedAddresses(own: LocatedNode, other: LocatedNode, otherName: string): readonly Finding[] {
  // A cluster with `copy:` is isolated from the original cluster, so it may reuse the original's URLs and host names. Storage and
  // backup locations must still differ.
  const hasCopy = [own, other].some(root => getNodeAt(root, ['copy']) !== undefined)
  const groups = ADDRESS_KEYS.filter(([key = '']) => !hasCopy || /^(storage|backup)\./.test(key))
  return groups.flatMap(group => {
    const read = (root: LocatedNode, key: string) => getText(root, ...key.split('.'))?.replace(/\/+$/, '')
    const first = group.find(key => read(own, key) !== undefined)
    if (first === undefined || group.some(key => read(own, key) !== read(other, key))) return []
    const message = `'${first}' is the same in ${otherName}, so the two environments could interfere with each other`
    return createFinding('RB0254', first.split('.'), message, 'give the new environment its own value')
  })
}
