// Checks for a stack's external networks, secrets and configs, which must already exist in the swarm.
import { scriptCommand } from '../../os/scriptCall.ts'
import { isProgramMissing } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { readDeclaredStack } from './declared.ts'
import { externalScript } from './scripts.ts'

type ExternalArgs = { readonly objects: readonly string[] }

export const absentFact: Fact<readonly string[]> = {
  name: 'stack.absent',
  about:
    'Lists the entries of args {objects} that do not exist in the swarm, each as `network NAME`, `secret NAME` or `config NAME`. Read on a manager; null without Docker.',
  scope: 'cluster',
  probe: args => scriptCommand(externalScript, 'runbook-stack-external', (args as ExternalArgs).objects),
  parse(exit, args) {
    if (isProgramMissing(exit, 'docker')) return null
    const statuses = exit.stdout.trim().split('\n')
    const { objects } = args as ExternalArgs
    const isWhole = objects.every((_, i) => statuses[i] === '200' || statuses[i] === '404')
    return exit.code === 0 && isWhole ? objects.filter((_, i) => statuses[i] === '404') : undefined
  },
}

/**
 * Returns the query that finds out which external networks, secrets and configs are missing from the swarm.
 * Returns undefined if no stack refers to any.
 */
export function absentQuery(topology: Topology, manager: HostName) {
  const all = (topology.stacks ?? []).flatMap(spec => readDeclaredStack(topology, spec).external)
  return all.length === 0 ? undefined : factQuery(absentFact, manager, { objects: [...new Set(all)].sort() })
}
