import { beforeAll, describe, expect, it } from 'vitest'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { readSimulatedHostState } from '../../../../src/steps/kinds/simulatedState.ts'
import { systemUpFact, rebootNeededFact } from '../../../../src/steps/kinds/reboot.ts'
import { validatePlaybookSteps } from '../../../../src/procedures/customSteps/rules.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { factsAfterChecksPass } from '../../../../src/plan/assumeChecks.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { RebootSpec, StepSpec } from '../../../../src/playbook/steps.ts'
import { seeReal } from '../real.ts'
import { createSetup, step, topologyOf } from '../toy.ts'

const reboot: RebootSpec = { kind: 'reboot', withinSeconds: 600 }
const settings = (content: string): StepSpec =>
  step({ kind: 'file', state: 'file', path: '/etc/default/grub', content }, { name: 'Settings' })

describe('a reboot', () => {
  beforeAll(loadStepTools)
  const boots = (setup: ReturnType<typeof createSetup>, host = 'm1'): number =>
    readSimulatedHostState(setup.simulation, host).boots ?? 0

  it('comes when the system asks for it, and once', async () => {
    const setup = createSetup(topologyOf([step(reboot)]))
    const files = setup.simulation.hosts['m1']?.files ?? {}
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: false, enabled: true }
    expect((await setup.apply()).how).toEqual({ 'step.reboot@m1:try-it': 'already' })
    files['/run/reboot-required'] = { content: '', mode: '0644' }
    expect((await setup.apply()).how).toEqual({ 'step.reboot@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.reboot@m1:try-it': 'already' })
    expect([boots(setup), Object.keys(files)]).toEqual([1, []])
    expect(getOsState(setup.simulation, 'm1').services['chrony']).toEqual({ active: true, enabled: true })
  })

  it('is not due while a host is still booting', async () => {
    const { plan, facts } = await createSetup(topologyOf([step(reboot)])).plan()
    const booting = factsAfterChecksPass(facts, [{ fact: systemUpFact.name, host: 'm1', is: { up: false } }])
    expect(forecastPlan(plan, booting)).toMatchObject([{ will: 'hold' }])
  })

  it('follows a change, and any other reboot settles it', async () => {
    const topology = topologyOf([settings('one'), step(reboot, { name: 'Restart', onChange: ['Settings'] })])
    const setup = createSetup(topology)
    const { plan, facts } = await setup.plan()
    expect(forecastPlan(plan, facts)[1]).toMatchObject({ will: 'run', because: ['step.file@m1:settings'] })
    expect(plan.steps[1]).toMatchObject({ risk: 'interrupts', inDoubt: 'ask' })
    expect((await setup.apply()).how).toEqual({
      'step.file@m1:settings': 'changed',
      'step.reboot@m1:restart': 'changed',
    })
    expect([boots(setup), Object.keys(setup.simulation.hosts['m1']?.files ?? {})]).toEqual([
      1,
      ['/etc/default/grub'],
    ])
    const note = '/run/runbook/owed/toy/restart@m1+boot/settings'
    Object.assign(setup.simulation.hosts['m1']?.files ?? {}, { [note]: { content: 'R2\n', mode: '0600' } })
    expect((await setup.apply()).how['step.reboot@m1:restart']).toBe('changed')
    expect(boots(setup)).toBe(2)
  })

  it('is not for what was changed on other hosts', () => {
    const other = { name: 'Restart', onChange: ['Settings'], hosts: ['m2'] }
    expect(
      validatePlaybookSteps(topologyOf([settings('one'), step(reboot, other)], {}, ['m1', 'm2'])),
    ).toMatchObject([
      {
        code: 'RB0917',
        message: "'Settings' runs on other hosts, but a host is rebooted only for its own changes",
      },
    ])
  })

  it('asks this machine what it needs to know', () => {
    const wanted = seeReal(rebootNeededFact)
    expect(wanted === undefined || typeof (wanted as { wanted: unknown }).wanted === 'boolean').toBe(true)
    expect(rebootNeededFact.parse({ code: 0, stdout: 'yes\n', stderr: '' }, undefined)).toEqual({
      wanted: true,
    })
    expect(rebootNeededFact.parse({ code: 3, stdout: '', stderr: 'x' }, undefined)).toBeUndefined()
    expect(systemUpFact.parse({ code: 1, stdout: 'degraded\n', stderr: '' }, undefined)).toEqual({
      up: true,
      state: 'degraded',
    })
    expect(systemUpFact.parse({ code: 1, stdout: 'starting\n', stderr: '' }, undefined)).toEqual({
      up: false,
      state: 'starting',
    })
    expect(systemUpFact.parse({ code: 1, stdout: '', stderr: 'no bus' }, undefined)).toBeUndefined()
  })
})
