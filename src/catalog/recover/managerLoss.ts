import { swarmSays } from '../docker/preflight.ts'
import { haltedNodes } from '../swarm/nodeFindings.ts'
import type { sectionOf } from '../swarm/swarmIn.ts'
import { loginPart } from './loginLoss.ts'
import { asApplyDoes, hostKinds } from './named.ts'
import type { Recipe } from './recipe.ts'
import { under } from './under.ts'
import { struckManagers } from './siteRejoin.ts'
import { lostManagers, managers, names, notThis, otherSection } from './verdicts.ts'

/** A manager is lost, and the others have their majority. */
function lostIn(section: ReturnType<typeof sectionOf>): Recipe {
  const name = `${section}-manager-loss` as const
  const path = [section, 'managers']
  const isUcp = section === 'ucp'
  const recipe: Recipe = {
    name,
    title: `A manager${isUcp ? '' : ' of a swarm without UCP'} is lost, the others have their majority`,
    when: 'The managers have a leader, and one of the playbook is not reachable for them or not among them.',
    ladder: [
      'its engine has stopped and its host answers: start it; it comes back as what it was',
      'it is gone (`--without HOST`): demote it, so that it counts no more, then strike it off the list',
      `a new machine stands under its name: the same, then engine, join as a manager, and wait until ${isUcp ? 'its controller answers with 200' : 'the others reach it'}`,
      `there is no leader any more: ${section}-quorum-loss`,
    ],
    source: `docker/docs engine/swarm/admin_guide.md${isUcp ? ', ee/ucp/admin/configure/scale-your-cluster.md' : ''}`,
    applies: scene => {
      const other = otherSection(scene, section, name)
      if (other.length > 0) return other
      const state = managers(scene)
      if (state === 'lost')
        return [notThis(name, `no manager sees a leader: that is ${section}-quorum-loss`, path)]
      if (state === 'absent' || state === 'unknown')
        return [notThis(name, state === 'absent' ? 'there is no swarm' : 'no manager tells', path)]
      const struck = struckManagers(scene).filter(
        host => swarmSays(scene.facts, host, 'state') !== 'inactive',
      )
      if (struck.length > 0)
        return [
          notThis(
            name,
            `${names(struck)} ${struck.length === 1 ? 'was' : 'were'} struck off: that is site-rejoin`,
            path,
          ),
        ]
      if (lostManagers(scene).length > 0) return []
      const halted = haltedNodes(scene.topology, scene.facts)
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
