import { expect, it, vi } from 'vitest'
import { spawnRunbookRetryingReadOnly } from '../../src/team/child.ts'
import { resolveDatabaseUrl } from '../../src/team/database.ts'
import { toRelativePathInsideFolder, runOrResume } from '../../src/team/stages.ts'
import { heard } from '../cli/heard.ts'

vi.mock('../../src/team/child.ts')

it.each(['u:x@h/db', 'u@h/db?password=x', 'u@h/db?sslmode=require&sslpassword=x'])(
  'refuses a database password on the command line: %s',
  async rest => {
    await expect(resolveDatabaseUrl(`postgresql://${rest}`, heard('/').io)).rejects.toThrow(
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
  const spawn = vi
    .mocked(spawnRunbookRetryingReadOnly)
    .mockReset()
    .mockResolvedValue({ code, out, err: 'why', isKilled: false })
  const command = { runsDir: '/nowhere', file: 'site.yml', digest: 'd', startArgs: ['apply'] }
  expect(await runOrResume(command, { cwd: '/' })).toMatchObject({ code, err: 'why' })
  expect(spawn.mock.calls.map(([args]) => args[0]).join(' ')).toBe(commands)
})
