import type { CommandLine } from '../../../src/hosts/commandLine.ts'
import type { ExecOptions, Session } from '../../../src/hosts/session.ts'
import { digest } from '../../../src/plan/canonical.ts'
import type { Exit } from '../../../src/plan/exit.ts'
import type { FactRef, Json, Plan, Step } from '../../../src/plan/step.ts'
import type { Event } from '../../../src/run/event.ts'
import { executePlan } from '../../../src/run/execute.ts'
import type { Run } from '../../../src/run/fold.ts'
import { createRedact } from '../../../src/run/redact.ts'
import type { ExecuteOptions } from '../../../src/run/stepContext.ts'
import type { Runtime } from '../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { join, toyFacts, toyHost, toyPlan } from '../../support/toy.ts'

export const up = { joined: true, version: '1', up: true }
export const ok = (stdout = ''): Exit => ({ code: 0, stdout, stderr: '' })
export const bad = (code: number | undefined, stderr = ''): Exit => ({ code, stdout: '', stderr })
export const stopped: Exit = { ...bad(124), timedOut: true }

/** What one pretend host says; `calls` is what it was asked to do, in order. Members may be replaced while a run goes on. */
export interface Script {
  /** Answers `web show`: null is no member, undefined is "could not tell". May throw Unreachable. */
  show: () => Json | undefined
  token: () => Exit
  exec: (line: CommandLine, options: ExecOptions) => Exit | Promise<Exit>
  write: (path: string, content: string, mode: string) => Exit
  connect: () => void
  readonly calls: string[]
}

export function scripted(changes: Partial<Script> = {}): Script {
  return {
    show: () => null,
    token: () => ok('tok-12345-secret'),
    exec: () => ok(),
    write: () => ok(),
    connect: () => undefined,
    calls: [],
    ...changes,
  }
}

/** A host that is no member until it gets a command, which ends with `exit`; from then on it shows `after`. */
export function changingTo(after: Json | undefined, exit = ok()): Script {
  const script = scripted({
    exec: () => {
      script.show = () => after
      return exit
    },
  })
  return script
}

export const refusing = (error: Error): Script =>
  scripted({
    connect: () => {
      throw error
    },
  })

export interface Setting {
  readonly runtime: Runtime
  readonly hosts: { readonly [name: string]: Script }
}

export function setting(hosts: { readonly [name: string]: Script }, changes: Partial<Runtime> = {}): Setting {
  const clock = createVirtualClock(Date.UTC(2026, 0, 1))
  const connect: Runtime['connect'] = async ({ name }) => {
    const script = hosts[name]
    if (!script) throw new Error(`nobody scripted ${name}`)
    script.calls.push('connect')
    script.connect()
    await Promise.resolve()
    const probe = (line: CommandLine): Exit => {
      script.calls.push(`probe ${line.argv.join(' ')}`)
      if (line.argv[1] === 'token') return script.token()
      const observed = script.show()
      if (observed === undefined) return bad(7, 'curl: (7) refused')
      return ok(observed === null ? '' : JSON.stringify(observed))
    }
    const session: Session = {
      probe: async lines => {
        await clock.sleep(1)
        return lines.map(probe)
      },
      exec: async (line, options) => {
        script.calls.push(`${options.attachOnly ? 'attach' : 'exec'} ${options.job}`)
        return script.exec(line, options)
      },
      write: (path, content, mode) => {
        script.calls.push(`write ${path}`)
        return Promise.resolve(script.write(path, Buffer.from(content).toString(), mode))
      },
      close: () => Promise.resolve(),
    }
    return session
  }
  const runtime: Runtime = {
    hosts: Object.fromEntries(Object.keys(hosts).map(name => [name, toyHost(name)])),
    connect,
    facts: toyFacts,
    secret: reference => `the-secret-${reference}`,
    file: file => `text of ${file}`,
    ask: () => Promise.reject(new Error('nobody is there')),
    clock,
    redact: createRedact(),
    ...changes,
  }
  return { runtime, hosts }
}

/** Hosts a to d; on the named ones every command fails. */
export const failingOn = (...failed: readonly string[]): Setting =>
  setting(
    Object.fromEntries(
      ['a', 'b', 'c', 'd'].map(name => [name, scripted(failed.includes(name) ? { exec: () => bad(1) } : {})]),
    ),
  )

export interface Played {
  readonly run: Run
  readonly events: readonly Event[]
}

/** One part of a run; `past` is the events of the parts before. */
export async function go(
  plan: Plan,
  { runtime }: Setting,
  options: Partial<ExecuteOptions> & { readonly seen?: { readonly [host: string]: Json } } = {},
): Promise<Played> {
  const { seen = {}, past = [], ...rest } = options
  const events: Event[] = [...past]
  const refs: FactRef[] = Object.keys(seen).map(host => ({ fact: 'web.member', host }))
  const run = await executePlan(plan, runtime, {
    runId: 'R',
    past,
    observed: {
      facts: new Map(Object.entries(seen).map(([host, value]) => [`web.member@${host}`, value])),
      refs,
    },
    width: 50,
    signal: new AbortController().signal,
    emit: event => {
      events.push(event)
    },
    ...rest,
  })
  return { run, events }
}

export const planOf = (...steps: readonly Step[]): Plan => ({
  ...toyPlan([...new Set(steps.map(step => step.host))]),
  quorums: [],
  steps,
})

/** A step without a goal that runs the program `name`. */
export const commandStep = (name: string, host: string, needs: readonly string[]): Step => ({
  ...join(host, needs),
  title: name,
  requires: [],
  goal: [],
  run: [{ exec: { argv: [name] }, timeoutSeconds: 600 }],
  withinSeconds: 0,
  takes: { p50Seconds: 1, p90Seconds: 1 },
})

export const runStarted = (plan: Plan) =>
  ({
    kind: 'run-started',
    run: 'R',
    plan: digest(plan),
    name: plan.name,
    steps: plan.steps.length,
    resumed: false,
  }) as const

/** The events up to the first one of this kind, as a journal has them after a kill. */
export const until = (events: readonly Event[], kind: Event['kind']): readonly Event[] =>
  events.slice(0, events.findIndex(event => event.kind === kind) + 1)

export const kinds = (events: readonly Event[]): string => events.map(event => event.kind).join(' ')
export const effects = (script: Script): string[] =>
  script.calls.filter(
    call => call.startsWith('exec') || call.startsWith('attach') || call.startsWith('write'),
  )
