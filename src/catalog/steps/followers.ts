import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Follower } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askNotes } from './forgotten.ts'
import { makeSteps } from './make.ts'
import { owedName } from './onChange.ts'

/** Lists the `onChange` steps that `--only` leaves out, each with the run since which it has been pending, if any. */
export function followers(topology: Topology, facts: Facts): readonly Follower[] {
  const notes = new Map(
    askNotes(topology).flatMap(question => Object.entries(answerTo(question, facts) ?? {})),
  )
  return makeSteps(topology, facts).others.flatMap(entry =>
    entry.spec.onChange === undefined
      ? []
      : entry.steps.map(({ host }) => {
          const owed = owedName(entry, entry.slug, host, topology.name)
          const since = notes.get(owed.slice(topology.name.length + 1))
          return { owed, name: entry.name, host, ...(since !== undefined && { since }) }
        }),
  )
}
