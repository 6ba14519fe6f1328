import { getProperty, stringOrEmpty } from '../../os/text.ts'
import { matchesSubset } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import type { RepositorySettings } from './harborSettings.ts'

const joinPatterns = (patterns: readonly string[]): string =>
  patterns.length === 1 ? patterns.join('') : `{${patterns.join(',')}}`

function buildHarborRuleSelectors(repositories: readonly string[], exceptTags: readonly string[] = []) {
  const tags =
    exceptTags.length === 0
      ? { decoration: 'matches', pattern: '**' }
      : { decoration: 'excludes', pattern: joinPatterns(exceptTags) }
  return {
    tag_selectors: [{ kind: 'doublestar', ...tags }],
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
    return ['decoration', 'pattern'].map(name => stringOrEmpty(getProperty(first, name)))
  }
  const [decoration, pattern = ''] = describeSelector(
    getProperty(getProperty(rule, 'scope_selectors'), 'repository'),
  )
  const action = {
    template: stringOrEmpty(getProperty(rule, 'template')),
    count: getProperty(getProperty(rule, 'params'), 'latestPushedK') ?? null,
    tags: describeSelector(getProperty(rule, 'tag_selectors')).join(' '),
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
 * Returns one Harbor retention rule per group of repositories with the same pruning policy, since Harbor allows
 * only 15 rules.
 */
export function buildHarborRetentionRules(repositories: {
  readonly [name: string]: RepositorySettings
}): readonly Json[] {
  const groups = new Map<string, RepositorySettings & { readonly names: readonly string[] }>()
  for (const [name, settings] of Object.entries(repositories)) {
    const { keepLatest, deleteTags = [] } = settings
    const key = [keepLatest, ...deleteTags].join(' ')
    if (key !== '') groups.set(key, { ...settings, names: [...(groups.get(key)?.names ?? []), name] })
  }
  return [...groups.values()].map(({ keepLatest, deleteTags, names }) => ({
    action: 'retain',
    template: keepLatest === undefined ? 'always' : 'latestPushedK',
    params: keepLatest === undefined ? {} : { latestPushedK: keepLatest },
    ...buildHarborRuleSelectors(names, deleteTags),
  }))
}
