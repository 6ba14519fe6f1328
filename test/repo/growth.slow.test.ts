import fs, { mkdtempSync, rmSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, it, vi } from 'vitest'
import { collectFindings } from '../../src/compile/compile.ts'
import { products } from '../../src/procedures/catalog/products.ts'
import { parseComposeYaml } from '../../src/products/stacks/compose/parseYaml.ts'
import { loadStepTools } from '../../src/steps/language/interpreters.ts'
import type { PlanReport } from '../../src/views/planReport.ts'
import type { ValidPlaybook } from '../../src/workflow/observe/load.ts'
import { compilePlanOffline, observeHosts } from '../../src/workflow/observe/observation.ts'
import {
  createSimulatedHosts,
  createSimulatedPlanningEnvironment,
  planAgainstSimulatedHosts,
} from '../../src/workflow/plans/rehearsal.ts'
import { addMachines } from '../../src/workflow/sandbox/machines.ts'
import { canonicalJson } from '../../src/plan/canonical.ts'
import type { Fact } from '../../src/plan/fact.ts'
import { forecastPlan } from '../../src/plan/forecast.ts'
import type { Host, Plan, Step } from '../../src/plan/step.ts'
import { readPlaybook } from '../../src/playbook/read.ts'
import type { Event } from '../../src/run/event.ts'
import { applyEvent, applyEvents, createRunState } from '../../src/run/fold.ts'
import { openJournal } from '../../src/run/journal.ts'
import { readFactsFromHosts } from '../../src/run/observe.ts'
import { createRedact } from '../../src/run/redact.ts'
import { trackStepsInDoubt } from '../../src/run/schedule.ts'
import { openSessions, type Runtime } from '../../src/run/runtime.ts'
import { renderPlanHtml } from '../../src/views/html.ts'
import { createLogView } from '../../src/views/lines.ts'
import { renderPlanMarkdown } from '../../src/views/markdown.ts'
import { renderPrintableRunbook } from '../../src/views/printableRunbook.ts'
import { renderPlanHeader, renderPlanText } from '../../src/views/text.ts'
import { operations } from '../support/operations.ts'

/** The hot paths, in counts and not in seconds: four times as much to do is four times the work, not sixteen. */
const LINEAR = 4.8

async function growth(act: (size: number) => unknown, from: number): Promise<number> {
  // What is loaded or remembered once is not part of it.
  await act(4)
  const [few, many] = [await operations(() => act(from)), await operations(() => act(4 * from))]
  expect(few).toBeGreaterThan(from)
  return many / few
}

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i)
const at = '2026-01-01T00:00:00.000Z'

const step = (i: number, host: string): Step => ({
  id: `s${i}`,
  kind: 'x.y',
  title: `step ${i}`,
  section: '',
  host,
  needs: i === 0 ? [] : [`s${i - 1}`],
  requires: [],
  during: [],
  goal: [{ fact: 'x.fact', host, args: { number: i }, is: true }],
  run: [],
  withinSeconds: 1,
  takes: { p50Seconds: 1, p90Seconds: 1 },
  risk: 'none',
  inDoubt: 'repeat',
})
const hostOf = (name: string): Host => ({
  name,
  address: '198.51.100.1',
  port: 22,
  user: 'root',
  roles: [],
  sudo: 'no',
})
const planOf = (size: number, hosts: number): Plan => ({
  format: 'runbook.plan/1',
  name: 'growth',
  from: { playbook: '', facts: '' },
  hosts: Object.fromEntries(numbers(hosts).map(i => [`h${i}`, hostOf(`h${i}`)])),
  quorums: [],
  steps: numbers(size).map(i => step(i, `h${i % hosts}`)),
})

beforeAll(loadStepTools)

it('a playbook on more hosts is checked, compiled and previewed with work that grows as they do', async () => {
  const plan = (hosts: number): void => {
    const listed = numbers(hosts).map(i => `  h${i}: { address: 198.51.${i >> 8}.${i & 255} }`)
    const step = (name: string): string => `  - { name: ${name}, file: { path: /srv/${name}, content: x } }`
    const text = ['runbook: 1', 'name: growth', 'hosts:', ...listed, 'steps:', step('a'), step('b')].join(
      '\n',
    )
    const { topology } = readPlaybook(text, 'x.yml', () => 'missing')
    if (topology === undefined) throw new Error('not a good playbook')
    const { plan, facts } = compilePlanOffline(topology, 'd', products)
    expect(plan.steps).toHaveLength(2 * hosts)
    forecastPlan(plan, facts)
  }
  expect(await growth(plan, 64)).toBeLessThan(LINEAR)
})

/** A cluster of so many workers; the custom steps run on different hosts, so each waits for all of the one before, and UCP's workers for one. */
const clusterOf = (workers: number): string => {
  const names = numbers(workers).map(i => `w${i}`)
  const listed = ['m', ...names].map((name, i) => `  ${name}: { address: 198.51.${i >> 8}.${i & 255} }`)
  const own = (name: string, where: string): string =>
    `  - { name: ${name}, ${where}, file: { path: /srv/${name}, content: x } }`
  return [
    'runbook: 1',
    'name: growth',
    'hosts:',
    ...listed,
    'docker: { version: "19.03" }',
    `ucp: { version: 3.2.6, managers: [m], workers: [${names.join(', ')}], adminPassword: env:P }`,
    'steps:',
    own('first', 'before: ucp.joinWorker'),
    own('a', 'hosts: [worker]'),
    own('b', 'after: ucp'),
    own('c', 'hosts: [worker], after: ucp'),
    own('d', 'hosts: [m]'),
    own('e', 'hosts: [worker]'),
  ].join('\n')
}
const reportOf = (workers: number): PlanReport => {
  const { topology, diagnostics } = readPlaybook(clusterOf(workers), 'x.yml', () => 'missing')
  if (topology === undefined) throw new Error(JSON.stringify(diagnostics))
  const { plan, facts } = compilePlanOffline(topology, 'd', products)
  return {
    plan,
    digest: 'd',
    facts,
    level: 'offline',
    forecasts: forecastPlan(plan, facts),
    findings: collectFindings(topology, products).map(finding => ({ finding })),
  }
}

it('a cluster of more hosts with custom steps between is planned with work that grows as they do', async () => {
  expect(await growth(reportOf, 64)).toBeLessThan(LINEAR)
})

it('a plan for more hosts, and each form it is shown in, is longer as they are more', () => {
  const [few, many] = [reportOf(64), reportOf(256)]
  const forms = {
    plan: ({ plan }: PlanReport) => canonicalJson(plan),
    text: (report: PlanReport) => renderPlanText(report),
    commands: (report: PlanReport) => renderPlanText(report, undefined, { commands: true }),
    html: (report: PlanReport) => renderPlanHtml(report, 'x.yml'),
    markdown: (report: PlanReport) => renderPlanMarkdown(report, { detail: 'commands', playbook: 'x.yml' }),
    paper: (report: PlanReport) => renderPrintableRunbook(report, new Map()),
  }
  for (const [name, form] of Object.entries(forms))
    expect(form(many).length / form(few).length, name).toBeLessThan(LINEAR)
})

it('a plan for more hosts is shown in each form with work that grows as they do', async () => {
  const reports = new Map([4, 64, 256].map(size => [size, reportOf(size)]))
  const of = (size: number): PlanReport => reports.get(size) ?? reportOf(size)
  expect(await growth(size => renderPlanText(of(size)), 64), 'text').toBeLessThan(LINEAR)
  expect(await growth(size => renderPlanHtml(of(size), 'x.yml'), 64), 'html').toBeLessThan(LINEAR)
  expect(
    await growth(size => renderPlanMarkdown(of(size), { detail: 'commands', playbook: 'x.yml' }), 64),
    'markdown',
  ).toBeLessThan(LINEAR)
  expect(await growth(size => renderPrintableRunbook(of(size), new Map()), 64), 'paper').toBeLessThan(LINEAR)
})

it('more simulated hosts are asked without writing out all of them for each', async () => {
  const written = async (size: number): Promise<number> => {
    const { topology } = readPlaybook(clusterOf(size), 'x.yml', () => 'missing')
    const playbook = { topology, digest: 'd', folder: '/', without: [] } as unknown as ValidPlaybook
    const { simulation } = await createSimulatedHosts(playbook)
    const spy = vi.spyOn(JSON, 'stringify')
    await planAgainstSimulatedHosts(playbook, simulation)
    const texts = spy.mock.results.map(({ value }) => String(value).length)
    spy.mockRestore()
    return texts.reduce((sum, length) => sum + length, 0)
  }
  expect((await written(64)) / (await written(16))).toBeLessThan(LINEAR)
})

it('a plan of more steps is previewed with work that grows as they do', async () => {
  expect(await growth(size => forecastPlan(planOf(size, 8), new Map()), 100)).toBeLessThan(LINEAR)
})

const load = (text: string, files: { readonly [name: string]: string } = {}): ValidPlaybook => {
  const { topology, diagnostics } = readPlaybook(text, 'x.yml', name => Buffer.from(files[name] ?? ''))
  if (topology === undefined) throw new Error(JSON.stringify(diagnostics))
  const secret = () => 'made-up'
  return { topology, digest: 'd', folder: '/', without: [], secret } as unknown as ValidPlaybook
}

function loadFileSteps(hosts: number, steps: number): ValidPlaybook {
  const listed = numbers(hosts).map(i => `  h${i}: { address: 198.51.${i >> 8}.${i & 255} }`)
  const files = numbers(steps).map(i => `  - { name: f${i}, file: { path: /srv/f${i}, content: x } }`)
  return load(['runbook: 1', 'name: growth', 'hosts:', ...listed, 'steps:', ...files].join('\n'))
}

it('more files on one host are previewed with work that grows as they do', async () => {
  const plans = new Map(
    [4, 100, 400].map(size => [size, compilePlanOffline(loadFileSteps(1, size).topology, 'd', products)]),
  )
  const preview = (size: number): void => {
    const { plan, facts } = plans.get(size) ?? expect.unreachable()
    expect(forecastPlan(plan, facts)).toHaveLength(size)
  }
  expect(await growth(preview, 100)).toBeLessThan(LINEAR)
})

it('the hosts of a sandbox are made with work that grows as they do', async () => {
  const make = async (size: number): Promise<void> => {
    const playbook = loadFileSteps(size, 1)
    const { simulation } = await createSimulatedHosts(playbook, playbook)
    addMachines({ simulation, machines: {}, commands: {} }, playbook.topology)
  }
  expect(await growth(make, 64)).toBeLessThan(LINEAR)
})

it('more stacks with volumes are planned with work that grows as they do, in as many rounds', async () => {
  const compose =
    "version: '3.8'\nservices: { db: { image: db, volumes: ['data:/data'] } }\nvolumes: { data: {} }"
  const measure = async (size: number) => {
    const stacks = numbers(size).map(i => `  s${i}: { files: [c.yml], volumes: { data: { copy: true } } }`)
    const head = ['runbook: 1', 'name: growth', 'hosts: { m: 198.51.100.1 }', 'swarm: { managers: [m] }']
    const docker = "docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }"
    const text = [
      ...head,
      docker,
      'backup: { to: { directory: b }, encrypt: { identity: file:backup.agekey } }',
      'stacks:',
      ...stacks,
    ].join('\n')
    const [applied, playbook] = [load(text, { 'c.yml': compose }), load(text, { 'c.yml': compose })]
    const { simulation } = await createSimulatedHosts(applied, applied)
    const runtime = createSimulatedPlanningEnvironment(playbook, simulation)
    const session = await openSessions(runtime.hosts, runtime.connect).to('m')
    const probe = vi.spyOn(session, 'probe')
    const sessions = { to: () => Promise.resolve(session), closeAll: () => Promise.resolve() }
    const work = await operations(() => observeHosts(playbook.topology, 'd', products, runtime, sessions))
    return { work, rounds: probe.mock.calls.length }
  }
  const [, few, many] = [await measure(1), await measure(8), await measure(32)]
  expect(many.rounds).toBe(few.rounds)
  expect(many.work / few.work).toBeLessThan(LINEAR)
  expect(many.work / 32, 'for each stack').toBeLessThan(10_000)
})

it('a Compose file is parsed once for each version of the client', async () => {
  const parse = (client: number) =>
    operations(() => parseComposeYaml('services: { once: { image: a } }', client))
  const [first, again, other] = [await parse(26), await parse(26), await parse(29)]
  const ofCounting = await operations(() => undefined)
  expect(again - ofCounting).toBeLessThan(5)
  expect(Math.min(first, other) - ofCounting).toBeGreaterThan(50)
})

it('a forecast is worked out once for the same plan and facts, and an outline once for the same report', async () => {
  const report = reportOf(64)
  expect(forecastPlan(report.plan, report.facts)).toBe(report.forecasts)
  const first = await operations(() => renderPlanHeader(report))
  expect(await operations(() => renderPlanHeader(report))).toBeLessThan(0.7 * first)
})

it('after a crash with more steps in doubt, what stands in the way of each is found with work that grows as they do', async () => {
  const observe = (size: number): void => {
    const { steps } = planOf(size, 8)
    const open = trackStepsInDoubt(steps, new Map(steps.map(step => [step.id, step])))
    expect(steps.filter(one => open.listPossibleConflicts(one).length === 0)).toHaveLength(Math.min(8, size))
  }
  expect(await growth(observe, 100)).toBeLessThan(LINEAR)
})

it('more questions to one host are asked with work that grows as they do', async () => {
  const fact: Fact = {
    name: 'x.fact',
    about: '',
    scope: 'host',
    probe: args => ({ argv: ['look', JSON.stringify(args)] }),
    parse: () => true,
  }
  const ask = async (size: number): Promise<void> => {
    const plan = planOf(size, 1)
    const session = {
      probe: (asked: readonly unknown[]) =>
        Promise.resolve(asked.map(() => ({ code: 0, stdout: '', stderr: '' }))),
    }
    const runtime = {
      hosts: plan.hosts,
      facts: new Map([[fact.name, fact]]),
      redact: createRedact(),
      clock: { now: () => 0 },
    } as unknown as Runtime
    const sessions = { to: () => Promise.resolve(session as never), closeAll: () => Promise.resolve() }
    const { facts } = await readFactsFromHosts(
      plan.steps.flatMap(one => one.goal),
      runtime,
      sessions,
    )
    expect(facts.size).toBe(size)
  }
  expect(await growth(ask, 100)).toBeLessThan(LINEAR)
})

const eventsOf = (size: number): readonly Event[] =>
  numbers(size).flatMap((i): Event[] => [
    { at, kind: 'step-started', step: `s${i}`, attempt: 1 },
    { at, kind: 'op-started', step: `s${i}`, op: 0, host: 'h0', shown: 'do it' },
    { at, kind: 'output', step: `s${i}`, host: 'h0', stream: 'out', line: 'token is tok-12345-secret' },
    { at, kind: 'op-ended', step: `s${i}`, op: 0, code: 0 },
    { at, kind: 'step-done', step: `s${i}`, how: 'changed' },
  ])

it('one event costs a fold one copy of the states at most, and output none', async () => {
  const plan = planOf(100, 1)
  const [started, begun, output] = eventsOf(100)
  if (started === undefined || begun === undefined || output === undefined) throw new Error('no events')
  let run = applyEvent(createRunState('R', plan, 'd'), started)
  expect(await operations(() => (run = applyEvent(run, begun)))).toBeLessThanOrEqual(150)
  expect(await operations(() => applyEvent(run, output))).toBeLessThanOrEqual(30)
})

it('more events of more steps are folded with work that grows as they do', async () => {
  const read = (size: number): void => {
    expect(applyEvents(createRunState('R', planOf(size, 1), 'd'), eventsOf(size)).steps.size).toBe(size)
  }
  expect(await growth(read, 200)).toBeLessThan(LINEAR)
})

it('more events are masked and shown with work that grows as they do', async () => {
  const show = (size: number): void => {
    const redact = createRedact()
    redact.add('tok-12345-secret')
    let text = ''
    const view = createLogView(planOf(size, 1), line => (text += line))
    for (const event of eventsOf(size)) view.show(redact.event(event))
    expect(text).not.toContain('tok-12345')
  }
  expect(await growth(show, 100)).toBeLessThan(LINEAR)
})

it('a journal waits for the disk before and after each effect, and not for what was only seen', () => {
  const folder = mkdtempSync(join(tmpdir(), 'growth-'))
  const before = fs.fsyncSync
  let syncs = 0
  fs.fsyncSync = file => {
    syncs += 1
    before(file)
  }
  syncBuiltinESMExports()
  try {
    const journal = openJournal(join(folder, 'journal.jsonl'))
    const cost = (events: readonly Event[]): number => {
      const had = syncs
      for (const event of events) journal.append(event)
      return syncs - had
    }
    const effects = eventsOf(1)
    expect(effects.map(event => cost([event]))).toEqual([0, 1, 0, 1, 1])
    const observed = numbers(100).map((i): Event => ({
      at,
      kind: 'step-done',
      step: `s${i}`,
      how: 'already',
    }))
    expect(cost(observed)).toBe(0)
    expect(cost([{ at, kind: 'run-ended', outcome: 'done' }])).toBe(1)
    journal.close()
  } finally {
    fs.fsyncSync = before
    syncBuiltinESMExports()
    rmSync(folder, { recursive: true })
  }
})
