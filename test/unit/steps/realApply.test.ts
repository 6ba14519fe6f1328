import {
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { homedir, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { compilePlan, listRequiredFacts } from '../../../src/compile/compile.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { createRemoteSession } from '../../../src/hosts/protocol/remote.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { StepSpec } from '../../../src/playbook/steps.ts'
import type { Event } from '../../../src/run/event.ts'
import { executePlan } from '../../../src/run/execute.ts'
import { readFactsFromHosts } from '../../../src/run/observe.ts'
import { createRedact } from '../../../src/run/redact.ts'
import { openSessions, type Runtime } from '../../../src/run/runtime.ts'
import { localLink } from '../hosts/localShell.ts'
import { facts, products, step, topologyOf, toySecret } from './toy.ts'

/** Custom steps through the real wire, a real shell and real files: what the simulator cannot be wrong about. */
describe('custom steps on this machine', () => {
  let folder = ''
  const run = `steps-${process.pid}-${Math.round(performance.timeOrigin)}`
  beforeAll(async () => {
    await loadStepTools()
    folder = mkdtempSync(join(tmpdir(), 'steps-'))
  })
  afterAll(() => {
    rmSync(folder, { recursive: true })
    const jobs = userInfo().uid === 0 ? '/var/lib/runbook/jobs' : join(homedir(), '.runbook/jobs')
    const mine = existsSync(jobs) ? readdirSync(jobs).filter(name => name.startsWith(run)) : []
    for (const name of mine) rmSync(join(jobs, name), { recursive: true })
  })

  const specs = (): readonly StepSpec[] => [
    step({ kind: 'file', path: `${folder}/sub`, state: 'directory', mode: '0750' }, { name: 'a folder' }),
    step(
      {
        kind: 'file',
        path: `${folder}/sub/text`,
        state: 'file',
        content: 'on ${{ host.name }}: "quoted" $HOME \\ ü\n',
      },
      { name: 'a text' },
    ),
    step(
      {
        kind: 'file',
        path: `${folder}/sub/token`,
        state: 'file',
        content: 'token=${{ secret("env:TOKEN") }}\n',
      },
      { name: 'a secret' },
    ),
    step({ kind: 'file', path: `${folder}/old`, state: 'absent' }, { name: 'gone' }),
    step({ kind: 'file', path: `${folder}/linked`, state: 'directory', mode: '0750' }, { name: 'linked' }),
    step(
      {
        kind: 'template',
        source: { file: 'x', sha256: '' },
        text: '{{ machine.cpus }} {{ pass }}\n',
        path: `${folder}/filled`,
        variables: { pass: '${{ secret("env:TOKEN") }}' },
      },
      { name: 'filled' },
    ),
    step(
      {
        kind: 'command',
        shell: `cat > '${folder}/made' && echo "$EXTRA" >> '${folder}/made'`,
        stdin: 'in ${{ secret("env:TOKEN") }}\n',
        env: { EXTRA: '${{ secret("env:TOKEN") }}' },
        goal: { shell: `grep -c "$EXTRA" '${folder}/made'`, output: '2' },
        timeoutSeconds: 20,
      },
      { name: 'make it' },
    ),
    step(
      {
        kind: 'command',
        argv: ['sh', '-c', 'printf %s "$1" > "$2"', 'x', "it's $HOME", `${folder}/quoted`],
        creates: `${folder}/quoted`,
        timeoutSeconds: 20,
      },
      { name: 'quoting' },
    ),
    step(
      {
        kind: 'waitFor',
        command: { argv: ['cat', `${folder}/quoted`], output: "it's $HOME" },
        withinSeconds: 5,
      },
      { name: 'seen' },
    ),
  ]

  let applied = 0
  async function apply() {
    applied += 1
    const topology = topologyOf(specs())
    const link = localLink(['/bin/sh'])
    const session = createRemoteSession(link, () => link.lose(), 'm1')
    let batches = 0
    const runtime: Runtime = {
      hosts: topology.hosts,
      connect: () =>
        Promise.resolve({
          ...session,
          probe: (lines, options) => {
            batches += 1
            return session.probe(lines, options)
          },
        }),
      facts,
      secret: () => toySecret,
      file: () => '',
      ask: () => Promise.reject(new Error('nobody is there')),
      clock: { now: () => performance.now(), sleep: ms => new Promise(resolve => setTimeout(resolve, ms)) },
      redact: createRedact(),
    }
    const sessions = openSessions(topology.hosts, runtime.connect)
    const known = new Map<string, Json>()
    let plan = compilePlan(topology, 'x', products, known)
    for (;;) {
      const open = listRequiredFacts(topology, products, plan).filter(ref => !known.has(factKey(ref)))
      if (open.length === 0) break
      for (const [key, value] of (await readFactsFromHosts(open, runtime, sessions)).facts)
        known.set(key, value)
      plan = compilePlan(topology, 'x', products, known)
    }
    const asked = batches
    const events: Event[] = []
    const ended = await executePlan(plan, runtime, {
      runId: `${run}-${applied}`,
      observed: { facts: known, refs: listRequiredFacts(topology, products, plan) },
      width: 4,
      signal: new AbortController().signal,
      emit: event => void events.push(event),
      sessions,
    })
    link.lose()
    const how = Object.fromEntries(
      [...ended.steps].map(([id, state]) => [
        id.replace(/^.*:/, ''),
        state.how ?? JSON.stringify(state.failure),
      ]),
    )
    return { how, events, plan, asked, batches: batches - asked }
  }

  it('are brought about, and asked for once after that', async () => {
    writeFileSync(`${folder}/old`, 'x')
    mkdirSync(`${folder}/elsewhere`, { mode: 0o750 })
    symlinkSync('elsewhere', `${folder}/linked`)
    const first = await apply()
    expect(first.how).toEqual({
      'a-folder': 'changed',
      'a-text': 'changed',
      'a-secret': 'changed',
      gone: 'changed',
      linked: 'already',
      filled: 'changed',
      'make-it': 'changed',
      quoting: 'changed',
      seen: 'already',
    })
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
    expect(read('sub/text')).toBe('on m1: "quoted" $HOME \\ ü\n')
    expect(read('sub/token')).toBe(`token=${toySecret}\n`)
    expect(statSync(join(folder, 'sub/token')).mode & 0o777).toBe(0o600)
    expect(statSync(join(folder, 'sub')).mode & 0o777).toBe(0o750)
    expect(read('filled')).toMatch(new RegExp(`^\\d+ ${toySecret}\n$`))
    expect(read('made')).toBe(`in ${toySecret}\n${toySecret}\n`)
    expect(JSON.stringify([first.plan, first.events])).not.toContain(toySecret)

    const second = await apply()
    expect(new Set(Object.values(second.how))).toEqual(new Set(['already']))
    // Two rounds to plan: the template's text holds a secret and depends on the machine. None to see that all holds.
    expect(second).toMatchObject({ asked: 2, batches: 0 })

    writeFileSync(join(folder, 'sub/token'), 'token=another\n')
    if (userInfo().uid === 0) chownSync(join(folder, 'sub/token'), 1, 2)
    expect((await apply()).how).toMatchObject({
      'a-secret': 'changed',
      'a-text': 'already',
      'make-it': 'already',
    })
    expect(read('sub/token')).toBe(`token=${toySecret}\n`)
    // Whoever reads a file goes on reading it.
    if (userInfo().uid === 0) expect(statSync(join(folder, 'sub/token'))).toMatchObject({ uid: 1, gid: 2 })
  })
})
