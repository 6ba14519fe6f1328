import type { Facts } from '../plan/fact.ts'
import { isIpAddress } from '../plan/ip.ts'
import type { Machine } from '../plan/machine.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { readBalancerServerStates } from '../products/balancer/facts.ts'
import { listBalancersThatOnlyNeedStart } from '../products/balancer/managed.ts'
import { listPools } from '../products/balancer/pools.ts'
import { balancerStatus } from '../products/balancer/status.ts'
import { isUcpBalancerUnreachable } from '../products/balancer/ucpRoute.ts'
import { isRegistryRolloutUnfinished } from '../products/registry/rollout.ts'
import { listMachines } from './machines.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { withoutLostHosts } from './remainingTopology.ts'
import type { Group, MemberCondition, MemberState } from './nextMove.ts'
import type { ReplacedMachine } from './successors.ts'
import { checkFails } from '../plan/check.ts'
import { buildInServiceChecks } from '../products/balancer/drain.ts'
import { isBalancerRunning } from '../products/balancer/front.ts'
import type { Pool } from '../products/balancer/pool.ts'
import { balancerPrograms } from '../products/balancer/programs.ts'

/**
 * True if a server is missing from a load balancer, or is drained there.
 * This is ignored during a rolling restart of the registry, which drains servers on purpose.
 */
function hasMissingOrDrainedBackends(
  topology: Topology,
  facts: Facts,
  newcomers: readonly HostName[],
): boolean {
  const spec = topology.loadBalancer
  if (isRegistryRolloutUnfinished(topology, facts)) return false
  if (spec?.kind === 'external')
    return balancerStatus(withoutLostHosts(topology, newcomers), facts).some(row => row.state === 'degraded')
  const isConfiguredAndUndrained = (serverState: string | undefined): boolean =>
    serverState === 'up' || serverState === 'down'
  const balancers = readBalancerServerStates(spec, facts).filter(balancer => !!balancer)
  return listPools(topology).some(({ name, servers }) =>
    servers.some(
      ({ host }) =>
        !newcomers.includes(host) &&
        balancers.some(balancer => !isConfiguredAndUndrained(balancer.servers[name]?.[host])),
    ),
  )
}

/** Returns the stopped balancers that keep DTR's replicas from reaching UCP. */
export function findBalancersToStart(topology: Topology, facts: Facts): readonly HostName[] {
  return isUcpBalancerUnreachable(topology, facts) ? listBalancersThatOnlyNeedStart(topology, facts) : []
}

/** Lists the hosts whose only role is load balancer, and which therefore hold no data. Includes replaced load balancers. */
export function listHostsThatOnlyBalance(
  topology: Topology,
  successions: readonly { readonly machine: ReplacedMachine; readonly label: string }[] = [],
): readonly string[] {
  const { loadBalancer: _, ...otherRoles } = topology.roles
  const hostsWithOtherRole = new Set(Object.values(otherRoles).flat())
  // `Machine.roles` omits the roles that the user defines in the playbook, so those roles need a separate check.
  const onlyBalances = ({ name, roles }: Machine): boolean =>
    roles.join() === 'loadBalancer' && !hostsWithOtherRole.has(name)
  const current = listMachines(topology).filter(onlyBalances)
  const replaced = successions.filter(({ machine }) => [machine, ...machine.successors].every(onlyBalances))
  return [...current.map(({ name }) => name), ...replaced.map(({ label }) => label)]
}

export function listBalancerDnsNames({ loadBalancer: spec }: Topology): readonly string[] {
  if (!spec || spec.kind === 'external' || spec.address) return []
  const names = [spec.ucp, spec.dtr, spec.registry].flatMap(frontend => frontend?.name ?? [])
  return [...new Set(names)].filter(name => !isIpAddress(name))
}

/**
 * Returns the state of each load balancer. An unhealthy backend does not make a load balancer faulty, but a missing backend does.
 */
export function readBalancers(
  { topology, facts, lost }: RecoveryContext,
  newcomers: readonly HostName[] = [],
): Group {
  const spec = topology.loadBalancer
  const hosts = spec?.kind === 'external' ? [spec.host] : (spec?.hosts ?? [])
  const remaining = withoutLostHosts(topology, lost)
  const rows = balancerStatus(remaining, facts)
  const lacksServer = hasMissingOrDrainedBackends(remaining, facts, newcomers)
  const readState = (host: HostName): MemberState => {
    const states = rows.filter(row => row.host === host).map(({ state }) => state)
    if (lost.includes(host)) return 'silent'
    if (states.includes('absent')) return 'empty'
    if (lacksServer) return 'faulty'
    return states.includes('unknown') ? 'unknown' : 'up'
  }
  const describe = (host: HostName): MemberCondition => {
    if (!spec || spec.kind === 'external') return {}
    const isDown = isBalancerRunning(spec, host, facts) === false
    const keepalived = {
      fact: 'os.service',
      host,
      args: { name: 'keepalived' },
      is: { active: true },
    } as const
    return {
      reason: isDown ? `${balancerPrograms[spec.kind].label} is not running` : undefined,
      isOutOfService: spec.address !== undefined && checkFails(keepalived, facts),
    }
  }
  return {
    members: hosts.map(host => ({
      host,
      isWanted: true,
      isListed: true,
      state: readState(host),
      ...describe(host),
    })),
    quorum: 'none',
  }
}

/** True if a load balancer is known not to route the product's clients to this host. */
export function isSkippedByBalancer(
  topology: Topology,
  facts: Facts,
  host: HostName,
  product: Pool['product'],
): boolean {
  return buildInServiceChecks(topology, facts, host, [product]).some(check => checkFails(check, facts))
}
