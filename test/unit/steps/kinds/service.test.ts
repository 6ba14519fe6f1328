import { beforeAll, describe, expect, it } from 'vitest'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { checkStepsAgainstFacts } from '../../../../src/procedures/customSteps/rules.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import type { ServiceSpec } from '../../../../src/playbook/steps.ts'
import { runWithStubs } from '../stubs.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const service = (state: ServiceSpec['state'], enabled: boolean, name = 'chrony'): ServiceSpec => ({
  kind: 'service',
  name,
  state,
  enabled,
})

const SYSTEMCTL = `case $* in
'show '*' mysql') echo Id=mariadb.service ;;
'show '*) echo "Id=$3.service" ;;
'enable mysql') echo 'Refusing to operate on alias name' >&2; exit 1 ;;
*) echo "systemctl $*" ;;
esac`

describe('a service', () => {
  beforeAll(loadStepTools)

  it.each([
    ['running', true, ['systemctl enable chrony', 'systemctl reset-failed chrony', 'systemctl start chrony']],
    ['stopped', false, ['systemctl disable chrony', 'systemctl stop chrony']],
    [
      'running',
      false,
      ['systemctl disable chrony', 'systemctl reset-failed chrony', 'systemctl start chrony'],
    ],
    ['stopped', true, ['systemctl enable chrony', 'systemctl stop chrony']],
  ] as const)('that is %s, enabled %s', (state, enabled, commands) => {
    const { goal, run, risk } = made(service(state, enabled))
    expect(runWithStubs(run, { systemctl: SYSTEMCTL }).stdout.trim().split('\n')).toEqual(commands)
    expect(goal).toMatchObject([{ fact: 'os.service', is: { active: state === 'running', enabled } }])
    expect(risk).toBe(state === 'stopped' ? 'interrupts' : 'none')
  })

  it('is enabled by its real name when the step names an alias', () => {
    const { run } = made(service('running', true, 'mysql'))
    expect(runWithStubs(run, { systemctl: SYSTEMCTL }).stdout).toBe(
      'systemctl enable mariadb.service\nsystemctl reset-failed mysql\nsystemctl start mysql\n',
    )
  })

  it.each([
    ['chrony.service', 'enabled', 'no', false],
    ['chrony.service', 'enabled', 'yes', true],
    ['chrony.service', 'enabled-runtime', 'no', true],
    ['chrony.service', 'disabled', 'no', true],
    ['chrony.timer', 'enabled', 'no', true],
  ])(
    '%s that is %s, with NeedDaemonReload=%s, gets `systemctl enable`: %s',
    (id, state, isStale, isEnabled) => {
      const { run } = made(service('running', true, id))
      const shown = `Id=${id}\nUnitFileState=${state}\nNeedDaemonReload=${isStale}`
      const systemctl = `case $1 in show) echo '${shown}' ;; *) echo "systemctl $*" ;; esac`
      const { stdout } = runWithStubs(run, { systemctl })
      expect(stdout).toContain(`systemctl start ${id}`)
      expect(stdout.includes(`systemctl enable ${id}`)).toBe(isEnabled)
    },
  )

  it('has the name of a unit', () => {
    expect(wrong(service('running', true, '--force'))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.service.name'),
    ])
  })

  it('is refused where it cannot be enabled, and runs where that is not wanted', async () => {
    const topology = topologyOf([step(service('running', true))])
    const setup = createSetup(topology)
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: false, enabled: false, fixed: 'static' }
    const output = checkStepsAgainstFacts(topology, (await setup.plan()).facts)
    expect(output.map(({ code, path, host }) => [code, path.join('.'), host])).toEqual([
      ['RB0915', 'steps.0.service', 'm1'],
    ])
    getOsState(setup.simulation, 'm1').services['chrony'] = {
      active: false,
      enabled: false,
      fixed: 'generated',
    }
    expect(checkStepsAgainstFacts(topology, (await setup.plan()).facts)[0]?.help).toMatch(
      /^write a unit file for it; /,
    )
    const unit = {
      kind: 'file',
      state: 'file',
      path: '/etc/systemd/system/chrony.service',
      content: '[Service]\n',
    } as const
    const withUnit = topologyOf([step(unit, { name: 'Unit' }), step(service('running', true))])
    expect(
      checkStepsAgainstFacts(withUnit, (await createSetup(withUnit, setup.simulation).plan()).facts),
    ).toEqual([])
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: false, enabled: false, fixed: 'static' }
    // A package may have brought the unit in the same run.
    expect((await setup.apply()).how).toEqual({ 'step.service@m1:try-it': 'fatal-line' })
    const without = createSetup(topologyOf([step(service('running', false))]), setup.simulation)
    expect((await without.apply()).how).toEqual({ 'step.service@m1:try-it': 'changed' })
  })

  it('is started once', async () => {
    const setup = createSetup(topologyOf([step(service('running', true))]))
    getOsState(setup.simulation, 'm1').services['chrony'] = { active: false, enabled: false }
    expect((await setup.apply()).how).toEqual({ 'step.service@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.service@m1:try-it': 'already' })
    expect(getOsState(setup.simulation, 'm1').services['chrony']).toEqual({ active: true, enabled: true })
  })
})
