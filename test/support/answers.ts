import { loadPlaybook } from '../../src/playbook/read.ts'
import type { Connection } from '../../src/workflow/observe/hostSessions.ts'
import type { Exit } from '../../src/plan/exit.ts'
import { type Fact, type Facts, factKey } from '../../src/plan/fact.ts'
import type { FactRef, Json, Step } from '../../src/plan/step.ts'
import type { Topology } from '../../src/playbook/topology.ts'
import { stepDefaults } from '../../src/os/steps.ts'
import { swarmQuery } from '../../src/products/docker/swarmFacts.ts'

export function loadExample(name: string): Topology {
  const { topology, diagnostics } = loadPlaybook(
    new URL(`../../playbooks/${name}.yml`, import.meta.url).pathname,
  )
  if (!topology) throw new Error(`${name}: ${JSON.stringify(diagnostics)}`)
  return topology
}

export type Answer = readonly [FactRef, Json]

export const toFacts = (answers: readonly Answer[]): Facts =>
  new Map(answers.map(([query, value]) => [factKey(query), value]))

export const isLeading = (host: string): Answer => [
  swarmQuery(host),
  { state: 'active', manager: true, quorum: true, managers: [] },
]
export const isWorking = (host: string): Answer => [swarmQuery(host), { state: 'active', managers: [] }]
export const isInNoSwarm = (host: string): Answer => [swarmQuery(host), { state: 'inactive', managers: [] }]

/** Builds a step that has work to do, from an id such as 'stack.deploy@m1:shop'. */
export function buildStep(id: string, more: Partial<Step> = {}): Step {
  const [kind, host] = id.split(/[@:]/)
  const run = [{ exec: { argv: ['true'] }, timeoutSeconds: 1 }]
  return { ...stepDefaults, id, kind, title: id, host, needs: [], goal: [], run, ...more } as Step
}

/** Connects to hosts that answer each query as `answer` says. A host for which it throws cannot be reached. */
export function connectTo(answer: (host: string) => Exit, facts: readonly Fact[] = []): Connection {
  const runtime = {
    facts: new Map(facts.map(fact => [fact.name, fact])),
    clock: { now: () => 0 },
    redact: { text: String },
  }
  const to = (host: string) =>
    Promise.resolve({ probe: (lines: readonly unknown[]) => lines.map(() => answer(host)) })
  return { runtime, sessions: { to } } as unknown as Connection
}
