import type { Effects } from './effects.ts'

/**
 * The changes that a plan's steps make on one host, in order. They are indexed by path, so that predicting the state of one file
 * does not have to look at changes to unrelated files.
 */
export class EffectLog {
  readonly #effects: Effects[] = []
  /** Indexes into `#effects` of the changes that may affect any file. */
  readonly #general: number[] = []
  readonly #byPath = new Map<string, number[]>()
  /** Maps each folder to the indexes into `#effects` of the changes inside that folder, at any depth. */
  readonly #byFolder = new Map<string, number[]>()

  get length(): number {
    return this.#effects.length
  }

  add(effects: Effects): void {
    const position = this.#effects.push(effects) - 1
    if (!changesOnlyListedPaths(effects)) {
      this.#general.push(position)
      return
    }
    for (const path of [...effects.changedPaths, ...effects.knownPathStates.map(state => state.path)]) {
      this.#byPath.getOrInsert(path, []).push(position)
      for (const folder of listParentFolders(path)) this.#byFolder.getOrInsert(folder, []).push(position)
    }
  }

  /** Lists the changes from index `start` on. Passing `path` is an optimization that may skip changes to unrelated files. */
  listFrom(start: number, path: string | undefined): readonly Effects[] {
    // Using the path index requires a sort, which pays off only if the index filters out most of the changes.
    if (path === undefined || 2 * this.#general.length > this.length) return this.#effects.slice(start)
    const atOrAbove = [path, ...listParentFolders(path)].flatMap(one => this.#byPath.get(one) ?? [])
    const below = this.#byFolder.get(path) ?? []
    const positions = [...new Set([...this.#general, ...atOrAbove, ...below])]
    return positions
      .filter(position => position >= start)
      .sort((a, b) => a - b)
      .flatMap(position => this.#effects[position] ?? [])
  }
}

function changesOnlyListedPaths({ touches }: Effects): boolean {
  return touches !== undefined && Object.keys(touches).every(key => key === 'goalPaths' || key === 'paths')
}

/** Lists all ancestors of a path, such as '/', '/etc' and '/etc/ssh' for '/etc/ssh/sshd_config'. */
function listParentFolders(path: string): readonly string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index || 1))
}
