import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Follower } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listNoteQueries } from './orphanedNotes.ts'
import { expandSteps } from '../expand.ts'
import { buildNoteName } from './onChange.ts'

/** Lists the `onChange` handlers that `--only` excludes, each with the run that triggered it if it is already pending. */
export function listUnselectedFollowers(topology: Topology, facts: Facts): readonly Follower[] {
  const runIdByMarker = new Map(
    listNoteQueries(topology).flatMap(query => Object.entries(lookUpAnswer(query, facts) ?? {})),
  )
  return expandSteps(topology, facts).others.flatMap(entry =>
    entry.spec.onChange === undefined
      ? []
      : entry.steps.map(({ host }) => {
          const markerName = buildNoteName(entry, entry.slug, host, topology.name)
          const triggeringRun = runIdByMarker.get(markerName.slice(topology.name.length + 1))
          return {
            owed: markerName,
            name: entry.name,
            host,
            ...(triggeringRun !== undefined && { since: triggeringRun }),
          }
        }),
  )
}
