import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { ChangeEvent } from '../../../src/team/change.ts'
import { resolveDatabaseUrl } from '../../../src/team/database.ts'
import { buildChangeNotice, buildScheduleNotice } from '../../../src/team/noticeTexts.ts'
import { runScheduledTask, haveProblemsChanged } from '../../../src/team/scheduledTask.ts'
import { toRelativePathInsideFolder, runOrResume, createChangeStages } from '../../../src/team/stages.ts'
import { formatLossWarning } from '../../../src/workflow/backups/afterBackup.ts'
import { captureIo } from '../cli/captureIo.ts'
import { installForTest, operate, succeed } from '../cli/operated.ts'
import { createTempFolder } from '../../support/tempFolder.ts'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { readTeamPage } from '../../../src/team/page/content.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'

it.each(['u:x@h/db', 'u@h/db?password=x', 'u@h/db?sslmode=require&sslpassword=x'])(
  'refuses a database password on the command line: %s',
  async rest => {
    await expect(resolveDatabaseUrl(`postgresql://${rest}`, captureIo('/').io)).rejects.toThrow(
      'a password on the',
    )
  },
)

it('takes a name that begins with two dots for a file inside the folder', () => {
  expect(toRelativePathInsideFolder('..x.yml', '/srv/team')).toBe('..x.yml')
  for (const outside of ['..', '../x.yml'])
    expect(() => toRelativePathInsideFolder(outside, '/srv/team')).toThrow('is not in')
})

/** The worker starts its own program again. Puts `script` in its place, and returns the script's folder. */
function replaceOwnProgram(script: string): string {
  const cwd = createTempFolder(onTestFinished)
  const ownProgram = process.argv[1] ?? ''
  onTestFinished(() => void (process.argv[1] = ownProgram))
  process.argv[1] = join(cwd, 'runbook.cjs')
  writeFileSync(process.argv[1], script)
  return cwd
}

it("passes a schedule's inventory on, unless it lies outside the workers' folder", async () => {
  const cwd = replaceOwnProgram(`process.stderr.write(process.argv.slice(2).join(' '))`)
  const schedule = { name: 'a', at: '@daily', does: 'backup', file: 'site.yml' } as const
  const run = (inventory: string) => runScheduledTask({ ...schedule, inventory }, 'a', captureIo(cwd).io)
  expect((await run('staging.yml')).said).toContain('backup create ./site.yml -i ./staging.yml --yes')
  expect((await run('../staging.yml')).wrong).toEqual([expect.stringContaining('is not in')])
})

it.each([
  [19, '', 'lock'],
  [11, '{"hosts":[]}', 'lock'],
  [11, '{"hosts":[{"host":"h1","state":"free"}]}', 'lock apply'],
])('starts a run only if a host told its lock: exit %i with %j', async (code, out, commands) => {
  // The script records its command and fails.
  const cwd = replaceOwnProgram(
    `require('node:fs').appendFileSync('commands', process.argv[2] + ' ')
    process.stdout.write(${JSON.stringify(out)})
    process.stderr.write('why')
    process.exitCode = ${String(code)}`,
  )
  const command = { runsDir: '/nowhere', target: ['site.yml'] as const, digest: 'd', startArgs: ['apply'] }
  expect(await runOrResume(command, { cwd })).toMatchObject({ code, err: 'why' })
  expect(readFileSync(join(cwd, 'commands'), 'utf8').trim()).toBe(commands)
})

it('reports a scheduled backup that is marked, although it ends with 0', async () => {
  const warning = formatLossWarning('s1', 'volume a has 1 rows', true)
  const cwd = replaceOwnProgram(`process.stderr.write(${JSON.stringify(warning)})`)
  const schedule = { name: 'nightly', does: 'backup', file: 'site.yml', at: '0 2 * * *' } as const
  expect(await runScheduledTask(schedule, 'id', captureIo(cwd).io)).toMatchObject({
    code: 0,
    wrong: ['the backup is marked as suspect (RB1443), because volume a has 1 rows'],
  })
})

it.each([0, 15])(
  'does not say that nothing was changed in the notice of a change that ended with %i',
  async code => {
    const site = await operate('minimal', '')
    onTestFinished(site.close)
    await site.type('runbook plan minimal.yml --out plan.json')
    const plan = readFileSync(join(site.folder, 'plan.json'), 'utf8')
    const request = { file: 'minimal.yml', by: 'ann' }
    const { body } = buildChangeNotice({
      kind: 'ended',
      id: 'c1',
      request,
      plan,
      said: '',
      code,
    } as ChangeEvent)
    expect(body).toContain('hosts queried')
    expect(body).not.toContain('nothing was changed')
  },
)

it("tells the team of a cluster's new verdict, and shows it on the page with the age of the backup", async () => {
  const site = await installForTest(
    'swarm-ha',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
  )
  await site.type('runbook backup create swarm-ha.yml --yes')
  const schedule = { name: 'health', does: 'status', file: 'swarm-ha.yml', at: '* * * * *' } as const
  const check = async () => {
    const { code, stdout } = await site.type('runbook status swarm-ha.yml --json')
    const cwd = replaceOwnProgram(
      `process.stdout.write(${JSON.stringify(stdout)}); process.exitCode = ${code}`,
    )
    return runScheduledTask(schedule, 'id', captureIo(cwd).io)
  }
  const well = await check()
  expect(haveProblemsChanged(well, undefined)).toBe(false)
  for (const host of ['m1', 'm2']) powerOff(site.simulation, host)
  const down = await check()
  expect([haveProblemsChanged(down, well), haveProblemsChanged(await check(), down)]).toEqual([true, false])
  expect(buildScheduleNotice('id', schedule, down)).toMatchObject({
    subject: expect.stringContaining('swarm-ha: DOWN.') as string,
    body: expect.stringContaining('m1, m2') as string,
  })
  const none = () => Promise.resolve([])
  const client = { list: none, warnings: none, schedules: () => Promise.resolve([{ ...schedule, ...well }]) }
  const nowMs = site.simulation.clockMs + 3 * 3_600_000
  const { sections } = await readTeamPage(client, { runsDir: '/nowhere', drillsDir: '/nowhere' }, nowMs)
  expect(sections[0]?.entries[0]).toMatchObject({
    state: 'ok',
    facts: [
      ['Last backup', '3 h ago'],
      ['Last test restore', 'none on record'],
      ['Playbook', 'swarm-ha.yml'],
      ['Checked', ''],
    ],
  })
})

it('schedules a drill only if it runs on spare hosts', async () => {
  const site = await installForTest(
    'swarm-ha',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
  )
  replaceOwnProgram('console.log(process.argv.slice(2).join(" "))')
  const run = (file: string) =>
    runScheduledTask({ name: 'weekly', does: 'drill', file, at: '@weekly' }, 'id', captureIo(site.folder).io)
  await succeed(
    site,
    'runbook new drill --playbook swarm-ha.yml --scenario backup --hosts 203.0.113.201 --yes',
  )
  expect(await run('drill.yml')).toMatchObject({ code: 0, said: 'drill run ./drill.yml --yes\n' })
  expect(await run('drills/dtr-replica-loss.yml')).toMatchObject({
    code: 12,
    wrong: [expect.stringContaining('only a drill on spare hosts')],
  })
})

it('plans no request for another version of the playbook, unless the worker has a later commit', async () => {
  const site = await operate('minimal', '')
  onTestFinished(site.close)
  await site.type('runbook plan minimal.yml --out plan.json')
  const copyPlan = `fs.copyFileSync('plan.json', process.argv.at(-1).slice('--out='.length)); process.exitCode = 2`
  replaceOwnProgram(`const fs = require('node:fs'); ${copyPlan}`)
  const git = (line: string) =>
    execFileSync('git', `-c user.name=t -c user.email=t@example.com ${line}`.split(' '), { cwd: site.folder })
      .toString()
      .trim()
  git('init -q')
  const [earlier = '', head = ''] = [1, 2].map(
    () => git('commit -q --allow-empty -m x') || git('rev-parse HEAD'),
  )
  const { digest } = await loadValidPlaybook('minimal.yml', captureIo(site.folder).io)
  const plan = (more: object) =>
    createChangeStages(captureIo(site.folder).io, 'HEAD').plan(
      'id',
      { file: 'minimal.yml', by: 'ann', ...more },
      0,
    )
  expect(await plan({})).toMatchObject({ code: 2 })
  expect(await plan({ commit: 'f'.repeat(40), playbookDigest: digest })).toMatchObject({ code: 2 })
  for (const [commit, code, words] of [
    ['f'.repeat(40), 13, 'and pull in'],
    [head, 13, 'has an uncommitted edit'],
    [earlier, 2, 'the plan of the later commit'],
  ] as const)
    expect(await plan({ commit, playbookDigest: 'other' })).toMatchObject({
      code,
      said: expect.stringContaining(words) as string,
    })
})
