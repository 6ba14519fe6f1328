import type { Facts } from '../../plan/fact.ts'
import { finder } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmSays } from '../docker/preflight.ts'
import { products } from '../index.ts'
import { idle } from '../idle.ts'
import type { Product } from '../product.ts'
import { openFindings, openPartOf } from './openRegistry.ts'
import { restorePages } from './pages.ts'
import { makingOf } from './plan.ts'
import { type CreateArgs, createSteps } from './plays/create.ts'
import { swarmIn } from '../swarm/swarmIn.ts'

/** Products whose quorums lose a member while a manager is stopped for the backup. */
const watched = ['docker', 'ucp', 'swarm', 'dtr']

/** The open registry is queried only if the backup includes it. */
function openIn(topology: Topology): readonly string[] {
  return openPartOf(topology, new Map()) ? ['registry'] : []
}

/** Returns the products for creating the backup set named `set`. They install nothing, but quorums still apply. */
export function createProducts(set: string, args: CreateArgs): readonly Product[] {
  return products.map(product => {
    const { name } = product
    const wanted = (topology: Topology): boolean => product.wanted(topology)
    if (watched.includes(name))
      return { ...idle(product), wanted, quorums: (topology, facts) => product.quorums(topology, facts) }
    // The backup steps need the load balancer's current state.
    if (name === 'loadBalancer') return { ...idle(product), wanted, asks: topology => product.asks(topology) }
    if (name !== 'backup') return idle(product)
    return {
      ...product,
      asks: topology =>
        products
          .filter(other => [...watched, ...openIn(topology)].includes(other.name) && other.wanted(topology))
          .flatMap(other => other.asks(topology)),
      findings: (topology, facts) => [...openFindings(topology, facts), ...withoutSwarm(topology, facts)],
      plays: {
        converge: ({ topology, facts, after }) => {
          const backup = makingOf(topology, facts, set)
          return backup ? createSteps(backup, args, after) : []
        },
      },
    }
  })
}

const find = finder(restorePages)

/** Reports that no swarm exists to back up, but only if every manager confirms that. */
function withoutSwarm(topology: Topology, facts: Facts): readonly Finding[] {
  const managers = swarmIn(topology)?.managers ?? []
  if (managers.length === 0 || !managers.every(host => swarmSays(facts, host, 'state') === 'inactive'))
    return []
  return [
    find(
      'RB0537',
      ['backup'],
      `${managers.join(', ')} ${managers.length === 1 ? 'belongs' : 'belong'} to no swarm`,
      'run `runbook apply` to create the cluster, or `runbook restore` to recover a lost cluster',
    ),
  ]
}
