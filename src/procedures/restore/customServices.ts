// Restores the data of the services under `services:`. If a service is already installed, its data is restored before the user's
// own steps run, because those steps could start the service with no data.
import { isAccepted } from '../../compile/accept.ts'
import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { explainMissingServiceData, listLeaders } from '../../diagnosis/customServices.ts'
import { CLIENTS_NOT_KEPT_OUT } from '../../findings/customServices.ts'
import { machineIdentityQuery } from '../../os/facts.ts'
import { createFinding, type Finding, means } from '../../findings/finding.ts'
import { digest } from '../../plan/canonical.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { Op, Step, StepId } from '../../plan/step.ts'
import { withoutStrictness } from '../../plan/strictScript.ts'
import type { Topology } from '../../playbook/topology.ts'
import { describeDataPart } from '../../products/backupSets/assessment.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import type { StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { buildColdStartOps } from '../../products/customServices/clusterOps.ts'
import {
  buildDataCommand,
  serviceDataQuery,
  getDataFolder,
  listBackedUpServices,
  nameServiceData,
} from '../../products/customServices/data.ts'
import {
  hasCommand,
  type CustomService,
  type ServiceMember,
  listCustomServices,
} from '../../products/customServices/declared.ts'
import { buildHealthyCheck, healthQuery } from '../../products/customServices/facts.ts'
import { buildRecordClusterIdOp, readIdAtRunTime } from '../../products/customServices/identity.ts'
import { customServices } from '../catalog/customServices.ts'
import { buildServiceStep } from '../customServices/steps.ts'
import { buildFetchDataOp, splitOffDownload } from './download.ts'
import { restoreFolderOf, type RestoreSource, SEE_OTHER_SETS, SET_ASIDE } from './steps.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { findReachable, idsOf } from '../customSteps/place.ts'
import { mayRestore } from '../../diagnosis/backupOwner.ts'

/**
 * Adds two plugins that restore the data of the services under `services:`.
 * The 'early' plugin runs before the user's own steps, which install the services, and the 'late' plugin runs after them.
 */
export function withServiceRestore(products: readonly Product[], source: RestoreSource): readonly Product[] {
  const buildProduct = (when: 'early' | 'late'): Product => ({
    ...emptyProduct,
    name: `service data, ${when}`,
    wanted: topology => listBackedUpServices(topology).length > 0,
    listPlanningQueries: topology => [
      ...customServices.listPlanningQueries(topology),
      ...listBackedUpServices(topology)
        .filter(isLoadedWhileRunning)
        .flatMap(({ members }) => members.map(({ host }) => machineIdentityQuery(host))),
    ],
    planners: {
      converge({ topology, facts, after }) {
        const { targets } = chooseTargets(topology, facts, source)
        const steps = targets.flatMap(
          ({ service, part }) => buildSteps(topology, service, part, facts, source)[when],
        )
        return chainSteps(after, steps)
      },
    },
    ...(when === 'late' && {
      followsCustomSteps: true,
      findings: (topology, facts) => chooseTargets(topology, facts, source).findings,
    }),
  })
  const withoutFindingsOfTargets = (product: Product): Product => ({
    ...product,
    findings(topology, facts) {
      const paths = chooseTargets(topology, facts, source).targets.map(({ service }) => service.path.join())
      const isMended = (finding: Finding) =>
        means(finding, 'notOneCluster') && paths.includes(finding.path.join())
      return product.findings(topology, facts).filter(finding => !isMended(finding))
    },
  })
  return products.flatMap(product =>
    product.name === customServices.name
      ? [buildProduct('early'), buildProduct('late'), withoutFindingsOfTargets(product)]
      : withClientsAfterData(product),
  )
}

/**
 * Makes a service's client hosts wait until its data is restored. A client host has neither data nor a vote in the quorum.
 * The user's last steps there may start an application or a load balancer, whose writes to the empty service would be lost.
 */
function withClientsAfterData(product: Product): Product {
  const { place } = product
  if (!place) return product
  return {
    ...product,
    place(context, builtIn) {
      const steps = place(context, builtIn)
      const loads = builtIn.find(({ name }) => name === 'service data, late')?.steps ?? []
      const [first, last] = [loads[0]?.id, loads.at(-1)?.id]
      if (first === undefined || last === undefined) return steps
      const needsById = new Map(steps.map(({ id, needs }) => [id, needs]))
      const findEarlier = (ids: readonly StepId[]) => findReachable(ids, id => needsById.get(id) ?? [])
      const stateful = listCustomServices(context.topology).filter(
        ({ data, needed }) => data !== undefined || needed > 1,
      )
      const hosts = stateful.flatMap(({ members }) => members.map(({ host }) => host))
      const beforeLoad = findEarlier([first])
      const setup = idsOf(
        steps.filter(
          step => beforeLoad.has(step.id) && (hosts.includes(step.host) || !comesFromPlaybook(step)),
        ),
      )
      const staying = new Set([...setup, ...findEarlier(setup)])
      const postponed = [...beforeLoad].filter(id => !staying.has(id))
      if (postponed.length === 0) return steps
      return steps.map(step => {
        if (step.id === first) return { ...step, needs: setup }
        if (postponed.includes(step.id)) return { ...step, needs: [...step.needs, last] }
        return step.needs.includes(last)
          ? { ...step, needs: [...new Set([...step.needs, ...postponed])] }
          : step
      })
    },
  }
}

const isInstalled = (service: CustomService, facts: Facts): boolean =>
  service.members.every(member => lookUpAnswer(healthQuery(service, member), facts) !== null)

/**
 * Chooses the services to restore: the service named by `--service`, or without that flag, every service whose data is missing.
 */
function chooseTargets(topology: Topology, facts: Facts, { set: backupSet, data = [], only }: RestoreSource) {
  const targets: { readonly service: CustomService; readonly part: StoredDataPart }[] = []
  const findings: Finding[] = []
  for (const service of listBackedUpServices(topology)) {
    const part = data.find(({ name }) => name === nameServiceData(service))
    const isMissing = isBeforeFirstQuery(facts) || explainMissingServiceData(service, facts) !== undefined
    const isWanted = only ? only.service === service.name : part && isMissing
    if (!isWanted) continue
    const refuse = (why: string, help: string) =>
      findings.push(createFinding('RB1426', service.path, `${service.name} cannot be restored: ${why}`, help))
    if (!part) refuse(`backup ${backupSet.set} does not have it`, SEE_OTHER_SETS)
    else if (!mayRestore(topology, backupSet))
      refuse(
        `backup ${backupSet.set} belongs to the cluster ${backupSet.cluster}`,
        'use the playbook that was backed up',
      )
    else if (service.data?.[part.how] === undefined)
      refuse(`the backup has a ${part.how} of it`, "copy 'data' from the playbook in the backup's papers.tar")
    else if (only && !isInstalled(service, facts))
      refuse('a member is not installed', 'restore without --service, or run `runbook apply FILE` first')
    else targets.push({ service, part })
  }
  return { targets, findings }
}

function createOpBuilder(service: CustomService) {
  return (
    script: Parameters<typeof buildDataCommand>[0],
    member: ServiceMember,
    ...args: readonly string[]
  ): Op => ({
    exec: buildDataCommand(script, service, member, ...args),
    on: member.host,
    timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
  })
}

function buildStartOps(service: CustomService): readonly Op[] {
  const run = createOpBuilder(service)
  return hasCommand(service, 'bootstrap')
    ? buildColdStartOps(service)
    : service.members.map(member => run('start', member))
}

/**
 * Starts a service with empty data on all members, beginning with `leader`.
 * The data folders are emptied again first, because the user's own steps or an earlier attempt may have filled them.
 */
function buildFreshStartOps(service: CustomService, leader: ServiceMember): readonly Op[] {
  const buildOp = createOpBuilder(service)
  const { members, needed, withinSeconds } = service
  const reset = leader.commands['data.reset']
  const setOldDataAside = (member: ServiceMember) => buildOp('empty', member)
  const ops = members.map(setOldDataAside)
  if (reset !== undefined) ops.push(buildOp('reset', leader, reset))
  const canLeaderStartAlone = needed === 1 && !hasCommand(service, 'bootstrap')
  if (canLeaderStartAlone)
    ops.push(buildOp('start', leader), { await: [buildHealthyCheck(service, leader)], withinSeconds })
  return [...ops, ...buildStartOps(service)]
}

const isLoadedWhileRunning = ({ data, members }: CustomService): boolean =>
  data?.live === true || members.every(member => getDataFolder(member) === undefined)

/**
 * Builds the commands that block a service's ports for everyone except its members.
 * @param mode 'strict' to fail if the ports cannot be blocked
 */
function buildClosePortsOps(service: CustomService, facts: Facts, mode: 'strict' | ''): readonly Op[] {
  const addresses = service.members.flatMap(({ host, address }) => [
    address,
    ...(lookUpAnswer(machineIdentityQuery(host), facts)?.addresses ?? []),
  ])
  return service.members.map(member => createOpBuilder(service)('close', member, mode, ...new Set(addresses)))
}

/**
 * Returns the id under which the members track this restore's progress.
 * If an interrupted restore has already loaded the same backup in the same way, its id is reused.
 * That skips the loading, and so keeps what clients have written since. With `--service`, the restore always starts over.
 */
function identifyRestore(service: CustomService, facts: Facts, { set, only }: RestoreSource) {
  const readProgress = (member: ServiceMember) =>
    lookUpAnswer(serviceDataQuery(service, member), facts)?.restore
  // Ignore a member whose disk was replaced since the earlier restore, because it will replicate the data from the other members.
  const earlier = service.members
    .filter(member => readProgress(member) ?? lookUpAnswer(healthQuery(service, member), facts) !== null)
    .map(readProgress)
  const ofLoad = digest([set.set, service.members.map(({ commands }) => commands['data.load'] ?? '')]).slice(
    0,
    6,
  )
  const ids = earlier.map(restore => restore?.id ?? '')
  const [first = ''] = ids
  const loads = earlier.filter(restore => restore?.loaded).length
  const isLoaded =
    !only &&
    ids.length >= service.needed &&
    ids.every(id => id === first && id.startsWith(ofLoad)) &&
    earlier.some(restore => !restore?.done) &&
    loads >= (isLoadedWhileRunning(service) ? 1 : ids.length)
  // Derive a new id from the previous restore's ids too, so that restoring the same backup a second time gets a different id.
  return { id: isLoaded ? first : ofLoad + digest(ids).slice(0, 6), isLoaded }
}

function buildSteps(
  topology: Topology,
  service: CustomService,
  part: StoredDataPart,
  facts: Facts,
  source: RestoreSource,
) {
  const { name, members, withinSeconds } = service
  const isStopped = members.some(member => getDataFolder(member) !== undefined)
  const isLive = service.data?.live === true
  const loadsEach = !isLoadedWhileRunning(service)
  const closesPorts = !loadsEach && !isAccepted(topology, CLIENTS_NOT_KEPT_OUT)
  const closePorts = (mode: 'strict' | '') => (closesPorts ? buildClosePortsOps(service, facts, mode) : [])
  const leaders = isLive ? [] : listLeaders(service, facts)
  const lead = (members.find(({ host }) => leaders.includes(host)) ?? members[0]) as ServiceMember
  const { id, isLoaded } = identifyRestore(service, facts, source)
  const file = `${restoreFolderOf(source)}/${part.file}`
  const awaitHealth = { await: members.map(member => buildHealthyCheck(service, member)), withinSeconds }
  const run = createOpBuilder(service)
  const reaches = (stage: 'cleared' | 'loaded' | 'done', member: ServiceMember) => ({
    ...serviceDataQuery(service, member),
    is: { restore: { id, [stage]: true } },
  })
  const buildStep = (
    { host }: ServiceMember,
    fields: Pick<Step, 'kind' | 'title' | 'run' | 'goal'> & Partial<Step>,
  ): Step =>
    buildServiceStep(service, host, {
      section: 'Restore',
      takes: { p50Seconds: 10, p90Seconds: 300 },
      ...fields,
    })
  const notesOnClients = [
    closesPorts && 'until the loaded data is checked, only members can reach its TCP ports',
    closesPorts && "programs on the members' own hosts can still connect",
    !loadsEach &&
      !closesPorts &&
      `clients can connect during the load, since ${CLIENTS_NOT_KEPT_OUT} is accepted`,
    isStopped &&
      !isInstalled(service, facts) &&
      `before this step, ${name} runs empty and accepts clients; any data that they write is set aside`,
  ].filter(note => note !== false)
  const clear = members.map((member, i) => {
    const [{ host }, folder = ''] = [member, getDataFolder(member)]
    const isReplacing = isStopped && lookUpAnswer(serviceDataQuery(service, member), facts)?.isFilled === true
    return buildStep(member, {
      kind: 'service.clear',
      title: isStopped
        ? `Stop ${name} on ${host}, and empty ${folder}`
        : `Record on ${host} that ${name} is being restored`,
      ...(isReplacing && { notes: [`the current data on ${host} ${SET_ASIDE} ${folder}.before-TIME`] }),
      // Block the service's ports before stopping it, because runbook can find out which ports it uses only while it runs.
      run: [...(isLive ? closePorts('').slice(i, i + 1) : []), run('clear', member, id)],
      goal: [reaches('cleared', member)],
      afterwards: [{ ...serviceDataQuery(service, member), is: { restore: { loaded: false, done: false } } }],
      ...(isStopped && { risk: 'interrupts' }),
    })
  })
  const load = (loadsEach ? members : [lead]).map(member => {
    const { 'data.load': command = '' } = member.commands
    const isOverwriting = !isStopped && isInstalled(service, facts)
    const loading = buildDataCommand('load', service, member, id, file, command, ...(isLive ? ['live'] : []))
    return buildStep(member, {
      kind: 'service.load',
      title: `Restore ${describeDataPart(part)} on ${member.host}`,
      notes: [...(command === '' ? [] : [`loaded by: ${withoutStrictness(command)}`]), ...notesOnClients],
      run: [
        ...(isLive ? [...closePorts(''), ...buildFreshStartOps(service, lead)] : []),
        ...(loadsEach ? [] : [awaitHealth]),
        ...(isLive ? closePorts('strict') : []),
        buildFetchDataOp(source, part, file),
        // Close the ports only after the download, so that a service that still has its data keeps serving meanwhile.
        ...(isLive ? [] : closePorts('strict')),
        {
          exec: { ...loading, ...(isOverwriting && { deletes: `the current data of ${name}` }) },
          on: member.host,
          timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
        },
      ],
      goal: [reaches('loaded', member)],
      ...(closesPorts && !isStopped && { risk: 'interrupts' }),
    })
  })
  const count = part.unit === 'rows' ? lead.commands['data.count'] : undefined
  const start = buildStep(lead, {
    kind: 'service.start',
    title: loadsEach ? `Start ${name} with the restored data` : `Check the restored data of ${name}`,
    run: [
      ...(loadsEach ? buildStartOps(service) : []),
      awaitHealth,
      ...(count === undefined ? [] : [run('count', lead, count, String(part.count))]),
      ...(hasCommand(service, 'identity')
        ? members.map(member => buildRecordClusterIdOp(service, member, readIdAtRunTime(service, lead)))
        : []),
      ...members.map(member => run('finish', member, id)),
    ],
    goal: members.map(member => reaches('done', member)),
  })
  if (isLoaded) return { early: [], late: [start] }
  // With `--service`, the service may still be working. Download the backup before stopping it, to shorten the downtime.
  // In other restores, the service has lost its data and is stopped at once.
  if (isStopped && source.only) {
    const restores = load.map(step => splitOffDownload(step, part.name))
    const downloads = restores.flatMap(({ download }) => download ?? [])
    return { early: [...downloads, ...clear, ...restores.map(restore => restore.load), start], late: [] }
  }
  return isStopped && isInstalled(service, facts)
    ? { early: [...clear, ...load, start], late: [] }
    : { early: clear, late: [...load, start] }
}

/**
 * True if the services have moved to new machines since the backup: none of the backed-up addresses is still in the playbook.
 * The user's steps must then run on the healthy hosts too, to give them the new addresses.
 */
export function haveServicesMoved({ hosts }: Topology, { set: { addresses } }: RestoreSource): boolean {
  return addresses !== undefined && !Object.values(hosts).some(({ address }) => addresses.includes(address))
}
