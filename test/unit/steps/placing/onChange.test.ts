import { beforeAll, describe, expect, it } from 'vitest'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { reportOrphanedMarkers } from '../../../../src/procedures/customSteps/orphanedMarkers.ts'
import { validatePlaybookSteps } from '../../../../src/procedures/customSteps/rules.ts'
import { VALIDATE_SCRIPT_NAME } from '../../../../src/steps/kinds/validatedWrite.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { WRITE_MARKERS_SCRIPT_NAME } from '../../../../src/plan/markers.ts'
import { planDigest } from '../../../../src/plan/canonical.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Facts } from '../../../../src/plan/fact.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import type { ActionSpec, ServiceSpec, StepSpec } from '../../../../src/playbook/steps.ts'
import { executePlan } from '../../../../src/run/execute.ts'
import { planRollback } from '../../../../src/run/undo.ts'
import { getPlanOutline } from '../../../../src/views/outline.ts'
import { createSetup, step, topologyOf } from '../toy.ts'

const service = (state: ServiceSpec['state'] = 'restarted'): ServiceSpec => ({
  kind: 'service',
  name: 'chrony',
  state,
  enabled: true,
})
const servers = (content = 'one\n', more: Partial<StepSpec> = {}): StepSpec =>
  step({ kind: 'file', state: 'file', path: '/etc/chrony.conf', content }, { name: 'Its servers', ...more })
const restart = (more: Partial<StepSpec> = {}, action: ActionSpec = service()): StepSpec =>
  step(action, { name: 'Time service', onChange: ['Its servers'], ...more })
const OWED = '/var/lib/runbook/owed/toy/time-service@m1'

/** Returns the plan's line for each change, without hosts and details. */
function lines(plan: Plan, facts: Facts): readonly string[] {
  const forecasts = forecastPlan(plan, facts)
  const report = { plan, facts, digest: planDigest(plan), level: 'live' as const, forecasts, findings: [] }
  return getPlanOutline(report).changes.map(({ marker, title, remarks }) =>
    [`${marker} ${title}`, ...remarks].join(', '),
  )
}

describe('onChange', () => {
  beforeAll(loadStepTools)
  const wrong = (specs: readonly StepSpec[]): readonly string[] =>
    validatePlaybookSteps(topologyOf(specs)).map(
      ({ code, path, message, help }) => `${code} ${path.join('.')}: ${message}: ${help ?? ''}`,
    )

  it('restarts once when a cause has changed something, and says why', async () => {
    const setup = createSetup(topologyOf([servers(), restart()]))
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: true, enabled: true }
    const first = await setup.plan()
    expect(lines(first.plan, first.facts)).toEqual([
      '+ Its servers',
      '~ Time service, because of step 1, "Its servers", interrupts',
    ])
    expect((await setup.apply()).how).toEqual({
      'step.file@m1:its-servers': 'changed',
      'step.service@m1:time-service': 'changed',
    })
    const second = await setup.apply()
    expect(new Set(Object.values(second.how))).toEqual(new Set(['already']))
    expect(Object.keys(setup.simulation.hosts['m1']?.files ?? {})).toEqual(['/etc/chrony.conf'])
  })

  it('is owed until it is done, whoever comes next, and says since when', async () => {
    const setup = createSetup(topologyOf([servers(), restart()]))
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: true, enabled: true }
    const files = setup.simulation.hosts['m1']?.files ?? {}
    files['/etc/chrony.conf'] = { content: 'one\n', mode: '0644' }
    files[`${OWED}/its-servers`] = { content: 'R7\n', mode: '0600' }
    const { plan, facts } = await setup.plan()
    expect(lines(plan, facts)).toEqual(['~ Time service, pending since run R7, interrupts'])
    expect((await setup.apply()).how['step.service@m1:time-service']).toBe('changed')
    expect(files[`${OWED}/its-servers`]).toBeUndefined()
  })

  it('may be due where the cause may run', async () => {
    const look = { argv: ['cmp', '/srv/a', '/srv/b'] }
    const cause = step(
      { kind: 'command', shell: 'cp /srv/a /srv/b', goal: look, timeoutSeconds: 9 },
      { name: 'Its servers' },
    )
    const source = step({ kind: 'file', state: 'file', path: '/srv/a', content: 'x' }, { name: 'Source' })
    const setup = createSetup(topologyOf([source, cause, restart()]))
    const { plan, facts } = await setup.plan()
    const known = new Map(facts)
    for (const check of plan.steps[1]?.goal ?? [])
      known.set(`${check.fact}@m1 ${JSON.stringify(check.args)}`, { exit: 0 })
    for (const check of plan.steps[2]?.goal ?? [])
      if (check.fact === 'os.service') known.set(`${check.fact}@m1 ${JSON.stringify(check.args)}`, check.is)
    expect(forecastPlan(plan, known).map(({ will, because }) => [will, because])).toEqual([
      ['run', undefined],
      ['depend', undefined],
      ['depend', ['step.command@m1:its-servers']],
    ])
  })

  it('counts a change on this host alone where the cause runs here too, else one on any', async () => {
    const hosts = ['m1', 'm2', 'm3']
    const here = servers('one\n', { hosts: ['m1', 'm2'] })
    const setup = createSetup(topologyOf([here, restart({ hosts })], {}, hosts))
    for (const host of hosts)
      getOsState(setup.simulation, host).services['chrony'] = { active: true, enabled: true }
    Object.assign(setup.simulation.hosts['m2']?.files ?? {}, {
      '/etc/chrony.conf': { content: 'one\n', mode: '0644' },
    })
    expect((await setup.apply()).how).toEqual({
      'step.file@m1:its-servers': 'changed',
      'step.file@m2:its-servers': 'already',
      'step.service@m1:time-service': 'changed',
      'step.service@m2:time-service': 'already',
      'step.service@m3:time-service': 'changed',
    })
    expect(JSON.stringify(setup.simulation.hosts)).not.toContain('/owed/')
    expect(new Set(Object.values((await setup.apply()).how))).toEqual(new Set(['already']))
  })

  it.each<[string, ActionSpec]>([
    ['file', { kind: 'file', state: 'file', path: '/etc/a', content: 'a' }],
    ['line', { kind: 'line', state: 'present', path: '/etc/a', line: 'a', create: true }],
  ])('is owed only after a new text was tested: %s', async (_, cause) => {
    const validate = { argv: ['true', '${{ file }}'] }
    const tested = step({ ...cause, validate } as ActionSpec, { name: 'Its servers' })
    const { plan } = await createSetup(topologyOf([tested, restart()])).plan()
    const names = plan.steps[0]?.run.map(op => ('exec' in op ? op.exec.argv[3] : 'write'))
    expect(names?.slice(-3, -1)).toEqual(['runbook-step-try', 'runbook-owed-note'])
  })

  it('goes with a command, which needs no goal then', async () => {
    const act = restart({}, { kind: 'command', shell: 'echo x >> /srv/log', timeoutSeconds: 600 })
    const setup = createSetup(topologyOf([servers(), act]))
    expect(validatePlaybookSteps(topologyOf([servers(), act]))).toEqual([])
    const log = (): string | undefined => setup.simulation.hosts['m1']?.files['/srv/log']?.content
    await setup.apply()
    await setup.apply()
    expect(log()).toBe('x\n')
  })

  it('costs nothing where no step has it, and no message more where one has', async () => {
    const plain = createSetup(topologyOf([servers()]))
    const { plan } = await plain.apply()
    expect(JSON.stringify(plan)).not.toMatch(/owed|leaves/)
    const due = createSetup(topologyOf([servers(), restart()]))
    getOsState(due.simulation, 'm1').services['chrony'] = { active: true, enabled: true }
    const cause = (await due.apply()).plan.steps[0]
    expect(cause?.run.length).toBe((plan.steps[0]?.run.length ?? 0) + 1)
  })

  it('comes last on the way back, when what it followed is undone', async () => {
    const line = { kind: 'command', timeoutSeconds: 9 } as const
    const cause = step(
      { ...line, shell: 'touch /srv/a', creates: '/srv/a', undo: { argv: ['rm', '/srv/a'] } },
      { name: 'Its servers' },
    )
    const other = step(
      { ...line, shell: 'touch /srv/b', creates: '/srv/b', undo: { argv: ['rm', '/srv/b'] } },
      { name: 'Other' },
    )
    const follows = restart({}, { ...line, shell: 'echo x >> /srv/log' })
    const setup = createSetup(topologyOf([cause, follows, other]))
    const { plan, run, events } = await setup.apply()
    const back = planRollback(plan, run, events)
    expect(back.noReturn).toBeUndefined()
    expect(back.plan.steps.map(({ title }) => title)).toEqual([
      'Undo: Other',
      'Undo: Its servers',
      'Again: Time service',
    ])
    expect(forecastPlan(back.plan, new Map()).at(-1)).toMatchObject({
      will: 'run',
      because: ['undo:step.command@m1:its-servers'],
    })
    const undone = await executePlan(back.plan, setup.runtime, {
      runId: 'back',
      observed: { facts: new Map(), refs: [] },
      width: 1,
      signal: new AbortController().signal,
      emit: () => undefined,
    })
    expect(undone.outcome).toBe('done')
    expect(Object.entries(setup.simulation.hosts['m1']?.files ?? {})).toEqual([
      ['/srv/log', { content: 'x\nx\n', mode: '0644' }],
    ])
  })

  it('still runs if it was renamed while it was owed', async () => {
    const topology = topologyOf([servers(), restart({ name: 'Clock' })])
    const setup = createSetup(topology)
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: true, enabled: true }
    const files = setup.simulation.hosts['m1']?.files ?? {}
    files['/etc/chrony.conf'] = { content: 'one\n', mode: '0644' }
    files[`${OWED}/its-servers`] = { content: 'R7\n', mode: '0600' }
    const { plan, facts } = await setup.plan()
    expect(reportOrphanedMarkers(topology, facts)).toEqual([])
    expect(lines(plan, facts)).toEqual([
      "+ Rename the pending onChange step 'time-service@m1' to 'clock@m1'",
      expect.stringContaining('Clock'),
    ])
    await setup.apply()
    expect(Object.keys(files)).toEqual(['/etc/chrony.conf'])
    expect((await setup.plan()).plan.steps).toHaveLength(2)
  })

  it('is refused if several steps could be its successor, and forgotten if that is accepted', async () => {
    const topology = topologyOf([servers(), restart({ name: 'Clock' }), restart({ name: 'Watch' })])
    const setup = createSetup(topology)
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: true, enabled: true }
    const files = setup.simulation.hosts['m1']?.files ?? {}
    files['/etc/chrony.conf'] = { content: 'one\n', mode: '0644' }
    files[`${OWED}/its-servers`] = { content: 'R7\n', mode: '0600' }
    const { plan, facts } = await setup.plan()
    expect(reportOrphanedMarkers(topology, facts)).toMatchObject([
      {
        code: 'RB0918',
        severity: 'error',
        host: 'm1',
        message:
          "'time-service' on m1 has been pending since run R7, but the playbook no longer has an onChange step of that name there",
      },
    ])
    expect(lines(plan, facts)).toEqual(["+ Cancel the pending onChange step 'time-service@m1'"])
    await setup.apply()
    expect(Object.keys(files)).toEqual(['/etc/chrony.conf'])
    expect((await setup.plan()).plan.steps).toHaveLength(3)
  })

  it('is forgotten also where no step follows a change any more, and changes no other plan', async () => {
    const topology = topologyOf([servers()])
    const setup = createSetup(topology)
    const files = setup.simulation.hosts['m1']?.files ?? {}
    files['/etc/chrony.conf'] = { content: 'one\n', mode: '0644' }
    const before = await setup.plan()
    files[`${OWED}/its-servers`] = { content: 'R7\n', mode: '0600' }
    const { plan, facts } = await setup.plan()
    expect(reportOrphanedMarkers(topology, facts)).toMatchObject([{ code: 'RB0918', host: 'm1' }])
    expect(lines(plan, facts)).toEqual(["+ Cancel the pending onChange step 'time-service@m1'"])
    await setup.apply()
    expect((await setup.plan()).plan).toEqual(before.plan)
  })

  it('is not owed for a text that is refused before it is in its place', async () => {
    const validate = { argv: ['chronyd', '-p', '-f', '${{ file }}'] }
    const tried = servers('one\n', {
      actions: [{ kind: 'file', state: 'file', path: '/etc/chrony.conf', content: 'one\n', validate }],
    })
    const { plan } = await createSetup(topologyOf([tried, restart()])).plan()
    const names = plan.steps[0]?.run.map(op => ('exec' in op ? op.exec.argv[3] : 'write'))
    expect(names).toEqual(['write', VALIDATE_SCRIPT_NAME, WRITE_MARKERS_SCRIPT_NAME, 'runbook-step-tested'])
  })

  it('is refused with what would help', () => {
    expect(wrong([step(service())])).toEqual([
      "RB0903 steps.0.service.state: 'restarted' without 'onChange' would run on every apply: list the steps that trigger it under 'onChange'; or, to run it every time, give the playbook 'procedure: true'",
    ])
    expect(wrong([servers(), restart({ onChange: ['Its servrs'] })])).toEqual([
      "RB0917 steps.1.onChange.0: no step before this one is called 'Its servrs': did you mean 'Its servers'?",
    ])
    expect(wrong([restart(), servers()])).toEqual([
      "RB0917 steps.0.onChange.0: no step before this one is called 'Its servers': a step with 'onChange' must come after the step that it names",
    ])
    expect(wrong([servers(), servers('a\n', { name: 'b', onChange: ['Its servers'] })]).slice(0, 1)).toEqual([
      "RB0903 steps.1.onChange: 'onChange' works with command, service, reboot and groups, not with file, which runs whenever it is needed: delete 'onChange'",
    ])
    expect(wrong([servers(), restart({}, service('running'))])).toEqual([
      "RB0903 steps.1.onChange: 'onChange' requires a service that is restarted, reloaded or completed, not 'running': write 'state: restarted', which also starts a stopped service",
    ])
    const wait = step({ kind: 'waitFor', port: 80, withinSeconds: 5 }, { name: 'Its servers' })
    expect(wrong([wait, restart()])).toEqual([
      "RB0917 steps.1.onChange.0: 'Its servers' never changes anything, so it cannot trigger 'onChange': name a step that makes a change",
    ])
    const keys = '${{ {"path": "/etc/servers", "content": "a"} }}'
    expect(wrong([{ ...servers(), actions: [], whole: [{ kind: 'file', keys }] }, restart()])).toEqual([])
  })
})
