import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askEngine, getSwarmField, describeSwarmRecovery } from '../docker/preflight.ts'
import { askSwarm } from '../docker/swarmFacts.ts'
import { askReplica } from '../dtr/questions.ts'
import { getClusterSectionName, getClusterSpec } from '../swarm/clusterSpec.ts'
import { askUcpNode, getUcpVersion } from '../ucp/facts.ts'
import { restorePages } from './pages.ts'
import type { BackupSet } from './set.ts'

const createFinding = createFindingFactory(restorePages)

function listRestoreQueries(topology: Topology): readonly FactRef[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  return [...new Set([...spec.managers, ...spec.workers])].flatMap(host => [
    askSwarm(host),
    ...(topology.ucp ? [askUcpNode(host)] : []),
    askEngine(topology, host),
    ...(topology.ucp ? [askReplica({ host })] : []),
  ])
}

/** Checks that versions and addresses match the set, and that no other running cluster is in the way. */
function checkSwarmRestore(topology: Topology, set: BackupSet, facts: Facts): readonly Finding[] {
  const { ucp, dtr, storage, hosts } = topology
  const found: Finding[] = []
  const checkVersion = (
    product: string,
    declared: string,
    archived: string,
    path: readonly string[],
  ): void => {
    if (archived === '' || declared === archived) return
    found.push(
      createFinding(
        'RB0531',
        path,
        `backup set ${set.set} was made with ${product} ${archived}, but the playbook says ${declared}`,
        `set the version to ${archived}: a backup can only be restored with its own version; upgrade afterwards`,
      ),
    )
  }
  const spec = getClusterSpec(topology)
  const hadUcp = set.parts.includes('ucp')
  if (!spec || hadUcp !== (ucp !== undefined))
    return [
      createFinding(
        'RB0531',
        [],
        `set ${set.set} is of a swarm ${hadUcp ? 'with' : 'without'} UCP, and the playbook declares ${!spec ? 'none' : `one ${ucp ? 'with' : 'without'} it`}`,
        'restore with the playbook stored in the backup set (papers.tar)',
      ),
    ]
  const path = [getClusterSectionName(topology), 'managers']
  if (ucp) checkVersion('UCP', ucp.version, set.versions.ucp, ['ucp', 'version'])
  if (dtr) checkVersion('DTR', dtr.version, set.versions.dtr, ['dtr', 'version'])
  if (set.cluster !== topology.name)
    found.push(
      createFinding(
        'RB0531',
        ['name'],
        `backup set ${set.set} belongs to the cluster ${set.cluster}, but the playbook is for ${topology.name}`,
        'use the playbook of the cluster that was backed up',
      ),
    )
  const { host, address } = set.swarm
  const currentAddress = hosts[host]?.address
  if (!spec.managers.includes(host) || currentAddress !== address)
    found.push(
      createFinding(
        'RB0532',
        path,
        `the swarm was archived on ${host} at ${address}, and ${currentAddress === undefined ? 'the playbook has no such host' : `${host} is ${spec.managers.includes(host) ? `at ${currentAddress}` : 'no manager'}`}`,
        'give a manager that name and address: the raft log of the swarm only works with the original address',
      ),
    )
  if (dtr && set.dtr && !dtr.replicas.some(replica => replica.id === set.dtr?.replicaId))
    found.push(
      createFinding(
        'RB0532',
        ['dtr', 'replicas'],
        `the registry was archived from replica ${set.dtr.replicaId} on ${set.dtr.host}, which the playbook does not name`,
        `write {host: ${set.dtr.host}, id: ${set.dtr.replicaId}} among the replicas`,
      ),
    )
  if (dtr && storage.kind === 'nfs' && /^2\.6\.[0-3]$/.test(dtr.version))
    found.push(
      createFinding(
        'RB0533',
        ['storage'],
        `DTR ${dtr.version} erases all tags when it is restored onto NFS`,
        'this backup cannot be restored with 2.6.4: restore onto a volume that you mount yourself (storage: {kind: path})',
      ),
    )
  return [...found, ...checkRunningCluster(topology, set, facts)]
}

function checkRunningCluster(topology: Topology, set: BackupSet, facts: Facts): readonly Finding[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  const hosts = [...new Set([...spec.managers, ...spec.workers])]
  const isOfSet = (host: HostName): boolean => getSwarmField(facts, host, 'clusterId') === set.swarm.clusterId
  const survivors = spec.managers.filter(isOfSet)
  // Restoring on one manager while other managers still run that swarm would create a second swarm.
  if (survivors.length > 0 && !survivors.includes(set.swarm.host))
    return [
      {
        ...createFinding(
          'RB0534',
          [getClusterSectionName(topology), 'managers'],
          `the swarm of backup set ${set.set} still runs on ${survivors.join(', ')}, so a restore on ${set.swarm.host} would create a second swarm`,
          `run \`runbook apply\` to rejoin ${set.swarm.host} to the running swarm; \`runbook recover\` shows what is lost`,
        ),
        host: set.swarm.host,
      },
    ]
  return hosts.flatMap((host): readonly Finding[] => {
    const state = getSwarmField(facts, host, 'state') ?? 'inactive'
    const version = lookUpAnswer(askEngine(topology, host), facts)?.version
    const problems: Finding[] = []
    if (
      host === set.swarm.host &&
      version !== undefined &&
      set.versions.engine !== '' &&
      version !== set.versions.engine
    )
      problems.push({
        ...createFinding(
          'RB0531',
          ['docker', 'version'],
          `${host} runs Docker Engine ${version}, but the swarm was backed up with ${set.versions.engine}`,
          'install that Docker version first: a restore needs the same engine version',
        ),
        host,
      })
    const isOurs = isOfSet(host)
    if (state !== 'inactive' && spec.managers.includes(host) && !isOurs)
      problems.push({
        ...createFinding(
          'RB0534',
          ['hosts', host],
          `${host} is in a swarm (${state}), so a restore would create a second swarm`,
          describeSwarmRecovery(facts, [host], getClusterSectionName(topology))[0] ??
            'remove the old cluster with `runbook reset`, or what is left of it with `docker swarm leave --force`',
        ),
        host,
      })
    if (!isOurs && spec.managers.includes(host) && getUcpVersion(host, facts) !== undefined)
      problems.push({
        ...createFinding(
          'RB0534',
          ['hosts', host],
          `UCP is on ${host} already`,
          'uninstall UCP first: no part of UCP may run on any node',
        ),
        host,
      })
    return problems
  })
}

export const restoreFindings = { asks: listRestoreQueries, findings: checkSwarmRestore, find: createFinding }
