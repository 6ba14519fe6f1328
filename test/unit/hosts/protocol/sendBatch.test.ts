import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { homedir, userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Fenced } from '../../../../src/hosts/agent/lease.ts'
import type {
  BatchCheck,
  BatchEffect,
  BatchListener,
  BatchStep,
  BatchStop,
} from '../../../../src/hosts/batch.ts'
import { abortJob } from '../../../../src/hosts/protocol/abort.ts'
import type { HostLink } from '../../../../src/hosts/protocol/link.ts'
import type { ShellPool } from '../../../../src/hosts/protocol/pool.ts'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { type Shell, ShellLost } from '../../../../src/hosts/protocol/shell.ts'
import type { Session } from '../../../../src/hosts/session.ts'
import type { Exit } from '../../../../src/plan/exit.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { fileFact, pathFact, existsFact } from '../../../../src/steps/kinds/paths.ts'
import { localLink, SHELLS } from '../localShell.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'
import { newJob, removeJobs, run } from '../opensshServers.ts'

const auditLog =
  userInfo().uid === 0 ? '/var/log/runbook/audit.jsonl' : join(homedir(), '.runbook/audit.jsonl')
const folder = createTempFolder()

afterAll(() => {
  // What the aborts of these tests told this machine's own log.
  if (existsSync(auditLog))
    writeFileSync(
      auditLog,
      readFileSync(auditLog, 'utf8')
        .split('\n')
        .filter(line => !line.includes(run))
        .join('\n'),
    )
  removeJobs()
})

const there = (path: string): BatchCheck => ({
  line: { argv: ['stat', '-c', '%F', '--', path], env: {} },
  check: { holds: '0|*', known: ['[!0]||*No such file or directory*', ''], quick: true },
})
const sh = (script: string, job = newJob(), timeoutSeconds = 10, stdin?: string): BatchEffect => ({
  exec: { argv: ['sh', '-c', script], env: { WORD: "it's" }, ...(stdin !== undefined && { stdin }) },
  job,
  timeoutSeconds,
})
/** One program, which the shell runs without a copy of itself. */
const plain = (argv: readonly string[], timeoutSeconds = 10): BatchEffect => ({
  exec: { argv, env: {} },
  job: newJob(),
  timeoutSeconds,
})
const stepOf = (goal: string, ...effects: readonly BatchEffect[]): BatchStep => ({
  needs: [],
  goal: [there(goal)],
  effects,
})

function listener(): { readonly hearing: BatchListener; readonly told: string[] } {
  const told: string[] = []
  return {
    told,
    hearing: {
      already: (at, observed, lost) =>
        told.push(`${at} already ${String(observed.length)}${lost ? ' lost' : ''}`),
      begun: at => told.push(`${at} begun`),
      line: (at, stream, text) => told.push(`${at} ${stream} ${text}`),
      ended: (at, effect, { code, timedOut }) =>
        told.push(`${at}.${effect} ${timedOut ? 'late' : String(code)}`),
      done: at => told.push(`${at} done`),
    },
  }
}

interface Under {
  /** How this machine starts the shell. */
  readonly command: readonly string[]
  readonly link: ReturnType<typeof localLink>
  readonly session: Session
  readonly send: (
    steps: readonly BatchStep[],
    fence?: { readonly epoch: number; readonly nonce: string },
  ) => Promise<{ readonly halt: BatchStop | undefined; readonly told: readonly string[] }>
  /** A path that no other shell is given. */
  readonly path: (leaf: string) => string
}

function eachShell(): readonly Under[] {
  return SHELLS.map(([name, command]) => {
    const link = localLink(command)
    const session = createRemoteSession(link, () => link.close())
    afterAll(() => session.close())
    return {
      command,
      link,
      session,
      async send(steps, fence) {
        const { hearing, told } = listener()
        const halt = await session.batch?.({ steps, listener: hearing, ...(fence && { fence }) })
        return { halt, told }
      },
      path: leaf => join(folder, `${name}-${leaf}`),
    }
  })
}

/** The same under all of them, side by side. */
async function underAll(shells: readonly Under[], prove: (shell: Under) => Promise<void>): Promise<void> {
  const proofs = await Promise.allSettled(shells.map(prove))
  for (const [i, proof] of proofs.entries()) {
    if (proof.status === 'fulfilled') continue
    if (proof.reason instanceof Error)
      proof.reason.message = `under ${String(SHELLS[i]?.[0])}: ${proof.reason.message}`
    throw proof.reason
  }
}

const shells = eachShell()
function underEach(title: string, prove: (shell: Under) => Promise<void>): void {
  test(title, () => underAll(shells, prove))
}

/** These wait for seconds, so they go on beside the other tests, and one of those looks at them. */
const limits = { shells: eachShell(), proof: Promise.resolve() }
beforeAll(() => {
  limits.proof = underAll(limits.shells, proveLimits)
  limits.proof.catch(() => undefined)
})

underEach(
  'steps are done in their order, each once, and what holds is left alone',
  async ({ path, send }) => {
    const [a, b, c] = [path('a'), path('b'), path('c')]
    const content = Buffer.from([0, 39, 92, 10, 255, 37])
    const steps = [
      stepOf(a, sh(`echo "$WORD"; cat; echo no >&2; : >${a}`, undefined, 10, 'typed\n')),
      stepOf(b, { write: b, content, mode: '0640' }, sh(`cp ${b} ${c}`)),
      stepOf(c, sh('false')),
    ]
    const { halt, told } = await send(steps)
    expect(halt).toBeUndefined()
    expect(told.filter(one => !/ (out|err) /.test(one))).toEqual([
      ...['0 begun', '0.0 0', '0 done', '1 begun', '1.0 0', '1.1 0', '1 done', '2 already 1'],
    ])
    expect(told.filter(one => / (out|err) /.test(one)).sort()).toEqual([
      ...['0 err no', "0 out it's", '0 out typed'],
    ])
    expect(readFileSync(b)).toEqual(content)
    expect(statSync(b).mode & 0o7777).toBe(0o640)
    expect((await send(steps)).told).toEqual(['0 already 1', '1 already 1', '2 already 1'])
  },
)

underEach('a step without a goal is done each time, and each name once', async ({ path, send }) => {
  const file = path('times')
  const again = newJob()
  const steps = [again, newJob()].map(job => ({
    needs: [],
    goal: [],
    effects: [sh(`echo x >>${file}`, job)],
  }))
  const told = ['0 begun', '0.0 0', '0 done', '1 begun', '1.0 0', '1 done']
  expect(await send(steps)).toEqual({ halt: undefined, told })
  expect(readFileSync(file, 'utf8')).toBe('x\nx\n')
  expect(await send(steps)).toEqual({ halt: undefined, told })
  expect(readFileSync(file, 'utf8')).toBe('x\nx\n')
})

underEach('what does not come to its end halts what follows', async ({ path, send }) => {
  const halted = async (what: string, bad: BatchStep): Promise<unknown> => {
    const [before, after] = [path(`${what}-before`), path(`${what}-after`)]
    const steps = [stepOf(before, sh(`: >${before}`)), bad, stepOf(after, sh(`: >${after}`))]
    const { halt, told } = await send(steps)
    expect(existsSync(after)).toBe(false)
    return [halt, told.slice(3).filter(one => !one.includes('err'))]
  }
  const never = path('never')
  const intoFolder: BatchEffect = { write: folder, content: Buffer.from('x'), mode: '0600' }
  expect(await halted('fails', stepOf(never, sh('echo oops >&2; exit 3')))).toEqual([
    { index: 1, at: 'effect' },
    ['1 begun', '1.0 3'],
  ])
  expect(await halted('shows-not', stepOf(never, sh('true')))).toEqual([
    { index: 1, at: 'goal' },
    ['1 begun', '1.0 0'],
  ])
  expect(await halted('folder', stepOf(never, intoFolder))).toEqual([
    { index: 1, at: 'effect' },
    ['1 begun', '1.0 1'],
  ])
})

underEach(
  'an answer that tells nothing, and a need that is not met, halt before anything is begun',
  async ({ path, send }) => {
    const a = path('untold')
    const odd: BatchCheck = {
      line: { argv: ['sh', '-c', 'echo strange; exit 7'], env: {} },
      check: { holds: '0|yes|', known: ['0|no|', ''] },
    }
    const doing = sh(`: >${a}`)
    const untold = await send([{ needs: [], goal: [odd], effects: [doing] }])
    expect(untold).toEqual({ halt: { index: 0, at: 'look' }, told: [] })
    const unmet = await send([{ needs: [there(path('nowhere'))], goal: [there(a)], effects: [doing] }])
    expect(unmet).toEqual({ halt: { index: 0, at: 'look' }, told: [] })
    expect(existsSync(a)).toBe(false)
  },
)

underEach(
  'a name that has run is answered again and not run again, here and as a job',
  async ({ path, send, session }) => {
    const log = path('log')
    const job = newJob()
    const effect = sh(`echo once >>${log}; echo said`, job)
    await send([stepOf(path('never'), effect)])
    const { halt, told } = await send([stepOf(path('never'), effect)])
    expect(halt).toEqual({ index: 0, at: 'goal' })
    expect(told).toEqual(['0 begun', '0 out said', '0.0 0'])
    const lines: string[] = []
    const exit = await session.exec(
      { argv: ['false'], env: {} },
      { job, timeoutMs: 5000, attachOnly: true, onLine: (_, text) => lines.push(text) },
    )
    expect(exit.code).toBe(0)
    expect(lines).toEqual(['said'])
    expect(readFileSync(log, 'utf8')).toBe('once\n')
  },
)

underEach(
  'a line that is lost in the middle: all of it comes about, each effect once',
  async ({ link, path, session }) => {
    const log = path('lost')
    const steps = Array.from({ length: 6 }, (_, i) =>
      stepOf(path(`lost${i}`), sh(`echo ${i} >>${log}; sleep 0.05; : >${path(`lost${i}`)}`)),
    )
    const { hearing, told } = listener()
    const losing: BatchListener = {
      ...hearing,
      begun(at) {
        hearing.begun(at)
        if (at === 2) link.lose()
      },
    }
    expect(await session.batch?.({ steps, listener: losing })).toBeUndefined()
    expect(readFileSync(log, 'utf8')).toBe('0\n1\n2\n3\n4\n5\n')
    // What was told of before the loss is not told again.
    expect(told.filter(one => one === '0 done')).toHaveLength(1)
    for (let at = 0; at < 6; at++)
      expect(told.some(one => one === `${at} done` || one === `${at} already 1 lost`)).toBe(true)
  },
)

underEach(
  'what lies at a path is seen before and after, as its facts see it',
  async ({ path, send, session }) => {
    const [made, text] = [path('made'), path('text')]
    const sum = createHash('sha256').update('text\n').digest('hex')
    const readActual = (fact: typeof pathFact, at: string, is: Json): BatchCheck => ({
      line: { argv: fact.probe({ path: at }).argv as readonly string[], env: {} },
      check: fact.shellCheck?.({ path: at }, is) ?? { holds: '', known: ['', ''] },
    })
    const folderIs = readActual(pathFact, made, { kind: 'directory', mode: '0750' })
    const fileIs = readActual(fileFact, text, { kind: 'file', mode: '0640', sha256: sum })
    const steps: readonly BatchStep[] = [
      { needs: [], goal: [folderIs], effects: [sh(`mkdir -m 750 ${made}`)] },
      {
        needs: [folderIs],
        goal: [fileIs],
        effects: [{ write: text, content: Buffer.from('text\n'), mode: '0640' }],
      },
      { needs: [], goal: [readActual(existsFact, text, true)], effects: [sh('false')] },
      { needs: [], goal: [readActual(pathFact, path('nowhere'), null)], effects: [sh('false')] },
    ]
    const answers: unknown[] = []
    const { hearing, told } = listener()
    const facts = [pathFact, fileFact, existsFact, pathFact]
    const keep = (at: number, exits: readonly Exit[]): void => {
      answers.push(...exits.map(exit => facts[at]?.parse(exit, undefined)))
    }
    const halt = await session.batch?.({
      steps,
      listener: {
        ...hearing,
        already(at, exits, lost) {
          keep(at, exits)
          hearing.already(at, exits, lost)
        },
        done(at, exits) {
          keep(at, exits)
          hearing.done(at, exits)
        },
      },
    })
    expect({ halt, told }).toEqual({
      halt: undefined,
      told: ['0 begun', '0.0 0', '0 done', '1 begun', '1.0 0', '1 done', '2 already 1', '3 already 1'],
    })
    expect(answers).toEqual([
      expect.objectContaining({ kind: 'directory', mode: '0750' }),
      expect.objectContaining({ kind: 'file', mode: '0640', sha256: sum }),
      true,
      null,
    ])
    writeFileSync(text, 'other\n')
    expect((await send(steps)).told.slice(0, 2)).toEqual(['0 already 1', '1 begun'])
  },
)

underEach('a script is in this shell what it is in one of its own', async ({ path, send }) => {
  const listReplies = async (script: string, stdin?: string): Promise<readonly string[]> => {
    const { told } = await send([stepOf(path('never'), sh(script, newJob(), 10, stdin))])
    return told.filter(one => one !== '0 begun').map(one => one.slice(2))
  }
  // The first word of each is the script's own; what comes before an exit code is what it said.
  expect(await listReplies('set -e; pwd; false; echo on')).toEqual(['out /', '0 1'])
  expect(await listReplies('echo $# "$0"; trap "echo bye" EXIT; cd /tmp; exec 1>&2; exit 3')).toEqual([
    expect.stringMatching(/^out 0 \S*sh$/),
    'err bye',
    '0 3',
  ])
  expect(await listReplies('echo "a')).toEqual([expect.stringMatching(/^err /), '0 2'])
  // What we know of it, and of the host, is not for the script.
  const secret = await listReplies('set | grep -c "can[a]ry"', 'canary')
  expect(secret).toEqual(['out 0', '0 1'])
  expect((await listReplies('kill -9 $$')).at(-1)).toBe('0 137')
})

underEach('one program by itself does what it does among others', async ({ path, send }) => {
  const [from, to] = [path('plain'), path('plain-too')]
  const listReplies = async (argv: readonly string[]): Promise<readonly string[]> =>
    (await send([stepOf(path('never'), plain(argv))])).told
      .filter(one => one !== '0 begun')
      .map(one => one.slice(2))
  writeFileSync(from, 'text\n')
  expect(await listReplies(['cat', from, '$HOME'])).toEqual([
    'out text',
    expect.stringMatching(/^err cat: .*\$HOME/),
    '0 1',
  ])
  expect(await listReplies(['sh', '-c', `cat ${from} > ${to}`])).toEqual(['0 0'])
  expect(readFileSync(to, 'utf8')).toBe('text\n')
  expect((await listReplies(['sh', '-c', `cat ${from} > /nowhere/at/all`])).at(-1)).toMatch(/^0 [12]$/)
  expect(await listReplies(['no-such-program'])).toEqual([expect.stringMatching(/^err .*not found/), '0 127'])
  expect(await listReplies(['rb_over'])).toEqual([expect.stringMatching(/^err .*not found/), '0 127'])
})

underEach(
  'a program that was installed or moved a moment ago is the one that runs',
  async ({ command, path }) => {
    const [first, second] = [path('bin1'), path('bin2')]
    for (const one of [first, second]) mkdirSync(one)
    const paths = `PATH=${first}:${second}:${process.env['PATH'] ?? ''}`
    const own = createRemoteSession(localLink(['env', paths, ...command]), () => undefined)
    const says = (word: string): string => `#!/bin/sh\necho ${word}\n`
    const put = (to: string, word: string): BatchEffect => ({
      write: to,
      content: Buffer.from(says(word)),
      mode: '0755',
    })
    const asks = (): BatchEffect => plain(['toy'])
    const script = (text: string): BatchEffect => plain(['sh', '-c', text])
    const { hearing, told } = listener()
    const effects = [
      ...[put(`${second}/toy`, 'old'), asks(), put(`${first}/toy`, 'new'), asks(), script('toy; true')],
      ...[script(`mv ${first}/toy ${second}/toy`), asks()],
    ]
    const halt = await own.batch?.({ steps: [{ needs: [], goal: [], effects }], listener: hearing })
    await own.close()
    expect(halt).toBeUndefined()
    expect(told.filter(one => one.includes('out'))).toEqual(
      ['old', 'new', 'new', 'new'].map(one => `0 out ${one}`),
    )
  },
)

underEach('a host that is somebody else’s begins nothing', async ({ path, send }) => {
  const a = path('fenced')
  await expect(send([stepOf(a, sh(`: >${a}`))], { epoch: 999_999, nonce: 'abc' })).rejects.toThrow(Fenced)
  expect(existsSync(a)).toBe(false)
  // The fence was that message's alone.
  expect((await send([stepOf(a, sh(`: >${a}`))])).halt).toBeUndefined()
})

underEach('what the shell makes of patterns is what judge makes of them', async ({ path, send }) => {
  const odd = path('odd*[name]?')
  writeFileSync(odd, '')
  const { halt, told } = await send([
    {
      needs: [],
      goal: [
        {
          line: { argv: ['printf', '%s|x\ny\n\n', odd], env: {} },
          check: { holds: `0|${odd.replaceAll(/[*?[]/g, '[$&]')}|x\ny|`, known: ['', ''] },
        },
      ],
      effects: [sh('false')],
    },
  ])
  expect({ halt, told }).toEqual({ halt: undefined, told: ['0 already 1'] })
})

test('a time limit or a person ends a command, with all that it began and nothing that was there before', async () => {
  await limits.proof
})

async function proveLimits(shell: Under): Promise<void> {
  const { path, send, session } = shell
  const [early, late, after, pipe] = ['early', 'late', 'after', 'pipe'].map(path) as [
    ...[string, string, string, string],
  ]
  const last = async (effect: BatchEffect): Promise<string | undefined> =>
    (await send([stepOf(path('never'), effect)])).told.at(-1)
  // The shell that was asked about its host's lease takes the first of the batches below.
  await last(sh(`mkfifo ${pipe}`))
  await session.lease?.({ verb: 'look' })
  const [all, one, waiting] = await Promise.all([
    send([
      stepOf(early, sh(`sleep 300 & echo $! >${early}`)),
      stepOf(
        path('never'),
        sh('sleep 0.1'),
        sh(`(trap "" TERM; sleep 301 & echo $! >${late}; wait)`, newJob(), 1),
      ),
      stepOf(after, sh(`: >${after}`)),
    ]),
    last(plain(['sleep', '20'], 1)),
    // Nobody reads what it says, so opening the pipe takes for ever. busybox gives that up when a child of its shell ends meanwhile.
    send([
      stepOf(path('signalled'), sh(`(sleep 0.5; kill -CHLD $PPID) & : >${path('signalled')}`)),
      stepOf(path('never'), plain(['sh', '-c', `hostname > ${pipe}`], 1)),
    ]).then(({ told }) => told.at(-1)),
    proveAbort(shell),
  ])
  expect(all.halt).toEqual({ index: 1, at: 'effect' })
  expect([all.told.at(-1), one, waiting]).toEqual(['1.1 late', '0.0 late', '1.0 late'])
  expect(existsSync(after)).toBe(false)
  expect(await last(sh('true'))).toBe('0.0 0')
  const [before, begun] = [early, late].map(file => readFileSync(file, 'utf8').trim())
  // Whoever takes in orphans may be busy.
  await expect.poll(() => existsSync(`/proc/${String(begun)}`), { timeout: 10_000 }).toBe(false)
  expect(existsSync(`/proc/${String(before)}`)).toBe(true)
  process.kill(Number(before))
}

/** Ends a command as a person does, from beside. Nobody says then how it ended, here or as a job. */
async function proveAbort({ command, path, session }: Under): Promise<void> {
  const job = newJob()
  const beside = createRemoteSession(localLink(command), () => undefined)
  const { hearing, told } = listener()
  let aborted: Promise<unknown> = Promise.resolve()
  const aborting: BatchListener = {
    ...hearing,
    begun(at) {
      hearing.begun(at)
      aborted = abortJob(beside, job, newJob(), { audit: { at: run }, words: 'me' })
    },
  }
  const steps = [stepOf(path('aborted'), sh('sleep 20', job, 25))]
  const halt = await session.batch?.({ steps, listener: aborting })
  expect(await aborted).toEqual({ state: 'aborted' })
  expect(halt).toEqual({ index: 0, at: 'effect' })
  expect(told.filter(one => !one.includes('err'))).toEqual(['0 begun', '0.0 undefined'])
  const exit = await session.exec(
    { argv: ['false'], env: {} },
    { job, timeoutMs: 5000, attachOnly: true, onLine: () => undefined },
  )
  expect(exit).toMatchObject({ code: undefined, aborted: true })
  await beside.close()
}

/** A host that takes a batch and never answers it. Asked how long it is up, it says so many seconds. */
function silentHost(upSeconds: number) {
  let sent = 0
  const shell: Partial<Shell> = {
    greeted: () => true,
    ask: (_calls, _wanted, sink) => {
      sink(0, 'out', Buffer.from(`${String(upSeconds)} 1\n`))
      return Promise.resolve('done')
    },
    tell: () => {
      sent += 1
      return Promise.resolve('late')
    },
  }
  const link: Partial<HostLink> = {
    async use(task) {
      for (let times = 0; times < 5; times++)
        try {
          return await task(shell as Shell, {} as ShellPool, () => undefined)
        } catch (error) {
          if (!(error instanceof ShellLost)) throw error
        }
      throw new Error('told to be lost')
    },
  }
  return { session: createRemoteSession(link as HostLink, () => undefined), sent: () => sent }
}

test.each([
  ['that can be asked, and waits for a disk that is gone, is not told to be lost', 1_000_000, 2],
  ['that was started anew is not sent a batch again: it may have forgotten what it began', 0, 1],
])('a host %s', async (_, upSeconds, times) => {
  const { session, sent } = silentHost(upSeconds)
  const { hearing } = listener()
  const halt = await session.batch?.({ steps: [stepOf('/a', sh('true'))], listener: hearing })
  expect(halt).toEqual({ index: 0, at: 'look', lost: true })
  expect(sent()).toBe(times)
})
