import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import { matchesSubset } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import type { RepositorySettings } from './harborSettings.ts'

const joinPatterns = (patterns: readonly string[]): string =>
  patterns.length === 1 ? patterns.join('') : `{${patterns.join(',')}}`

/** Harbor allows 15 rules in a policy, and one is needed for the images without a tag. */
const MAX_RETENTION_GROUPS = 14

/**
 * Builds the part of a Harbor rule that selects repositories and tags.
 * @param skipsUntagged true to exclude untagged images, which Harbor includes by default
 */
function buildHarborRuleSelectors(
  repositories: readonly string[],
  exceptTags: readonly string[] = [],
  skipsUntagged = false,
) {
  const tags =
    exceptTags.length === 0
      ? { decoration: 'matches', pattern: '**' }
      : { decoration: 'excludes', pattern: joinPatterns(exceptTags) }
  // Harbor's `untagged` flag says whether the tag pattern also matches images without a tag.
  // To skip those images, the flag must be false for a 'matches' pattern and true for an 'excludes' pattern.
  const extras = JSON.stringify({ untagged: exceptTags.length > 0 })
  return {
    tag_selectors: [{ kind: 'doublestar', ...tags, ...(skipsUntagged && { extras }) }],
    scope_selectors: {
      repository: [{ kind: 'doublestar', decoration: 'repoMatches', pattern: joinPatterns(repositories) }],
    },
  }
}

/** Reduces a Harbor rule to the fields that runbook sets, so that rules can be compared despite the ids and defaults that Harbor adds. */
function summarizeRule(rule: Json | undefined): {
  readonly action: Json
  readonly repositories: readonly string[]
} {
  const describeSelector = (list: Json | undefined): readonly string[] => {
    const [first] = Array.isArray(list) ? (list as readonly Json[]) : []
    return ['decoration', 'pattern', 'extras'].map(name => stringOrEmpty(getProperty(first, name)))
  }
  const [decoration, pattern = ''] = describeSelector(
    getProperty(getProperty(rule, 'scope_selectors'), 'repository'),
  )
  const [tagDecoration, tagPattern, extras = ''] = describeSelector(getProperty(rule, 'tag_selectors'))
  const action = {
    template: stringOrEmpty(getProperty(rule, 'template')),
    count: getProperty(getProperty(rule, 'params'), 'latestPushedK') ?? null,
    tags: [tagDecoration, tagPattern].join(' '),
    untagged: getProperty(parseJson(extras), 'untagged') ?? tagDecoration !== 'excludes',
  }
  const isActive = getProperty(rule, 'disabled') !== true && decoration === 'repoMatches'
  return { action, repositories: isActive ? pattern.replaceAll(/^\{|\}$/g, '').split(',') : [] }
}

export function listRepositoriesLackingHarborRule(rule: Json, existing: readonly Json[]): readonly string[] {
  const { action, repositories } = summarizeRule(rule)
  const covered = existing
    .map(summarizeRule)
    .flatMap(other => (matchesSubset(action, other.action) ? other.repositories : []))
  return covered.includes('**') ? [] : repositories.filter(name => !covered.includes(name))
}

export function buildImmutabilityRule(repositories: readonly string[]) {
  return { action: 'immutable', template: 'immutable_template', ...buildHarborRuleSelectors(repositories) }
}

/**
 * Converts DTR's pruning policies into Harbor retention rules, one rule per distinct policy.
 * Once a rule names a repository, Harbor deletes all images there that no rule retains.
 * DTR's tag limit never deletes untagged images, so a last rule retains them.
 * @returns the rules, and the repositories that got no rule because Harbor limits the number of rules
 */
export function buildHarborRetentionRules(repositories: { readonly [name: string]: RepositorySettings }): {
  readonly rules: readonly Json[]
  readonly unpruned: readonly string[]
} {
  const groups = new Map<string, RepositorySettings & { readonly names: readonly string[] }>()
  for (const [name, settings] of Object.entries(repositories)) {
    const { keepLatest, deleteTags = [] } = settings
    const key = [keepLatest, ...deleteTags].join(' ')
    if (key !== '') groups.set(key, { ...settings, names: [...(groups.get(key)?.names ?? []), name] })
  }
  const kept = [...groups.values()]
  const unpruned = kept.splice(MAX_RETENTION_GROUPS).flatMap(({ names }) => names)
  const retainAll = { action: 'retain', template: 'always', params: {} }
  const limited = kept.flatMap(({ keepLatest, names }) => (keepLatest === undefined ? [] : names))
  const rules = kept.map(({ keepLatest, deleteTags, names }) => ({
    ...retainAll,
    ...(keepLatest !== undefined && { template: 'latestPushedK', params: { latestPushedK: keepLatest } }),
    ...buildHarborRuleSelectors(names, deleteTags, keepLatest !== undefined),
  }))
  if (limited.length > 0) rules.push({ ...retainAll, ...buildHarborRuleSelectors(limited, ['**']) })
  return { rules, unpruned }
}
