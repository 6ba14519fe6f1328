import { describe, expect, it } from 'vitest'
import type { CleanupPart, Step } from '../../../src/plan/step.ts'
import { toyPlan, upgrade } from '../../support/toy.ts'
import { bad, go, ok, scripted, setting } from './scripted.ts'

const names = ['a', 'b', 'c']

/** Runs a group that fails on all hosts, and whose cleanup restarts each. Returns how many members were down at each restart. */
async function countDownInCleanup(part: CleanupPart, downBefore: readonly string[]) {
  const [down, restarted, counts] = [new Set(downBefore), new Set<string>(), [] as number[]]
  const createHost = (name: string) =>
    scripted({
      show: () => ({ joined: true, version: restarted.has(name) ? '2' : '1', up: !down.has(name) }),
      async exec({ argv }) {
        if (argv[1] === 'work') return bad(1)
        counts.push(down.add(name).size)
        await setup.runtime.clock.sleep(20_000)
        restarted.add(name)
        if (!downBefore.includes(name)) down.delete(name)
        return ok()
      },
    })
  const setup = setting(Object.fromEntries(names.map(name => [name, createHost(name)])))
  const work = names.map((name): Step => ({
    ...upgrade(name, []),
    id: `work@${name}`,
    within: ['group'],
    requires: [],
    during: [],
    goal: [],
    run: [{ exec: { argv: ['web', 'work'] }, timeoutSeconds: 60 }],
  }))
  const cleanup = names
    .filter(name => !downBefore.includes(name))
    .map((name): Step => ({ ...upgrade(name, [`work@${name}`]), cleanup: { group: 'group', part } }))
  const { run } = await go({ ...toyPlan(names), steps: [...work, ...cleanup] }, setup)
  expect(run.outcome).toBe('failed')
  return counts
}

describe.each(['rescue', 'always'] as const)('%s steps that restart the members of a quorum', part => {
  it('take one member down at a time', async () => {
    expect(await countDownInCleanup(part, [])).toEqual([1, 1, 1])
  })

  it('take none down while the majority has none to spare', async () => {
    expect(await countDownInCleanup(part, ['c'])).toEqual([])
  })
})
