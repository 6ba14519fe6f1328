import { lookUpAnswer } from '../../plan/fact.ts'
import type { Product, StatusRow } from '../product.ts'
import { checkStoppedEngines, stoppedEnginePages } from '../recover/stoppedEngines.ts'
import { checkFormerManagers, formerManagersPage, listFormerManagerQueries } from '../swarm/formerManagers.ts'
import { stoppedEngineFact } from './stoppedEngine.ts'
import { convergeEngines, ensureEnginesRunning } from './converge.ts'
import { engineRunningCheck } from './engine.ts'
import { dockerFacts } from './facts.ts'
import { dockerStepKinds } from './kinds.ts'
import { assessDockerHealth } from './health.ts'
import { dockerModel } from './model.ts'
import { getSwarmQuorums } from './quorums.ts'
import { nodeCountFact, raftSnapshotFact } from './forceNewCluster.ts'
import { askEngine, listDockerPreflightQueries, checkEngines, dockerPreflightPages } from './preflight.ts'
import { dockerRulePages as rulePages, checkDockerSpec } from './rules.ts'
import { checkUpgradeKeepsQuorum, upgradeQuorumPage } from './upgradeQuorum.ts'
import { unlockKeyFact } from './unlock.ts'

export const docker: Product = {
  name: 'docker',
  wanted: topology => topology.docker.hosts.length > 0,
  facts: [...dockerFacts, raftSnapshotFact, nodeCountFact, unlockKeyFact, stoppedEngineFact],
  asks: topology => [...listDockerPreflightQueries(topology), ...listFormerManagerQueries(topology)],
  plays: { converge: convergeEngines, present: ensureEnginesRunning },
  quorums: getSwarmQuorums,
  healthy: topology => topology.docker.hosts.map(host => engineRunningCheck(topology.docker, host)),
  status: (topology, seen) =>
    topology.docker.hosts.map((host): StatusRow => {
      const engine = lookUpAnswer(askEngine(topology, host), seen)
      if (engine === undefined)
        return { item: 'Docker Engine', host, state: 'unknown', detail: 'could not be told' }
      if (engine === null) return { item: 'Docker Engine', host, state: 'absent', detail: 'not installed' }
      const { version, running, asWanted } = engine
      if (running && asWanted) return { item: 'Docker Engine', host, state: 'ok', detail: version }
      const not = running ? `wanted ${topology.docker.version}` : 'not running'
      return { item: 'Docker Engine', host, state: 'degraded', detail: `${version}, ${not}` }
    }),
  health: assessDockerHealth,
  rules: checkDockerSpec,
  findings: (topology, seen) => [
    ...checkEngines(topology, seen),
    ...checkUpgradeKeepsQuorum(topology, seen),
    ...checkStoppedEngines(topology, seen),
    ...checkFormerManagers(topology, seen),
  ],
  pages: [
    ...rulePages,
    ...dockerPreflightPages,
    upgradeQuorumPage,
    ...stoppedEnginePages,
    formerManagersPage,
  ],
  kinds: dockerStepKinds,
  model: dockerModel,
}
