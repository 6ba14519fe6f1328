import { beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import type { PauseSpec } from '../../../../src/playbook/steps.ts'
import { made, createSetup, step, topologyOf } from '../toy.ts'

const pause = (more: Partial<PauseSpec> = {}): PauseSpec => ({
  kind: 'pause',
  message: 'Is ${{ host.name }} in the rack?',
  always: false,
  remember: true,
  ...more,
})

describe('a pause that is remembered', () => {
  beforeAll(loadStepTools)

  it('asks a person, who can only say yes or stop', () => {
    expect(made(pause()).run).toEqual([
      { ask: 'Is m1 in the rack?', answer: { enum: ['yes'] } },
      { write: '/var/lib/runbook/answers/try-it@toy', content: 'Is m1 in the rack?\n', mode: '0644' },
    ])
    expect(made(pause({ always: true }))).toMatchObject({
      opaque: true,
      goal: [],
      run: [{ ask: 'Is m1 in the rack?' }],
    })
  })

  it('does not take the answer of another playbook, and leaves it in place', async () => {
    const patch = createSetup(topologyOf([step(pause())], { name: 'patch' }))
    const purge = createSetup(topologyOf([step(pause())], { name: 'purge' }), patch.simulation)
    for (const setup of [patch, purge, patch, purge]) await setup.apply()
    expect([patch.asked.length, purge.asked.length]).toEqual([1, 1])
  })

  it('does not take an answer that an earlier version has stored for all playbooks', async () => {
    const topology = topologyOf([step(pause())])
    const setup = createSetup(topology)
    const files = setup.simulation.hosts['m1']?.files ?? {}
    files['/var/lib/runbook/answers/try-it'] = { content: 'Is m1 in the rack?\n', mode: '0644' }
    await setup.apply()
    expect(setup.asked).toHaveLength(1)
  })

  it('asks once, however many hosts, and again when the question is another', async () => {
    const names = ['m1', 'm2']
    const setup = createSetup(topologyOf([step(pause(), { hosts: names })], {}, names))
    expect((await setup.apply()).how).toEqual({ 'step.pause@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.pause@m1:try-it': 'already' })
    expect(setup.asked).toEqual(['m1: Is m1 in the rack?\nm2: Is m2 in the rack?'])
    const other = createSetup(
      topologyOf([step(pause({ message: 'Still?' }), { hosts: names })], {}, names),
      setup.simulation,
    )
    expect((await other.apply()).how).toEqual({ 'step.pause@m1:try-it': 'changed' })
  })
})
