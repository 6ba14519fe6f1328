import type { StepPlanner } from '../../compile/product.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { checkHolds } from '../../plan/check.ts'
import { filterStepsByKind } from '../../plan/dependencies.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import {
  listServersInBalancers,
  listFormerServersCarryingAllTraffic,
  readBalancerServerStates,
} from '../../products/balancer/facts.ts'
import type { Pool } from '../../products/balancer/pool.ts'
import { listPools, MIGRATED_POOL } from '../../products/balancer/pools.ts'
import {
  getUcpBalancerAddress,
  isUcpBalancerUnreachable,
  listRouteOpenChecks,
} from '../../products/balancer/ucpRoute.ts'
import {
  findDangerToLoginAddress,
  listManagerCas,
  listManagerCaQueries,
  listManagersUnsafeToAddToBalancer,
  loginAddressQuery,
  readUcpAddressUsedForDtrLogins,
} from '../../products/dtr/loginAddress.ts'
import { asDtrTopology, buildPingHealthyCheck } from '../../products/dtr/queries.ts'
import { getUrlScheme, registryMemberQuery } from '../../products/registry/facts.ts'
import { listOldMembersToCompareStorageWith } from '../../products/registry/newMembers.ts'
import { endpointQuery, runningQuery } from '../../products/registry/running.ts'
import { buildUcpHealthyCheck } from '../../products/ucp/cluster.ts'
import { planBalancers } from '../apply/balancer/converge.ts'
import { reuseConvergeSteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'
import { readBalancers } from '../../diagnosis/balancer.ts'
import { nextMove, listWanted } from '../../diagnosis/nextMove.ts'

const KINDS = [
  'loadBalancer.install',
  'loadBalancer.configure',
  'loadBalancer.address',
  'loadBalancer.add',
] as const

export const balancerLoss: Recipe = defineRecoveryRecipe({
  name: 'lb-loss',
  isPartOfConverge: true,
  title: 'The load balancer is lost',
  when: 'A load balancer in the playbook is not running, has a different configuration, or has a back end disabled.',
  outline: [
    'if another load balancer host is running: clients reach it by its address or by DNS; name the lost host with `--without`',
    'if the host is reachable: install missing packages, validate and load the configuration from the playbook, and enable every back end',
    "if the load balancer is external: run the playbook's add command for each missing back end",
    'if the host is permanently lost: set up a new machine with the same name and run this again',
  ],
  source: 'docker/docs ee/dtr/admin/configure/use-a-load-balancer.md',
  applies: ({ topology, facts, lost }) => {
    if (!topology.loadBalancer)
      return refuseRecovery('lb-loss', 'the playbook has no load balancer', ['loadBalancer'])
    const cutOff =
      explainWhyClientsWouldBeCutOff(topology, facts) ??
      explainWhyPortWouldNotAnswer(topology, facts) ??
      explainWhyDtrPortWouldNotAnswer(topology, facts) ??
      explainWhyLoginsWouldFail(topology, facts)
    if (cutOff !== undefined) return refuseRecovery('lb-loss', cutOff, ['loadBalancer'])
    const balancers = readBalancers({ topology, facts, lost })
    if (nextMove(balancers) === 'join') return []
    const reason =
      listWanted(balancers, 'up').length > 0 && listWanted(balancers, 'unknown').length === 0
        ? 'every load balancer is running and excludes only back ends that fail their health checks'
        : 'no load balancer reports its state'
    return refuseRecovery('lb-loss', reason, ['loadBalancer'])
  },
  recoveryPerProduct: lostHosts =>
    reuseConvergeSteps({ os: [], loadBalancer: KINDS }, lostHosts).map(recovery => ({
      ...recovery,
      ...(recovery.productName === 'loadBalancer' && { planner: convergeOnlyBalancers(lostHosts) }),
      listQueries: (topology, facts = new Map()) => [
        ...(recovery.listQueries?.(topology) ?? []),
        ...listMemberQueries(topology),
        ...listDtrLoginRiskQueries(topology, facts),
      ],
    })),
})

/**
 * Plans the load balancers and nothing else. Since this plan starts no backends, it waits only for the backends that already
 * work. The backends that are down stay in the configuration, so that they get traffic once they return.
 */
function convergeOnlyBalancers(lostHosts: readonly HostName[]): StepPlanner {
  return context => {
    const { facts, topology: whole } = context
    const spec = whole.loadBalancer
    const leftOut = lostHosts.filter(host => spec?.kind === 'external' || spec?.hosts.includes(host))
    const topology = withoutLostHosts(whole, leftOut)
    const awaitedPools = listPools(topology).map(pool => {
      // While UCP's load balancer is unreachable, DTR's replicas may be down for that reason alone.
      // They may recover once the load balancer is back, so wait for them too.
      const mayRecover = pool.product === 'dtr' && isUcpBalancerUnreachable(topology, facts)
      const away = [...lostHosts, ...(mayRecover ? [] : listDownMembers(topology, facts, pool))]
      return { ...pool, servers: pool.servers.filter(({ host }) => !away.includes(host)) }
    })
    return filterStepsByKind(planBalancers({ ...context, topology }, awaitedPools), KINDS)
  }
}

function listMemberQueries(topology: Topology) {
  const checks = listPools(topology).flatMap(pool => listServingChecks(topology, pool))
  const servingQueries = checks.map(({ is: _expected, ...query }) => query)
  const registryHosts = topology.registry?.hosts ?? []
  return [...servingQueries, ...registryHosts.map(endpointQuery)]
}

function listServingChecks({ ucp, dtr, registry }: Topology, { product, name }: Pool): readonly Check[] {
  if (product === 'ucp' && ucp) return ucp.managers.map(host => buildUcpHealthyCheck(ucp, host))
  if (product === 'dtr' && dtr && name !== MIGRATED_POOL) return dtr.replicas.map(buildPingHealthyCheck)
  if (product !== 'registry' || !registry) return []
  return registry.hosts.map(host => ({ ...registryMemberQuery(registry, host), is: { serves: true } }))
}

/** Lists the load balancer's backends that are reachable but do not serve clients. */
function listDownMembers(topology: Topology, facts: Facts, pool: Pool): readonly HostName[] {
  return listServingChecks(topology, pool)
    .filter(check => lookUpAnswer(check, facts) !== undefined && !checkHolds(check, facts))
    .map(({ host }) => host)
}

/**
 * Returns a reason to refuse this recovery if it would leave clients without a working backend.
 * That can happen if the playbook lists new backends that have not been set up yet.
 */
function explainWhyClientsWouldBeCutOff(topology: Topology, facts: Facts): string | undefined {
  const hasServingMember = (pool: Pool): boolean =>
    listServingChecks(topology, pool).some(check => checkHolds(check, facts))
  const unservedPools = listPools(topology).filter(pool => !hasServingMember(pool))
  const servingButUnlisted = unservedPools.flatMap(pool =>
    listFormerServersCarryingAllTraffic(topology, facts, pool, listDownMembers(topology, facts, pool)),
  )
  const isRegistryUnserved = unservedPools.some(pool => pool.product === 'registry')
  if (isRegistryUnserved) servingButUnlisted.unshift(...listUnlistedRegistryHosts(topology, facts))
  if (servingButUnlisted.length === 0) return undefined
  const hosts = [...new Set(servingButUnlisted)].join(', ')
  return `no registry host in the playbook serves clients, so they would be cut off from ${hosts}`
}

function listUnlistedRegistryHosts(topology: Topology, facts: Facts): readonly HostName[] {
  const { registry } = topology
  if (!registry) return []
  const knownToBalancers = listOldMembersToCompareStorageWith(topology, registry, facts)
  return knownToBalancers.filter(host => !registry.hosts.includes(host))
}

function explainWhyPortWouldNotAnswer({ registry }: Topology, facts: Facts): string | undefined {
  if (!registry) return undefined
  const [port, scheme] = [registry.port, getUrlScheme(registry)]
  // Accept the result of either query. `runbook status` calls this function too, and runs just one of the two.
  const findEndpoint = (host: string) =>
    lookUpAnswer(runningQuery(registry, host), facts) ?? lookUpAnswer(endpointQuery(host), facts)
  const endpoints = registry.hosts.flatMap(host => findEndpoint(host) ?? [])
  if (endpoints.length === 0) return undefined
  if (endpoints.some(endpoint => endpoint.port === port && endpoint.scheme === scheme)) return undefined
  return `no registry host answers ${scheme} on port ${port}, to which the load balancers would send clients`
}

function explainWhyDtrPortWouldNotAnswer({ dtr, loadBalancer }: Topology, facts: Facts): string | undefined {
  const answersOnPlaybookPort = (replica: ReplicaSpec) => checkHolds(buildPingHealthyCheck(replica), facts)
  if (!dtr || dtr.replicas.some(answersOnPlaybookPort)) return undefined
  const balancers = readBalancerServerStates(loadBalancer, facts)
  const servesOnFormerPort = ({ host, httpsPort: playbookPort }: ReplicaSpec) =>
    balancers.some(balancer => {
      const isUp = balancer?.servers['dtr_https']?.[host] === 'up'
      const portInUse = balancer?.endpoints?.['dtr_https']?.[host]?.port
      return isUp && typeof portInUse === 'number' && portInUse !== playbookPort
    })
  const replica = dtr.replicas.find(servesOnFormerPort)
  if (!replica) return undefined
  return `no replica answers on its port in the playbook, and clients would be cut off from ${replica.host}`
}

/**
 * Queries which UCP address DTR uses for logins, but only if logins are at risk, since that needs the administrator's password.
 */
function listDtrLoginRiskQueries(topology: Topology, facts: Facts) {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const isUcpBehindBalancer = listServersInBalancers(topology, facts, 'ucp_https').length > 0
  if (!isUcpBehindBalancer) return []
  const haveManagersDifferentCas = listManagerCas(dtrTopology, facts).length > 1
  const mayLoginsFail = isUcpBalancerUnreachable(topology, facts) || haveManagersDifferentCas
  const withoutPassword = [...listRouteOpenChecks(topology), ...listManagerCaQueries(dtrTopology)]
  if (!mayLoginsFail) return withoutPassword
  const withAdminPassword = dtrTopology.dtr.replicas.map(replica => loginAddressQuery(dtrTopology, replica))
  return [...withoutPassword, ...withAdminPassword]
}

/**
 * Returns a reason to refuse this recovery if reconfiguring the load balancers would break DTR's logins.
 * Unlike `runbook apply`, this recovery does not first make DTR bypass the load balancers.
 */
function explainWhyLoginsWouldFail(topology: Topology, facts: Facts): string | undefined {
  const dtrTopology = asDtrTopology(topology)
  const loginAddress = dtrTopology && readUcpAddressUsedForDtrLogins(dtrTopology, facts)
  const bypassesBalancers = loginAddress?.manager !== undefined
  if (!dtrTopology || !loginAddress || bypassesBalancers) return undefined
  const isAddressChanged = loginAddress.at !== getUcpBalancerAddress(topology)
  if (isAddressChanged && findDangerToLoginAddress(dtrTopology, facts) === 'closes')
    return `DTR checks logins at ${loginAddress.at}, and the load balancers would close that port`
  const addedManagers = listManagersUnsafeToAddToBalancer(dtrTopology, facts)
  if (addedManagers.length === 0) return undefined
  return `the load balancers would send DTR's logins to ${addedManagers.join(', ')} too, but the managers have different CAs, and DTR trusts only one`
}
