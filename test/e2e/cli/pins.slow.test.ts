import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { CommandError } from '../../../src/adapters/terminal/exit.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import { noSshd, type Sshd, startSshd } from '../../unit/hosts/sshd.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

if (noSshd !== undefined) process.stdout.write(`test/e2e/cli/pins.slow.test.ts is skipped: ${noSshd}\n`)

const folder = createTempFolder()
let servers: Sshd[] = []
const io = (): Io =>
  captureIo(folder, {
    out: () => undefined,
    err: () => undefined,
    env: { UCP_ADMIN_PASSWORD: 'long enough' },
  }).io
afterAll(() => {
  for (const server of servers) server.stop()
})

const print = (file: string): string =>
  execFileSync('ssh-keygen', ['-lf', file], { encoding: 'utf8' }).split(' ')[1] ?? '?'

test.skipIf(noSshd !== undefined)(
  'a host that shows another key than when the plan was made is refused with both, though both are on file',
  async () => {
    servers = await Promise.all([startSshd(), startSshd()])
    const [first, second] = servers
    if (first === undefined || second === undefined) throw new Error('no servers')
    const playbook = (at: Sshd): string => `runbook: 1
name: pins
ssh:
  user: ${userInfo().username}
  port: ${String(at.port)}
  identityFile: ${join(at.folder, 'client')}
  knownHosts: [${join(folder, 'known_hosts')}]
hosts:
  m1: { address: 127.0.0.1 }
docker: { version: '19.03' }
`
    writeFileSync(join(folder, 'known_hosts'), first.knownHosts + second.knownHosts)
    writeFileSync(join(folder, 'pins.yml'), playbook(first))
    const args = {
      file: 'pins.yml',
      offline: false,
      format: 'text',
      out: 'plan.json',
      detailedExitcode: false,
    } as const
    await plan(args, io()).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error
    })
    const saved = JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8')) as SavedPlan
    const [was, is] = [print(join(first.folder, 'host.pub')), print(join(second.folder, 'host.pub'))]
    expect(saved.hostKeys).toEqual({ m1: `ssh-ed25519 ${was}` })

    // The other server stands in for a host that was rebuilt, or for somebody in between who knows a key that is on file.
    writeFileSync(join(folder, 'pins.yml'), playbook(second))
    const applied = apply(
      {
        file: 'pins.yml',
        plan: 'plan.json',
        dryRun: true,
        yes: true,
        output: 'plain',
        parallel: 1,
        runsDir: 'runs',
      },
      io(),
    )
    const refused: unknown = await applied.catch((error: unknown) => error)
    expect(refused).toBeInstanceOf(CommandError)
    expect((refused as CommandError).exit).toBe('unreachable')
    expect((refused as CommandError).message).toContain(was)
    expect((refused as CommandError).message).toContain(is)
  },
)
