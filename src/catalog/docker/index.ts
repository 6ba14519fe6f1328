import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Product, StatusRow } from '../product.ts'
import { checkStoppedEngines, stoppedEnginePages } from '../recover/stoppedEngines.ts'
import {
  checkFormerManagers,
  formerManagersPage,
  listQueriesToDetectFormerManagers,
} from '../swarm/formerManagers.ts'
import { checkGivenUpSpareHosts, checkOnlyGivenUpManagersRun, givenUpPages } from '../swarm/givenUp.ts'
import { stoppedEngineFact } from './stoppedEngine.ts'
import { convergeEngines, ensureEnginesRunning } from './converge.ts'
import { engineRunningCheck } from './engine.ts'
import { dockerFacts } from './facts.ts'
import { dockerStepKinds } from './kinds.ts'
import { assessDockerHealth } from './health.ts'
import { listEngineMembers } from './members.ts'
import { dockerModel } from './model.ts'
import { getSwarmQuorums } from './quorums.ts'
import { nodeCountFact, raftSnapshotFact, swarmObjectsFact } from './forceNewCluster.ts'
import { engineQuery, listDockerPreflightQueries, checkEngines, dockerPreflightPages } from './preflight.ts'
import { dockerRulePages, checkDockerSpec } from './rules.ts'
import { checkUpgradeKeepsQuorum, upgradeQuorumPage } from './upgradeQuorum.ts'
import { unlockKeyFact } from './unlock.ts'

export const docker: Product = {
  name: 'docker',
  wanted: topology => topology.docker.hosts.length > 0,
  facts: [
    ...dockerFacts,
    raftSnapshotFact,
    nodeCountFact,
    swarmObjectsFact,
    unlockKeyFact,
    stoppedEngineFact,
  ],
  listPlanningQueries: topology => [
    ...listDockerPreflightQueries(topology),
    ...listQueriesToDetectFormerManagers(topology),
  ],
  plays: { converge: convergeEngines, present: ensureEnginesRunning },
  quorums: getSwarmQuorums,
  listMembers: listEngineMembers,
  healthy: topology => topology.docker.hosts.map(host => engineRunningCheck(topology.docker, host)),
  status: (topology, facts) => topology.docker.hosts.map(host => buildEngineStatusRow(topology, facts, host)),
  health: assessDockerHealth,
  rules: checkDockerSpec,
  findings: (topology, facts) => [
    ...checkEngines(topology, facts),
    ...checkUpgradeKeepsQuorum(topology, facts),
    ...checkStoppedEngines(topology, facts),
    ...checkFormerManagers(topology, facts),
    ...checkOnlyGivenUpManagersRun(topology, facts),
    ...checkGivenUpSpareHosts(topology, facts),
  ],
  pages: [
    ...dockerRulePages,
    ...dockerPreflightPages,
    upgradeQuorumPage,
    ...stoppedEnginePages,
    formerManagersPage,
    ...givenUpPages,
  ],
  kinds: dockerStepKinds,
  model: dockerModel,
}

function buildEngineStatusRow(topology: Topology, facts: Facts, host: HostName): StatusRow {
  const row = { item: 'Docker Engine', host }
  const engine = lookUpAnswer(engineQuery(topology, host), facts)
  if (engine === undefined) return { ...row, state: 'unknown', detail: 'could not be determined' }
  if (engine === null) return { ...row, state: 'absent', detail: 'not installed' }
  if (engine.running && engine.asWanted) return { ...row, state: 'ok', detail: engine.version }
  const problem = engine.running ? `wanted ${topology.docker.version}` : 'not running'
  return { ...row, state: 'degraded', detail: `${engine.version}, ${problem}` }
}
