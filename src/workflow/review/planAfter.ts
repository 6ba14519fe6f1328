import { compile } from '../../catalog/compile.ts'
import { products } from '../../catalog/index.ts'
import { factKey } from '../../plan/fact.ts'
import { projectInto } from '../../plan/project.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { openSessions } from '../../run/world.ts'
import { leaveOut } from '../reach/leaveOut.ts'
import type { ValidPlaybook } from '../reach/load.ts'
import { type Survey, survey } from '../reach/survey.ts'
import { presentFiles } from './presentFiles.ts'
import { simulatedHosts, simulatedWorld } from './rehearsal.ts'

/**
 * Plans a playbook for simulated hosts in the state that an earlier playbook leaves, and reads the files that will change.
 * @throws Quit if a product of the earlier playbook cannot be installed on simulated hosts
 */
export async function planAfter(
  playbook: ValidPlaybook,
  earlier: ValidPlaybook,
): Promise<{ readonly seen: Survey; readonly present: SavedPlan['present'] }> {
  const { topology, digest, without } = playbook
  const { estate, assumed = [] } = await simulatedHosts(playbook, earlier)
  const world = simulatedWorld(playbook, estate)
  const sessions = openSessions(topology.hosts, world.connect)
  const observed = await survey(topology, digest, products, world, sessions, without)
  const asked = new Set(observed.refs.map(factKey))
  const corrections = assumed.filter(check => asked.has(factKey(check)))
  const facts = new Map(observed.facts)
  projectInto(facts, corrections)
  const plan = corrections.length === 0 ? observed.plan : compile(topology, digest, products, facts)
  const seen = leaveOut({ ...observed, facts, plan }, without)
  return { seen, present: await presentFiles(seen, world, sessions) }
}
