import type { Facts } from '../../plan/fact.ts'
import type { Check, Quorum } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'
import { dtrFacts } from './facts.ts'
import { blobLinksFact } from './blobLinks.ts'
import { copyComparisonFact } from './copyComparison.ts'
import { imageIntegrityFact } from './images.ts'
import { lastWriteFact, majorityFact, databaseWorksFact } from './lossFacts.ts'
import { mountFact } from './mount.ts'
import { listDtrQueries, listDtrFindings } from './findings.ts'
import { dtrStepKinds } from './kinds.ts'
import { dtrHealth, listDtrStatusQueries } from './health.ts'
import { dtrModel } from './model.ts'
import { dtrFindingPages } from './pages.ts'
import { convergeDtr } from './plays/converge.ts'
import { observeMembership } from './members.ts'
import {
  askMember,
  askPing,
  askReplica,
  buildClusterHealthyCheck,
  chooseDonorReplica,
  buildReplicaUpChecks,
  asDtrTopology,
} from './questions.ts'
import { dtrRulePages as rulePages, checkDtrSpec } from './rules.ts'
import { dtrStatus } from './status.ts'
import { storeKeyFact } from './storeKey.ts'
import { serviceImagesFact } from './serviceImages.ts'
import { findReplicasWithoutStorage } from './withoutStorage.ts'

/** Product definition of Docker Trusted Registry, later renamed Mirantis Secure Registry 2.x. */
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
  ],
  asks: listDtrQueries,
  plays: { converge: convergeDtr },
  quorums: dtrQuorums,
  healthy: topology => {
    const dtrTopology = asDtrTopology(topology)
    const [first] = dtrTopology?.dtr.replicas ?? []
    if (!dtrTopology || !first) return []
    const { replicas } = dtrTopology.dtr
    return [
      ...replicas.flatMap(replica => buildReplicaUpChecks(dtrTopology, replica)),
      buildClusterHealthyCheck(
        dtrTopology,
        first,
        replicas.map(replica => replica.id),
      ),
    ]
  },
  status: dtrStatus,
  health: dtrHealth,
  reports: listDtrStatusQueries,
  rules: checkDtrSpec,
  findings: listDtrFindings,
  pages: [...rulePages, ...dtrFindingPages],
  kinds: dtrStepKinds,
  model: dtrModel,
}

/** Lists the voters of DTR's RethinkDB cluster, including members that the playbook does not name. */
function dtrQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const { members, reportingReplica, acceptsWrites } = observeMembership(dtrTopology, facts)
  const ghosts = members.filter(member => member.state === 'ghost').map(member => member.id)
  const others = members.filter(member => !dtrTopology.dtr.replicas.some(replica => replica.id === member.id))
  const viaReplica = reportingReplica ?? chooseDonorReplica(dtrTopology, facts)
  // A replica whose port will change does not listen on the new port yet, so another replica is queried.
  const changesPort = (replica: ReplicaSpec): boolean =>
    members.some(
      member => member.id === replica.id && (member.httpsPort ?? replica.httpsPort) !== replica.httpsPort,
    )
  // A replica without storage fails its health check, but its database still counts towards the quorum.
  const cutOff = acceptsWrites ? findReplicasWithoutStorage(topology, facts) : []
  // A member without table copies responds to requests but does not help the quorum.
  const incompleteIds = members.filter(member => member.state === 'half').map(member => member.id)
  const hasAllTables = (id: string): Check => ({
    ...askMember(dtrTopology, viaReplica, id),
    is: { ok: true, fresh: true, present: true, copies: true },
  })
  const votes = (id: string): Check => ({ ...askMember(dtrTopology, viaReplica, id), is: { present: true } })
  const isUp = (id: string): Check => ({
    ...askMember(dtrTopology, viaReplica, id),
    is: { ok: true, fresh: true, present: true },
  })
  return [
    {
      name: 'DTR database',
      voters: [
        ...dtrTopology.dtr.replicas.map(replica => ({
          name: replica.host,
          // A "ghost" is a replica that the database lists but whose containers are gone.
          // It still counts towards the quorum size.
          member: ghosts.includes(replica.id)
            ? { ...askMember(dtrTopology, viaReplica, replica.id), is: {} }
            : { ...askReplica(replica), is: { [replica.id]: {} } },
          up: incompleteIds.includes(replica.id)
            ? hasAllTables(replica.id)
            : cutOff.includes(replica)
              ? votes(replica.id)
              : changesPort(replica)
                ? isUp(replica.id)
                : { ...askPing(replica), is: { database: true } },
        })),
        ...others.map(({ id, host }) => ({
          name: host ?? id,
          member: { ...askMember(dtrTopology, viaReplica, id), is: {} },
          up: isUp(id),
        })),
      ],
    },
  ]
}
