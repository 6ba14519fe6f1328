/** Lists the commands of a playbook's `facts:` section in the plan. Reviewers would miss them otherwise, as they belong to no step. */
import { type Finding, createFinding } from '../../findings/finding.ts'
import { visitNestedObjects } from '../../plan/collections.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { listAnsweringHosts, parseFactKey } from '../../plan/factChanges.ts'
import type { StepDescriber } from '../../plan/kind.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { showCommand } from '../../plan/show.ts'
import type { FactRef, Json, Plan } from '../../plan/step.ts'
import { readsRegisteredOutput } from '../../plan/wrapped.ts'
import type { Topology } from '../../playbook/topology.ts'
import { LATER_FACT } from './data.ts'
import {
  isPlanTimeQuery,
  listFactQueries,
  playbookFact,
  secretPlaybookFact,
  locateFact,
  getKeptAnswer,
} from './playbookFacts.ts'
import { isItemQuery } from '../../plan/itemValues.ts'

export function listFactCommands(plan: Plan, facts: Facts): ReturnType<StepDescriber['factCommands']> {
  const queries = [...listFactQueriesRunWhilePlanning(facts), ...listFactQueriesDeferredToApply(plan)]
  return queries
    .map(({ host, args }) => ({ host, command: playbookFact.probe(args) }))
    .filter(({ command }) => !readsRegisteredOutput(command.argv))
}

function listFactQueriesRunWhilePlanning(answers: Facts): readonly FactRef[] {
  const fact = playbookFact.name
  const keys = [...answers.keys()].filter(key => key.startsWith(`${fact}@`))
  return keys.sort().map(key => {
    const { host, question: factNameAndArgs } = parseFactKey(key)
    return { fact, host, args: JSON.parse(factNameAndArgs.slice(fact.length)) as Json }
  })
}

function listFactQueriesDeferredToApply({ steps }: Plan): readonly FactRef[] {
  const factsReadOnlyDuringApply: readonly unknown[] = [LATER_FACT, secretPlaybookFact.name]
  const queries: FactRef[] = []
  visitNestedObjects(steps.filter(comesFromPlaybook), object => {
    const isQuery = 'fact' in object && 'host' in object
    if (isQuery && factsReadOnlyDuringApply.includes(object.fact) && !isItemQuery(object as FactRef))
      queries.push(object as FactRef)
  })
  return queries
}

/** Reports each command under the playbook's `facts:` that gave no result, although its host was reachable. */
export function reportFactCommandsWithoutResult(topology: Topology, facts: Facts): readonly Finding[] {
  if (topology.facts === undefined) return []
  const answeringHosts = listAnsweringHosts(facts)
  const stepHosts = new Set(topology.steps?.flatMap(({ hosts }) => hosts))
  return [...listFactQueries(topology)].flatMap(([name, queryByHost]) => {
    const unanswered = new Map<string, FactRef>()
    for (const [stepHost, query] of queryByHost) {
      if (!isPlanTimeQuery(query) || !stepHosts.has(stepHost) || getKeptAnswer(query, topology)) continue
      if (answeringHosts.has(query.host) && !facts.has(factKey(query))) unanswered.set(query.host, query)
    }
    return [...unanswered.values()].map(({ host, args }) => {
      const message = `the command of 'facts.${name}' gave no answer on ${host}: ${showCommand(playbookFact.probe(args))}`
      return createFinding(
        'RB0964',
        locateFact(name, topology.facts?.[name]),
        message,
        'it must finish within 30 seconds',
        host,
      )
    })
  })
}
