import { lookUpAnswer, factQuery, type Facts, type Question } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { clearNotesOp, noNotePendingCheck } from '../../plan/owed.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStepEntries } from '../entries.ts'
import { expandSteps } from '../expand.ts'
import { type PendingNotes, notesFact, leftoverNotesFact } from './noteFacts.ts'
import { stepFinding } from '../pages.ts'

/**
 * Returns the queries for pending `onChange` marker files.
 * If the playbook has no `onChange`, the answers stay out of the plan's digest.
 */
export function listNoteQueries({ name, steps = [] }: Topology): readonly Question<PendingNotes>[] {
  const usesOnChange = listStepEntries(steps).some(({ spec }) => spec.onChange !== undefined)
  const hosts = new Set(steps.flatMap(({ hosts }) => hosts))
  return [...hosts]
    .sort()
    .map(host => factQuery(usesOnChange ? notesFact : leftoverNotesFact, host, { playbook: name }))
}

/** Finds `onChange` marker files on the hosts whose step is no longer in the playbook. */
function findOrphanedNotes(
  topology: Topology,
  facts: Facts,
): readonly { readonly host: HostName; readonly step: string; readonly run: string }[] {
  const questions = listNoteQueries(topology)
  if (questions.length === 0) return []
  const expectedNotes = new Set(
    expandSteps(topology, facts).made.flatMap(({ slug, spec: { hosts, onChange, drain } }) =>
      onChange === undefined && drain === undefined
        ? []
        : hosts.flatMap(host => ['', '+boot'].map(end => `${slug}@${host}${end}`)),
    ),
  )
  return questions.flatMap(question =>
    Object.entries(lookUpAnswer(question, facts) ?? {})
      .filter(([step]) => !expectedNotes.has(step))
      .map(([step, run]) => ({ host: question.host, step, run })),
  )
}

export function reportOrphanedNotes(topology: Topology, facts: Facts): readonly Finding[] {
  return findOrphanedNotes(topology, facts).map(({ host, step, run }) => {
    const message = `'${step.replace('@', "' on ")} is owed since run ${run}, and no step of that name follows a change any more`
    return { ...stepFinding('RB0918', ['steps'], message, 'restart the affected service yourself'), host }
  })
}

export function buildNoteCleanupSteps(topology: Topology, facts: Facts): readonly Step[] {
  return findOrphanedNotes(topology, facts).map(({ host, step }): Step => {
    const owed = `${topology.name}/${step}`
    return {
      id: `steps.forget@${host}:${step.replace('@', '-')}`,
      kind: 'steps.forget',
      title: `Forget that '${step}' was owed`,
      section: 'Own steps',
      host,
      needs: [],
      requires: [],
      during: [],
      goal: [noNotePendingCheck(host, owed)],
      run: [clearNotesOp(host, owed)],
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 1 },
      risk: 'none',
      inDoubt: 'repeat',
    }
  })
}
