import { basename } from 'node:path'
import { rebasePaths } from './basePaths.ts'
import { joinUnlessAbsolute, type PlaybookFile, type PlaybookFiles } from './bases.ts'
import type { ReadLocal } from './localFile.ts'
import { findFilesMatchingPathTemplate } from './matchingFiles.ts'
import {
  isExplicitNull,
  listNamesInVarsFile,
  listNamesInVarsFiles,
  mergeChain,
  mergeNodes,
} from './mergeBases.ts'
import {
  findKeyRange,
  getNodeAt,
  type LocatedNode,
  mapMembers,
  setMember,
  withItems,
  withMembers,
  withoutMembers,
} from './placed.ts'
import type { Problem } from './problem.ts'
import { expandShortForms } from './shortForms.ts'

/**
 * A playbook that is used with an inventory may not have these sections, because they name machines. That way, a user who forgets
 * `-i` gets an error instead of a run on the wrong hosts.
 */
const MACHINE_SECTIONS = ['hosts', 'hostsFrom', 'absent', 'copy']
/** A playbook with any of these sections describes a cluster. A playbook without them is just a list of steps. */
const CLUSTER_SECTIONS = 'docker ucp swarm dtr registry loadBalancer stacks services backup'.split(' ')
/**
 * The sections that a steps-only playbook takes from an inventory. Cluster sections such as `swarm` are left out, so that running
 * a few steps does not also reconfigure the cluster.
 */
const HOST_SECTIONS = ['accept', 'name', 'notify', 'ssh', 'hosts', 'hostsFrom', 'roles', 'vars', 'varsFiles']

export const declaresCluster = (sections: readonly string[]): boolean =>
  sections.some(section => CLUSTER_SECTIONS.includes(section))

interface MergeContext {
  /** The folder that contains the inventory file, relative to the playbook's folder. */
  readonly folder: string
  readonly read: ReadLocal
  readonly problems: Problem[]
}

/** Merges an inventory over a playbook and the files that the playbook extends. Returns no `root` if a file is invalid. */
export function mergeInventory(
  inventory: PlaybookFile,
  files: PlaybookFiles,
  read: ReadLocal,
): { readonly root?: LocatedNode; readonly problems: readonly Problem[] } {
  const [{ root: own, file }] = files
  if (!own || !inventory.root || files.some(({ root }) => root === undefined)) return { problems: [] }
  // If the playbook is not a YAML map, there is nothing to merge. Schema validation reports the error later.
  if (own.members === undefined) return { root: own, problems: [] }
  const problems = MACHINE_SECTIONS.filter(key => own.members?.has(key)).map((key): Problem => ({
    code: 'RB0251',
    message: `the playbook ${basename(file)} sets '${key}' itself, so it cannot be used with an inventory (-i)`,
    help: `move '${key}' into the inventory of the environment that it describes, or leave out -i`,
    range: findKeyRange(own, [], key),
  }))
  if (problems.length > 0) return { problems }
  const playbook = mergeChain(own, files, read)
  const overrides = pickSectionsFor(playbook, withoutEmptySections(expandShortForms(inventory.root)))
  const context = { folder: inventory.folder, read, problems }
  // An inventory with `copy:` describes a copy of another cluster. Drop the playbook's steps, because they might modify the
  // original's data even when run from the copy's hosts.
  const inherited = getNodeAt(overrides, ['copy']) ? withoutMembers(playbook, ['steps']) : playbook
  const merged = mergeSection(inherited, withoutNeedlessRemovals(overrides, playbook), context)
  const accepted = [playbook, overrides].flatMap(one => getNodeAt(one, ['accept'])?.items ?? [])
  const acceptances = getNodeAt(merged, ['accept'])
  const roles = mergeRoles(getNodeAt(playbook, ['roles']), getNodeAt(overrides, ['roles']), context)
  let root = roles ? setMember(merged, 'roles', roles) : merged
  if (acceptances?.items) root = setMember(root, 'accept', withItems(acceptances, accepted))
  return { root: rebasePaths(root, [inventory, ...files], read), problems }
}

/**
 * Returns the inventory sections that apply to this playbook.
 * A playbook without a cluster keeps its own `name`. Hosts store pending `onChange` handlers under that name, so two playbooks
 * must not share it.
 */
function pickSectionsFor(playbook: LocatedNode, inventory: LocatedNode): LocatedNode {
  const sections = [...(playbook.members?.keys() ?? [])]
  if (declaresCluster(sections)) return withoutMembers(inventory, ['inventory'])
  const ofCluster = [...(inventory.members?.keys() ?? [])].filter(key => !HOST_SECTIONS.includes(key))
  return withoutMembers(inventory, sections.includes('name') ? [...ofCluster, 'name'] : ofCluster)
}

/**
 * Ignores an inventory's `key: null` (remove this key) if the playbook has no such key.
 * This is not a mistake, because several playbooks can share one inventory.
 */
function withoutNeedlessRemovals(own: LocatedNode, base: LocatedNode | undefined): LocatedNode {
  if (own.members === undefined) return own
  const needless = [...own.members]
    .filter(([name, { key, node }]) => isExplicitNull(key, node) && !base?.members?.has(name))
    .map(([name]) => name)
  return mapMembers(withoutMembers(own, needless), (node, name) =>
    ['vars', 'hosts'].includes(name) ? node : withoutNeedlessRemovals(node, base?.members?.get(name)?.node),
  )
}

/** Drops sections such as `vars:` that are empty, which happens when a user deletes or comments out all their entries. */
function withoutEmptySections(section: LocatedNode): LocatedNode {
  if (section.members === undefined) return section
  const emptyKeys = ['ssh', 'roles', 'vars', 'varsFiles'].filter(name => {
    const member = section.members?.get(name)
    return member?.node.value === null && !isExplicitNull(member.key, member.node)
  })
  return mapMembers(withoutMembers(section, emptyKeys), (node, key) => {
    if (!['hosts', 'roles'].includes(key) || node.members === undefined) return node
    return mapMembers(node, one =>
      one.value === null ? withMembers(one, new Map()) : withoutEmptySections(one),
    )
  })
}

function mergeRoles(base: LocatedNode | undefined, own: LocatedNode | undefined, context: MergeContext) {
  if (base?.members === undefined || own?.members === undefined) return undefined
  const merged = mapMembers(own, (role, name) => {
    const inherited = getNodeAt(base, [name])
    return inherited?.members && role.members ? mergeSection(inherited, role, context) : role
  })
  return withMembers(own, new Map([...base.members, ...(merged.members ?? [])]))
}

/**
 * Merges the inventory over the playbook, either at the top level or within one role. The two `varsFiles` lists are concatenated,
 * and an inventory variable replaces the playbook variable of the same name.
 */
function mergeSection(base: LocatedNode, own: LocatedNode, context: MergeContext): LocatedNode {
  const baseVars = getNodeAt(base, ['vars'])
  const ownNames = [
    ...(getNodeAt(own, ['vars'])?.members?.keys() ?? []),
    ...listNamesInVarsFiles(own, context.folder, context.read),
  ]
  const defaults = baseVars?.members && withoutMembers(baseVars, ownNames)
  if (defaults) context.problems.push(...checkHiddenVariables(defaults, own, context))
  const merged = mergeNodes(defaults ? setMember(base, 'vars', defaults) : base, own, [])
  const [baseFiles, ownFiles] = [base, own].map(section => getNodeAt(section, ['varsFiles']))
  if (!baseFiles?.items || !ownFiles?.items) return merged
  return setMember(merged, 'varsFiles', withItems(ownFiles, [...baseFiles.items, ...ownFiles.items]))
}

/**
 * Reports playbook `vars` that would override a value in one of the inventory's per-host variable files.
 * We cannot just drop the playbook's value, because other hosts may need it as their default.
 */
function checkHiddenVariables(defaults: LocatedNode, own: LocatedNode, { folder, read }: MergeContext) {
  const chosenFiles = (getNodeAt(own, ['varsFiles'])?.items ?? [])
    .flatMap(entry => entry.items ?? [entry])
    .map(({ value }) => value)
    .filter(name => typeof name === 'string')
    .flatMap(name => findFilesMatchingPathTemplate(joinUnlessAbsolute(folder, name), read))
  const names = new Set(chosenFiles.flatMap(name => listNamesInVarsFile(name, read)))
  return [...(defaults.members ?? [])]
    .filter(([name]) => names.has(name))
    .map(([name, { key }]): Problem => ({
      code: 'RB0253',
      message: `the playbook's variable '${name}' would override the per-host value from the inventory's \`varsFiles\``,
      help: "move the variable from `vars` into a file listed in the playbook's `varsFiles`, so that the inventory can override it",
      range: key,
    }))
}
