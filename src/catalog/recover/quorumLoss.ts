import { holds } from '../../plan/check.ts'
import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmSays } from '../docker/preflight.ts'
import { askContainers } from '../docker/facts.ts'
import type { Play } from '../product.ts'
import { type Alone, comesBack, forgotten, nodesBack, refound } from '../swarm/plays/refound.ts'
import { sectionOf, swarmIn } from '../swarm/swarmIn.ts'
import { databasesRun } from '../ucp/cluster.ts'
import { askNode } from '../ucp/facts.ts'
import { nodesSeen } from '../ucp/leavers.ts'
import { haltedNodes } from '../swarm/nodeFindings.ts'
import { authStore, type Databases, etcd } from '../ucp/plays/alone.ts'
import { loginPart } from './loginLoss.ts'
import { asApplyDoes } from './named.ts'
import { remaining } from './narrow.ts'
import { find } from './pages.ts'
import type { Recipe, Scene } from './recipe.ts'
import { type Part, under } from './under.ts'
import { engineIsDown, managers, names, notThis, otherSection, standingManagers } from './verdicts.ts'

/**
 * The manager from which the swarm was founded anew by a recovery that did not come to its end: it leads a swarm in which no other manager is at
 * work, and old ones are still listed. Undefined: there is none. What is left of the recovery goes on from there, since each of its steps
 * first looks whether there is anything to do.
 */
export function leadsAlone({ topology, facts, lost }: Scene): HostName | undefined {
  const spec = swarmIn(topology)
  if (!spec) return undefined
  const nodes = nodesSeen(spec, facts).map(node => ({
    name: node.hostname,
    isAtWork: node.role === 'manager' && node.reachability === 'reachable',
    isReady: node.state === 'ready',
  }))
  const [only, ...others] = nodes.filter(one => one.isAtWork)
  const isOld = nodes.some(one => one.name !== only?.name && !one.isReady && spec.managers.includes(one.name))
  return only && others.length === 0 && isOld && !lost.includes(only.name) ? only.name : undefined
}

/**
 * The manager that is kept: one that leads already, since the swarm was founded anew from it; else one that says that it is a manager, before
 * others one whose UCP databases run, then by the order of the playbook. Which of several has the newest log, no question tells that works without a leader.
 */
function keptManager(scene: Scene): HostName | undefined {
  const standing = standingManagers(scene)
  return (
    leadsAlone(scene) ??
    standing.find(host => swarmSays(scene.facts, host, 'quorum') === true) ??
    standing.find(host => holds(databasesRun(host), scene.facts)) ??
    standing[0]
  )
}

/** The one that is kept, in the playbook without the hosts that were given up; undefined: there is none. */
function aloneOf(topology: Topology, facts: Facts, lost: readonly HostName[]): Alone | undefined {
  const bare = remaining(topology, lost)
  // Without any facts the plan is still the whole procedure: its secrets are looked for in it.
  const host = facts.size === 0 ? swarmIn(bare)?.managers[0] : keptManager({ topology, facts, lost })
  return host === undefined ? undefined : { topology: bare, host }
}

/** UCP's databases there, as they run; undefined for a swarm without UCP. */
function databasesOf(alone: Alone, facts: Facts): Databases | undefined {
  const { ucp } = alone.topology
  if (!ucp) return undefined
  const node = answerTo(askNode(alone.host), facts)
  const repository = node ? node.image.split('/').slice(0, -1).join('/') : ucp.repository
  return { ...alone, ucp, version: node?.version ?? ucp.version, repository }
}

/** The swarm on the one that is kept, with UCP etcd and auth store too; lost managers struck off; workers seen; the other managers cleared and joined, one at a time. */
export function refoundManagers(lost: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const alone = aloneOf(topology, facts, lost)
    const spec = alone && swarmIn(alone.topology)
    if (!alone || !spec) return []
    const { host } = alone
    const steps: Step[] = []
    const needs = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    // Those that run are cleared before any other engine is started, so that no majority of the old group ever comes up.
    const runs = (one: HostName): boolean =>
      ['active', 'pending'].includes(swarmSays(facts, one, 'state') ?? '')
    const others = spec.managers.filter(one => one !== host).sort((a, b) => Number(runs(b)) - Number(runs(a)))
    steps.push(refound(alone, needs()))
    const databases = databasesOf(alone, facts)
    if (databases) {
      steps.push(etcd(databases, needs()))
      steps.push(authStore(databases, needs()))
    }
    const gone = swarmIn(topology)?.managers.filter(one => lost.includes(one)) ?? []
    if (gone.length > 0) steps.push(forgotten(alone, gone, needs()))
    const workers = spec.workers.filter(runs)
    if (workers.length > 0) steps.push(nodesBack(alone, workers, needs()))
    for (const one of others) steps.push(comesBack(alone, one, needs()))
    return steps
  }
}

/** What the recovery of the managers is planned from. Its steps stand with those of `section`; an engine is installed on bare hosts, and none is started before its turn. */
export function managersPart(lost: readonly HostName[], section: Section = 'ucp'): readonly Part[] {
  return asApplyDoes({ os: [], docker: ['docker.install'], [section]: [] }, lost).map(part =>
    part.of === section
      ? { ...part, play: refoundManagers(lost), findings: () => [] }
      : // What the others say of a swarm without a leader is what the recipe is for.
        { ...part, findings: part.of === 'os' ? (part.findings ?? (() => [])) : () => [] },
  )
}

/** The managers have no leader, or have one since a recovery that did not end founded them anew. */
export function areToBeFounded(scene: Scene): boolean {
  return managers(scene) === 'lost' || leadsAlone(scene) !== undefined
}

/** Why the managers are not to be founded anew; also what is to be known before they are. */
export function unfitForRefounding(scene: Scene, recipe: Recipe['name']): readonly Finding[] {
  const { topology, lost } = scene
  const all = swarmIn(topology)?.managers ?? []
  const path = [sectionOf(topology), 'managers']
  const state = managers(scene)
  if (all.length === 0) return [notThis(recipe, 'the playbook has no managers', ['ucp'])]
  const goesOn = leadsAlone(scene) !== undefined
  // Also where the list of nodes could not be told: a leader that is seen is all that counts here.
  if (!goesOn && all.some(host => swarmSays(scene.facts, host, 'quorum') === true))
    return [notThis(recipe, 'a manager sees a leader', path)]
  if (state === 'absent') return [notThis(recipe, 'no host says that it is in a swarm', path)]
  // Founding anew would clear them, and with them perhaps the newest log. Only who gives them up by name has nothing to ask here.
  const halted = haltedNodes(topology, scene.facts).filter(
    ({ host }) => host !== undefined && all.includes(host) && !lost.includes(host),
  )
  if (halted.length > 0) return halted
  const standing = standingManagers(scene)
  if (standing.length === 0)
    return [
      find(
        'RB0864',
        path,
        'no host that answers says that it is a manager',
        `start the engine of one; when all are gone for good, ${sectionOf(topology)}-total-loss restores a backup`,
      ),
    ]
  const kept = keptManager(scene)
  const carried = kept && answerTo(askContainers(kept, 'ucp-'), scene.facts)
  const missing = carried ? ['ucp-kv', 'ucp-auth-store'].filter(name => !carried[name]) : []
  if (missing.length > 0)
    return [
      find(
        'RB0864',
        path,
        `${names([kept ?? ''])} would be kept, and has no ${missing.join(' and no ')}: UCP could not go on from it`,
        'bring another manager back, or keep another one with --without; else ucp-total-loss restores a backup',
      ),
    ]
  const startable = all.filter(host => !lost.includes(host) && engineIsDown(scene, host) === true)
  const gone = all.filter(host => lost.includes(host))
  return [
    ...(!goesOn &&
    startable.length > 0 &&
    standing.length + startable.length >= Math.floor(all.length / 2) + 1
      ? [
          find(
            'RB0863',
            path,
            `the engines of ${names(startable)} could be started, and with them the managers would have their majority`,
            'runbook apply FILE starts them; hosts that are gone for good are named with --without',
          ),
        ]
      : []),
    ...(gone.length > 0
      ? [
          find(
            'RB0865',
            path,
            `${names(gone)} must not come back by ${gone.length === 1 ? 'itself' : 'themselves'}: ${gone.length === 1 ? 'it still believes' : 'they still believe'} in the old group of managers`,
            'keep the engine off; runbook recover site-rejoin clears and joins one after another',
          ),
        ]
      : []),
  ]
}

type Section = ReturnType<typeof sectionOf>

/** The managers have lost their majority. */
export const quorumLoss: Recipe = {
  name: 'ucp-quorum-loss',
  title: 'The managers have lost their majority, one is left',
  when: 'A manager answers, and none sees a leader. Services go on; nothing can be changed.',
  ladder: [
    'bring the missing managers back: engine, network, disk; with a majority at work nothing is lost (`runbook apply`)',
    'keep one manager: one that says that it is one, before others one whose UCP databases run, then the order of the playbook; the others that still run are a minority of the old group and can do nothing alone',
    'swarm: `docker swarm init --force-new-cluster` there, then a snapshot; services, tasks and workers stay',
    "UCP's etcd a cluster of itself, its auth store the only replica, the engine once anew, until /_ping answers 200",
    'lost managers are struck off; the others are cleared of the old group and join anew, each whole before the next is looked at',
    'UCP does not get well: ucp-total-loss restores it from a backup; take new backups of everything in any case',
  ],
  source:
    'docker/docs ee/admin/disaster-recovery.md, engine/swarm/admin_guide.md; the repair in place: dockerpac/dr, 6 and 12 (public drill of UCP 3.2)',
  includes: ['ucp-manager-loss', 'dtr-login-loss'],
  applies: scene => {
    const other = otherSection(scene, 'ucp', 'ucp-quorum-loss')
    return other.length > 0 ? other : unfitForRefounding(scene, 'ucp-quorum-loss')
  },
  products: lost => under([...managersPart(lost), loginPart(lost)], quorumLoss.applies, lost),
}

/** The same without UCP. */
export const swarmQuorumLoss: Recipe = {
  name: 'swarm-quorum-loss',
  title: 'The managers of a swarm without UCP have lost their majority, one is left',
  when: 'A manager answers, and none sees a leader. Services go on; nothing can be changed.',
  ladder: [
    'bring the missing managers back: engine, network, disk; with a majority at work nothing is lost (`runbook apply`)',
    'keep one manager: one that says that it is one, in the order of the playbook; the others that still run are a minority of the old group and can do nothing alone',
    '`docker swarm init --force-new-cluster` there, then a snapshot; services, tasks and workers stay',
    'lost managers are struck off; the others are cleared of the old group and join anew, each whole before the next is looked at',
    'no manager is left: swarm-total-loss restores a backup; take a new one in any case',
  ],
  source: 'docker/docs engine/swarm/admin_guide.md',
  includes: ['swarm-manager-loss'],
  applies: scene => {
    const other = otherSection(scene, 'swarm', 'swarm-quorum-loss')
    return other.length > 0 ? other : unfitForRefounding(scene, 'swarm-quorum-loss')
  },
  products: lost => under(managersPart(lost, 'swarm'), swarmQuorumLoss.applies, lost),
}
