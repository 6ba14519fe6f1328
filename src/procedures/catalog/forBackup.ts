import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { disableProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { listBackupRecordQueries } from '../../diagnosis/backupFreshness.ts'
import { reportsNoSwarm, isEngineStopped, diagnoseHost } from '../../diagnosis/hosts.ts'
import { listSwarmNodes } from '../../diagnosis/swarmNodes.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { machineQuery } from '../../os/facts.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { buildArchiveUploadedCheck } from '../../products/backupSets/facts.ts'
import { archiveFileName, isOfSwarm } from '../../products/backupSets/backupSet.ts'
import { dtrPingQuery, getReplicaRunState } from '../../products/dtr/queries.ts'
import { listHostsWithServiceData } from '../../products/customServices/data.ts'
import { listLostImagesNoteQueries } from '../../products/inventory/lossNote.ts'
import { sharedMountQuery } from '../../products/registry/mount.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import { ucpPingQuery } from '../../products/ucp/facts.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { checkAnonymousVolumes, listAnonymousQueries } from '../backup/anonymousVolumes.ts'
import { listVolumeQueries } from '../apply/volumes/converge.ts'
import { listEngineStopQueries, planEngineStop } from '../backup/stackServices.ts'
import { type CreateBackupArgs, buildBackupSteps } from '../backup/create.ts'
import { checkRegistryBackup, planRegistryBackup } from '../backup/openRegistry.ts'
import { type BackupContext, createBackupContext } from '../backup/plan.ts'
import { withResticSetup } from '../backup/restic.ts'
import { warnOfQuorumLoss } from '../backup/rules.ts'
import { checkServingMembersUseShare } from '../apply/storage/findings.ts'
import { listShareQueries } from '../../diagnosis/lostShare.ts'
import { products } from './products.ts'
import { swarmObjectsQuery } from '../../products/swarmObjects/listing.ts'
import { listKeptValueQueries, warnOfUndeclaredObjects } from '../backup/undeclared.ts'
import { checkUndeclaredVolumes } from '../backup/undeclaredVolumes.ts'
import { checkRepositoryDisk } from '../backup/repositoryDisk.ts'

/** The products whose quorum is checked before a backup, because the backup briefly stops one of their members. */
const quorumProducts = ['docker', 'ucp', 'swarm', 'dtr', 'services']

/**
 * Returns the product plugins (Docker, UCP, DTR…) that `runbook backup create` uses. They install nothing.
 * The cluster's plugins keep their quorum checks, because the backup briefly stops a manager.
 */
export function productsForBackup(
  backupName: string,
  args: CreateBackupArgs,
  hasLogin = true,
): readonly Product[] {
  return products.map(product => {
    const { name } = product
    const withoutSteps: Product = { ...disableProduct(product), wanted: topology => product.wanted(topology) }
    if (quorumProducts.includes(name))
      return { ...withoutSteps, quorums: (topology, facts) => product.quorums(topology, facts) }
    // Keep the load balancer's queries, because the backup takes a manager out of the load balancer before stopping it.
    if (name === 'loadBalancer')
      return { ...withoutSteps, listPlanningQueries: topology => product.listPlanningQueries(topology) }
    if (name === 'storage')
      return {
        ...withoutSteps,
        listPlanningQueries: listShareQueries,
        findings(topology, facts) {
          const { dtrSource, openRegistry } = createBackupContext(topology, facts, backupName) ?? {}
          return checkServingMembersUseShare(topology, facts, dtrSource?.replica.host ?? openRegistry?.host)
        },
      }
    if (name === 'stacks')
      return {
        ...withoutSteps,
        listPlanningQueries: (topology, facts = new Map()) => [
          ...listEngineStopQueries(topology),
          ...listVolumeQueries(topology, facts),
          ...listAnonymousQueries(topology),
          ...listKeptValueQueries(topology, pickStackManager(topology, facts)),
        ],
        findings(topology, facts) {
          const host = createBackupContext(topology, facts, backupName)?.swarmHost
          if (host === undefined) return checkAnonymousVolumes(topology, facts)
          return [
            ...planEngineStop(topology, facts, host).findings,
            ...checkAnonymousVolumes(topology, facts, host),
          ]
        },
      }
    if (name !== 'backup') return disableProduct(product)
    return withResticSetup({
      ...product,
      listPlanningQueries: listQueriesOfBackedUpProducts,
      findings: (topology, facts) => checkBackupIsPossible(topology, facts, backupName),
      planners: {
        converge: ({ topology, facts, after }) => {
          const backup = createBackupContext(topology, facts, backupName, hasLogin)
          return backup ? buildBackupSteps(backup, args, after) : []
        },
      },
    })
  })
}

function listQueriesOfBackedUpProducts(topology: Topology, facts: Facts = new Map()): readonly FactRef[] {
  const noFactsYet: Facts = new Map()
  const registry = planRegistryBackup(topology, noFactsYet)?.spec
  const names = registry ? [...quorumProducts, 'registry'] : quorumProducts
  return products
    .filter(product => names.includes(product.name) && product.wanted(topology))
    .flatMap(product => product.listPlanningQueries(topology))
    .concat(registry?.hosts.map(sharedMountQuery) ?? [])
    .concat(registry ? listLostImagesNoteQueries(topology) : [])
    .concat(listHostsWithServiceData(topology).map(machineQuery))
    .concat(listBackupRecordQueries(topology))
    .concat(getClusterSpec(topology) ? allServicesQuery(pickStackManager(topology, facts)) : [])
    .concat(getClusterSpec(topology) ? swarmObjectsQuery(pickStackManager(topology, facts)) : [])
}

function checkBackupIsPossible(topology: Topology, facts: Facts, backupName: string): readonly Finding[] {
  const backup = createBackupContext(topology, facts, backupName)
  return [
    ...checkRegistryBackup(topology, facts),
    ...checkSwarmExists(topology, facts),
    ...checkManagerCount(topology, facts),
    ...checkUndeclaredVolumes(topology, facts),
    ...checkRepositoryDisk(topology, facts),
    ...(backup?.data ?? []).flatMap(data => data.findings),
    ...(backup ? warnOfUndeclaredObjects(backup.set, facts, backup.manager) : []),
    ...(backup ? checkManagerHealth(topology, facts, backup) : []),
    ...(backup ? checkReplicaHealth(topology, facts, backup) : []),
  ]
}

/** Reports that there is nothing to back up if every manager says that it belongs to no swarm. */
function checkSwarmExists(topology: Topology, facts: Facts): readonly Finding[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  if (managers.length === 0 || !managers.every(host => reportsNoSwarm(facts, host))) return []
  const message = `${managers.join(', ')} ${managers.length === 1 ? 'belongs' : 'belong'} to no swarm`
  const help = 'run `runbook apply` to create the cluster, or `runbook restore` to recover a lost cluster'
  return [createFinding('RB0537', ['backup'], message, help)]
}

/** Warns if the running swarm has too few managers. Stays silent if validation has already given that warning for the playbook. */
function checkManagerCount(topology: Topology, facts: Facts): readonly Finding[] {
  const cluster = getClusterSpec(topology)
  if (!cluster || topology.backup?.omitsRaftLog) return []
  const hasPlaybookRuleWarned = warnOfQuorumLoss(cluster.managers.length).length > 0
  if (hasPlaybookRuleWarned) return []
  const actualManagers = listSwarmNodes(cluster, facts).filter(({ role }) => role === 'manager')
  const help =
    'first bring the swarm to three managers, as `runbook status FILE` advises; or choose a quiet hour'
  return warnOfQuorumLoss(actualManagers.length, help)
}

function describeManagerProblem(topology: Topology, facts: Facts, host: HostName): string | undefined {
  if (isEngineStopped(facts, host)) return `Docker Engine is stopped on ${host}`
  if (reportsNoSwarm(facts, host)) return undefined
  const { is, seesLeader } = diagnoseHost(facts, host)
  if (is !== 'unknown' && !seesLeader) return `${host} sees no swarm leader`
  const ping = topology.ucp && lookUpAnswer(ucpPingQuery(topology.ucp, host), facts)
  const isNotListening = ping === null
  return isNotListening || ping?.healthy === false ? `UCP on ${host} is not healthy` : undefined
}

function checkManagerHealth(topology: Topology, facts: Facts, backup: BackupContext): readonly Finding[] {
  const managers = isOfSwarm(backup.set) ? backup.managers : []
  const problems = managers.flatMap(host => describeManagerProblem(topology, facts, host) ?? [])
  if (problems.length === 0) return []
  const message = `the cluster cannot be backed up: ${problems.join('; ')}`
  const help = 'repair the managers first, as `runbook status FILE` advises; then make a new backup'
  return [createFinding('RB0539', ['backup'], message, help)]
}

function describeReplicaProblem(replica: ReplicaSpec, facts: Facts): string | undefined {
  const state = getReplicaRunState(replica, facts)
  if (state === 'stopped' || state === 'absent') return `is ${state}`
  const ping = lookUpAnswer(dtrPingQuery(replica), facts)
  if (ping === undefined || ping?.healthy === true) return undefined
  return ping?.database === true ? `is not healthy (${ping.error})` : 'has no working database'
}

function checkReplicaHealth(topology: Topology, facts: Facts, backup: BackupContext): readonly Finding[] {
  const isSwarmMissing = checkSwarmExists(topology, facts).length > 0
  if (!backup.dtrSource || isSwarmMissing) return []
  const { replica } = backup.dtrSource
  const metadataUploaded = buildArchiveUploadedCheck(replica.host, backup.folder, archiveFileName('dtr'))
  if (checkHolds(metadataUploaded, facts)) return []
  const problem = describeReplicaProblem(replica, facts)
  if (problem === undefined) return []
  const message = `DTR cannot be backed up: replica ${replica.id} on ${replica.host} ${problem}`
  const help = 'repair DTR first, as `runbook status FILE` advises; then make a new backup'
  return [createFinding('RB0538', ['backup'], message, help)]
}
