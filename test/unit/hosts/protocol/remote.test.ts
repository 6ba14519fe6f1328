import { expect, onTestFinished, test, vi } from 'vitest'
import type { HostLink } from '../../../../src/hosts/protocol/link.ts'
import { createShellPool } from '../../../../src/hosts/protocol/pool.ts'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { type Shell, ShellLost } from '../../../../src/hosts/protocol/shell.ts'
import type { AgentCall } from '../../../../src/hosts/protocol/calls.ts'

/** A shell that stays open and takes nothing but questions. */
const createFakeShell = (ask: Shell['ask'], greeted = true): Shell => ({
  ask,
  tell: () => Promise.reject(new Error('no window was expected')),
  greeted: () => greeted,
  pause: () => undefined,
  resume: () => undefined,
  endInput: () => undefined,
  closed: () => false,
  close: () => undefined,
})

interface Script {
  readonly sent: (readonly AgentCall[])[]
  readonly link: HostLink
}

/**
 * A link whose shells answer from a list: the words of the end mark of each message's last call, 'late', or a loss.
 * @param output what each answer says on standard output
 */
function scripted(
  answers: readonly (readonly string[] | 'late' | 'lost')[],
  greeted = true,
  output = 'x',
): Script {
  const sent: (readonly AgentCall[])[] = []
  const left = [...answers]
  const ask: Shell['ask'] = (calls, wanted, sink, _limit, ends) => {
    sent.push(calls)
    const answer = left.shift()
    if (answer === undefined) throw new Error('more was asked than there are answers')
    if (answer === 'lost') return Promise.reject(new ShellLost(true, ''))
    if (answer === 'late') return Promise.resolve('late')
    for (const id of wanted) {
      sink(id, 'out', Buffer.from(output))
      ends.set(id, answer)
    }
    return Promise.resolve('done')
  }
  const pool = createShellPool(() => Promise.resolve(createFakeShell(ask, greeted)))
  const link: HostLink = {
    connection: () => Promise.reject(new Error('none')),
    async use(task) {
      for (let tries = 0; ; tries++) {
        try {
          return await pool.use(found => task(found, pool, () => undefined))
        } catch (error) {
          if (!(error instanceof ShellLost) || tries > 3) throw error
        }
      }
    },
    idle: () => pool.idle(),
    close: () => undefined,
  }
  return { sent, link }
}

const line = { argv: ['work'], env: {} }
const kinds = (calls: readonly AgentCall[] | undefined): string[] => (calls ?? []).map(({ call }) => call)
const session = (script: Script) => createRemoteSession(script.link, () => undefined)
const run = (script: Script, lines: string[] = []) =>
  session(script).exec(line, { job: 'j', timeoutMs: 5000, onLine: (_, text) => lines.push(text) })

test('questions are divided among shells that have nothing to do, and answered in their order', async () => {
  const sent: string[][] = []
  const wordOf = (call: AgentCall | undefined): string =>
    call?.call === 'probe' ? (call.line.argv[0] ?? '') : '0 0\n'
  const shell = createFakeShell((calls, wanted, sink, _limit, ends) => {
    sent.push(calls.map(wordOf))
    for (const id of wanted) {
      sink(id, 'out', Buffer.from(wordOf(calls.find(call => 'id' in call && call.id === id))))
      ends.set(id, ['0'])
    }
    return Promise.resolve('done')
  })
  const pool = createShellPool(() => Promise.resolve(shell))
  const use: HostLink['use'] = task => pool.use(found => task(found, pool, () => undefined))
  const link: HostLink = {
    connection: () => Promise.reject(new Error('none')),
    ...{ use, idle: () => pool.idle(), close: () => undefined },
  }
  const ask = async (words: readonly string[], onLease?: () => void) => {
    sent.length = 0
    const lines = words.map(word => ({ argv: [word], env: {} }))
    const exits = await createRemoteSession(link, () => undefined).probe(lines, {
      timeoutMs: 5000,
      ...(onLease && { onLease }),
    })
    expect(exits.map(({ stdout }) => stdout)).toEqual(words)
    return sent
  }
  expect(await ask(['a', 'b', 'c'])).toEqual([['a', 'b', 'c']])
  // Two tasks at once leave two shells behind.
  await Promise.all([1, 2].map(() => pool.use(() => new Promise(resolve => setTimeout(resolve, 5)))))
  expect(await ask(['a', 'b', 'c'])).toEqual([['a', 'c'], ['b']])
  expect(await ask(['a', 'b'])).toEqual([['a', 'b']])
  expect(await ask(['a', 'b', 'c'], () => undefined)).toEqual([['0 0\n', 'a', 'b', 'c']])
})

test('a job that goes on is followed from where its output was, without being sent again', async () => {
  const script = scripted([['run'], ['run'], ['rc', '3']])
  expect(await run(script)).toEqual({ code: 3, stdout: 'xxx', stderr: '' })
  expect(script.sent.map(kinds)).toEqual([['job', 'follow'], ['follow'], ['follow']])
  expect(script.sent[2]?.[0]).toMatchObject({ out: 2, err: 0 })
})

test.each([
  [['wait'], undefined, 'the host has no record of the command'],
  [['gone'], undefined, 'ended without an exit code'],
  [['rc', '3'], 3, ''],
] as const)('a job that may only be asked about is never begun: %j', async (answer, code, output) => {
  const script = scripted(['lost', answer])
  const exit = await session(script).exec(line, {
    job: 'j',
    attachOnly: true,
    timeoutMs: 5000,
    onLine: () => undefined,
  })
  expect(exit.code).toBe(code)
  expect(exit.stderr).toContain(output)
  expect(script.sent.map(kinds)).toEqual([['follow'], ['follow']])
})

test('a job whose limit renews is not awaited for ever if its host cannot stop it', async () => {
  const script = scripted([['run'], ['run'], ['run', 'late'], ['run', 'late']])
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => script.sent.length * 100_000)
  onTestFinished(() => clock.mockRestore())
  const options = { job: 'j', timeoutMs: 5000, renewsTimeout: true, onLine: () => undefined }
  expect(await session(script).exec(line, options)).toMatchObject({ code: undefined, atWork: true })
  expect(script.sent).toHaveLength(4)
})

test('a job that its host forgot while it ran, since it lost its power, is not waited for to the time limit', async () => {
  const exit = await run(scripted([['run'], ['wait']]))
  expect(exit.code).toBeUndefined()
  expect(exit.stderr).toContain('its progress is unknown')
})

test('as long as nobody knows whether the host heard, the whole message is sent again', async () => {
  const script = scripted(['lost', ['0'], 'late', ['0'], ['rc', '0']], true, '9000.00 0.00')
  expect((await run(script)).code).toBe(0)
  expect(script.sent.map(kinds)).toEqual([
    ['job', 'follow'],
    ['probe'],
    ['job', 'follow'],
    ['probe'],
    ['job', 'follow'],
  ])
})

test('a command is not sent again to a host that was started anew: it may have forgotten that it had begun', async () => {
  const script = scripted(['lost', ['0']], true, '0.00 0.00')
  const exit = await run(script)
  expect(exit.code).toBeUndefined()
  expect(exit.stderr).toContain('rebooted')
  expect(script.sent.map(kinds)).toEqual([['job', 'follow'], ['probe']])
})

test('a host that has lost the lock with the connection may have run the command', async () => {
  const exit = await run(scripted(['lost', ['0'], ['fenced']], true, '9000.00 0.00'))
  expect(exit.code).toBeUndefined()
  await expect(run(scripted([['fenced']]))).rejects.toThrow('nothing was started')
})

test('a command is not sent again to a host whose uptime cannot be read', async () => {
  const script = scripted(['lost', ['1'], ['rc', '0']], true, '')
  expect((await run(script)).code).toBeUndefined()
  expect(script.sent.map(kinds)).toEqual([['job', 'follow'], ['probe']])
})

test('a command that its host does not stop at its time limit is said to be still at work', async () => {
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 30_000))
  onTestFinished(() => clock.mockRestore())
  const exit = await run(scripted([['run'], ['run'], ['run'], ['run'], ['run']]))
  expect(exit).toMatchObject({ code: undefined, atWork: true })
})

test('so it is where this machine slept while the host was started anew', async () => {
  let asleepMs = 0
  const realMs = Date.now()
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => realMs + (asleepMs += 300_000))
  onTestFinished(() => clock.mockRestore())
  expect((await run(scripted(['lost', ['0']], true, '120.00 0.00'))).stderr).toContain('rebooted')
})

test.each([
  ['0', 126, 'it was cancelled', []],
  ['1', 3, '', [['probe'], ['job', 'follow']]],
] as const)(
  'a command that does not begin for a minute never does: calling it off ends with %s',
  async (code, exitCode, note, further) => {
    let nowMs = 0
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 30_000))
    onTestFinished(() => clock.mockRestore())
    const script = scripted([['wait'], [code], ['0'], ['rc', '3']], true, '9000.00 0.00')
    const exit = await session(script).exec(line, { job: 'j', timeoutMs: 900_000, onLine: () => undefined })
    expect(exit.code).toBe(exitCode)
    expect(exit.stderr).toContain(note)
    expect(script.sent.map(kinds)).toEqual([['job', 'follow'], ['probe'], ...further])
  },
)

test.each([
  [['late', '143'], 124, 'stopped after 5 s'],
  [['gone'], undefined, 'its progress is unknown'],
  [['none'], 126, 'was not started'],
] as const)('the state %s is exit %s', async (state, code, note) => {
  const lines: string[] = []
  const exit = await run(scripted([state]), lines)
  expect(exit.code).toBe(code)
  expect(exit.stderr).toContain(note)
  expect(lines.join('\n')).toContain(note)
})

test('a probe without an answer from a host that works is could-not-tell', async () => {
  const [exit] = await session(scripted(['late'])).probe([line], { timeoutMs: 1000 })
  expect(exit?.code).toBeUndefined()
  expect(exit?.stderr).toContain('not answered in time')
})

test('a host that never said a word could not be asked', async () => {
  const script = scripted(['late', 'late', 'late', 'late', 'late'], false)
  await expect(session(script).probe([line], { timeoutMs: 1000 })).rejects.toThrow(
    /did not start a shell: it did not answer/,
  )
})

test('no questions cost nothing; bad paths and modes are refused', async () => {
  const script = scripted([])
  expect(await session(script).probe([], { timeoutMs: 1 })).toEqual([])
  await expect(session(script).write('relative', Buffer.from(''), '0644')).rejects.toThrow(RangeError)
  await expect(session(script).write('/a', Buffer.from(''), '644x')).rejects.toThrow(RangeError)
  expect(script.sent).toEqual([])
})
