// Handles the values of `--only` that refer to stacks: a stack (`shop`), one of its services (`shop_web`), or an earlier release
// of the stack (`shop@7`).
import { CommandError } from '../../adapters/terminal/exit.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { HostName } from '../../plan/step.ts'
import type { StackSelection } from '../../playbook/stacks.ts'
import type { SelectedScope, Topology } from '../../playbook/topology.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'

export function mapStackAndServiceNamesToSelections(topology: Topology): ReadonlyMap<string, StackSelection> {
  const stacks = topology.stacks ?? []
  const singleServices = stacks.flatMap(stack =>
    readDeclaredStack(topology, stack).services.map(
      ({ name, spec: { Name: fullName } }) => [fullName, { name: stack.name, services: [name] }] as const,
    ),
  )
  const wholeStacks = stacks.map(({ name }) => [name, { name }] as const)
  return new Map<string, StackSelection>([...singleServices, ...wholeStacks])
}

/**
 * Resolves a value of `--only` such as `shop@7`. If a host, role or step has the same name as the stack, the user can write
 * `stack:shop`.
 */
export function resolveStackTerm(term: string, topology: Topology): StackSelection | undefined {
  const [, name = '', release] = /^(?:stack:)?(.*?)(?:@([1-9]\d*|previous))?$/.exec(term) ?? []
  const selection = mapStackAndServiceNamesToSelections(topology).get(name)
  if (selection === undefined || release === undefined) return selection
  if (selection.services)
    throw new CommandError(
      'usage',
      `${term}: only a whole stack can be rolled back to a release`,
      `name ${selection.name}`,
    )
  return { ...selection, release: release === 'previous' ? release : Number(release) }
}

/**
 * Returns the stacks that `--only` selects, and the managers that can deploy them.
 * @param allowedHosts the hosts that the rest of `--only` and `--limit` allow
 */
export function selectStacks(
  terms: readonly StackSelection[],
  allowedHosts: readonly HostName[],
  topology: Topology,
): Pick<SelectedScope, 'hosts' | 'stacks' | 'products'> {
  const managers = getClusterSpec(topology)?.managers ?? []
  const hosts = allowedHosts.filter(host => managers.includes(host))
  if (hosts.length === 0)
    throw new CommandError(
      'usage',
      'stacks are deployed from a manager, but no manager is selected',
      `the managers are ${managers.join(', ')}`,
    )
  const stacks = [...Map.groupBy(terms, ({ name }) => name)].map(([name, termsOfStack]): StackSelection => {
    if (termsOfStack.length > 1 && termsOfStack.some(({ release }) => release))
      throw new CommandError(
        'usage',
        `--only names stack ${name} more than once, including with a release`,
        'leave one of them out',
      )
    const wholeStack = termsOfStack.find(({ services }) => !services)
    if (!wholeStack && topology.prune)
      throw new CommandError(
        'usage',
        '--prune needs a whole stack',
        `write --only ${name}, or leave --prune out`,
      )
    const serviceNames = new Set(termsOfStack.flatMap(({ services = [] }) => services))
    return wholeStack ?? { name, services: [...serviceNames].sort() }
  })
  return { hosts, stacks, products: ['stacks', 'volumes', 'stack clients'] }
}
