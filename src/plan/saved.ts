import { canonicalJson, digest, planDigest } from './canonical.ts'
import type { ClusterOverview } from './clusterOverview.ts'
import type { Facts } from './fact.ts'
import { parseFactKey } from './factChanges.ts'
import type { StoredFinding } from './finding.ts'
import type { Paces } from './pace.ts'
import type { RehearsalResult } from './rehearsed.ts'
import type { Digest, HostName, Json, Plan } from './step.ts'

/** Where a plan got the hosts' state: from the hosts ('live'), from a saved file ('snapshot'), or by assumption ('offline'). */
export type FactSource = 'live' | 'snapshot' | 'offline'

/**
 * A plan file that can be reviewed, approved and applied. It contains no secrets.
 * `digest` reveals any later change to the plan or to its facts, but does not cover timestamps.
 */
export interface SavedPlan {
  readonly format: 'runbook.saved-plan/1'
  readonly tool: string
  /** The version and commit of the runbook that made the plan, as `--version` prints them. Absent in plans of early builds. */
  readonly build?: string
  readonly digest: Digest
  readonly plan: Plan
  readonly playbook: string
  readonly level: FactSource
  /** True if the plan also removes things that are no longer in the playbook (`--prune`). */
  readonly prune?: true
  /** Number of hosts on which playbook steps may fail before the run stops. */
  readonly mayFail?: number
  /** Overrides for the playbook's variables, as 'NAME=VALUE'. */
  readonly set?: readonly string[]
  /** The hosts' state at planning time, without values that change by themselves, such as clocks. */
  readonly facts: { readonly [key: string]: Json }
  /** The digest of each host's facts, used to tell which host has changed. */
  readonly perHost: { readonly [host: HostName]: Digest }
  /** The plan's errors and warnings. `inherited` is set if the previously applied playbook had the same problem. */
  readonly findings: readonly {
    readonly finding: StoredFinding
    readonly place?: string
    readonly inherited?: true
  }[]
  /** The position of each host in the playbook, as `file:line:column`. */
  readonly places: { readonly [host: HostName]: string }
  /**
   * The data needed to display the plan's changes. Secrets are masked, and so are file lines that exist only on a host.
   * There are three kinds of entry:
   * - Key `host:path`: the current content of that file, or null if the file is missing.
   * - A step id as key: the diff of the file that the step edits.
   * - A key from `getRemarkKey`: a note about a step.
   */
  readonly present: { readonly [file: string]: string | null }
  /** The SSH host key of each host, as 'ssh-ed25519 SHA256:…'. A different key at apply time means a different host. */
  readonly hostKeys?: { readonly [host: HostName]: string }
  /** Step durations from earlier runs, used only for the time estimate. */
  readonly paces?: Paces
  /** The time at which the facts were read, as RFC 3339 in UTC. */
  readonly seen?: { readonly at: string }
  /** For an offline plan: the playbook that is assumed to be applied already. Without it, the hosts count as empty. */
  readonly after?: string
  /** For an offline plan: describes how the playbook differs from the already applied playbook (`after`). */
  readonly edit?: string
  readonly rehearsed?: RehearsalResult
  /** A summary of the cluster, for display. Absent in plans that were saved by older versions. */
  readonly overview?: ClusterOverview
}

export class InvalidSavedPlanError extends Error {
  override readonly name = 'NotSaved'
}

/**
 * Builds a plan file. `facts` must be exactly the host state from which the plan was made.
 * Otherwise the file's digest will not match when it is verified later.
 */
export function createSavedPlan(
  parts: Omit<SavedPlan, 'format' | 'digest' | 'facts' | 'perHost'> & { readonly facts: Facts },
): SavedPlan {
  return {
    ...parts,
    format: 'runbook.saved-plan/1',
    digest: planDigest(parts.plan),
    facts: Object.fromEntries(parts.facts),
    perHost: digestFactsPerHost(parts.facts),
  }
}

export function serializeSavedPlan(saved: SavedPlan): string {
  return `${canonicalJson(saved)}\n`
}

export function readSavedPlan(text: string): SavedPlan {
  let parsed: unknown
  try {
    parsed = JSON.parse(text)
  } catch (error) {
    throw new InvalidSavedPlanError(`it is not JSON: ${(error as Error).message}`)
  }
  if (!isSavedPlan(parsed))
    throw new InvalidSavedPlanError('it is not a saved plan (format runbook.saved-plan/1)')
  const isComplete =
    typeof parsed.plan === 'object' &&
    (parsed.plan.format as string) === 'runbook.plan/1' &&
    Array.isArray(parsed.plan.steps) &&
    typeof parsed.facts === 'object'
  if (!isComplete) throw new InvalidSavedPlanError('parts of it are missing')
  if (digest(parsed.plan) !== parsed.digest)
    throw new InvalidSavedPlanError('its steps were modified after it was saved: the checksum does not match')
  if (digest(parsed.facts) !== parsed.plan.from.facts)
    throw new InvalidSavedPlanError(
      'its record of the hosts was modified after it was saved: the checksum does not match',
    )
  const hostDigests = digestFactsPerHost(new Map(Object.entries(parsed.facts)))
  if (canonicalJson(hostDigests) !== canonicalJson(parsed.perHost))
    throw new InvalidSavedPlanError('its checksums of the hosts were modified after it was saved')
  return parsed
}

/** True if a document declares the saved-plan format. Nothing else is validated. */
export function isSavedPlan(document: unknown): document is SavedPlan {
  return (document as { readonly format?: unknown } | null | undefined)?.format === 'runbook.saved-plan/1'
}

export function digestFactsPerHost(facts: Facts): { readonly [host: HostName]: Digest } {
  const factsByHost = Map.groupBy(facts, ([key]) => parseFactKey(key).host)
  return Object.fromEntries(
    [...factsByHost]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([host, hostFacts]) => [host, digest(Object.fromEntries(hostFacts))]),
  )
}
