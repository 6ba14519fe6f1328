/**
 * Writes the sentences with which a plan begins, such as '5 replicas become 3: d4 and d5 leave.' They are derived from the kinds,
 * ids and goals of the steps that act, so they also work for plans that earlier versions have saved.
 */
import { checkFails, isObject } from '../../plan/check.ts'
import type { ClusterOverview } from '../../plan/clusterOverview.ts'
import { factKey, type Facts, isFact } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { pickByPath } from '../../plan/itemValues.ts'
import type { FactName, KindName } from '../../plan/names.gen.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Json, Plan, Step } from '../../plan/step.ts'
import { getSubject } from '../../plan/stepId.ts'
import { compareVersions, coversVersion } from '../../plan/version.ts'
import { describeStorage } from '../../products/dtr/storageLocation.ts'
import {
  addPlural,
  countNouns,
  joinWithAnd,
  listAnswers,
  listHosts,
  type PlannedWork,
  selectSteps,
} from './plannedWork.ts'
import { describeMemberChange, listMemberChanges } from './summarizeMembers.ts'

export function summarizePlan(plan: Plan, facts: Facts, overview?: ClusterOverview): string {
  const forecasts = forecastPlan(plan, facts)
  const describe = (...outlooks: readonly string[]): readonly string[] => {
    const acting = plan.steps.filter((_, i) => outlooks.includes(forecasts[i]?.will ?? ''))
    const steps = acting.filter(step => !comesFromPlaybook(step) && !isUndo(step) && !step.cleanup)
    return steps.length === 0 ? [] : listSentences({ plan, facts, steps }, overview)
  }
  const certain = describe('run')
  const sentences = describe('run', 'depend').map(text =>
    certain.includes(text) ? `${text}.` : `${text}, if needed.`,
  )
  return sentences.join(' ')
}

function listSentences(work: PlannedWork, overview: ClusterOverview | undefined): readonly string[] {
  const sentences = [
    ...describeRestore(work),
    ...listFixedSentences(work, MAJOR_CHANGES),
    ...describeInstallationAndMembers(work),
    ...describeUpgrades(work),
    ...describeStorageMove(work, overview),
    ...describeNamesAndCertificates(work),
    ...describeStacks(work),
  ]
  return sentences.length > 0 ? sentences : listFixedSentences(work, MINOR_CHANGES)
}

/** Sentences by kind of step. `HOSTS` stands for the hosts on which those steps run. */
type SentenceTable = { readonly [kind in KindName]?: string }

const MAJOR_CHANGES: SentenceTable = {
  'docker.refound': 'Rebuilds the swarm from the manager HOSTS',
  'restore.newSwarm': 'Starts a new swarm on HOSTS',
  'dtr.repair': 'Rebuilds DTR from the replica on HOSTS',
  'dtr.destroy': "Deletes DTR's containers and volumes on HOSTS",
  'dtr.sweep': 'Removes DTR from HOSTS',
  'ucp.uninstall': 'Uninstalls UCP',
  'docker.leave': 'Takes HOSTS out of the swarm',
  'ucp.recertify': "UCP gets the playbook's certificate on HOSTS",
}

/** These changes often accompany a major change, so they are mentioned only if there is no major change. */
const MINOR_CHANGES: SentenceTable = {
  'docker.install': 'Installs Docker Engine on HOSTS',
  'docker.start': 'Starts Docker Engine on HOSTS',
  'dtr.start': 'Starts the replica on HOSTS',
  'ucp.etcd': "Rebuilds UCP's settings database (etcd)",
  'ucp.authStore': "Repairs UCP's user database",
  'ucp.sans': "Reissues UCP's certificate on HOSTS",
  'ucp.config': "Changes UCP's settings",
  'dtr.reconfigure': 'Reconfigures DTR',
  'registry.member': 'Restarts the registry on HOSTS',
  'loadBalancer.configure': 'Reconfigures the load balancer on HOSTS',
  'loadBalancer.address': 'Sets up the shared IP address on HOSTS',
}

function listFixedSentences(work: PlannedWork, table: SentenceTable): readonly string[] {
  const stepsByKind = Map.groupBy(work.steps, ({ kind }) => kind)
  return [...stepsByKind].flatMap(
    ([kind, steps]) => table[kind]?.replace('HOSTS', joinWithAnd(listHosts(steps))) ?? [],
  )
}

const RESTORED_DATA: SentenceTable = {
  'restore.swarm': 'the swarm',
  'restore.ucp': 'UCP',
  'restore.dtr': "DTR's metadata",
  'restore.images': 'images',
  'restore.snapshot': 'images',
  'restore.path': 'files of a volume',
}

function describeRestore(work: PlannedWork): readonly string[] {
  const data = new Set([
    ...listFixedSentences(work, RESTORED_DATA),
    ...nameSubjects('volume', selectSteps(work, 'volume.restore')),
    ...nameSubjects('service', selectSteps(work, 'service.load')),
  ])
  return data.size === 0 ? [] : [`Restores ${joinWithAnd([...data])} from a backup`]
}

/** Names the stacks, volumes or services that steps are about, as in 'stacks shop and blog'. */
function nameSubjects(noun: string, steps: readonly Step[]): readonly string[] {
  const names = [...new Set(steps.map(step => getSubject(step).replace(/:.*/, '')))]
  return names.length === 0 ? [] : [`${addPlural(noun, names.length)} ${joinWithAnd(names)}`]
}

const findGoal = (step: Step | undefined, fact: FactName) =>
  step?.goal.find(check => isFact(check.fact, fact))

const pickText = (value: Json | undefined, path: string): string | undefined => {
  const picked = pickByPath(value, path)
  return typeof picked === 'string' ? picked : undefined
}

/** Lists the versions in an answer of `dtr.replica`, which has an entry for each replica on the host. */
const listReplicaVersions = (answer: Json | undefined): readonly string[] =>
  Object.values(isObject(answer) ? answer : {}).flatMap(replica => pickText(replica, 'version') ?? [])

/** Names the products that are new, with their sizes, and then the members that join or leave the other products. */
function describeInstallationAndMembers(work: PlannedWork): readonly string[] {
  const changes = new Map(listMemberChanges(work).map(change => [change.noun, change]))
  const takeNewMembers = (noun: string, founders = 0): string => {
    const count = founders + (changes.get(noun)?.joining.length ?? 0)
    changes.delete(noun)
    return countNouns(noun, count)
  }
  const [[swarm], [dtr], [registry]] = [
    selectSteps(work, 'ucp.install', 'swarm.init'),
    selectSteps(work, 'dtr.install'),
    selectSteps(work, 'registry.member'),
  ]
  const parts: string[] = []
  if (swarm) {
    const product =
      swarm.kind === 'ucp.install' ? `UCP ${pickText(findGoal(swarm, 'ucp.node')?.is, 'version')}` : 'a swarm'
    const workers = changes.has('worker') ? ` and ${takeNewMembers('worker')}` : ''
    parts.push(`${product} on ${takeNewMembers('manager', 1)}${workers}`)
  }
  if (dtr)
    parts.push(
      `DTR ${listReplicaVersions(findGoal(dtr, 'dtr.replica')?.is).join()} with ${takeNewMembers('replica', 1)}`,
    )
  if (
    registry &&
    listAnswers(work, 'registry.member').every(({ answer }) => answer === null) &&
    changes.has('registry host')
  )
    parts.push(`the registry on ${takeNewMembers('registry host').replace('registry ', '')}`)
  if (parts.length > 0 && changes.get('load balancer')?.leaving.length === 0)
    parts.push(takeNewMembers('load balancer').replace(/^1 /, 'a '))
  const installed = parts.length > 1 ? `${parts.slice(0, -1).join(', ')}, and ${parts.at(-1)}` : parts[0]
  const members = [...changes.values()].map(change => describeMemberChange(work, change))
  return installed === undefined ? members : [`Installs ${installed}`, ...members]
}

function describeUpgrades(work: PlannedWork): readonly string[] {
  const listVersions = (fact: FactName, steps?: readonly Step[]): readonly string[] =>
    listAnswers(work, fact)
      .filter(({ host }) => steps?.some(step => step.host === host) ?? true)
      .flatMap(({ answer }) => pickText(answer, 'version') ?? listReplicaVersions(answer))
  const [ucp, dtr] = [selectSteps(work, 'ucp.upgrade').at(-1), selectSteps(work, 'dtr.upgrade').at(-1)]
  const [ucpWorker] = selectSteps(work, 'ucp.upgradeWorker')
  const [engines, members] = [selectSteps(work, 'docker.upgrade'), selectSteps(work, 'registry.member')]
  const upgrades = [
    [
      'UCP',
      listVersions('ucp.node'),
      ucp ? getSubject(ucp) : pickText(findGoal(ucpWorker, 'ucp.node')?.is, 'version'),
    ],
    ['DTR', listVersions('dtr.replica'), dtr && getSubject(dtr)],
    [
      'Docker Engine',
      listVersions('docker.engine', engines),
      pickText(findGoal(engines.at(-1), 'docker.engine')?.args, 'wanted'),
    ],
    [
      'Registry',
      listVersions('registry.member', members),
      pickText(findGoal(members[0], 'registry.member')?.args, 'version'),
    ],
  ] as const
  return upgrades.flatMap(([product, running, target]) => {
    const [oldest] = running
      .filter(version => target && !coversVersion(target, version))
      .toSorted(compareVersions)
    return oldest === undefined ? [] : `${product} ${oldest} becomes ${target}`
  })
}

function describeStorageMove(work: PlannedWork, overview: ClusterOverview | undefined): readonly string[] {
  const nameStorage = (settings: Json | undefined): string | undefined => {
    const storage = pickByPath(settings, 'storage')
    return isObject(storage) ? (pickText(storage, 'url') ?? describeStorage(storage)) : undefined
  }
  const [dtrMove] = selectSteps(work, 'dtr.migrate')
  if (!dtrMove && selectSteps(work, 'registry.move').length === 0) return []
  const goal = findGoal(dtrMove, 'dtr.settings')
  const used = listAnswers(work, 'registry.used').flatMap(({ answer }) => pickText(answer, 'location') ?? [])
  const from = goal ? nameStorage(work.facts.get(factKey(goal))) : used[0]
  const to = goal ? nameStorage(goal.is) : overview?.storage?.location
  return [`The storage moves${from ? ` from ${from}` : ''}${to ? ` to ${to}` : ''}`]
}

function describeNamesAndCertificates(work: PlannedWork): readonly string[] {
  const [front] = selectSteps(work, 'dtr.reconfigure').filter(step => getSubject(step) === 'front')
  const goal = findGoal(front, 'dtr.settings')
  const findChange = (key: string) => {
    const [from, to] = [pickText(goal && work.facts.get(factKey(goal)), key), pickText(goal?.is, key)]
    return from && to && from !== to ? `${from} becomes ${to}` : undefined
  }
  const newName = findChange('host')
  const renewing = selectSteps(work, 'registry.member').filter(({ goal: checks }) =>
    checks.some(
      check =>
        pickText(check.args, 'path')?.endsWith('/cert.pem') &&
        work.facts.get(factKey(check)) &&
        checkFails(check, work.facts),
    ),
  )
  return [
    ...(newName ? [`DTR's name ${newName}`] : []),
    ...(findChange('certificate') ? ["DTR gets the playbook's certificate"] : []),
    ...(renewing.length > 0 ? ["The registry gets the playbook's certificate"] : []),
  ]
}

function describeStacks(work: PlannedWork): readonly string[] {
  const [query] = selectSteps(work, 'stack.remove').flatMap(({ goal }) => goal)
  const removed = query && work.facts.get(factKey(query))
  return [
    ...nameSubjects('stack', selectSteps(work, 'stack.deploy')).map(stacks => `Deploys ${stacks}`),
    ...(Array.isArray(removed)
      ? [`Removes ${addPlural('stack', removed.length)} ${joinWithAnd(removed.map(String))}`]
      : []),
  ]
}
