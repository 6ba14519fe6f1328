import { basename } from 'node:path'
import { toUtf8 } from '../plan/encoding.ts'
import { rebasePaths } from './basePaths.ts'
import { joinUnlessAbsolute, type PlaybookFile, type PlaybookFiles } from './bases.ts'
import type { ReadLocal } from './localFile.ts'
import {
  findKeyRange,
  getNodeAt,
  type LocatedNode,
  type Path,
  setMember,
  withMembers,
  withoutMembers,
} from './placed.ts'
import type { Problem } from './problem.ts'
import { findSchemaAt, type SchemaNode } from './schemaAt.ts'
import { expandShortForms } from './shortForms.ts'
import { parseYaml } from './yaml.ts'

/** A playbook never inherits these sections through `extends`, because they identify one particular cluster or its machines. */
const NEVER_INHERITED_SECTIONS = ['name', 'hosts', 'hostsFrom', 'absent', 'copy']

/**
 * Merges a playbook with the files that it extends. Returns no `root` if any of the files is invalid YAML, or if the extending
 * playbook lacks a `name` or hosts of its own.
 */
export function mergeBases(
  files: PlaybookFiles,
  read: ReadLocal,
): { readonly root?: LocatedNode; readonly problems: readonly Problem[] } {
  const [{ root: own, file }, base] = files
  if (own === undefined || files.some(({ root }) => root === undefined)) return { problems: [] }
  if (base === undefined) return { root: own, problems: [] }
  const problems = listMissingOwnSections(own).map((key): Problem => ({
    code: 'RB0251',
    message: `${basename(file)} has no '${key}', and a playbook never inherits its name or its hosts through \`extends\``,
    help: `add '${key}'; if this file only holds shared settings, run the command on a playbook that extends it`,
    range: findKeyRange(own, [], 'extends'),
  }))
  if (problems.length > 0) return { problems }
  return { root: rebasePaths(mergeChain(own, files, read), files, read), problems }
}

/** Merges a playbook (`own`, the first of `files`) with the files that it extends. Relative paths are not rewritten here. */
export function mergeChain(own: LocatedNode, files: PlaybookFiles, read: ReadLocal): LocatedNode {
  const merged = files.reduceRight<LocatedNode>(
    (inherited, next) => overrideBaseWithFile(inherited, next, read),
    withMembers(own, new Map()),
  )
  // An error about the playbook as a whole points at its first key. Put the extending file's keys before the inherited keys, so
  // that such an error points into the extending file.
  const sections = [...(own.members?.keys() ?? []), ...(merged.members?.keys() ?? [])]
  const members = new Map(
    sections.flatMap(name => [...(merged.members ?? [])].filter(([key]) => key === name)),
  )
  return withMembers(merged, members)
}

/** Lists the required sections ('name', 'hosts') that a file is missing. Such a file can be extended, but not run. */
export function listMissingOwnSections({ members }: LocatedNode): readonly string[] {
  const hasHosts = members?.has('hosts') === true || members?.has('hostsFrom') === true
  return [...(members?.has('name') ? [] : ['name']), ...(hasHosts ? [] : ['hosts'])]
}

function overrideBaseWithFile(base: LocatedNode, file: PlaybookFile, read: ReadLocal): LocatedNode {
  const { root, folder } = file
  if (root === undefined) return base
  const [inherited, overrides] = withoutNodesOfOtherHosts(
    withoutNeverInheritedSections(base, root),
    withoutMembers(expandShortForms(root), ['extends']),
  )
  const inheritedVars = getNodeAt(inherited, ['vars'])
  if (inheritedVars?.members === undefined) return mergeNodes(inherited, overrides, [])
  // A playbook's own variables must win over inherited variables, even if they come from its `varsFiles`.
  // `vars` normally overrides `varsFiles`, so drop the inherited `vars` entries that would clash.
  const remainingVars = withoutMembers(inheritedVars, listNamesInVarsFiles(root, folder, read))
  return mergeNodes(setMember(inherited, 'vars', remainingVars), overrides, [])
}

function withoutNeverInheritedSections(base: LocatedNode, extendingFile: LocatedNode): LocatedNode {
  const mustStayForNullToDelete = (section: string) => getNodeAt(extendingFile, [section])?.value === null
  // A playbook with `copy:` describes a copy of another cluster. It must not inherit that cluster's steps, because they might
  // modify the original's data even when run from the copy's hosts.
  const ofOriginal = getNodeAt(extendingFile, ['copy'])?.members ? ['steps'] : []
  const dropped = [...NEVER_INHERITED_SECTIONS, ...ofOriginal].filter(
    section => !mustStayForNullToDelete(section),
  )
  return withoutMembers(base, dropped)
}

/**
 * Keeps a copy of a cluster from inheriting `swarm.nodes` entries for hosts that exist only in the original cluster.
 * That way the copy's playbook stays valid when the original's hosts are renamed.
 */
function withoutNodesOfOtherHosts(base: LocatedNode, own: LocatedNode): readonly [LocatedNode, LocatedNode] {
  const hosts = getNodeAt(own, ['hosts'])?.members
  if (!hosts || !getNodeAt(own, ['copy']) || getNodeAt(own, ['hostsFrom'])) return [base, own]
  const inherited = filterSwarmNodes(base, name => hosts.has(name))
  const isInherited = (name: string) => getNodeAt(inherited, ['swarm', 'nodes', name]) !== undefined
  return [inherited, filterSwarmNodes(own, (name, { value }) => value !== null || isInherited(name))]
}

function filterSwarmNodes(
  root: LocatedNode,
  keep: (name: string, node: LocatedNode) => boolean,
): LocatedNode {
  const swarm = getNodeAt(root, ['swarm'])
  const nodes = getNodeAt(root, ['swarm', 'nodes'])
  if (!swarm || !nodes?.members) return root
  const kept = new Map([...nodes.members].filter(([name, { node }]) => keep(name, node)))
  return setMember(root, 'swarm', setMember(swarm, 'nodes', withMembers(nodes, kept)))
}

export function mergeNodes(base: LocatedNode | undefined, own: LocatedNode, path: Path): LocatedNode {
  if (base?.members === undefined || own.members === undefined) return own
  if (areMutuallyExclusive(base, own, path)) return own
  const members = new Map(base.members)
  for (const [name, { key, node }] of own.members) {
    // `null` normally removes an inherited key. Under `vars` it instead means that the value must be given with `--set`.
    const isRemoval = isExplicitNull(key, node) && !path.includes('vars')
    if (isRemoval && members.has(name)) members.delete(name)
    else members.set(name, { key, node: mergeNodes(members.get(name)?.node, node, [...path, name]) })
  }
  return withMembers(own, members)
}

/** True if null is spelled out, as in `key: null`. YAML also reads a bare `key:` as null, but that is more likely a mistake. */
export function isExplicitNull(key: LocatedNode['range'], { value, range }: LocatedNode): boolean {
  return value === null && range.end > range.start && range.start !== key.start
}

/** True if two maps are alternatives that cannot be merged, such as NFS storage and S3 storage. */
function areMutuallyExclusive(base: LocatedNode, override: LocatedNode, path: Path): boolean {
  const baseSchema = findSchemaOfSection(base, path)
  const isVariantChosenBySingleKey = baseSchema?.maxProperties === 1
  const [chosenKey = ''] = override.members?.keys() ?? []
  if (isVariantChosenBySingleKey) return override.members?.size === 1 && !base.members?.has(chosenKey)
  const isVariantChosenByKind = [base, override].every(({ members }) => members?.has('kind'))
  return isVariantChosenByKind && baseSchema !== findSchemaOfSection(override, path)
}

function findSchemaOfSection(section: LocatedNode, path: Path): SchemaNode | undefined {
  const playbookWithOnlyThisSection = path.reduceRight((inner, key) => ({ [key]: inner }), section.value)
  return findSchemaAt(path, playbookWithOnlyThisSection)
}

export function listNamesInVarsFiles(root: LocatedNode, folder: string, read: ReadLocal): readonly string[] {
  return (getNodeAt(root, ['varsFiles'])?.items ?? []).flatMap(({ value: name, members }) => {
    if (members) return [...members.keys()]
    return typeof name === 'string' ? listNamesInVarsFile(joinUnlessAbsolute(folder, name), read) : []
  })
}

export function listNamesInVarsFile(name: string, read: ReadLocal): readonly string[] {
  const content = read(name)
  if (typeof content === 'string') return []
  return [...(parseYaml(toUtf8(content).toString()).root?.members?.keys() ?? [])]
}
