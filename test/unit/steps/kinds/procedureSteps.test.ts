import { describe, expect, it } from 'vitest'
import { writtenPlaybooks } from '../written.ts'

const { planned, told } = writtenPlaybooks('runbook: 1\nname: own\nhosts: { h1: 198.51.100.1 }\n')
const toSteps = (...steps: string[]): string =>
  `steps:\n${steps.map((step, i) => `  - { name: s${i}, ${step} }\n`).join('')}`
const STOP = 'service: { name: app, state: stopped }'

/** Lists the verbs and scripts that the first step runs. */
async function listActions(playbook: string): Promise<string> {
  const [step] = await planned(playbook)
  const words = step?.run.flatMap(op => ('exec' in op ? op.exec.argv : ['write'])) ?? []
  return words
    .filter(word => typeof word === 'string')
    .filter(word => /^(enable|disable|stop|restart|write|runbook-step-reload-units)$/.test(word))
    .join(' ')
}

describe('the boot setting of a unit', () => {
  it.each([
    ['a stop', toSteps(STOP), 'disable stop'],
    ['a stop before a start', toSteps(STOP, 'service: app.service'), 'stop'],
    ['a stop before a command that starts it', toSteps(STOP, 'command: systemctl start app'), 'stop'],
    ['a stop before the start of another unit', toSteps(STOP, 'service: other'), 'disable stop'],
    [
      'a stop that says so',
      toSteps('service: { name: app, state: stopped, enabled: false }', 'service: app'),
      'disable stop',
    ],
    ['a stop in a procedure', `procedure: true\n${toSteps(STOP)}`, 'stop'],
    [
      'a restart in a procedure',
      `procedure: true\n${toSteps('service: { name: app, state: restarted }')}`,
      'restart',
    ],
  ])('after %s', async (_, playbook, expected) => {
    expect(await listActions(playbook)).toBe(expected)
  })
})

describe('a changed unit file', () => {
  it.each([
    ['/etc/systemd/system/backup.timer', 'write runbook-step-reload-units'],
    ['/etc/systemd/system/app.service.d/limits.conf', 'write runbook-step-reload-units'],
    ['/etc/systemd/journald.conf', 'write'],
  ])('%s: %s', async (path, expected) => {
    expect(await listActions(toSteps(`file: { path: ${path}, content: x }`))).toBe(expected)
  })
})

it.each([
  [toSteps('service: { name: app, timeoutSeconds: 5 }'), "needs 'state: completed'"],
  [toSteps(`when: 'startTime() > "2027"', show: x`), "a condition cannot use the run's start time"],
  [toSteps('file: { path: /tmp/*, state: absent }'), 'is not expanded'],
  [toSteps(`command: 'a \${{ startTime("%s") }}'`), "is not a valid format for the run's start time"],
  [
    toSteps(`file: { path: '/srv/a-\${{ startTime("%F") }}', state: absent }`),
    'cannot tell whether this step deletes',
  ],
  [
    `facts: { a: { shell: 'ls \${{ startTime() }}' } }\n${toSteps('show: x')}`,
    "before the run's start time is known",
  ],
])('objects to %s', async (playbook, message) => {
  expect(await told(playbook)).toContainEqual(expect.stringContaining(message))
})

describe('the start time in an expression', () => {
  const show = (expression: string) =>
    told(`vars: { day: '\${{ startTime("%F") }}' }\n${toSteps(`show: '\${{ ${expression} }}'`)}`)

  it.each([
    'vars.day > "2030-01-01"',
    'vars.day == "2027-01-09"',
    'vars.day in ["2027-01-09"]',
    'size(vars.day)',
    'vars.day.split("-")[0]',
    'urlEncode(vars.day)',
    'int(startTime("%H"))',
    'timestamp(startTime("%FT%TZ")) + duration("30m")',
  ])('refuses %s', async expression => {
    expect(await show(expression)).toContainEqual(expect.stringMatching(/RB0921.*the run's start time/))
  })

  it.each([
    'vars.day != "latest"',
    '("/srv/" + vars.day).split("/")[2]',
    '("/srv/" + vars.day).startsWith("/")',
    'quote(vars.day)',
    'replace(startTime("%T"), ":", "-")',
  ])('accepts %s, which holds at any time', async expression => {
    expect(await show(expression)).toEqual([])
  })
})

it('lets only a procedure clear a path and make it anew', async () => {
  const steps = toSteps(
    'file: { path: /srv/a/log, state: absent }',
    'file: { path: /srv/a/log, state: link, target: /b }',
  )
  expect(await told(steps)).toContainEqual(expect.stringContaining('RB0916'))
  expect(await told(`procedure: true\n${steps}`)).toEqual([])
})
