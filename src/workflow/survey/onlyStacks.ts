// The terms of `--only` that name stacks: `shop`, its service `shop_web`, or its kept release `shop@7`.
import { Quit } from '../../adapters/terminal/exit.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { groupByKey } from '../../plan/collections.ts'
import type { HostName } from '../../plan/step.ts'
import type { StackSelection } from '../../playbook/stacks.ts'
import type { SelectedScope, Topology } from '../../playbook/topology.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'

/** Maps the names of all stacks and services to what they select. */
export function listStackTerms(topology: Topology): ReadonlyMap<string, StackSelection> {
  const stacks = topology.stacks ?? []
  return new Map<string, StackSelection>([
    ...stacks.flatMap(stack =>
      readDeclaredStack(topology, stack).services.map(
        ({ name, spec }) => [spec.Name, { name: stack.name, services: [name] }] as const,
      ),
    ),
    ...stacks.map(({ name }) => [name, { name }] as const),
  ])
}

/** `stack:` may stand before a name that a host, role or step has too. */
export function resolveStackTerm(word: string, topology: Topology): StackSelection | undefined {
  const [, name = '', release] = /^(?:stack:)?(.*?)(?:@([1-9]\d*|previous))?$/.exec(word) ?? []
  const selection = listStackTerms(topology).get(name)
  if (selection === undefined || release === undefined) return selection
  if (selection.services)
    throw new Quit('usage', `${word}: only a whole stack returns to a release`, `name ${selection.name}`)
  return { ...selection, release: release === 'previous' ? release : Number(release) }
}

/** Selects stacks, and the managers that can deploy them. @param allowed the hosts that the other terms leave */
export function selectStacks(
  terms: readonly StackSelection[],
  allowed: readonly HostName[],
  topology: Topology,
): Pick<SelectedScope, 'hosts' | 'stacks' | 'products'> {
  const managers = getClusterSpec(topology)?.managers ?? []
  const hosts = allowed.filter(host => managers.includes(host))
  if (hosts.length === 0)
    throw new Quit(
      'usage',
      'a stack is deployed on a manager, and none is selected',
      `the managers are ${managers.join(', ')}`,
    )
  const stacks = [...groupByKey(terms, ({ name }) => name)].map(([name, own]): StackSelection => {
    if (own.length > 1 && own.some(({ release }) => release))
      throw new Quit(
        'usage',
        `--only names a release of stack ${name}, and more of it`,
        'leave one of them out',
      )
    const whole = own.find(({ services }) => !services)
    if (!whole && topology.prune)
      throw new Quit('usage', '--prune needs a whole stack', `write --only ${name}, or leave --prune out`)
    return whole ?? { name, services: [...new Set(own.flatMap(({ services = [] }) => services))].sort() }
  })
  return { hosts, stacks, products: ['stacks', 'volumes'] }
}
