import type { StatusRow } from '../../compile/product.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { describeProgress } from '../../products/stacks/tasks.ts'
import { surveyStacks } from '../apply/stacks/survey.ts'

/** Returns a row for each service. One whose tasks run is healthy, even if it differs from the playbook. */
export function buildStackStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  return surveyStacks(topology, facts).flatMap(({ spec, live, services }) =>
    services.map(({ name, difference, progress }): StatusRow => {
      const item = `service ${spec.name}_${name}`
      if (live !== undefined && difference === undefined)
        return { item, state: 'absent', detail: 'not deployed' }
      if (!difference || !progress) return { item, state: 'unknown', detail: 'could not tell' }
      const changes = difference.changes.map(change => change.name).join(', ')
      const detail = describeProgress(progress) + (changes && `; differs in ${changes}`)
      return { item, state: progress.ready ? 'ok' : 'degraded', detail }
    }),
  )
}
