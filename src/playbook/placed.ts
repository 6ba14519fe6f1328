/** Character offsets into the source text. The end is exclusive. */
export interface Range {
  readonly start: number
  readonly end: number
}

/** A parsed YAML value with its source range. Values copied by an alias or merge key keep their original range. */
export interface LocatedNode {
  readonly value: unknown
  readonly range: Range
  /** Source range of the alias or merge key that copied the value here. */
  readonly by?: Range
  readonly members?: ReadonlyMap<string, { readonly key: Range; readonly node: LocatedNode }>
  readonly items?: readonly LocatedNode[]
}

export type Path = readonly (string | number)[]

export function getNodeAt(root: LocatedNode, path: Path): LocatedNode | undefined {
  let node: LocatedNode | undefined = root
  for (const segment of path)
    node = typeof segment === 'number' ? node?.items?.[segment] : node?.members?.get(segment)?.node
  return node
}

/** Returns the text range to highlight for a key path. If the key is missing, uses its closest existing parent. */
export function findHighlightRangeForKeyPath(root: LocatedNode, path: Path): Range {
  let node = root
  let range = getFirstKeyRange(root)
  for (const segment of path) {
    const member = typeof segment === 'string' ? node.members?.get(segment) : undefined
    const next = typeof segment === 'number' ? node.items?.[segment] : member?.node
    if (next === undefined) return range
    node = next
    const isScalar = node.members === undefined && node.items === undefined
    range = isScalar ? node.range : (member?.key ?? getFirstKeyRange(node))
  }
  return range
}

export function findKeyRange(root: LocatedNode, path: Path, key: string): Range {
  return getNodeAt(root, path)?.members?.get(key)?.key ?? findHighlightRangeForKeyPath(root, path)
}

export function setMember(map: LocatedNode, name: string, node: LocatedNode): LocatedNode {
  const key = map.members?.get(name)?.key ?? node.range
  return withMembers(map, new Map(map.members).set(name, { key, node }))
}

export function withMembers(map: LocatedNode, members: NonNullable<LocatedNode['members']>): LocatedNode {
  const value = Object.fromEntries([...members].map(([name, { node }]) => [name, node.value]))
  return { ...map, members, value }
}

export function withoutMembers(map: LocatedNode, names: readonly string[]): LocatedNode {
  const dropped = new Set(names)
  return withMembers(map, new Map([...(map.members ?? [])].filter(([name]) => !dropped.has(name))))
}

export function mapMembers(
  map: LocatedNode,
  convert: (node: LocatedNode, name: string) => LocatedNode,
): LocatedNode {
  const members = new Map(map.members)
  for (const [name, { key, node }] of members) members.set(name, { key, node: convert(node, name) })
  return withMembers(map, members)
}

/** Wraps a plain value as a YAML node. The node and all its descendants get the same source range. */
export function toNodeAtRange(value: unknown, range: Range): LocatedNode {
  if (Array.isArray(value)) return { value, range, items: value.map(item => toNodeAtRange(item, range)) }
  if (typeof value !== 'object' || value === null) return { value, range }
  const members = Object.entries(value).map(
    ([name, member]) => [name, { key: range, node: toNodeAtRange(member, range) }] as const,
  )
  return { value, range, members: new Map(members) }
}

export function withItems(list: LocatedNode, items: readonly LocatedNode[]): LocatedNode {
  return { ...list, items, value: items.map(({ value }) => value) }
}

function getFirstKeyRange(node: LocatedNode): Range {
  const first = node.members?.values().next().value
  return first?.key ?? node.range
}
