// Ctrl-C outside of a run's steps. These tests start the built program, because only a process can die of a signal.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { whyMissing } from '../../support/programs.ts'
import { shipped } from '../../support/shipped.ts'
import { copyExamplesForSuite } from '../../support/tempFolder.ts'

const TIMEOUT_MS = 180_000
const folder = copyExamplesForSuite()
const { CI: _, ...inherited } = process.env
const env = { ...inherited, TERM: 'dumb', UCP_ADMIN_PASSWORD: 'a long password' }

/** Collects a child's output until it ends. */
async function watch(child: ChildProcessWithoutNullStreams, onOutput?: (text: string) => void) {
  const printed = { out: '', err: '' }
  for (const [name, stream] of [
    ['out', child.stdout],
    ['err', child.stderr],
  ] as const)
    stream.on('data', (chunk: Buffer) => {
      printed[name] += chunk.toString().replaceAll('\r', '')
      onOutput?.(printed.out + printed.err)
    })
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null]
  return { ...printed, ending: signal ?? code }
}

const start = (line: string, cwd: string) =>
  spawn(process.execPath, [shipped, ...line.split(' ')], { cwd, env })

/** Runs a command at a terminal, and types each answer once its text has appeared. */
function typeAtTerminal(line: string, cwd: string, ...dialogue: (readonly [shown: string, keys: string])[]) {
  const command = `exec '${process.execPath}' '${shipped}' ${line}`
  const child = spawn('script', ['-qefc', command, '/dev/null'], { cwd, env })
  return watch(child, text => {
    const [next] = dialogue
    if (!next || !text.includes(next[0])) return
    dialogue.shift()
    child.stdin.write(next[1])
  })
}

const CTRL_C = '\u0003'
const hasTerminal = whyMissing('script') === undefined

describe('while the hosts are first queried', { timeout: TIMEOUT_MS }, () => {
  // The server accepts connections, and never sends a greeting.
  const server = createServer(socket => void socket.on('error', () => undefined))
  beforeAll(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    const playbook = `runbook: 1
name: silent
ssh: { connectTimeoutSeconds: 120 }
hosts: { m1: { address: 127.0.0.1, port: ${port} } }
docker: { version: '28.5' }
swarm: { managers: [m1] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
`
    writeFileSync(join(folder, 'silent.yml'), playbook)
    writeFileSync(
      join(folder, 'asks.yml'),
      playbook.replace(
        'ssh: {',
        "ssh: { password: 'prompt:Login', sudo: password, sudoPassword: 'prompt:Sudo',",
      ),
    )
  })
  afterAll(() => void server.close())

  it.each([
    ['apply silent.yml --yes --output json', 'SIGINT', 'Ctrl-C'],
    ['repair silent.yml --yes', 'SIGINT', 'Ctrl-C'],
    ['backup create silent.yml --yes', 'SIGTERM', 'SIGTERM'],
  ] as const)('%s reports that nothing was changed, and dies of %s', async (line, signal, name) => {
    const child = start(line, folder)
    server.once('connection', () => child.kill(signal))
    const { out, err, ending } = await watch(child)
    expect(err).toContain(`runbook: stopped by ${name}; nothing was changed\nnext: runbook ${line}\n`)
    expect({ out, ending }).toEqual({ out: '', ending: signal })
  })

  it.runIf(hasTerminal)(
    'Ctrl-C at the prompt for a secret ends the command before the next prompt',
    async () => {
      const { out, ending } = await typeAtTerminal(
        'apply asks.yml',
        folder,
        ['Login: ', CTRL_C],
        ['Sudo: ', CTRL_C],
      )
      expect(out).toContain('stopped by Ctrl-C; nothing was changed')
      expect(out).not.toContain('Sudo: ')
      expect(ending).toBe(130)
    },
  )
})

it.runIf(hasTerminal)(
  "Ctrl-C at the demo's pause reports that no real host was changed",
  { timeout: TIMEOUT_MS },
  async () => {
    const { out, ending } = await typeAtTerminal('demo', folder, ['Enter', CTRL_C])
    expect(out).toMatch(/no real host was changed\n.*runbook demo/)
    expect(ending).toBe(130)
  },
)

describe('in a sandbox', { timeout: TIMEOUT_MS }, () => {
  const sandbox = join(folder, 'sandbox')
  async function succeed(line: string, cwd = sandbox): Promise<void> {
    const { out, err, ending } = await watch(start(line, cwd))
    expect(ending, out + err).toBe(0)
  }
  beforeAll(() => succeed('sandbox up dtr-ha.yml', folder), TIMEOUT_MS)
  afterAll(() => succeed('sandbox down'), TIMEOUT_MS)

  it.runIf(hasTerminal)(
    'Ctrl-C at the question before a drill reports that nothing was changed',
    async () => {
      const drill = 'drills/dtr-replica-loss.yml'
      mkdirSync(join(sandbox, 'drills'), { recursive: true })
      writeFileSync(join(sandbox, drill), readFileSync(join(folder, drill)))
      const line = `drill run ${drill} --mode live`
      const { out, ending } = await typeAtTerminal(line, sandbox, ['Type dtr-ha', CTRL_C])
      expect(out).toContain(`runbook: the prompt was cancelled; nothing was changed\nnext: runbook ${line}\n`)
      expect(ending).toBe(130)
    },
  )

  it('Ctrl-C between two stages of a repair names the earlier changes, and its advice finishes the repair', async () => {
    await succeed('sandbox break engine d2')
    await succeed('sandbox break host d3')
    const child = start('repair dtr-ha.yml --yes --give-up d3', sandbox)
    const { out, err, ending } = await watch(child, text => {
      if (text.includes('Stage 2') && !child.killed) child.kill('SIGINT')
    })
    expect(err, out).toMatch(
      /runbook: stopped by Ctrl-C\n {2}run \S+ made \d+ change.*\n {2}changes were sent to .*d2/,
    )
    expect(err).not.toContain('nothing was changed')
    expect(ending).toBe('SIGINT')
    await succeed(/^next: runbook (repair .*)$/m.exec(err)?.[1] ?? 'no advice')
  })
})
