import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getSwarmField } from '../docker/preflight.ts'
import { askPing, getReplicaRunState } from '../dtr/questions.ts'
import { products } from '../index.ts'
import { disableProduct } from '../idle.ts'
import type { Product } from '../product.ts'
import { buildArchiveUploadedCheck } from './facts.ts'
import { checkRegistryBackup, planRegistryBackup } from './openRegistry.ts'
import { restorePages } from './pages.ts'
import { createBackupContext } from './plan.ts'
import { type CreateBackupArgs, buildBackupSteps } from './plays/create.ts'
import { archiveFileName } from './set.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'

/** Products whose quorums lose a member while a swarm manager is stopped for the backup. */
const quorumProducts = ['docker', 'ucp', 'swarm', 'dtr']

/** The open registry is queried only if the backup includes it. */
function registryProductNames(topology: Topology): readonly string[] {
  return planRegistryBackup(topology, new Map()) ? ['registry'] : []
}

/** Returns the product definitions used to plan the backup named `set`. They install nothing, but still protect quorums. */
export function productsForBackup(set: string, args: CreateBackupArgs): readonly Product[] {
  return products.map(product => {
    const { name } = product
    const wanted = (topology: Topology): boolean => product.wanted(topology)
    if (quorumProducts.includes(name))
      return {
        ...disableProduct(product),
        wanted,
        quorums: (topology, facts) => product.quorums(topology, facts),
      }
    // The backup steps need the load balancer's current state.
    if (name === 'loadBalancer')
      return { ...disableProduct(product), wanted, asks: topology => product.asks(topology) }
    if (name !== 'backup') return disableProduct(product)
    return {
      ...product,
      asks: topology =>
        products
          .filter(
            other =>
              [...quorumProducts, ...registryProductNames(topology)].includes(other.name) &&
              other.wanted(topology),
          )
          .flatMap(other => other.asks(topology)),
      findings: (topology, facts) => [
        ...checkRegistryBackup(topology, facts),
        ...checkSwarmExists(topology, facts),
        ...checkReplicaWorks(topology, facts, set),
      ],
      plays: {
        converge: ({ topology, facts, after }) => {
          const backup = createBackupContext(topology, facts, set)
          return backup ? buildBackupSteps(backup, args, after) : []
        },
      },
    }
  })
}

const createFinding = createFindingFactory(restorePages)

/** Reports that no swarm exists to back up, but only if every manager confirms that. */
function checkSwarmExists(topology: Topology, facts: Facts): readonly Finding[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  if (managers.length === 0 || !managers.every(host => getSwarmField(facts, host, 'state') === 'inactive'))
    return []
  return [
    createFinding(
      'RB0537',
      ['backup'],
      `${managers.join(', ')} ${managers.length === 1 ? 'belongs' : 'belong'} to no swarm`,
      'run `runbook apply` to create the cluster, or `runbook restore` to recover a lost cluster',
    ),
  ]
}

/** Reports that DTR's metadata has yet to be archived, through a replica that is stopped or has no database. */
function checkReplicaWorks(topology: Topology, facts: Facts, set: string): readonly Finding[] {
  const backup = createBackupContext(topology, facts, set)
  if (!backup?.registry) return []
  const { replica } = backup.registry
  if (checkHolds(buildArchiveUploadedCheck(replica.host, backup.folder, archiveFileName('dtr')), facts))
    return []
  const isStopped = getReplicaRunState(replica, facts) === 'stopped'
  if (!isStopped && lookUpAnswer(askPing(replica), facts)?.database !== false) return []
  return [
    createFinding(
      'RB0538',
      ['backup'],
      `DTR cannot be backed up: replica ${replica.id} on ${replica.host} ${isStopped ? 'is stopped' : 'has no working database'}`,
      'repair DTR first, as `runbook status FILE` advises; then make a new backup',
    ),
  ]
}
