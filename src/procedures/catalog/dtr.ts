import type { Product } from '../../compile/product.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { dtrModel } from '../../models/dtr/model.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Check, Quorum, Json } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { routeCaFact, routeFact } from '../../products/balancer/ucpRoute.ts'
import { blobLinksFact } from '../../products/dtr/blobLinks.ts'
import { copyComparisonFact } from '../../products/dtr/copyComparison.ts'
import { dtrFacts } from '../../products/dtr/facts.ts'
import { imageIntegrityFact } from '../../products/dtr/images.ts'
import { dtrStepKinds } from '../../products/dtr/kinds.ts'
import { loginAddressFact } from '../../products/dtr/loginAddress.ts'
import { lastWriteFact, majorityFact, databaseWorksFact } from '../../products/dtr/lossFacts.ts'
import { mountFact } from '../../products/dtr/mount.ts'
import {
  dtrMemberQuery,
  dtrPingQuery,
  dtrReplicaQuery,
  buildClusterHealthyCheck,
  chooseContactReplica,
  buildReplicaUpChecks,
  asDtrTopology,
  HEALTHY_MEMBER,
} from '../../products/dtr/queries.ts'
import { checkDtrSpec } from '../../products/dtr/rules.ts'
import { serviceImagesFact } from '../../products/dtr/serviceImages.ts'
import { storeKeyFact } from '../../products/dtr/storeKey.ts'
import { findReplicasWithStorageErrors } from '../../products/dtr/withoutStorage.ts'
import { convergeDtr } from '../apply/dtr/converge.ts'
import { listDtrQueries, listDtrFindings } from '../apply/dtr/findings.ts'
import { dtrStatus } from '../status/dtr.ts'
import { assessDtrHealth, listDtrStatusQueries } from '../status/dtrHealth.ts'

/** Everything that runbook needs to manage Docker Trusted Registry (DTR), later renamed Mirantis Secure Registry 2.x. */
export const dtr: Product = {
  name: 'dtr',
  wanted: topology => asDtrTopology(topology) !== undefined,
  facts: [
    ...dtrFacts,
    databaseWorksFact,
    majorityFact,
    lastWriteFact,
    copyComparisonFact,
    imageIntegrityFact,
    blobLinksFact,
    mountFact,
    storeKeyFact,
    serviceImagesFact,
    loginAddressFact,
    routeFact,
    routeCaFact,
  ],
  listPlanningQueries: listDtrQueries,
  plays: { converge: convergeDtr },
  quorums: dtrQuorums,
  healthy: topology => {
    const dtrTopology = asDtrTopology(topology)
    const [first] = dtrTopology?.dtr.replicas ?? []
    if (!dtrTopology || !first) return []
    const { replicas } = dtrTopology.dtr
    const replicaChecks = replicas.flatMap(replica => buildReplicaUpChecks(dtrTopology, replica))
    return [...replicaChecks, buildClusterHealthyCheck(dtrTopology, first, replicas)]
  },
  status: dtrStatus,
  health: assessDtrHealth,
  listStatusQueries: listDtrStatusQueries,
  listExpectedStatusQueries: topology => listDtrStatusQueries(topology, new Map()),
  rules: checkDtrSpec,
  findings: listDtrFindings,
  kinds: dtrStepKinds,
  model: dtrModel,
}

/** Lists the voting members of DTR's RethinkDB cluster, including replicas that the playbook does not name. */
function dtrQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const { replicas } = dtrTopology.dtr
  const { members, reportingReplica, acceptsWrites } = readDtrMembership(dtrTopology, facts)
  const viaReplica = reportingReplica ?? chooseContactReplica(dtrTopology, facts)
  const findMember = ({ id }: ReplicaSpec) => members.find(member => member.id === id)
  const memberCheck = (id: string, is: Json): Check => ({
    ...dtrMemberQuery(dtrTopology, viaReplica, id),
    is,
  })
  const replicasWithoutStorage = acceptsWrites ? findReplicasWithStorageErrors(topology, facts) : []
  const buildUpCheck = (replica: ReplicaSpec): Check => {
    const { state, httpsPort: currentPort = replica.httpsPort } = findMember(replica) ?? {}
    // A DTR replica that lacks its copies of the database tables still answers pings, so check that it has the copies.
    if (state === 'half') return memberCheck(replica.id, { ...HEALTHY_MEMBER, copies: true })
    // A DTR replica without storage fails its health check, but its database still counts towards the quorum.
    if (replicasWithoutStorage.includes(replica)) return memberCheck(replica.id, { present: true })
    // This DTR replica does not yet listen on the playbook's port, so a ping would fail. Ask another replica about its health.
    if (currentPort !== replica.httpsPort) return memberCheck(replica.id, HEALTHY_MEMBER)
    return { ...dtrPingQuery(replica), is: { database: true } }
  }
  const listedVoters = replicas.map(replica => ({
    name: replica.host,
    // A DTR replica whose containers are gone (state 'ghost') remains a voting member as long as DTR's database lists it.
    member:
      findMember(replica)?.state === 'ghost'
        ? memberCheck(replica.id, {})
        : { ...dtrReplicaQuery(replica), is: { [replica.id]: {} } },
    up: buildUpCheck(replica),
  }))
  const unlistedVoters = members
    .filter(member => !replicas.some(replica => replica.id === member.id))
    .map(({ id, host }) => ({
      name: host ?? id,
      member: memberCheck(id, {}),
      up: memberCheck(id, HEALTHY_MEMBER),
    }))
  return [{ name: 'DTR database', voters: [...listedVoters, ...unlistedVoters] }]
}
