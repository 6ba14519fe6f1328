import type { Product } from '../../compile/product.ts'
import { explainWhySwarmCheckCannotPass } from '../../diagnosis/deadEnds.ts'
import { findOutdatedEngineHosts } from '../../diagnosis/outdatedEngines.ts'
import { getSwarmQuorums } from '../../diagnosis/quorums.ts'
import { factQuery } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { clientFact } from '../../products/docker/client.ts'
import { dataRootFact } from '../../products/docker/dataRoot.ts'
import { nodeDowntimeFact } from '../../products/docker/downtime.ts'
import { engineRunningCheck } from '../../products/docker/engine.ts'
import { listDockerPreflightQueries } from '../../products/docker/engineState.ts'
import { dockerFacts } from '../../products/docker/facts.ts'
import { nodeCountFact, raftSnapshotFact, swarmObjectsFact } from '../../products/docker/forceNewCluster.ts'
import { dockerStepKinds } from '../../products/docker/kinds.ts'
import { nodeKeyFact } from '../../products/docker/nodeKey.ts'
import { checkDockerSpec } from '../../products/docker/rules.ts'
import { stoppedEngineFact } from '../../products/docker/stoppedEngine.ts'
import { swarmStateFact } from '../../products/docker/swarmFacts.ts'
import { unlockKeyFact } from '../../products/docker/unlock.ts'
import { convergeEngines, ensureEnginesRunning } from '../apply/docker/converge.ts'
import { checkEngines } from '../apply/docker/findings.ts'
import { listEngineMembers } from '../apply/docker/members.ts'
import { listWorkloadQueries } from '../apply/stacks/serviceCare.ts'
import { checkNoStoppedHostWouldReviveOldState, checkStoppedEngines } from '../apply/stoppedEngines.ts'
import { checkFormerManagers, listQueriesToDetectFormerManagers } from '../apply/swarm/formerManagers.ts'
import { checkNoRemovedManagerStillRuns, checkOnlyGivenUpManagersRun } from '../apply/swarm/givenUp.ts'
import { listNodeDowntimeQueries } from '../status/swarmEndpoint.ts'
import { checkUpgradeKeepsQuorum } from '../upgrade/engineQuorum.ts'
import { listOrphanQueries } from '../../diagnosis/orphans.ts'
import { managerPortFact } from '../../products/docker/managerPort.ts'
import { listAddressQueries } from '../../diagnosis/addresses.ts'

export const docker: Product = {
  name: 'docker',
  wanted: topology => topology.docker.hosts.length > 0,
  facts: [
    ...dockerFacts.map(fact =>
      fact === swarmStateFact ? { ...fact, findDeadEnd: explainWhySwarmCheckCannotPass } : fact,
    ),
    raftSnapshotFact,
    nodeCountFact,
    swarmObjectsFact,
    unlockKeyFact,
    nodeKeyFact,
    stoppedEngineFact,
    dataRootFact,
    clientFact,
    nodeDowntimeFact,
    managerPortFact,
  ],
  listPlanningQueries: (topology, facts) => [
    ...listDockerPreflightQueries(topology),
    ...listQueriesToDetectFormerManagers(topology),
    ...listAddressQueries(topology),
    ...(facts ? listOrphanQueries(topology, facts) : []),
    ...(facts && findOutdatedEngineHosts(topology, facts).length > 0 ? listWorkloadQueries(topology) : []),
  ],
  planners: { converge: convergeEngines, present: ensureEnginesRunning },
  quorums: getSwarmQuorums,
  listMembers: listEngineMembers,
  listDowntimeQueries: listNodeDowntimeQueries,
  healthy: topology => topology.docker.hosts.map(host => engineRunningCheck(topology.docker, host)),
  listStatusQueries: listDataRootQueries,
  listExpectedStatusQueries: listDataRootQueries,
  rules: checkDockerSpec,
  findings: (topology, facts) => [
    ...checkEngines(topology, facts),
    ...checkUpgradeKeepsQuorum(topology, facts),
    ...checkStoppedEngines(topology, facts),
    ...checkNoStoppedHostWouldReviveOldState(topology, facts),
    ...checkFormerManagers(topology, facts),
    ...checkOnlyGivenUpManagersRun(topology, facts),
    ...checkNoRemovedManagerStillRuns(topology, facts),
  ],
  kinds: dockerStepKinds,
}

function listDataRootQueries(topology: Topology): readonly FactRef[] {
  return topology.docker.hosts.map(host => factQuery(dataRootFact, host))
}
