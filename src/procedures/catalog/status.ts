/**
 * Collects the table rows and the list of problems that `runbook status` prints for Docker, UCP, DTR and the other components.
 */
import type { Problem } from '../../compile/endpoint.ts'
import type { StatusRow } from '../../compile/product.ts'
import type { Groups } from '../../diagnosis/groups.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listClientProblems } from '../../products/acceptance/clientTest.ts'
import { listSharedAddressProblems } from '../../products/balancer/front.ts'
import { balancerStatus } from '../../products/balancer/status.ts'
import { buildImageSamplePullStatusRows } from '../../products/inventory/status.ts'
import { buildPushPullStatusRows } from '../../products/registry/client.ts'
import { listRowsForRemovedManagersStillRunning } from '../apply/swarm/givenUp.ts'
import { buildServiceStatusRows, listServiceProblems } from '../customServices/status.ts'
import { buildBackupStatusRows, listBackupProblems } from '../status/backup.ts'
import { buildServedCertificateRows } from '../status/certificates.ts'
import { buildDtrRows, listDtrProblems } from '../status/dtr.ts'
import {
  buildFailingMemberRows,
  buildMemberRows,
  buildStorageRows,
  listFailingMemberProblems,
  listMemberProblems,
  listShareProblems,
} from '../status/members.ts'
import { listStorageProblems } from '../status/registryEndpoint.ts'
import { buildStackStatusRows, listStackProblems } from '../status/stacks.ts'
import { listSwarmProblems } from '../status/swarmEndpoint.ts'
import { buildUcpCertificateRows, buildUcpLicenseRows } from '../status/ucp.ts'
import { listVolumeProblems, listVolumeStatusRows } from '../status/volumes.ts'
import { buildAcceptanceRows } from './acceptance.ts'

export function listStatusRows(topology: Topology, facts: Facts, groups: Groups): readonly StatusRow[] {
  const { docker, ucp, swarm, registry } = topology
  return [
    ...buildServedCertificateRows(topology, facts),
    ...buildMemberRows('Docker Engine', docker.hosts, groups.engines),
    ...listRowsForRemovedManagersStillRunning(topology, facts),
    ...buildMemberRows('UCP manager', ucp?.managers, groups.ucp),
    ...buildMemberRows('UCP worker', ucp?.workers, groups.ucp),
    ...buildUcpCertificateRows(topology, facts),
    ...buildUcpLicenseRows(topology, facts),
    ...buildMemberRows('Swarm manager', swarm?.managers, groups.managers),
    ...buildMemberRows('Swarm worker', swarm?.workers, groups.workers),
    ...buildStorageRows(topology, facts),
    ...buildDtrRows(topology, facts, groups.replicas),
    ...buildMemberRows('registry', registry?.hosts, groups.registry),
    ...buildPushPullStatusRows(topology, facts),
    ...balancerStatus(topology, facts),
    ...buildAcceptanceRows(topology, facts),
    ...buildImageSamplePullStatusRows(topology, facts),
    ...buildFailingMemberRows(topology, facts),
    ...buildStackStatusRows(topology, facts),
    ...(topology.stacks ? listVolumeStatusRows(topology, facts) : []),
    ...(topology.backup ? buildBackupStatusRows(topology, facts) : []),
    ...buildServiceStatusRows(topology, facts),
  ]
}

/**
 * Lists the cluster's problems in dependency order (Docker before UCP before DTR), so that the first problem listed for a host is
 * the root cause.
 */
export function listProblems(topology: Topology, facts: Facts, groups: Groups): readonly Problem[] {
  const ofNodes = [groups.engines, groups.managers, groups.workers].flatMap(listMemberProblems)
  const failedClientTests = buildPushPullStatusRows(topology, facts).filter(
    ({ state }) => state === 'degraded',
  )
  return [
    ...topology.docker.hosts.flatMap(host => ofNodes.filter(problem => problem.host === host)),
    ...listSwarmProblems(topology, facts, groups.ucp),
    ...listShareProblems(topology, facts),
    ...listStorageProblems(topology, facts),
    ...listDtrProblems(topology, facts, groups.replicas),
    ...listMemberProblems(groups.registry),
    ...failedClientTests.map(({ detail }): Problem => ({ text: detail, isSymptom: true })),
    ...listMemberProblems(groups.balancers),
    ...listSharedAddressProblems(topology, facts),
    ...listClientProblems(topology, facts),
    ...listFailingMemberProblems(topology, facts),
    ...(topology.stacks
      ? [...listStackProblems(topology, facts), ...listVolumeProblems(topology, facts)]
      : []),
    ...(topology.backup ? listBackupProblems(topology, facts) : []),
    ...listServiceProblems(topology, facts),
  ]
}
