import { products } from '../../../src/procedures/catalog/products.ts'
import { readCurrentFiles } from '../../../src/workflow/plans/currentFiles.ts'
import { observeHosts } from '../../../src/workflow/observe/observation.ts'
import type { Connect } from '../../../src/hosts/session.ts'
import type { Digest, HostName, StepId } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { executePlan } from '../../../src/run/execute.ts'
import { openSessions, type Runtime } from '../../../src/run/runtime.ts'

export interface SecondRun {
  /** Steps that were not found to be true already. */
  readonly done: readonly StepId[]
  /** How many times each host was asked something: each is one message and one answer. */
  readonly asked: Readonly<Record<HostName, number>>
}

/** Looks and runs as `apply` does, where nothing should be left to do, and counts what is asked of each host. */
export async function secondRun(topology: Topology, playbook: Digest, runtime: Runtime): Promise<SecondRun> {
  const asked = new Map<HostName, number>()
  const connect: Connect = async host => {
    const session = await runtime.connect(host)
    return {
      ...session,
      probe(lines, options) {
        asked.set(host.name, (asked.get(host.name) ?? 0) + 1)
        return session.probe(lines, options)
      },
    }
  }
  const counting = { ...runtime, connect }
  const sessions = openSessions(topology.hosts, connect)
  try {
    const observation = await observeHosts(topology, playbook, products, counting, sessions)
    await readCurrentFiles(observation, counting, sessions)
    const run = await executePlan(observation.plan, counting, {
      runId: 'again',
      observed: { facts: observation.facts, refs: observation.refs },
      width: 10,
      emit: () => undefined,
      signal: new AbortController().signal,
      sessions,
    })
    const done = [...run.steps].filter(([, step]) => step.how !== 'already').map(([id]) => id)
    return { done, asked: Object.fromEntries(asked) }
  } finally {
    await sessions.closeAll()
  }
}
