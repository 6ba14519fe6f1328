import { createFinding, type Finding } from '../../../findings/finding.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { formerStacksQuery } from '../../../products/stacks/liveStack.ts'
import { checkPlacement } from './placement.ts'
import { pickStackManager, surveyStacks } from './survey.ts'

export function listStackFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const manager = pickStackManager(topology, facts)
  const former = lookUpAnswer(formerStacksQuery(topology, manager), facts) ?? []
  const reportLeftover = (path: Finding['path'], message: string): readonly Finding[] =>
    topology.prune ? [] : [createFinding('RB1311', path, message, '`runbook apply FILE --prune` removes it')]
  return [
    ...former.flatMap(name => reportLeftover(['stacks'], `stack ${name} has left the playbook, and stays`)),
    ...checkPlacement(topology, facts, manager),
    ...surveyStacks(topology, facts).flatMap(({ spec, live, images, services }) => {
      const path = ['stacks', spec.name]
      return [
        ...(live?.extra ?? []).flatMap(name =>
          reportLeftover(path, `service ${name} of stack ${spec.name} is in no Compose file, and stays`),
        ),
        ...Object.entries(images?.problems ?? {}).map(([image, why]) => {
          const help = "check the name, the registry, and the stack's 'logins'"
          return createFinding('RB1312', path, `${image} cannot be looked up: ${why}`, help)
        }),
        ...services.flatMap(({ name, difference }) => {
          const help = `rename the service, or remove it first: docker service rm ${spec.name}_${name}`
          return difference?.refusal
            ? createFinding('RB1313', path, `service ${name}: ${difference.refusal}`, help)
            : []
        }),
      ]
    }),
  ]
}
