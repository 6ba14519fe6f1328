import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  compilePlan,
  collectFindings,
  listRequiredFacts,
  withoutSecretFacts,
  withoutVolatileOrSecretFacts,
} from '../../compile/compile.ts'
import { canonicalJson, digest } from '../../plan/canonical.ts'
import { decodeText } from '../../plan/encoding.ts'
import { digestFactsPerHost } from '../../plan/saved.ts'
import type { Digest, HostName, Json } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { withErrorsForWhatIsNew } from '../../procedures/apply/refuseIfNew.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { Observation } from '../observe/observation.ts'

/** Facts gathered from the hosts, saved for planning offline. Contains no secrets. */
export interface Snapshot {
  readonly format: 'runbook.facts/1'
  /** Digest of `facts`. The same host state always gives the same digest. */
  readonly digest: Digest
  readonly name: string
  readonly facts: { readonly [key: string]: Json }
  readonly perHost: { readonly [host: HostName]: Digest }
  /** Hosts that could not be reached. Their state is unknown, not empty. */
  readonly unreachable: readonly HostName[]
  readonly seen: {
    readonly at: string
    /** The facts that change by themselves, such as which balancer has the shared address. Absent in snapshots of early builds. */
    readonly volatile?: { readonly [key: string]: Json }
  }
}

export function serializeSnapshot(observation: Observation, at: string): string {
  const facts = withoutVolatileOrSecretFacts(products, observation.facts)
  const factsByKey = Object.fromEntries(facts)
  const nonSecretFacts = withoutSecretFacts(products, observation.facts)
  const volatileFacts = [...nonSecretFacts].filter(([key]) => !facts.has(key))
  const snapshot: Snapshot = {
    format: 'runbook.facts/1',
    digest: digest(factsByKey),
    name: observation.plan.name,
    facts: factsByKey,
    perHost: digestFactsPerHost(facts),
    unreachable: [...observation.unreachable.keys()].sort(),
    seen: { at, volatile: Object.fromEntries(volatileFacts) },
  }
  return `${canonicalJson(snapshot)}\n`
}

export function readSnapshot(file: string, io: Io): Snapshot {
  const usageError = (problem: string): CommandError =>
    new CommandError(
      'usage',
      `${file} ${problem}`,
      'create a snapshot with: runbook inspect FILE --out SNAPSHOT',
    )
  let parsed: Partial<Snapshot>
  try {
    parsed = JSON.parse(decodeText(readFileSync(resolve(io.cwd, file)), 'it')) as Partial<Snapshot>
  } catch (error) {
    throw usageError(`cannot be read: ${(error as Error).message}`)
  }
  if (parsed.format !== 'runbook.facts/1' || typeof parsed.facts !== 'object' || parsed.seen === undefined)
    throw usageError('is not a snapshot (format runbook.facts/1)')
  if (digest(parsed.facts) !== parsed.digest)
    throw new CommandError(
      'refused',
      `the snapshot ${file} was modified after it was created: its checksum does not match`,
    )
  return parsed as Snapshot
}

/** Compiles a plan from a saved snapshot of the hosts' state. Anything that the snapshot lacks stays unknown. */
export function compilePlanFromSnapshot(
  topology: Topology,
  playbook: Digest,
  snapshot: Snapshot,
): Observation {
  const facts = new Map(Object.entries(snapshot.facts))
  // Compile with the saved values of fast-changing ("volatile") facts, so that the steps match those of a live plan.
  // Do not use these values for errors and warnings, since they may be long outdated.
  const volatileFacts = Object.entries(snapshot.seen.volatile ?? {})
  const plan = compilePlan(topology, playbook, products, new Map([...volatileFacts, ...facts]))
  const refs = listRequiredFacts(topology, products, plan)
  const findings = withErrorsForWhatIsNew(collectFindings(topology, products, facts), topology, facts)
  return { plan, facts, refs, unreachable: new Map(), findings }
}

export function formatAge(timestamp: string, nowMs: number): string {
  const minutes = Math.max(0, Math.round((nowMs - Date.parse(timestamp)) / 60_000))
  if (minutes < 120) return `${minutes} min`
  const hours = Math.round(minutes / 60)
  return hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} days`
}
