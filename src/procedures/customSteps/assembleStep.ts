import type { Step } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { StepEntry } from '../../steps/entries.ts'
import { determineStepRisk } from '../../steps/kinds/risk.ts'
import type { HostContext, StepDraft } from '../../steps/kinds/stepKind.ts'
import { undoableFact } from '../../steps/kinds/undoRecord.ts'
import { splitIntoBatches } from './batches.ts'

/** Builds a complete plan step from the action-specific part (`draft`), by adding common fields such as id, title and risk. */
export function assembleStep(
  entry: StepEntry,
  name: string,
  action: ActionSpec,
  { host, slug }: Pick<HostContext, 'host' | 'slug'>,
  draft: StepDraft,
  topology: Topology,
): Step {
  const { spec } = entry
  // runbook can generate a rollback for some steps. Drop that rollback if the user wrote `risk: irreversible`.
  const isDeclaredFinal = spec.risk === 'irreversible' && draft.undo?.goal[0]?.fact === undoableFact.name
  const hasSeveralHosts = countHosts(topology) > 1
  return {
    id: `step.${action.kind}@${host}:${slug}`,
    kind: `step.${action.kind}`,
    title: `${name}${hasSeveralHosts ? ` on ${host}` : ''}`,
    ...(draft.notes && { notes: draft.notes }),
    section: buildSectionTitle(entry),
    host,
    needs: [],
    requires: draft.requires ?? [],
    during: [],
    goal: draft.goal,
    run: draft.run,
    withinSeconds: draft.withinSeconds,
    takes: draft.takes,
    ...determineStepRisk(entry, action, draft),
    inDoubt: draft.inDoubt ?? 'repeat',
    ...(spec.retries !== undefined && { retries: spec.retries }),
    ...(spec.retryDelaySeconds !== undefined && { retryDelaySeconds: spec.retryDelaySeconds }),
    ...(draft.undo !== undefined && !isDeclaredFinal && { undo: draft.undo }),
    ...(draft.touches !== undefined && { touches: draft.touches }),
    ...(draft.opaque && { opaque: true }),
  }
}

const hostCountCache = new WeakMap<Topology['hosts'], number>()

function countHosts({ hosts }: Topology): number {
  return hostCountCache.getOrInsertComputed(hosts, () => Object.keys(hosts).length)
}

function buildSectionTitle({ spec: { before, after }, groups: [group] }: StepEntry): string {
  return [
    group === undefined ? 'Custom steps' : buildGroupHeading(group),
    ...(after === undefined ? [] : [`after ${after}`]),
    ...(before === undefined ? [] : [`before ${before}`]),
  ].join(' ')
}

/** Returns a heading such as 'New release: 3 hosts, 1 at a time'. */
function buildGroupHeading(group: StepSpec): string {
  const { name, hosts, atOnce, last } = group
  const [batch = []] = splitIntoBatches(group)
  return atOnce === undefined || batch.length === hosts.length
    ? name
    : `${name}: ${hosts.length} hosts, ${batch.length} at a time${last === undefined ? '' : `, last where ${last}`}`
}
