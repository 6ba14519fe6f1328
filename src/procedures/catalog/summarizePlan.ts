/**
 * Writes the summary at the top of a plan, such as '5 replicas become 3: d4 and d5 leave.' It uses only the steps' kinds, ids and
 * checks, so it also works for plans that older versions of runbook saved.
 */
import { checkFails, isObject } from '../../plan/check.ts'
import type { ClusterOverview } from '../../plan/clusterOverview.ts'
import { factKey, type Facts, isFact } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { pickByPath } from '../../plan/itemValues.ts'
import type { FactName, KindName } from '../../plan/names.gen.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Check, Json, Plan, Step } from '../../plan/step.ts'
import { getSubject } from '../../plan/stepId.ts'
import { compareVersions, coversVersion } from '../../plan/version.ts'
import { describeStorage } from '../../products/dtr/storageLocation.ts'
import { isSwapOp } from '../../products/volumes/ops.ts'
import { sharedMountQuery } from '../../products/registry/mount.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import {
  addPlural,
  countNouns,
  joinWithAnd,
  listHosts,
  pickText,
  viewWork,
  type Work,
} from './plannedWork.ts'
import { describeMemberChange, isAbsent, listMemberChanges } from './summarizeMembers.ts'

export function summarizePlan(plan: Plan, facts: Facts, overview?: ClusterOverview): string {
  const forecasts = forecastPlan(plan, facts)
  const describe = (...outlooks: readonly string[]): readonly string[] => {
    const acting = plan.steps.filter((_, i) => outlooks.includes(forecasts[i]?.will ?? ''))
    const steps = acting.filter(step => !comesFromPlaybook(step) && !isUndo(step) && !step.cleanup)
    return steps.length === 0 ? [] : listSentences(viewWork(plan, facts, steps), overview)
  }
  const certain = describe('run')
  const sentences = describe('run', 'depend').map(text =>
    certain.includes(text) ? `${text}.` : `${text}, if needed.`,
  )
  return sentences.join(' ')
}

function listSentences(work: Work, overview: ClusterOverview | undefined): readonly string[] {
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

/** Maps a step kind to its sentence in the plan's summary. `HOSTS` is replaced by the hosts on which those steps run. */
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

function listFixedSentences(work: Work, table: SentenceTable): readonly string[] {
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

function describeRestore(work: Work): readonly string[] {
  const volumes = work.select('volume.restore').filter(({ run }) => run.some(isSwapOp))
  const data = new Set([
    ...listFixedSentences(work, RESTORED_DATA),
    ...nameSubjects('volume', volumes),
    ...nameSubjects('service', work.select('service.load')),
  ])
  return data.size === 0 ? [] : [`Restores ${joinWithAnd([...data])} from a backup`]
}

/** Names the stacks, volumes or services that steps are about, as in 'stacks shop and blog'. */
function nameSubjects(noun: string, steps: readonly Step[]): readonly string[] {
  const names = [...new Set(steps.map(step => getSubject(step).replace(/:.*/, '')))]
  return names.length === 0 ? [] : [`${addPlural(noun, names.length)} ${joinWithAnd(names)}`]
}

const findGoal = (step: Step | undefined, fact: FactName) => step?.goal.find(one => isFact(one.fact, fact))

/** Lists the DTR versions of the replicas on one host, from the result of the `dtr.replica` query. */
const listReplicaVersions = (answer: Json | undefined): readonly string[] =>
  Object.values(isObject(answer) ? answer : {}).flatMap(replica => pickText(replica, 'version') ?? [])

/** Describes the newly installed products and their sizes. Then describes which members join or leave the existing products. */
function describeInstallationAndMembers(work: Work): readonly string[] {
  const changes = new Map(listMemberChanges(work).map(change => [change.noun, change]))
  const takeNewMembers = (noun: string, founders = 0): string => {
    const count = founders + (changes.get(noun)?.joining.length ?? 0)
    changes.delete(noun)
    return countNouns(noun, count)
  }
  const [[swarm], [dtr]] = [work.select('ucp.install', 'swarm.init'), work.select('dtr.install')]
  const ucpVersion = pickText(findGoal(swarm, 'ucp.node')?.is, 'version')
  const dtrVersion = listReplicaVersions(findGoal(dtr, 'dtr.replica')?.is).join()
  const parts: string[] = []
  if (swarm) {
    const workers = changes.has('worker') ? ` and ${takeNewMembers('worker')}` : ''
    parts.push(`${ucpVersion ? `UCP ${ucpVersion}` : 'a swarm'} on ${takeNewMembers('manager', 1)}${workers}`)
  }
  if (dtr) parts.push(`DTR ${dtrVersion} with ${takeNewMembers('replica', 1)}`)
  if (changes.has('registry host') && isAbsent(work.answers('registry.member')))
    parts.push(`the registry on ${takeNewMembers('registry host').replace('registry ', '')}`)
  if (parts.length > 0 && changes.get('load balancer')?.leaving.length === 0)
    parts.push(takeNewMembers('load balancer').replace(/^1 /, 'a '))
  const installed = parts.length > 1 ? `${parts.slice(0, -1).join(', ')}, and ${parts.at(-1)}` : parts[0]
  const members = [...changes.values()].map(change => describeMemberChange(work, change))
  return installed === undefined ? members : [`Installs ${installed}`, ...members]
}

function describeUpgrades({ select, answers }: Work): readonly string[] {
  const describe = (product: string, running: readonly Json[], target: string | undefined) => {
    const versions = running.flatMap(answer => pickText(answer, 'version') ?? listReplicaVersions(answer))
    const [oldest] = versions.filter(one => target && !coversVersion(target, one)).toSorted(compareVersions)
    return oldest === undefined ? [] : [`${product} ${oldest} becomes ${target}`]
  }
  const [ucp, dtr] = [select('ucp.upgrade'), select('dtr.upgrade')].map(hops => hops.map(getSubject).at(-1))
  const ucpOfWorkers = pickText(findGoal(select('ucp.upgradeWorker')[0], 'ucp.node')?.is, 'version')
  const [engines, members] = [select('docker.upgrade'), select('registry.member')]
  const engine = pickText(findGoal(engines.at(-1), 'docker.engine')?.args, 'wanted')
  const registry = pickText(findGoal(members[0], 'registry.member')?.args, 'version')
  return [
    ...describe('UCP', answers('ucp.node'), ucp ?? ucpOfWorkers),
    ...describe('DTR', answers('dtr.replica'), dtr),
    ...describe('Docker Engine', answers('docker.engine', listHosts(engines)), engine),
    ...describe('Registry', answers('registry.member', listHosts(members)), registry),
  ]
}

/** Finds a value that these steps change, and returns its old and new text. `path` selects the value within a check's result. */
function findChange({ facts }: Work, steps: readonly Step[], path: string) {
  const checks = steps.flatMap(({ goal }) => goal)
  const pairs = checks.map(check => [facts.get(factKey(check)), check.is].map(one => pickText(one, path)))
  return pairs.find(([from, to]) => from && to && from !== to)
}

function describeStorageMove(work: Work, overview: ClusterOverview | undefined): readonly string[] {
  const nameStorage = (settings: Json | undefined): string | undefined => {
    const storage = pickByPath(settings, 'storage')
    return isObject(storage) ? (pickText(storage, 'url') ?? describeStorage(storage)) : undefined
  }
  const goal = findGoal(work.select('dtr.migrate')[0], 'dtr.settings')
  const [host] = work.hostsOf('registry.move')
  if (!goal && host === undefined) return []
  const folder = pickText(work.answers('registry.running', [host ?? ''])[0], 'storage')
  const share = pickText(work.facts.get(factKey(sharedMountQuery(host ?? ''))), 'now.source')
  const oldLocation = folder?.includes(registryPaths.shared) ? share?.replace(':/', '/') : folder
  const from = goal ? nameStorage(work.facts.get(factKey(goal))) : oldLocation
  const to = goal ? nameStorage(goal.is) : overview?.storage?.location
  return [`The storage moves${from ? ` from ${from}` : ''}${to ? ` to ${to}` : ''}`]
}

function describeNamesAndCertificates(work: Work): readonly string[] {
  const [dtr, registry] = [work.select('dtr.reconfigure'), work.select('registry.member')]
  const names = findChange(work, dtr, 'host')
  const isRenewed = (check: Check) =>
    pickText(check.args, 'path') === registryPaths.certificate &&
    work.facts.get(factKey(check)) &&
    checkFails(check, work.facts)
  return [
    names && `DTR's name ${names.join(' becomes ')}`,
    findChange(work, dtr, 'certificate') && "DTR gets the playbook's certificate",
    registry.some(({ goal }) => goal.some(isRenewed)) && "The registry gets the playbook's certificate",
  ].filter(sentence => typeof sentence === 'string')
}

function describeStacks(work: Work): readonly string[] {
  const [query] = work.select('stack.remove').flatMap(({ goal }) => goal)
  const removed = query && work.facts.get(factKey(query))
  return [
    ...nameSubjects('stack', work.select('stack.deploy')).map(stacks => `Deploys ${stacks}`),
    ...(Array.isArray(removed)
      ? [`Removes ${addPlural('stack', removed.length)} ${joinWithAnd(removed.map(String))}`]
      : []),
  ]
}
