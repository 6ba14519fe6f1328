import { createHash, randomBytes } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { homedir, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { streamFileRange } from '../../../../src/workflow/observe/fileParts.ts'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import type { Session } from '../../../../src/hosts/session.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import { createLocalFileReader } from '../../../../src/playbook/read.ts'
import type { Event } from '../../../../src/run/event.ts'
import { executePlan } from '../../../../src/run/execute.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import type { Runtime } from '../../../../src/run/runtime.ts'
import { localLink } from '../../hosts/localShell.ts'
import { facts, made, topologyOf } from '../toy.ts'

/** More than one message to a host, and no text. */
const whole = randomBytes(17 * 1024 * 1024 + 321)

/** A file that no message holds, through a real shell and onto a real disk. */
describe('a large file from beside the playbook', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-sent-'))
  const run = `sent-${process.pid}-${Math.round(performance.timeOrigin)}`
  const path = join(folder, 'host', 'image')
  const { hosts } = topologyOf([])
  let runs = 0
  beforeAll(loadStepTools)
  afterAll(() => {
    rmSync(folder, { recursive: true })
    const jobs = userInfo().uid === 0 ? '/var/lib/runbook/jobs' : join(homedir(), '.runbook/jobs')
    for (const name of existsSync(jobs) ? readdirSync(jobs) : [])
      if (name.startsWith(run)) rmSync(join(jobs, name), { recursive: true })
  })

  const planned = (): Plan => {
    writeFileSync(join(folder, 'image'), whole)
    const sum = createLocalFileReader(folder).hash?.('image')
    if (sum === undefined) throw new Error('the file has no sum')
    const step = made({ kind: 'file', state: 'file', path, mode: '0640', source: { file: 'image', ...sum } })
    return {
      format: 'runbook.plan/1',
      name: 'sent',
      from: { playbook: '', facts: '' },
      hosts,
      quorums: [],
      steps: [step],
    }
  }

  async function apply(plan: Plan, onTake: (link: ReturnType<typeof localLink>) => void = () => undefined) {
    const link = localLink(['/bin/sh'])
    const session = createRemoteSession(link, () => link.close())
    const events: Event[] = []
    const watched: Session = {
      ...session,
      take: (...piece) => {
        const taken = session.take?.(...piece) ?? Promise.reject(new Error('it takes no files'))
        onTake(link)
        return taken
      },
    }
    const runtime: Runtime = {
      hosts,
      connect: () => Promise.resolve(watched),
      facts,
      secret: () => '',
      file: () => '',
      stream: what => streamFileRange({ ...what, file: join(folder, what.file) }),
      ask: () => Promise.reject(new Error('nobody is there')),
      clock: { now: () => Date.now(), sleep: ms => new Promise(resolve => setTimeout(resolve, ms)) },
      redact: createRedact(),
    }
    const { outcome, steps } = await executePlan(plan, runtime, {
      runId: `${run}-${(runs += 1)}`,
      observed: { facts: new Map(), refs: [] },
      width: 1,
      signal: new AbortController().signal,
      emit: event => void events.push(event),
    })
    return { outcome, events, step: [...steps.values()][0] }
  }

  const there = (): readonly string[] => readdirSync(join(folder, 'host'))

  it('is in the plan by its digest and size, and comes whole though the line breaks twice in the middle', async () => {
    const plan = planned()
    expect(JSON.stringify(plan).length).toBeLessThan(3000)
    expect(plan.steps[0]?.run[0]).toMatchObject({ sha256: sha256(whole), bytes: whole.length })
    let takes = 0
    const { outcome, step } = await apply(plan, link => {
      takes += 1
      // Its bytes are on their way: what has come of them is cut off and sent again.
      if (takes <= 2)
        setTimeout(() => {
          link.lose()
        }, 20 * takes)
    })
    expect({ outcome, how: step?.how }).toEqual({ outcome: 'done', how: 'changed' })
    expect(sha256(readFileSync(path))).toBe(sha256(whole))
    expect(statSync(path).mode & 0o777).toBe(0o640)
    expect(there()).toEqual(['image'])
    expect((await apply(plan)).step?.how).toBe('already')
  })

  it('is on disk before the step counts as done', async () => {
    const [bin, log] = [join(folder, 'bin'), join(folder, 'dd.log')]
    mkdirSync(bin)
    writeFileSync(join(bin, 'dd'), `#!/bin/sh\necho "$*" >>${log}\nexec /bin/dd "$@"\n`, { mode: 0o755 })
    vi.stubEnv('PATH', `${bin}:${process.env['PATH'] ?? ''}`)
    rmSync(path, { force: true })
    try {
      expect((await apply(planned())).step?.how).toBe('changed')
    } finally {
      vi.unstubAllEnvs()
    }
    expect(readFileSync(log, 'utf8').trim().split('\n').at(-1)).toMatch(new RegExp(`of=${path} .*fsync`))
  })

  it('leaves what is there alone when the file is another than the planned one, and nothing beside it', async () => {
    const plan = planned()
    writeFileSync(path, 'old')
    writeFileSync(join(folder, 'image'), Buffer.from(whole).reverse())
    const { outcome, step } = await apply(plan)
    expect(outcome).toBe('failed')
    expect(JSON.stringify(step?.failure)).toContain('the file beside the playbook has changed')
    expect(readFileSync(path, 'utf8')).toBe('old')
    expect(there()).toEqual(['image'])
    writeFileSync(join(folder, 'image'), whole.subarray(1))
    const untouched = (): never => {
      throw new Error('the host was sent a file that is not there whole')
    }
    expect(JSON.stringify((await apply(plan, untouched)).step?.failure)).toContain(
      'has changed since the plan was made',
    )
    rmSync(join(folder, 'image'))
    expect((await apply(plan, untouched)).step?.failure).toMatchObject({
      why: 'interrupted',
      help: 'restore the file, then resume the run',
    })
    expect(there()).toEqual(['image'])
  })
})

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}
