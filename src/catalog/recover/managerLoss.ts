import { swarmSays } from '../docker/preflight.ts'
import { haltedNodes } from '../swarm/nodeFindings.ts'
import type { sectionOf } from '../swarm/swarmIn.ts'
import { loginPart } from './loginLoss.ts'
import { asApplyDoes, hostKinds } from './named.ts'
import type { Recipe } from './recipe.ts'
import { under } from './under.ts'
import { struckManagers } from './siteRejoin.ts'
import { lostManagers, managers, names, notThis, otherSection } from './verdicts.ts'

/** Builds the recipe for a lost manager while the other managers still have a quorum. */
function lostIn(section: ReturnType<typeof sectionOf>): Recipe {
  const name = `${section}-manager-loss` as const
  const path = [section, 'managers']
  const isUcp = section === 'ucp'
  const recipe: Recipe = {
    name,
    title: `A manager${isUcp ? '' : ' of a swarm without UCP'} is lost, the others have their majority`,
    when: 'The managers have a leader, and one of the playbook is not reachable for them or not among them.',
    ladder: [
      'if the host is reachable and Docker is stopped: start Docker, and the manager resumes its role',
      'if the manager is lost (`--without HOST`): demote it, then remove it from the node list',
      `a new machine stands under its name: the same, then engine, join as a manager, and wait until ${isUcp ? 'its controller answers with 200' : 'the others reach it'}`,
      `there is no leader any more: ${section}-quorum-loss`,
    ],
    source: `docker/docs engine/swarm/admin_guide.md${isUcp ? ', ee/ucp/admin/configure/scale-your-cluster.md' : ''}`,
    applies: context => {
      const mismatch = otherSection(context, section, name)
      if (mismatch.length > 0) return mismatch
      const state = managers(context)
      if (state === 'lost')
        return [notThis(name, `no manager sees a leader: that is ${section}-quorum-loss`, path)]
      if (state === 'absent' || state === 'unknown')
        return [
          notThis(name, state === 'absent' ? 'there is no swarm' : 'no manager reports its state', path),
        ]
      const removed = struckManagers(context).filter(
        host => swarmSays(context.facts, host, 'state') !== 'inactive',
      )
      if (removed.length > 0)
        return [
          notThis(
            name,
            `${names(removed)} ${removed.length === 1 ? 'was' : 'were'} struck off: that is site-rejoin`,
            path,
          ),
        ]
      if (lostManagers(context).length > 0) return []
      const halted = haltedNodes(context.topology, context.facts)
      return halted.length > 0 ? halted : [notThis(name, 'every manager is there and reachable', path)]
    },
    products: lost =>
      under(
        [
          ...asApplyDoes(
            {
              ...hostKinds,
              [section]: ['demote', 'strike', 'joinManager'].map(kind => `${section}.${kind}`),
            },
            lost,
          ),
          ...(isUcp ? [loginPart(lost)] : []),
        ],
        recipe.applies,
        lost,
      ),
  }
  return recipe
}

export const managerLoss = lostIn('ucp')
export const swarmManagerLoss = lostIn('swarm')
