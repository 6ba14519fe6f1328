import { expect, it } from 'vitest'
import {
  buildHarborRetentionRules,
  listRepositoriesLackingHarborRule,
} from '../../../../src/procedures/migrate/harborRules.ts'
import type { RepositorySettings } from '../../../../src/procedures/migrate/harborSettings.ts'

interface Rule {
  readonly params: { readonly latestPushedK?: number }
  readonly tag_selectors: readonly [{ decoration: string; pattern: string; extras?: string }]
  readonly scope_selectors: { readonly repository: readonly [{ pattern: string }] }
}

const matches = (pattern: string, name: string): boolean =>
  new RegExp(`^(${pattern.replaceAll(/[{}]/g, '').replaceAll(',', '|').replaceAll(/\*+/g, '.*')})$`).test(
    name,
  )

/**
 * Returns the artifacts that Harbor retains, after its src/lib/selector/selectors/doublestar and src/pkg/retention.
 * @param artifacts newest first; a name in brackets has no tag
 */
function applyRetention(
  settings: Record<string, RepositorySettings>,
  repository: string,
  artifacts: readonly string[],
) {
  const rules = (buildHarborRetentionRules(settings).rules as unknown as readonly Rule[]).filter(rule =>
    matches(rule.scope_selectors.repository[0].pattern, repository),
  )
  const retained = rules.flatMap(({ params, tag_selectors: [{ decoration, pattern, extras }] }) => {
    const excludes = decoration === 'excludes'
    const untagged = extras === undefined ? !excludes : (JSON.parse(extras) as { untagged: boolean }).untagged
    const selected = artifacts.filter(
      name => (name.startsWith('(') ? untagged : matches(pattern, name)) !== excludes,
    )
    return selected.slice(0, params.latestPushedK)
  })
  return rules.length === 0 ? artifacts : artifacts.filter(name => retained.includes(name))
}

const artifacts = ['latest', '(a)', '(b)', 'tmp-1', '2.0', '1.0', '(deployed)']

it.each([
  [{ keepLatest: 3 }, ['2.0', 'latest', 'tmp-1']],
  [{ keepLatest: 3, deleteTags: ['tmp-*'] }, ['1.0', '2.0', 'latest']],
  [{ deleteTags: ['tmp-*'] }, ['1.0', '2.0', 'latest']],
])('keeps the tags that DTR kept, and all images without a tag: %o', (app, tags) => {
  expect([...applyRetention({ app }, 'app', artifacts)].sort()).toEqual(['(a)', '(b)', '(deployed)', ...tags])
})

it('stays within 15 rules, and prunes nothing of the other repositories', () => {
  const settings = Object.fromEntries(Array.from({ length: 16 }, (_, i) => [`r${i}`, { keepLatest: i + 1 }]))
  expect(buildHarborRetentionRules(settings)).toMatchObject({
    rules: { length: 15 },
    unpruned: ['r14', 'r15'],
  })
  expect(applyRetention(settings, 'r15', artifacts)).toEqual(artifacts)
})

it('does not take a rule that counts untagged artifacts for its own', () => {
  const [rule = {}] = buildHarborRetentionRules({ app: { keepLatest: 3 } }).rules
  const counting = { ...(rule as object), tag_selectors: [{ decoration: 'matches', pattern: '**' }] }
  expect(listRepositoriesLackingHarborRule(rule, [rule])).toEqual([])
  expect(listRepositoriesLackingHarborRule(rule, [counting])).toEqual(['app'])
})
