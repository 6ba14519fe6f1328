/** The products with which a repair sets broken members up again: those of `apply`, less what would change a healthy member. */
import type { Context, Product } from '../../compile/product.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { listNodeHosts } from '../../diagnosis/volumes.ts'
import { cacheByPair } from '../../plan/cached.ts'
import { checkHolds } from '../../plan/check.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { factKey, type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { sortByDependencies } from '../../plan/order.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { engineQuery } from '../../products/docker/engineState.ts'
import { listManagersUnsafeToAddToBalancer } from '../../products/dtr/loginAddress.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { listMembersToRestartSoUploadsWork } from '../../products/registry/rollout.ts'
import { tolerateAnyDockerVersion } from '../apply/docker/anyVersion.ts'
import { willChangeCertificate } from '../apply/dtr/weakPoint.ts'
import { isPreReleaseCommandDue } from '../apply/stacks/beforeRelease.ts'
import { observeStacks, type ServiceObservation } from '../apply/stacks/observation.ts'
import { compareLiveServicesWithWanted } from '../apply/stacks/returning.ts'
import { listStacksNeedingNewRelease, wouldMoveAwayFromItsVolume } from '../apply/stacks/rollout.ts'
import { listWorkersToPromote } from '../apply/ucp/promote.ts'
import { findReachable } from '../customSteps/place.ts'
import { classifyChange } from './changingKinds.ts'
import { products } from './products.ts'
import { withoutDrainOrUpgradeOfDataNodes } from './spareNodes.ts'

const listMembers = cacheByPair((topology: Topology, facts: Facts) =>
  products.flatMap(product => product.listMembers?.(topology, facts) ?? []),
)

/** Lists the hosts with a member that is seen to be down, out of service, closed to pushes, or in no swarm. */
export const listBrokenHosts = cacheByPair((topology: Topology, facts: Facts): readonly HostName[] => {
  const members = listMembers(topology, facts).filter(({ mayFailDueToEdit }) => !mayFailDueToEdit)
  const broken = members.filter(({ running, up = [], inService = [] }) =>
    [running, ...up, ...inService].some(check => facts.has(factKey(check)) && !checkHolds(check, facts)),
  )
  const emptyNodes = listNodeHosts(topology).filter(host => diagnoseHost(facts, host).is === 'empty')
  const { registry } = topology
  const closedHosts =
    registry?.hosts.filter(host => lookUpAnswer(registryMemberQuery(registry, host), facts)?.readOnly) ?? []
  return [...broken.map(({ host }) => host), ...closedHosts, ...emptyNodes]
})

function wouldChangeWorkingService({ progress, difference }: ServiceObservation): boolean {
  const hasHealthyTasks = progress?.ready === true && progress.wanted > 0
  return hasHealthyTasks && Boolean(difference?.changes.length)
}

function listStacksThatRepairMustNotDeploy(topology: Topology, facts: Facts): readonly string[] {
  const riskyToDeploy = (topology.stacks ?? []).filter(spec => {
    const { services } = compareLiveServicesWithWanted(topology, facts, spec)
    return services.some(service => wouldMoveAwayFromItsVolume(service) || wouldChangeWorkingService(service))
  })
  const editedInPlaybook = listStacksNeedingNewRelease(topology, facts)
  const withPendingHook = observeStacks(topology, facts).filter(isPreReleaseCommandDue)
  const withNewRelease = [...editedInPlaybook, ...withPendingHook].map(({ spec }) => spec)
  return [...riskyToDeploy, ...withNewRelease].map(({ name }) => name)
}

/** Leaves out the steps that would change a healthy member, as far as they are dispensable. */
export function spareHealthyMembers(
  { topology, facts }: Context,
  steps: readonly Step[],
  isDispensable: (step: Step) => boolean = () => true,
): readonly Step[] {
  if (isBeforeFirstQuery(facts) || steps.length === 0) return steps
  const brokenHosts = listBrokenHosts(topology, facts)
  const sparedStacks = listStacksThatRepairMustNotDeploy(topology, facts)
  const workersToPromote = topology.ucp ? listWorkersToPromote(topology, topology.ucp, facts) : []
  const dtrTopology = asDtrTopology(topology)
  const isSpared = (step: Step): boolean => {
    if (!isDispensable(step)) return false
    // Logins at the balanced name count on the managers' new certificates, whose steps are left out.
    if (step.kind === 'dtr.balanceLogins') return !!dtrTopology && willChangeCertificate(dtrTopology, facts)
    // DTR's logins fail at a manager with another CA. Only `apply` moves them off the balancers before it adds one.
    if (step.kind === 'loadBalancer.configure' && !brokenHosts.includes(step.host))
      return !!dtrTopology && listManagersUnsafeToAddToBalancer(dtrTopology, facts).length > 0
    if (
      step.kind === 'registry.member' &&
      listMembersToRestartSoUploadsWork(topology, facts).includes(step.host)
    )
      return false
    if (step.kind === 'ucp.joinManager')
      return workersToPromote.some(({ hostname }) => hostname === step.host)
    const { reaches } = classifyChange(step.kind)
    if (reaches === 'all managers') return true
    if (step.kind.startsWith('service.') && !brokenHosts.includes(step.host))
      return listMembers(topology, facts).some(
        ({ mayFailDueToEdit, group }) => mayFailDueToEdit && step.id.endsWith(`:${group?.name}`),
      )
    if (step.kind.startsWith('stack.')) return sparedStacks.some(name => step.id.endsWith(`:${name}`))
    return (reaches === 'its host' || comesFromPlaybook(step)) && !brokenHosts.includes(step.host)
  }
  // A custom step may use a value that a step on another host registers.
  const sources = new Map(steps.map(({ id, knownAfter = [] }) => [id, knownAfter]))
  const kept = steps.filter(step => !isSpared(step)).map(({ id }) => id)
  const needed = findReachable(kept, id => sources.get(id) ?? [])
  return filterStepsKeepingDependencies(steps, step => !isSpared(step) || needed.has(step.id))
}

/** Takes every installed engine for the wanted one, so that none is upgraded, and none refuses the plan. */
export const withEnginesAsWanted = cacheByPair((topology: Topology, facts: Facts): Facts => {
  const outdated = topology.docker.hosts.flatMap(host => {
    const query = engineQuery(topology, host)
    const engine = lookUpAnswer(query, facts)
    if (!engine || engine.asWanted) return []
    return [[factKey(query), { ...engine, asWanted: true, version: topology.docker.version }] as const]
  })
  return outdated.length === 0 ? facts : new Map([...facts, ...outdated])
})

/** A repair releases nothing new, so it runs no command before a release. */
function withoutReleaseCommands(topology: Topology): Topology {
  if (!topology.stacks?.some(({ beforeRelease }) => beforeRelease)) return topology
  return { ...topology, stacks: topology.stacks.map(stack => ({ ...stack, beforeRelease: {} })) }
}

export const productsForConverge: readonly Product[] = products
  .map(withoutDrainOrUpgradeOfDataNodes)
  .map(product => {
    const { place, planners } = product
    const adapt = (context: Context): Context => ({
      ...context,
      topology: withoutReleaseCommands(context.topology),
      facts: withEnginesAsWanted(context.topology, context.facts),
    })
    return {
      ...product,
      planners: {
        converge: context =>
          spareHealthyMembers(context, planners.converge(adapt(context))).map(tolerateAnyDockerVersion),
      },
      findings: (topology, facts) => product.findings(topology, withEnginesAsWanted(topology, facts)),
      ...(place && {
        place: (context, ofProducts) =>
          spareHealthyMembers(context, sortByDependencies(place(context, ofProducts))),
      }),
    }
  })
