import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Follower } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listNoteQueries } from './orphanedNotes.ts'
import { expandSteps } from '../expand.ts'
import { buildNoteName } from './onChange.ts'

/**
 * Lists the `onChange` steps that `--only` excludes.
 * A step that is already pending includes the id of the run that triggered it.
 */
export function listUnselectedFollowers(topology: Topology, facts: Facts): readonly Follower[] {
  const notes = new Map(
    listNoteQueries(topology).flatMap(question => Object.entries(lookUpAnswer(question, facts) ?? {})),
  )
  return expandSteps(topology, facts).others.flatMap(entry =>
    entry.spec.onChange === undefined
      ? []
      : entry.steps.map(({ host }) => {
          const owed = buildNoteName(entry, entry.slug, host, topology.name)
          const since = notes.get(owed.slice(topology.name.length + 1))
          return { owed, name: entry.name, host, ...(since !== undefined && { since }) }
        }),
  )
}
