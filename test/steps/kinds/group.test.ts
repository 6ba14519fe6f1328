import { beforeAll, describe, expect, it } from 'vitest'
import { groupFact } from '../../../src/steps/kinds/group.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { GroupSpec } from '../../../src/playbook/steps.ts'
import { runReal, seeReal } from '../real.ts'
import { made, stageOf, step, topologyOf, wrong } from '../toy.ts'

const group = (more: Partial<GroupSpec> = {}): GroupSpec => ({
  kind: 'group',
  name: 'ops',
  state: 'present',
  system: false,
  ...more,
})

describe('a group', () => {
  beforeAll(loadStepTools)

  it('is refused when it is none', () => {
    expect(wrong(group({ name: 'a b' }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.group.name'),
    ])
    expect(wrong(group({ name: 'root', state: 'absent' }))).toMatchObject([
      expect.stringContaining('is protected and cannot be removed'),
    ])
    expect(wrong(group({ gid: 'x' }))).toMatchObject([expect.stringContaining('steps.0.group.gid')])
  })

  it('comes, gets another id and goes, each once', async () => {
    const stage = stageOf(topologyOf([step(group())]))
    expect((await stage.apply()).how).toEqual({ 'step.group@m1:try-it': 'changed' })
    expect((await stage.apply()).how).toEqual({ 'step.group@m1:try-it': 'already' })
    const changed = stageOf(topologyOf([step(group({ gid: 1700 }))]), stage.simulation)
    expect((await changed.apply()).how).toEqual({ 'step.group@m1:try-it': 'changed' })
    expect((await changed.apply()).how).toEqual({ 'step.group@m1:try-it': 'already' })
    const gone = stageOf(topologyOf([step(group({ state: 'absent' }))]), stage.simulation)
    expect((await gone.apply()).how).toEqual({ 'step.group@m1:try-it': 'changed' })
    expect((await gone.apply()).how).toEqual({ 'step.group@m1:try-it': 'already' })
  })

  it('is seen on a real system', () => {
    expect(seeReal(groupFact, { name: 'root' })).toEqual({ gid: 0 })
    expect(seeReal(groupFact, { name: 'no-such-group-here' })).toBeNull()
    expect(groupFact.parse({ code: 3, stdout: '', stderr: '' }, {})).toBeUndefined()
    expect(groupFact.parse({ code: 0, stdout: 'ops:x', stderr: '' }, {})).toBeUndefined()
  })

  it('is made with the right words, and left alone where it is', () => {
    // The programs are stood in for: what matters is what they are called with.
    const [op] = made(group({ gid: 1700, system: true })).run
    const argv = op !== undefined && 'exec' in op ? op.exec.argv.map(showValue) : []
    const said = (name: string): string => {
      const script = `groupadd() { echo "groupadd $*"; }; groupmod() { echo "groupmod $*"; }\n${argv[2] ?? ''}`
      return runReal({ argv: ['sh', '-c', script, 'x', name, ...argv.slice(5)] }).stdout
    }
    expect(said('no-such-group-here')).toBe('groupadd --system --gid 1700 no-such-group-here\n')
    expect(said('root')).toBe('groupmod --gid 1700 root\n')
  })
})
