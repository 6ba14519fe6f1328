import { compilePlan } from '../../catalog/compile.ts'
import { products } from '../../catalog/index.ts'
import { factKey } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { assumeChecksInPlace } from '../../plan/project.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { openSessions } from '../../run/world.ts'
import { excludeHosts } from '../reach/excludeHosts.ts'
import type { ValidPlaybook } from '../reach/load.ts'
import { addPlaybookFindings } from '../reach/playbookFindings.ts'
import { type Survey, surveyHosts, surveyOffline } from '../reach/survey.ts'
import { readCurrentFiles } from './presentFiles.ts'
import { createSimulatedHosts, createSimulatedWorld } from './rehearsal.ts'

/**
 * Plans a playbook for simulated hosts in the state that an earlier playbook leaves, and reads the files that will change.
 * @throws Quit if a product of the earlier playbook cannot be installed on simulated hosts
 */
export async function planAfter(
  playbook: ValidPlaybook,
  earlier: ValidPlaybook,
): Promise<{
  readonly seen: Survey
  readonly present: SavedPlan['present']
  readonly earlierFindings: readonly Finding[]
}> {
  const { topology, digest, without } = playbook
  const { estate, assumed = [] } = await createSimulatedHosts(playbook, earlier)
  const world = createSimulatedWorld(playbook, estate)
  const sessions = openSessions(topology.hosts, world.connect)
  const observed = await surveyHosts(topology, digest, products, world, sessions, without)
  const asked = new Set(observed.refs.map(factKey))
  const corrections = assumed.filter(check => asked.has(factKey(check)))
  const facts = new Map(observed.facts)
  assumeChecksInPlace(facts, corrections)
  const plan = corrections.length === 0 ? observed.plan : compilePlan(topology, digest, products, facts)
  const seen = excludeHosts({ ...observed, facts, plan }, without)
  const { findings } = addPlaybookFindings(surveyOffline(earlier.topology, earlier.digest, products), earlier)
  return { seen, present: await readCurrentFiles(seen, world, sessions), earlierFindings: findings }
}
