import {
  findViolatedCompatibilityRules,
  type UpgradeComponent,
  type CompatibilityRule,
  type VersionCombination,
} from '../../products/compatibility.ts'

/** The upgrade of one component (Docker Engine, UCP or DTR) to its next version. */
export interface ComponentUpgrade {
  readonly component: UpgradeComponent
  readonly from: string
  readonly to: string
}

/** The versions that Docker Engine, UCP and DTR still have to pass through, including the target. */
export type RemainingVersions = { readonly [component in UpgradeComponent]: readonly string[] }

export type UpgradeOrder =
  | { readonly kind: 'found'; readonly upgrades: readonly ComponentUpgrade[] }
  /** The upgrade is stuck at these versions, because every possible next step breaks a compatibility rule. */
  | {
      readonly kind: 'blocked'
      readonly stuckAt: VersionCombination
      readonly brokenRules: readonly CompatibilityRule[]
    }

/** The upgrade order in the vendor's manual, preferred whenever the rules allow it. */
const PREFERRED_ORDER: readonly UpgradeComponent[] = ['engine', 'ucp', 'dtr']

/**
 * Finds an upgrade order that keeps Docker Engine, UCP and DTR compatible, with the fewest engine upgrades.
 * A compatibility rule is ignored if the current or the target versions already violate it, because no order could satisfy it.
 */
export function searchUpgradeOrder(
  current: VersionCombination,
  remainingVersions: RemainingVersions,
): UpgradeOrder {
  const upgraded = PREFERRED_ORDER.filter(component => remainingVersions[component].length > 0)
  const target = {
    ...current,
    ...Object.fromEntries(
      upgraded.map(component => [component, remainingVersions[component].at(-1)] as const),
    ),
  }
  const tolerated = new Set([
    ...findViolatedCompatibilityRules(current),
    ...findViolatedCompatibilityRules(target),
  ])
  const cache = new Map<string, SearchResult>()
  let furthest: DeadEnd | undefined

  const search = (at: VersionCombination, left: RemainingVersions): SearchResult => {
    const key = PREFERRED_ORDER.map(component => left[component].length).join()
    const cached = cache.get(key)
    if (cached) return cached
    const remainingCount = PREFERRED_ORDER.reduce((sum, component) => sum + left[component].length, 0)
    let best: SearchResult = remainingCount === 0 ? { upgrades: [], engines: 0 } : NO_SOLUTION
    const blockingRules: CompatibilityRule[] = []
    for (const component of PREFERRED_ORDER)
      for (const [skipped, to] of left[component].entries()) {
        if (skipped > 0 && component !== 'engine') break
        const next = { ...at, [component]: to }
        const broken = findViolatedCompatibilityRules(next).filter(rule => !tolerated.has(rule))
        if (broken.length > 0) {
          blockingRules.push(...broken)
          continue
        }
        const rest = search(next, { ...left, [component]: left[component].slice(skipped + 1) })
        const engines = rest.engines + (component === 'engine' ? 1 : 0)
        if (engines < best.engines)
          best = { upgrades: [{ component, from: at[component] ?? '', to }, ...rest.upgrades], engines }
      }
    if (best === NO_SOLUTION && blockingRules.length > 0 && remainingCount < (furthest?.left ?? Infinity))
      furthest = { stuckAt: at, brokenRules: [...new Set(blockingRules)], left: remainingCount }
    cache.set(key, best)
    return best
  }

  const result = search(current, remainingVersions)
  if (result !== NO_SOLUTION) return { kind: 'found', upgrades: result.upgrades }
  return { kind: 'blocked', stuckAt: furthest?.stuckAt ?? current, brokenRules: furthest?.brokenRules ?? [] }
}

interface SearchResult {
  readonly upgrades: readonly ComponentUpgrade[]
  /** Number of Docker Engine upgrades, which the search minimizes because each one restarts every host's engine. */
  readonly engines: number
}

interface DeadEnd {
  readonly stuckAt: VersionCombination
  readonly brokenRules: readonly CompatibilityRule[]
  readonly left: number
}

const NO_SOLUTION: SearchResult = { upgrades: [], engines: Infinity }

/** True if all Docker Engine upgrades come first, then those of UCP, then those of DTR. */
export function followsPreferredUpgradeOrder(upgrades: readonly ComponentUpgrade[]): boolean {
  const ranks = upgrades.map(({ component }) => PREFERRED_ORDER.indexOf(component))
  return ranks.every((rank, i) => rank >= (ranks[i - 1] ?? rank))
}
