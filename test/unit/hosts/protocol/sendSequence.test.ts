import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { homedir, userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Fenced } from '../../../../src/hosts/agent/lease.ts'
import type {
  SequenceCheck,
  SequenceEffect,
  SequenceListener,
  SequenceStep,
  SequenceStop,
} from '../../../../src/hosts/sequence.ts'
import { abortJob } from '../../../../src/hosts/protocol/abort.ts'
import { jobFolderName } from '../../../../src/hosts/protocol/calls.ts'
import type { HostLink } from '../../../../src/hosts/protocol/link.ts'
import type { ShellPool } from '../../../../src/hosts/protocol/pool.ts'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { sendSequence } from '../../../../src/hosts/protocol/sendSequence.ts'
import { type Shell, ShellLost } from '../../../../src/hosts/protocol/shell.ts'
import type { ExecOptions, Session } from '../../../../src/hosts/session.ts'
import type { Exit } from '../../../../src/plan/exit.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { fileFact, pathFact, existsFact } from '../../../../src/steps/kinds/paths.ts'
import { localLink, SHELLS } from '../localShell.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'
import { jobsFolder, newJob, removeJobs, run } from '../opensshServers.ts'

const auditLog =
  userInfo().uid === 0 ? '/var/log/runbook/audit.jsonl' : join(homedir(), '.runbook/audit.jsonl')
const folder = createTempFolder()
const NOT_FOUND: unknown = expect.stringMatching(/^err .*No such file/)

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

const there = (path: string): SequenceCheck => ({
  line: { argv: ['stat', '-c', '%F', '--', path], env: {} },
  check: { holds: '0|*', known: ['[!0]||*No such file or directory*', ''], quick: true },
})
const sh = (script: string, job = newJob(), timeoutSeconds = 10, stdin?: string): SequenceEffect => ({
  exec: { argv: ['sh', '-c', script], env: { WORD: "it's" }, ...(stdin !== undefined && { stdin }) },
  job,
  timeoutSeconds,
})
/** A command without an environment or an input. */
const plain = (argv: readonly string[], timeoutSeconds = 10): SequenceEffect => ({
  exec: { argv, env: {} },
  job: newJob(),
  timeoutSeconds,
})
const stepOf = (goal: string, ...effects: readonly SequenceEffect[]): SequenceStep => ({
  needs: [],
  goal: [there(goal)],
  effects,
})

const follow = (
  session: Session,
  job: string,
  onLine: ExecOptions['onLine'] = () => undefined,
): Promise<Exit> =>
  session.exec({ argv: ['false'], env: {} }, { job, timeoutMs: 20_000, attachOnly: true, onLine })

function listener(): { readonly hearing: SequenceListener; readonly told: string[] } {
  const told: string[] = []
  return {
    told,
    hearing: {
      already: (at, observed) => told.push(`${at} already ${String(observed.length)}`),
      begun: at => told.push(`${at} begun`),
      line: (at, stream, text) => told.push(`${at} ${stream} ${text}`),
      ended: (at, effect, { code }) => told.push(`${at}.${effect} ${String(code)}`),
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
    steps: readonly SequenceStep[],
    fence?: { readonly epoch: number; readonly nonce: string },
  ) => Promise<{ readonly halt: SequenceStop | undefined; readonly told: readonly string[] }>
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
        const halt = await session.sequence?.({
          name: newJob(),
          steps,
          listener: hearing,
          ...(fence && { fence }),
        })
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
  expect(await send(steps)).toEqual({ halt: { index: 0, at: 'effect' }, told: ['0 begun'] })
  expect(readFileSync(file, 'utf8')).toBe('x\nx\n')
})

underEach('what does not come to its end halts what follows', async ({ path, send }) => {
  const halted = async (what: string, bad: SequenceStep): Promise<unknown> => {
    const [before, after] = [path(`${what}-before`), path(`${what}-after`)]
    const steps = [stepOf(before, sh(`: >${before}`)), bad, stepOf(after, sh(`: >${after}`))]
    const { halt, told } = await send(steps)
    expect(existsSync(after)).toBe(false)
    return [halt, told.slice(3).filter(one => !one.includes('err'))]
  }
  const never = path('never')
  const intoFolder: SequenceEffect = { write: folder, content: Buffer.from('x'), mode: '0600' }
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
    const odd: SequenceCheck = {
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

underEach('a name that has run is not run again, and keeps its result', async ({ path, send, session }) => {
  const log = path('log')
  const job = newJob()
  const effect = sh(`echo once >>${log}; echo said`, job)
  await send([stepOf(path('never'), effect)])
  const { halt, told } = await send([stepOf(path('never'), effect)])
  expect({ halt, told }).toEqual({ halt: { index: 0, at: 'effect' }, told: ['0 begun'] })
  const lines: string[] = []
  const exit = await session.exec(
    { argv: ['false'], env: {} },
    { job, timeoutMs: 5000, attachOnly: true, onLine: (_, text) => lines.push(text) },
  )
  expect(exit.code).toBe(0)
  expect(lines).toEqual(['said'])
  expect(readFileSync(log, 'utf8')).toBe('once\n')
})

/** Six steps that each add their number to a file. `onThird` is called when the third begins. */
async function sendSix({ path, session }: Under, leaf: string, onThird: () => void, stop?: AbortSignal) {
  const file = path(leaf)
  const jobs = Array.from({ length: 6 }, () => newJob())
  const steps = jobs.map((job, i) => ({
    needs: [],
    goal: [],
    effects: [sh(`echo ${i} >>${file}; sleep 0.1`, job)],
  }))
  const { hearing } = listener()
  const begun = (at: number): void => (at === 2 ? onThird() : undefined)
  const halt = await session.sequence?.({
    name: newJob(),
    steps,
    listener: { ...hearing, begun },
    ...(stop && { stop }),
  })
  const hasRun = async (job: string): Promise<boolean> => (await follow(session, job)).code === 0
  const ran = await Promise.all(jobs.map(hasRun))
  return {
    halt,
    ranCount: ran.filter(Boolean).length,
    numbers: readFileSync(file, 'utf8').replaceAll('\n', ''),
  }
}

underEach(
  'after a lost connection, the host begins no more, and its log says how far it has got',
  async shell => {
    const { halt, ranCount, numbers } = await sendSix(shell, 'lost', () => shell.link.lose())
    if (halt?.at !== 'lost') throw new Error(`the sequence was not lost: ${JSON.stringify(halt)}`)
    const { finished, begunEffects, extent } = halt.log
    expect([extent, ...finished.slice(0, 2)]).toEqual(['whole', 'changed', 'changed'])
    expect(ranCount).toBeLessThanOrEqual(Math.min(5, finished.length + begunEffects))
    expect(numbers).toBe('012345'.slice(0, ranCount))
  },
)

underEach('a stop request ends a sequence after its running step', async shell => {
  const stopper = new AbortController()
  const { halt, ranCount } = await sendSix(shell, 'stopped', () => stopper.abort(), stopper.signal)
  expect(halt?.index).toBeLessThan(6)
  expect(ranCount).toBeLessThan(6)
})

underEach('a sequence that arrives after its recall begins nothing', async ({ path, session }) => {
  const [name, file] = [newJob(), path('recalled')]
  expect(await session.recall?.(name)).toEqual({ finished: [], begunEffects: 0, extent: 'none' })
  const halt = await session.sequence?.({
    name,
    steps: [stepOf(file, sh(`: >${file}`))],
    listener: listener().hearing,
  })
  expect([halt, existsSync(file)]).toEqual([{ index: 0, at: 'start' }, false])
})

underEach('a command whose output may be fatal is handed over, unless it is silent', async ({ send }) => {
  const effects = ['true', 'echo warning', 'true'].map(script => ({ ...sh(script), isOutputJudged: true }))
  const { halt, told } = await send([{ needs: [], goal: [], effects }])
  expect({ halt, told }).toEqual({ halt: { index: 0, at: 'running' }, told: ['0 begun', '0.0 0'] })
})

underEach('a command that kills its process group spares the job', async ({ path, send }) => {
  const file = path('spared')
  const { halt } = await send([stepOf(file, sh('trap "" TERM; kill 0'), sh(`: >${file}`))])
  expect(halt).toBeUndefined()
})

underEach(
  'what lies at a path is seen before and after, as its facts see it',
  async ({ path, send, session }) => {
    const [made, text] = [path('made'), path('text')]
    const sum = createHash('sha256').update('text\n').digest('hex')
    const readActual = (fact: typeof pathFact, at: string, is: Json): SequenceCheck => ({
      line: { argv: fact.probe({ path: at }).argv as readonly string[], env: {} },
      check: fact.shellCheck?.({ path: at }, is) ?? { holds: '', known: ['', ''] },
    })
    const folderIs = readActual(pathFact, made, { kind: 'directory', mode: '0750' })
    const fileIs = readActual(fileFact, text, { kind: 'file', mode: '0640', sha256: sum })
    const steps: readonly SequenceStep[] = [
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
    const halt = await session.sequence?.({
      name: newJob(),
      steps,
      listener: {
        ...hearing,
        already(at, exits) {
          keep(at, exits)
          hearing.already(at, exits)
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

underEach('a script has a shell of its own', async ({ path, send }) => {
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
  expect(await listReplies(['no-such-program'])).toEqual([NOT_FOUND, '0 127'])
  expect(await listReplies(['rb_step'])).toEqual([NOT_FOUND, '0 127'])
})

underEach(
  'a program that was installed or moved a moment ago is the one that runs',
  async ({ command, path }) => {
    const [first, second] = [path('bin1'), path('bin2')]
    for (const one of [first, second]) mkdirSync(one)
    const paths = `PATH=${first}:${second}:${process.env['PATH'] ?? ''}`
    const own = createRemoteSession(localLink(['env', paths, ...command]), () => undefined)
    const says = (word: string): string => `#!/bin/sh\necho ${word}\n`
    const put = (to: string, word: string): SequenceEffect => ({
      write: to,
      content: Buffer.from(says(word)),
      mode: '0755',
    })
    const asks = (): SequenceEffect => plain(['toy'])
    const script = (text: string): SequenceEffect => plain(['sh', '-c', text])
    const { hearing, told } = listener()
    const effects = [
      ...[put(`${second}/toy`, 'old'), asks(), put(`${first}/toy`, 'new'), asks(), script('toy; true')],
      ...[script(`mv ${first}/toy ${second}/toy`), asks()],
    ]
    const halt = await own.sequence?.({
      name: newJob(),
      steps: [{ needs: [], goal: [], effects }],
      listener: hearing,
    })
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

/** Sends steps of which one is slow, and follows that to its end. */
async function sendSlow({ send, session }: Under, steps: readonly SequenceStep[], slow: SequenceEffect) {
  const { halt } = await send(steps)
  return { halt, exit: 'job' in slow ? await follow(session, slow.job) : undefined }
}

async function proveLimits(shell: Under): Promise<void> {
  const { path } = shell
  const [early, late, after, pipe] = ['early', 'late', 'after', 'pipe'].map(path) as [
    ...[string, string, string, string],
  ]
  const sendAlone = (effect: SequenceEffect) => sendSlow(shell, [stepOf(path('never'), effect)], effect)
  await shell.send([stepOf(pipe, sh(`mkfifo ${pipe}`))])
  const stubborn = sh(`(trap "" TERM; sleep 301 & echo $! >${late}; wait)`, newJob(), 1)
  const steps = [
    stepOf(early, sh(`sleep 300 & echo $! >${early}`)),
    stepOf(path('never'), stubborn),
    stepOf(after, sh(`: >${after}`)),
  ]
  const [all, one, waiting] = await Promise.all([
    sendSlow(shell, steps, stubborn),
    sendAlone(plain(['sleep', '20'], 1)),
    // Nobody reads what it says, so opening the pipe takes for ever.
    sendAlone(plain(['sh', '-c', `hostname > ${pipe}`], 1)),
    proveAbort(shell),
  ])
  expect(all.halt).toEqual({ index: 1, at: 'running' })
  expect([all, one, waiting].map(({ exit }) => exit?.timedOut)).toEqual([true, true, true])
  const [before, begun] = [early, late].map(file => readFileSync(file, 'utf8').trim())
  // Whoever takes in orphans may be busy.
  await expect.poll(() => existsSync(`/proc/${String(begun)}`), { timeout: 10_000 }).toBe(false)
  expect(existsSync(after)).toBe(false)
  expect(existsSync(`/proc/${String(before)}`)).toBe(true)
  process.kill(Number(before))
}

/** Ends a command as a person does, from beside. Nobody says then how it ended. */
async function proveAbort({ path, session, send }: Under): Promise<void> {
  const job = newJob()
  const { halt } = await send([stepOf(path('aborted'), sh('sleep 20', job, 25))])
  expect(halt).toEqual({ index: 0, at: 'running' })
  expect(await abortJob(session, job, newJob(), { audit: { at: run }, words: 'me' })).toEqual({
    state: 'aborted',
  })
  expect(await follow(session, job)).toMatchObject({ code: undefined, aborted: true })
}

test('of long output, the host and the journal keep the start and the end, and no half line', async () => {
  const { session } = shells[0] ?? expect.unreachable()
  const job = newJob()
  const lines: string[] = []
  const line = { argv: ['sh', '-c', 'seq -f "<%0200.0f>" 60000'], env: {} }
  const { code } = await session.exec(line, { job, timeoutMs: 20_000, onLine: (_, text) => lines.push(text) })
  const numbers = lines.map(text => Number(/^<(\d{200})>$/.exec(text)?.[1]))
  expect([code, lines.length, numbers[0], numbers.at(-1)]).toEqual([0, 11_001, 1, 60_000])
  expect(lines.filter((_, i) => Number.isNaN(numbers[i]))).toEqual([
    expect.stringContaining('lines left out'),
  ])
  const readKeptBytes = (): number => statSync(join(jobsFolder, jobFolderName(job), 'out')).blocks * 512
  await expect.poll(readKeptBytes).toBeLessThan(4_000_000)
})

/** A host that takes a sequence and never answers it. It has no log of it, and has been up for so many seconds. */
function silentHost(upSeconds: number) {
  let sent = 0
  const shell: Partial<Shell> = {
    greeted: () => true,
    ask: ([call], _wanted, sink, _limit, ends) => {
      if (call?.call === 'recall') ends.set(call.id, ['none'])
      else sink(0, 'out', Buffer.from(`${String(upSeconds)} 1\n`))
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
  ['that has been up all the time has begun nothing', 1_000_000, 'whole'],
  ['that was started anew may have forgotten what it began', 0, 'none'],
])('a host without a log %s', async (_, upSeconds, extent) => {
  const { session, sent } = silentHost(upSeconds)
  const { hearing } = listener()
  const halt = await session.sequence?.({
    name: newJob(),
    steps: [stepOf('/a', sh('true'))],
    listener: hearing,
  })
  expect(halt).toEqual({ index: 0, at: 'lost', log: { finished: [], begunEffects: 0, extent } })
  expect(sent()).toBe(1)
})

test('reports are passed on while the sequence runs, and the last ones although the connection is lost', async () => {
  const { hearing, told } = listener()
  const shell: Pick<Shell, 'tell'> = {
    async tell(_, receiver) {
      receiver.tell(['already'])
      await expect.poll(() => told).toHaveLength(1)
      receiver.tell(['already'])
      throw new ShellLost(true, '')
    },
  }
  const link: Pick<HostLink, 'use'> = { use: task => task(shell as Shell, {} as ShellPool, () => undefined) }
  const sequence = { name: newJob(), steps: [stepOf('/a'), stepOf('/b')], listener: hearing }
  await expect(sendSequence(link as HostLink, sequence, 'h1')).rejects.toThrow(ShellLost)
  expect(told).toHaveLength(2)
})
