/**
 * The plugins with which `runbook repair` sets up broken cluster members again.
 * They plan the same steps as `runbook apply`, minus the steps that would change a healthy member.
 */
import { type Product, withPlanner, type Context } from '../../compile/product.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from './products.ts'
import { spareDataNodes, spareHealthyMembers } from './healthyMembers.ts'
import { listServicesAheadOfData } from '../apply/stacks/beforeRelease.ts'
import { observeStack } from '../apply/stacks/observation.ts'
import { stackClients } from './stacks.ts'
import { emptyProduct } from '../../compile/idle.ts'
import { listRenewalQueries } from '../status/certificates.ts'

/**
 * Removes the stacks' `beforeRelease` commands (such as database migrations), because a repair deploys no new release.
 * The commands that must be repeated after a restore are kept.
 */
function withoutReleaseCommands({ topology, facts }: Context): Topology {
  if (!topology.stacks?.some(({ beforeRelease }) => beforeRelease)) return topology
  const stacks = topology.stacks.map(stack => {
    const due = listServicesAheadOfData(stack, observeStack(topology, facts, stack).releases)
    const commands = Object.entries(stack.beforeRelease ?? {}).filter(([service]) => due.includes(service))
    return { ...stack, beforeRelease: Object.fromEntries(commands) }
  })
  return { ...topology, stacks }
}

/** Asks the hosts which certificates expire soon, because a repair leaves all other certificates in place. */
const endingCertificates: Product = {
  ...emptyProduct,
  name: 'certificates',
  wanted: () => true,
  listPlanningQueries: listRenewalQueries,
}

export const productsForConverge: readonly Product[] = [endingCertificates, ...products]
  // Skip the final wait for the stacks' `client` checks, because `runbook repair` runs these checks itself between its plans.
  .filter(product => product !== stackClients)
  .map(product =>
    withPlanner(product, context =>
      product.planners.converge({ ...context, topology: withoutReleaseCommands(context) }),
    ),
  )
  .map(product => spareHealthyMembers(spareDataNodes(product)))
