import {
  findViolatedCompatibilityRules,
  type UpgradeComponent,
  type CompatibilityRule,
  type VersionCombination,
} from './rules.ts'

/** The upgrade of one component to its next version. */
export interface ComponentUpgrade {
  readonly part: UpgradeComponent
  readonly from: string
  readonly to: string
}

/** The remaining versions of each component, including the target. Intermediate engine versions may be skipped. */
export type RemainingVersions = { readonly [part in UpgradeComponent]: readonly string[] }

export type UpgradeOrder =
  | { readonly kind: 'moves'; readonly moves: readonly ComponentUpgrade[] }
  /** Every possible next upgrade breaks a compatibility rule. */
  | { readonly kind: 'blocked'; readonly at: VersionCombination; readonly by: readonly CompatibilityRule[] }

/** The upgrade order in the vendor's manual, preferred whenever the rules allow it. */
const PREFERRED_ORDER: readonly UpgradeComponent[] = ['engine', 'ucp', 'dtr']

/**
 * Finds an order that keeps all versions compatible, with the fewest engine upgrades. Ignores rules that the current or
 * target versions already break; playbook validation reports the latter.
 */
export function searchUpgradeOrder(now: VersionCombination, ways: RemainingVersions): UpgradeOrder {
  const wanted = {
    ...now,
    ...Object.fromEntries(PREFERRED_ORDER.flatMap(component => toTargetVersionEntries(component, ways))),
  }
  const tolerated = new Set([
    ...findViolatedCompatibilityRules(now),
    ...findViolatedCompatibilityRules(wanted),
  ])
  const cache = new Map<string, SearchResult>()
  let furthest:
    | { readonly at: VersionCombination; readonly by: readonly CompatibilityRule[]; readonly left: number }
    | undefined

  const search = (at: VersionCombination, left: RemainingVersions): SearchResult => {
    const key = PREFERRED_ORDER.map(component => left[component].length).join()
    const known = cache.get(key)
    if (known) return known
    const remainingCount = PREFERRED_ORDER.reduce((sum, component) => sum + left[component].length, 0)
    let best: SearchResult = remainingCount === 0 ? { moves: [], engines: 0 } : NO_SOLUTION
    const by: CompatibilityRule[] = []
    for (const component of PREFERRED_ORDER)
      for (const [skipped, to] of left[component].entries()) {
        if (skipped > 0 && component !== 'engine') break
        const next = { ...at, [component]: to }
        const broken = findViolatedCompatibilityRules(next).filter(rule => !tolerated.has(rule))
        if (broken.length > 0) {
          by.push(...broken)
          continue
        }
        const rest = search(next, { ...left, [component]: left[component].slice(skipped + 1) })
        const engines = rest.engines + (component === 'engine' ? 1 : 0)
        if (engines < best.engines)
          best = { moves: [{ part: component, from: at[component] ?? '', to }, ...rest.moves], engines }
      }
    if (best === NO_SOLUTION && by.length > 0 && remainingCount < (furthest?.left ?? Infinity))
      furthest = { at, by: [...new Set(by)], left: remainingCount }
    cache.set(key, best)
    return best
  }

  const found = search(now, ways)
  if (found !== NO_SOLUTION) return { kind: 'moves', moves: found.moves }
  return { kind: 'blocked', at: furthest?.at ?? now, by: furthest?.by ?? [] }
}

interface SearchResult {
  readonly moves: readonly ComponentUpgrade[]
  /** Number of engine upgrades, each of which restarts all engines. */
  readonly engines: number
}

const NO_SOLUTION: SearchResult = { moves: [], engines: Infinity }

function toTargetVersionEntries(
  component: UpgradeComponent,
  remainingVersions: RemainingVersions,
): readonly (readonly [UpgradeComponent, string])[] {
  const version = remainingVersions[component].at(-1)
  return version === undefined ? [] : [[component, version]]
}

/** True if the order is simply all engine upgrades, then UCP, then DTR. */
export function followsPreferredUpgradeOrder(moves: readonly ComponentUpgrade[]): boolean {
  return moves.every(
    (move, i) =>
      i === 0 ||
      PREFERRED_ORDER.indexOf(move.part) >= PREFERRED_ORDER.indexOf(moves[i - 1]?.part ?? 'engine'),
  )
}
