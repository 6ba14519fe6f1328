import { brokenAt, type Part, type Rule, type Station } from './rules.ts'

/** The upgrade of one component to its next version. */
export interface Move {
  readonly part: Part
  readonly from: string
  readonly to: string
}

/** The remaining versions of each component, including the target. Intermediate engine versions may be skipped. */
export type Ways = { readonly [part in Part]: readonly string[] }

export type UpgradeOrder =
  | { readonly kind: 'moves'; readonly moves: readonly Move[] }
  /** Every possible next upgrade breaks a compatibility rule. */
  | { readonly kind: 'blocked'; readonly at: Station; readonly by: readonly Rule[] }

/** The upgrade order in the vendor's manual, preferred whenever the rules allow it. */
const parts: readonly Part[] = ['engine', 'ucp', 'dtr']

/**
 * Finds an order that keeps all versions compatible, with the fewest engine upgrades. Ignores rules that the current or
 * target versions already break; playbook validation reports the latter.
 */
export function upgradeOrder(now: Station, ways: Ways): UpgradeOrder {
  const wanted = { ...now, ...Object.fromEntries(parts.flatMap(part => last(part, ways))) }
  const tolerated = new Set([...brokenAt(now), ...brokenAt(wanted)])
  const cache = new Map<string, Found>()
  let furthest: { readonly at: Station; readonly by: readonly Rule[]; readonly left: number } | undefined

  const search = (at: Station, left: Ways): Found => {
    const key = parts.map(part => left[part].length).join()
    const known = cache.get(key)
    if (known) return known
    const remainingCount = parts.reduce((sum, part) => sum + left[part].length, 0)
    let best: Found = remainingCount === 0 ? { moves: [], engines: 0 } : undefinedFound
    const by: Rule[] = []
    for (const part of parts)
      for (const [skipped, to] of left[part].entries()) {
        if (skipped > 0 && part !== 'engine') break
        const next = { ...at, [part]: to }
        const broken = brokenAt(next).filter(rule => !tolerated.has(rule))
        if (broken.length > 0) {
          by.push(...broken)
          continue
        }
        const rest = search(next, { ...left, [part]: left[part].slice(skipped + 1) })
        const engines = rest.engines + (part === 'engine' ? 1 : 0)
        if (engines < best.engines)
          best = { moves: [{ part, from: at[part] ?? '', to }, ...rest.moves], engines }
      }
    if (best === undefinedFound && by.length > 0 && remainingCount < (furthest?.left ?? Infinity))
      furthest = { at, by: [...new Set(by)], left: remainingCount }
    cache.set(key, best)
    return best
  }

  const found = search(now, ways)
  if (found !== undefinedFound) return { kind: 'moves', moves: found.moves }
  return { kind: 'blocked', at: furthest?.at ?? now, by: furthest?.by ?? [] }
}

interface Found {
  readonly moves: readonly Move[]
  /** Number of engine upgrades, each of which restarts all engines. */
  readonly engines: number
}

const undefinedFound: Found = { moves: [], engines: Infinity }

function last(part: Part, ways: Ways): readonly (readonly [Part, string])[] {
  const version = ways[part].at(-1)
  return version === undefined ? [] : [[part, version]]
}

/** True if the order is simply all engine upgrades, then UCP, then DTR. */
export function isPlain(moves: readonly Move[]): boolean {
  return moves.every(
    (move, i) => i === 0 || parts.indexOf(move.part) >= parts.indexOf(moves[i - 1]?.part ?? 'engine'),
  )
}
