import type { HostName, Step, Value } from '../../plan/step.ts'
import { haltedAs } from '../docker/preflight.ts'
import { keyFor, unlocked } from '../docker/unlock.ts'
import { plain } from '../os/steps.ts'
import { member } from '../os/text.ts'
import type { Play } from '../product.ts'
import { type sectionOf, swarmIn } from '../swarm/swarmIn.ts'
import { nodesSeen } from '../ucp/leavers.ts'
import { asApplyDoes } from './named.ts'
import type { Recipe, Scene } from './recipe.ts'
import { under } from './under.ts'
import { notThis, otherSection } from './verdicts.ts'

const ASKED: Value = { join: [{ secret: 'prompt:Key of the swarm (SWMKEY-1-...)' }, '\n'] }

/** Returns the locked managers, except those missing from the node list: they may belong to another swarm (RB0840). */
function locked({ topology, facts, lost }: Scene): readonly HostName[] {
  const spec = swarmIn(topology)
  if (!spec) return []
  const listed = nodesSeen(spec, facts).map(node => member(node, 'hostname'))
  return spec.managers.filter(
    host =>
      !lost.includes(host) &&
      haltedAs(facts, host) === 'locked' &&
      (listed.length === 0 || listed.includes(host)),
  )
}

/** Unlocks all managers in parallel, because the first one would otherwise wait for a quorum. */
function unlockAll(lost: readonly HostName[]): Play {
  return ({ topology, facts, after }) =>
    locked({ topology, facts, lost }).map((host): Step => ({
      ...plain,
      id: `docker.unlock@${host}`,
      kind: 'docker.unlock',
      title: `Unlock the swarm on ${host}`,
      section: 'Docker Engine',
      host,
      needs: after,
      goal: [{ fact: 'docker.swarm', host, is: { state: 'active', manager: true } }],
      run: [
        { exec: unlocked({ argv: ['true'] }, keyFor(topology, facts, host) ?? ASKED), timeoutSeconds: 150 },
      ],
      withinSeconds: 60,
      takes: { p50Seconds: 5, p90Seconds: 30 },
    }))
}

/** Builds the recipe for managers that autolock has locked after a Docker restart. */
function lockedIn(section: ReturnType<typeof sectionOf>): Recipe {
  const name = `${section}-locked` as const
  const recipe: Recipe = {
    name,
    title: `Managers${section === 'swarm' ? ' of a swarm without UCP' : ''} are locked after a restart of their engines`,
    when: 'Autolock is on, and a manager waits for its key: its engine was restarted by hand or by itself, or all were, as by a power cut.',
    ladder: [
      'a manager is at work: it tells the key, and the others are unlocked with it',
      `if no manager is running: the key comes from \`${section}.unlockKey\` of the playbook, or is asked at the terminal`,
      'nobody has the key: each backup set holds it (papers.tar); without one, the managers have to be given up (`--without`)',
    ],
    source: 'https://docs.docker.com/engine/swarm/swarm_manager_locking/',
    applies: context => {
      const mismatch = otherSection(context, section, name)
      return mismatch.length > 0 || locked(context).length > 0
        ? mismatch
        : [notThis(name, 'no manager says that it is locked', [section, 'managers'])]
    },
    products: lost =>
      under(
        asApplyDoes({ docker: [], [section]: [] }, lost).map(part =>
          part.of === 'docker' ? { ...part, play: unlockAll(lost) } : part,
        ),
        recipe.applies,
        lost,
      ),
  }
  return recipe
}

export const lockedManagers = lockedIn('ucp')
export const lockedSwarm = lockedIn('swarm')
