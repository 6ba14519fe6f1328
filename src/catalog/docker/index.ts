import { answerTo } from '../../plan/fact.ts'
import type { Product, StatusRow } from '../product.ts'
import { findSleepingCluster, sleepingPages } from '../recover/sleeping.ts'
import { asleep } from './asleep.ts'
import { converge, present } from './converge.ts'
import { engineRuns } from './engine.ts'
import { facts } from './facts.ts'
import { kinds } from './kinds.ts'
import { health as healthAsWhole } from './health.ts'
import { model } from './model.ts'
import { quorums } from './quorums.ts'
import { listed, raft } from './refound.ts'
import { askEngine, asks, findings, pages } from './preflight.ts'
import { pages as rulePages, rules } from './rules.ts'
import { spareFindings, sparePage } from './spare.ts'
import { unlockKey } from './unlock.ts'

export const docker: Product = {
  name: 'docker',
  wanted: topology => topology.docker.hosts.length > 0,
  facts: [...facts, raft, listed, unlockKey, asleep],
  asks,
  plays: { converge, present },
  quorums,
  healthy: topology => topology.docker.hosts.map(host => engineRuns(topology.docker, host)),
  status: (topology, seen) =>
    topology.docker.hosts.map((host): StatusRow => {
      const engine = answerTo(askEngine(topology, host), seen)
      if (engine === undefined)
        return { item: 'Docker Engine', host, state: 'unknown', detail: 'could not be told' }
      if (engine === null) return { item: 'Docker Engine', host, state: 'absent', detail: 'not installed' }
      const { version, running, asWanted } = engine
      if (running && asWanted) return { item: 'Docker Engine', host, state: 'ok', detail: version }
      const not = running ? `wanted ${topology.docker.version}` : 'not running'
      return { item: 'Docker Engine', host, state: 'degraded', detail: `${version}, ${not}` }
    }),
  health: healthAsWhole,
  rules,
  findings: (topology, seen) => [
    ...findings(topology, seen),
    ...spareFindings(topology, seen),
    ...findSleepingCluster(topology, seen),
  ],
  pages: [...rulePages, ...pages, sparePage, ...sleepingPages],
  kinds,
  model,
}
