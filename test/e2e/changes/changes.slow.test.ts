import { describe, expect, it } from 'vitest'
import { renderPlan } from '../../../src/workflow/plans/planFile.ts'
import { canonicalJson } from '../../../src/plan/canonical.ts'
import { contradictsExpectedJson, matchesSubset } from '../../../src/plan/check.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { changes, planOf } from './changes.ts'
import { findMissingParts } from '../../unit/views/complete.ts'

const made = new Map<string, Promise<SavedPlan>>()

describe.each(changes)('$name', change => {
  const saved = (): Promise<SavedPlan> => {
    const known = made.get(change.name) ?? planOf(change)
    made.set(change.name, known)
    return known
  }

  it.each([
    ['text', 'txt'],
    ['json', 'json'],
  ] as const)('as %s is what the golden file says', async (format, ending) => {
    const text = await renderPlan(await saved(), format, plainStyle)
    await expect(text).toMatchFileSnapshot(`../../support/golden/changes/${change.name}.${ending}`)
  })

  it('shows every command and file in each of its complete forms', async () => {
    expect(await findMissingParts(await saved())).toEqual([])
  })

  it('is the same plan with the hosts in another order in the file', async () => {
    // A backup holds the file itself, which has other bytes then.
    const bytes = ({ plan }: SavedPlan): string =>
      canonicalJson({ ...plan, from: { ...plan.from, playbook: '' } }).replaceAll(
        /"file":"after\.yml","sha256":"[0-9a-f]+"/g,
        '',
      )
    expect(bytes(await planOf(change, true))).toBe(bytes(await saved()))
  })

  it('says of members that a step takes down what their group counts them by', async () => {
    const { steps, quorums } = (await saved()).plan
    const ups = new Map(
      quorums.flatMap(({ voters }) => voters.map(({ up }) => [factKey(up), up.is] as const)),
    )
    const vague = steps.flatMap(step =>
      step.during.filter(check => {
        const up = ups.get(factKey(check))
        return up !== undefined && !matchesSubset(up, check.is) && !contradictsExpectedJson(up, check.is)
      }),
    )
    expect(vague).toEqual([])
  })
})
