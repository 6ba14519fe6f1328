import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { resolveDatabaseUrl } from '../../../src/team/database.ts'
import { toRelativePathInsideFolder, runOrResume } from '../../../src/team/stages.ts'
import { captureIo } from '../cli/captureIo.ts'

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

it.each([
  [19, '', 'lock'],
  [11, '{"hosts":[]}', 'lock'],
  [11, '{"hosts":[{"host":"h1","state":"free"}]}', 'lock apply'],
])('starts a run only if a host told its lock: exit %i with %j', async (code, out, commands) => {
  // The worker starts its own program again. Here that is a script which records its command and fails.
  const cwd = mkdtempSync(join(tmpdir(), 'runbook-stages-'))
  const ownProgram = process.argv[1] ?? ''
  onTestFinished(() => {
    process.argv[1] = ownProgram
    rmSync(cwd, { recursive: true })
  })
  process.argv[1] = join(cwd, 'runbook.cjs')
  writeFileSync(
    process.argv[1],
    `require('node:fs').appendFileSync('commands', process.argv[2] + ' ')
    process.stdout.write(${JSON.stringify(out)})
    process.stderr.write('why')
    process.exitCode = ${String(code)}`,
  )
  const command = { runsDir: '/nowhere', file: 'site.yml', digest: 'd', startArgs: ['apply'] }
  expect(await runOrResume(command, { cwd })).toMatchObject({ code, err: 'why' })
  expect(readFileSync(join(cwd, 'commands'), 'utf8').trim()).toBe(commands)
})
