/** Lists the commands of a playbook's `facts:` section in the plan. Reviewers would miss them otherwise, as they belong to no step. */
import { type Finding, createFinding } from '../../findings/finding.ts'
import { visitNestedObjects } from '../../plan/collections.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { listAnsweringHosts, parseFactKey } from '../../plan/factChanges.ts'
import type { StepDescriber } from '../../plan/kind.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { showCommand } from '../../plan/show.ts'
import type { FactRef, Json, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { LATER_FACT } from './data.ts'
import { isPlanTimeQuery, listFactQueries, playbookFact, secretPlaybookFact } from './playbookFacts.ts'

/** Lists the commands under the playbook's `facts:`: first those run during planning, then those that run during apply. */
export function listFactCommands(plan: Plan, facts: Facts): ReturnType<StepDescriber['factCommands']> {
  const queries: Omit<FactRef, 'fact'>[] = [...facts.keys()]
    .filter(key => key.startsWith(`${playbookFact.name}@`))
    .sort()
    .map(key => {
      const { host, question } = parseFactKey(key)
      return { host, args: JSON.parse(question.slice(playbookFact.name.length)) as Json }
    })
  const playbookSteps = plan.steps.filter(comesFromPlaybook)
  visitNestedObjects(playbookSteps, object => {
    const isQuery =
      'fact' in object && (object.fact === LATER_FACT || object.fact === secretPlaybookFact.name)
    if (isQuery && 'host' in object) queries.push(object as FactRef)
  })
  return queries.map(({ host, args }) => ({ host, command: playbookFact.probe(args) }))
}

/** Reports each command under the playbook's `facts:` that gave no result, although its host was reachable. */
export function reportFactCommandsWithoutResult(topology: Topology, facts: Facts): readonly Finding[] {
  if (topology.facts === undefined) return []
  const answeringHosts = listAnsweringHosts(facts)
  const stepHosts = new Set(topology.steps?.flatMap(({ hosts }) => hosts))
  return [...listFactQueries(topology)].flatMap(([name, queryByHost]) => {
    const unanswered = new Map<string, FactRef>()
    for (const [stepHost, query] of queryByHost) {
      if (!isPlanTimeQuery(query) || !stepHosts.has(stepHost)) continue
      if (answeringHosts.has(query.host) && !facts.has(factKey(query))) unanswered.set(query.host, query)
    }
    return [...unanswered.values()].map(({ host, args }) => {
      const message = `the command of 'facts.${name}' gave no answer on ${host}: ${showCommand(playbookFact.probe(args))}`
      return createFinding('RB0964', ['facts', name], message, 'it must finish within 30 seconds', host)
    })
  })
}
