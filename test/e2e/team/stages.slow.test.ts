import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { ChangeEvent } from '../../../src/team/change.ts'
import { resolveDatabaseUrl } from '../../../src/team/database.ts'
import { buildChangeNotice } from '../../../src/team/noticeTexts.ts'
import { runScheduledTask } from '../../../src/team/scheduledTask.ts'
import { toRelativePathInsideFolder, runOrResume } from '../../../src/team/stages.ts'
import { formatLossWarning } from '../../../src/workflow/backups/afterBackup.ts'
import { captureIo } from '../cli/captureIo.ts'
import { operate } from '../cli/operated.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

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
  const command = { runsDir: '/nowhere', file: 'site.yml', digest: 'd', startArgs: ['apply'] }
  expect(await runOrResume(command, { cwd })).toMatchObject({ code, err: 'why' })
  expect(readFileSync(join(cwd, 'commands'), 'utf8').trim()).toBe(commands)
})

it('reports a scheduled backup that is marked, although it ends with 0', async () => {
  const warning = formatLossWarning('s1', 'volume a has 1 rows', true)
  const cwd = replaceOwnProgram(`process.stderr.write(${JSON.stringify(warning)})`)
  const schedule = { name: 'nightly', does: 'backup', file: 'site.yml', at: '0 2 * * *' } as const
  expect(await runScheduledTask(schedule, 'id', captureIo(cwd).io)).toMatchObject({
    code: 0,
    wrong: ['the backup is marked (RB1443), because volume a has 1 rows'],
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
    expect(body).toContain('hosts asked')
    expect(body).not.toContain('nothing was changed')
  },
)
