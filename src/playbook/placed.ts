/** Character offsets into the source text. The end is exclusive. */
export interface Range {
  readonly start: number
  readonly end: number
}

/** A parsed YAML value with its source range. Values copied by an alias or merge key keep their original range. */
export interface Placed {
  readonly value: unknown
  readonly range: Range
  /** Source range of the alias or merge key that copied the value here. */
  readonly by?: Range
  readonly members?: ReadonlyMap<string, { readonly key: Range; readonly node: Placed }>
  readonly items?: readonly Placed[]
}

export type Path = readonly (string | number)[]

/** Returns the node at a path, or undefined if the file does not contain the path. */
export function nodeAt(root: Placed, path: Path): Placed | undefined {
  let node: Placed | undefined = root
  for (const step of path) {
    node = typeof step === 'number' ? node?.items?.[step] : node?.members?.get(step)?.node
  }
  return node
}

/**
 * Returns the source range to highlight for a path: the value of a scalar, or the key of a collection. Falls back to
 * the nearest ancestor if the path is not in the file.
 */
export function placeOf(root: Placed, path: Path): Range {
  let node = root
  let range = firstOf(root)
  for (const step of path) {
    const member = typeof step === 'string' ? node.members?.get(step) : undefined
    const next = typeof step === 'number' ? node.items?.[step] : member?.node
    if (next === undefined) return range
    node = next
    const isScalar = node.members === undefined && node.items === undefined
    range = isScalar ? node.range : (member?.key ?? firstOf(node))
  }
  return range
}

/** Returns the source range of a key rather than of its value. */
export function keyPlaceOf(root: Placed, path: Path, key: string): Range {
  return nodeAt(root, path)?.members?.get(key)?.key ?? placeOf(root, path)
}

function firstOf(node: Placed): Range {
  const first = node.members?.values().next().value
  return first?.key ?? node.range
}
