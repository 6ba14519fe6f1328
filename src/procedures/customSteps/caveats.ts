/** Predicts problems that the playbook's steps will cause on their hosts, such as a firewall rule that blocks a needed port. */
import { createFinding, type Finding } from '../../findings/finding.ts'
import { factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Step } from '../../plan/step.ts'
import type { ActionSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listActions, listStepEntries } from '../../steps/entries.ts'
import { STEP_KINDS } from '../../steps/kinds/kindTable.ts'
import type { StepKind } from '../../steps/kinds/stepKind.ts'
import { expandSteps } from './expand.ts'
import {
  checkPublishedPorts,
  forecastFirewall,
  checkFirewalldZone,
  listFirewallQueries,
} from './firewalls.ts'
import { listPendingSteps } from './pendingSteps.ts'

export function listQueriesForStepWarnings(topology: Topology): readonly FactRef[] {
  const kindSpecific = listStepEntries(topology.steps ?? []).flatMap(({ spec }) =>
    listActions(spec).flatMap(({ kind }) => {
      const { warningFact } = STEP_KINDS[kind]
      return warningFact ? spec.hosts.map(host => factQuery(warningFact, host)) : []
    }),
  )
  return [...kindSpecific, ...listFirewallQueries(topology)]
}

/** Returns the predicted problems as warnings and errors. @param steps all steps of the plan, including the built-in steps */
export function reportCaveats(topology: Topology, facts: Facts, steps: readonly Step[]): readonly Finding[] {
  let pendingByHost: ReadonlyMap<HostName, readonly Step[]> | undefined
  const listPendingOn = (host: HostName): readonly Step[] =>
    (pendingByHost ??= Map.groupBy(listPendingSteps(steps, topology, facts), step => step.host)).get(host) ??
    []
  return expandSteps(topology, facts).selectedEntries.flatMap(({ path, steps: own, actions }) =>
    own.flatMap(step => {
      const action = actions?.get(step.id)
      if (action === undefined) return []
      const kind: StepKind<ActionSpec> = STEP_KINDS[action.kind]
      const context = { step, facts, listPendingSteps: () => listPendingOn(step.host) }
      return [
        ...(kind.forecast?.(action, context) ?? []),
        ...checkFirewalldZone(topology, context),
        ...checkPublishedPorts(topology, context),
        ...forecastFirewall(topology, context),
      ].map(({ code, message, help, isMinor }): Finding => ({
        ...createFinding(code, path, message, help, step.host),
        ...(isMinor && { severity: 'note' }),
      }))
    }),
  )
}
