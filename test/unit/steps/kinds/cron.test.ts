import { spawnSync } from 'node:child_process'
import { beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { CronSpec } from '../../../../src/playbook/steps.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const cron = (more: Partial<CronSpec> = {}): CronSpec => ({
  kind: 'cron',
  name: 'backup',
  state: 'present',
  user: 'root',
  schedule: '30  3 * * 1-5',
  command: 'date +%F >>/srv/log',
  ...more,
})

describe('a command at set times', () => {
  beforeAll(loadStepTools)

  it('has a file of its own, in which no % ends the line', () => {
    expect(made(cron()).run).toEqual([
      { write: '/etc/cron.d/backup', content: '30 3 * * 1-5 root date +\\%F >>/srv/log\n', mode: '0644' },
    ])
  })

  it.each([
    ['false; echo on', ''],
    ['false | cat && echo on', ''],
    ['yes | head -n 1; echo on', 'y\non\n'],
    ['set +e; false; echo on', 'on\n'],
  ])('stops at the first error in %s', (command, output) => {
    const [op] = made(cron({ command, schedule: '@daily' })).run
    const line = op && 'write' in op ? showValue(op.content) : ''
    expect(spawnSync('sh', ['-c', line.replace('@daily root ', '')]).stdout.toString()).toBe(output)
  })

  it('is refused if the checks of its pipes do not fit into the line', () => {
    const command = 'a | b && c | d && e | f && g'
    expect(wrong(cron({ command }))).toEqual([expect.stringMatching(/^RB0966 .* at most 998/)])
  })

  it.each([
    [String.raw`date +\%F-%H`, String.raw`date +\%F-\%H`],
    [String.raw`echo a\\%b \n`, String.raw`echo a\\\%b \n`],
  ])('escapes no % twice in %s', (command, written) => {
    expect(made(cron({ command, schedule: '@daily' })).run).toMatchObject([
      { content: `@daily root ${written}\n` },
    ])
  })

  it.each([
    ...['@daily', '@reboot', '*/5 * * * *', '0 0,12 1 */2 *', '0 4 8-14 * sun', '0 4 * jan mon-fri'],
    ...['59 23 31 12 7', '0 0 1 1 0', '5-59/10 */24 * JAN,Jul Sat,Sun', '*/90 * * * *', '5/10 * * * *'],
  ])('comes at %s', schedule => {
    expect(wrong(cron({ schedule }))).toEqual([])
  })

  it.each([
    ['61 25 * * *', "the minute is '61', but must be 0-59"],
    ['0 24 * * *', "the hour is '24', but must be 0-23"],
    ['0 0 0 * *', "the day of the month is '0', but must be 1-31"],
    ['0 0 * 1,13 *', "the month is '1,13', but must be 1-12 or jan, feb, mar,"],
    ['0 0 * sun *', "the month is 'sun'"],
    ['0 0 * * 1-8', "the weekday is '1-8', but must be 0-7 or sun, mon,"],
    ['0 0 * * sat-sun', "the weekday is 'sat-sun'"],
    ['0 0 * * monday', "the weekday is 'monday'"],
    ['*/0 * * * *', "the minute is '*/0'"],
    ['1,,2 * * * *', "the minute is '1,,2'"],
    ['1-2-3 * * * *', "the minute is '1-2-3'"],
  ])('does not come at %s', (schedule, why) => {
    expect(wrong(cron({ schedule }))).toMatchObject([
      expect.stringContaining(`RB0907 steps.0.cron.schedule: ${why}`),
    ])
  })

  it.each<[string, Partial<CronSpec>]>([
    ['name', { name: 'a.b' }],
    ['schedule', { schedule: '* * * *' }],
    ['schedule', { schedule: 'daily' }],
    ['command', { command: 'a\nb' }],
    ['command', { command: 'a'.repeat(999) }],
    ['user', { user: 'a b' }],
  ])('is refused with another %s', (key, more) => {
    expect(wrong(cron(more))).toMatchObject([expect.stringContaining(`RB0907 steps.0.cron.${key}`)])
  })

  it('comes and goes once', async () => {
    const setup = createSetup(topologyOf([step(cron())]))
    expect((await setup.apply()).how).toEqual({ 'step.cron@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.cron@m1:try-it': 'already' })
    const gone = createSetup(
      topologyOf([step({ kind: 'cron', name: 'backup', state: 'absent', user: 'root' })]),
      setup.simulation,
    )
    expect((await gone.apply()).how).toEqual({ 'step.cron@m1:try-it': 'changed' })
    expect((await gone.apply()).how).toEqual({ 'step.cron@m1:try-it': 'already' })
  })
})
