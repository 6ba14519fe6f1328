import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { StatusReport } from '../../../src/views/status.ts'
import { renderStatusForPlugin, renderStatusMetrics } from '../../../src/views/statusMonitoring.ts'
import { whyMissing } from '../../support/programs.ts'
import { shipped } from '../../support/shipped.ts'
import { emptyStatus } from '../../support/statusReport.ts'
import { type Operated, operateInstalled, type Screen } from './operated.ts'

let site: Operated
beforeAll(async () => {
  site = await operateInstalled('swarm-ha', '')
  await site.type('runbook backup create swarm-ha.yml --yes')
})
afterAll(() => site.close())

async function askWithout(hosts: readonly string[], flags: string): Promise<Screen> {
  const switchTo = (up: boolean): void =>
    hosts.forEach(host => Object.assign(site.simulation.hosts[host] ?? {}, { up }))
  switchTo(false)
  return site.type(`runbook status swarm-ha.yml ${flags}`).finally(() => switchTo(true))
}

describe('status --check', () => {
  it.each([
    [0, 'OK - swarm-ha: ok', []],
    [1, 'WARNING - swarm-ha: AT RISK. Clients are served, with no manager to spare. m2 ', ['m2']],
    [2, 'CRITICAL - swarm-ha: DOWN. Nobody can deploy to the swarm. m2, m3: no answer', ['m2', 'm3']],
    [3, 'UNKNOWN - swarm-ha: CANNOT TELL.', ['m1', 'm2', 'm3']],
  ])('ends with %d and prints %s', async (code, line, hosts) => {
    const screen = await askWithout(hosts, '--check')
    expect(screen).toMatchObject({ code, next: [] })
    expect(screen.stdout).toMatch(/^RUNBOOK .*\n$/)
    expect(screen.stdout).toContain(line)
  })

  it('ends as UNKNOWN if the playbook cannot be read', async () => {
    const screen = await site.type('runbook status gone.yml --check')
    expect(screen.stdout).toMatch(/^RUNBOOK UNKNOWN - .*gone\.yml.*\n$/)
    expect(screen.code).toBe(3)
  })

  it('ends as UNKNOWN for a wrong argument', () => {
    const screen = spawnSync(process.execPath, [shipped, 'status', '--check', '--bogus'], {
      encoding: 'utf8',
    })
    expect(screen.stdout).toMatch(/^RUNBOOK UNKNOWN - .*--bogus.*\n$/)
    expect(screen.status).toBe(3)
  })

  it("keeps a host's words from beginning performance data or a second line", () => {
    const causes = [{ problem: 'a|b=1\nc', hosts: [] }]
    expect(renderStatusForPlugin({ ...emptyStatus, verdict: 'at risk', causes }).line).toMatch(/^[^|\n]*\n$/)
  })
})

describe.skipIf(whyMissing('promtool'))('status --format prometheus', () => {
  const promtool = (args: string, input = '') => {
    const { status, stdout, stderr } = spawnSync('promtool', args.split(' '), {
      input,
      cwd: site.folder,
      encoding: 'utf8',
    })
    expect(status, stdout + stderr).toBe(0)
  }

  it('writes gauges that promtool accepts, also for names with quotes, and ends with 0 in an outage', async () => {
    const { stdout, code } = await askWithout(['m2', 'm3'], '--format prometheus')
    expect(code).toBe(0)
    expect(stdout).toContain('runbook_service_up{cluster="swarm-ha",service="swarm"} 0\n')
    expect(stdout).toContain('runbook_host_reachable{cluster="swarm-ha",host="m2"} 0\n')
    promtool('check metrics', stdout)
    promtool('check metrics', renderStatusMetrics({ ...emptyStatus, name: 'a"b\\c\nd' }, ['h']))
  })

  it("fires each of the manual's five alerts for its own state, and none for another", () => {
    const [, rules = ''] = /```yaml\n([^]*?)```/.exec(readFileSync('docs/status.md', 'utf8')) ?? []
    const alerts = [...rules.matchAll(/alert: (\w+)/g)].map(([, name]) => name)
    const lost = [{ name: 'images', state: 'lost', inBackup: 'no' }] as const
    const states = [
      [undefined, emptyStatus],
      ['RunbookServiceDown', { ...emptyStatus, verdict: 'down' }],
      ['RunbookDataLost', { ...emptyStatus, verdict: 'data lost', data: lost }],
      ['RunbookCannotTell', { ...emptyStatus, verdict: 'cannot tell' }],
      ['RunbookAtRisk', { ...emptyStatus, verdict: 'at risk' }],
      ['RunbookStatusStale', { ...emptyStatus, at: new Date(0).toISOString() }],
    ] as const
    expect(alerts).toEqual(states.slice(1).map(([alert]) => alert))
    const withoutMetrics = ['RunbookStatusStale', undefined] as const
    expectAlerts(rules, [...states, withoutMetrics])
  })

  it("fires each of the manual's alerts for backups for its own state", () => {
    const [, rules = ''] =
      /Prometheus -->\n```yaml\n([^]*?)```/.exec(readFileSync('docs/backup.md', 'utf8')) ?? []
    const [data, passed] = ['volume orders', { set: 'a', ageSeconds: 60, seconds: 5 }]
    const backup = { is: 'fresh', set: 'a', ageSeconds: 60 } as const
    const well = { ...emptyStatus, backup, backupTrials: [{ data, passed }] }
    const flawed = (is: 'failed' | 'damaged' | 'trial' | 'marked') => ({
      ...well,
      backupFlaws: [{ is, set: 'a', text: '' }],
    })
    expectAlerts(rules, [
      [undefined, well],
      ['RunbookBackupOld', { ...well, backup: { ...backup, ageSeconds: 27 * 3600 } }],
      ['RunbookBackupOld', { ...well, backup: { is: 'none' } }],
      ['RunbookBackupFailed', flawed('failed')],
      ['RunbookBackupFailed', flawed('damaged')],
      ['RunbookBackupFailed', flawed('trial')],
      ['RunbookBackupMarked', flawed('marked')],
      ['RunbookBackupUntried', { ...well, backupTrials: [{ data }] }],
      [
        'RunbookBackupUntried',
        { ...well, backupTrials: [{ data, passed: { ...passed, ageSeconds: 9 * 86_400 } }] },
      ],
    ])
  })

  function expectAlerts(
    rules: string,
    states: readonly (readonly [string | undefined, StatusReport | undefined])[],
  ): void {
    const tests = states.map(([alert, report]) => ({
      interval: '1m',
      input_series: [
        ...(report ? renderStatusMetrics(report, []) : '').matchAll(/^(runbook.*) (\d+)$/gm),
      ].map(([, series, value]) => ({ series, values: `${value}+0x40` })),
      promql_expr_test: [
        {
          expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
          eval_time: '35m',
          exp_samples: alert === undefined ? [] : [{ labels: `{alertname="${alert}"}`, value: 1 }],
        },
      ],
    }))
    writeFileSync(join(site.folder, 'rules.yml'), rules)
    writeFileSync(join(site.folder, 'tests.yml'), JSON.stringify({ rule_files: ['rules.yml'], tests }))
    promtool('test rules tests.yml')
  }
})

it.skipIf(whyMissing('systemd-analyze'))(
  'has a nightly timer that systemd accepts, and whose command makes a backup set',
  async () => {
    const units = [...readFileSync('docs/backup.md', 'utf8').matchAll(/```ini\n# \S+\/(\S+)\n([^]*?)```/g)]
    const paths = units.map(([, name = '', text = '']) => {
      writeFileSync(join(site.folder, name), text.replace('/usr/local/bin/runbook', process.execPath))
      return join(site.folder, name)
    })
    expect(paths).toHaveLength(2)
    const { status, stderr } = spawnSync('systemd-analyze', ['verify', ...paths], { encoding: 'utf8' })
    expect([status, stderr.match(/.*runbook-backup.*/g)]).toEqual([0, null])
    const [, command = ''] = /^ExecStart=\S+ (.*)$/m.exec(units[0]?.[2] ?? '') ?? []
    const shop = await operateInstalled('volumes', '')
    const { code, text } = await shop
      .type(`runbook ${command.replace('site.yml', 'volumes.yml')}`)
      .finally(shop.close)
    expect([code, text]).toEqual([0, expect.stringContaining('mark it complete')])
  },
)
