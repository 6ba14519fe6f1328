// A trial restore: each volume of a backup set is restored beside the live one, checked, and removed again.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { disableProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { listLeaders } from '../../diagnosis/customServices.ts'
import { locateVolumes, readVolumeUses } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NO_UNDO, stepDefaults } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import { withoutStrictness } from '../../plan/strictScript.ts'
import type { Topology } from '../../playbook/topology.ts'
import { describeDataPart } from '../../products/backupSets/assessment.ts'
import type { StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { listServicesWithRestoreTrial, nameServiceData } from '../../products/customServices/data.ts'
import type { CustomService, ServiceMember } from '../../products/customServices/declared.ts'
import { healthQuery } from '../../products/customServices/facts.ts'
import { buildServiceRestoreTrialOp } from '../../products/customServices/trial.ts'
import { swarmNodesQuery, swarmQuery } from '../../products/docker/swarmFacts.ts'
import { nodesQuery } from '../../products/stacks/nodes.ts'
import {
  findDumpingService,
  getVolumePlaybookPath,
  listDumpSecrets,
  nameVolumeData,
} from '../../products/volumes/declared.ts'
import { toPlainName } from '../../products/volumes/folders.ts'
import { volumeScriptOp } from '../../products/volumes/ops.ts'
import {
  beginScript,
  discardScript,
  removeLoaderScript,
  verdictScript,
} from '../../products/volumes/trialScripts.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { listVolumeQueries } from '../apply/volumes/converge.ts'
import { chooseTrialNode } from '../apply/volumes/otherNode.ts'
import { withResticSetup } from '../backup/restic.ts'
import { customServices } from '../catalog/customServices.ts'
import { products } from '../catalog/products.ts'
import { volumes } from '../catalog/volumes.ts'
import { buildFetchDataOp } from './download.ts'
import {
  buildFillOps,
  canRestoreVolumeFromPart,
  explainWhyDumpCannotBeLoaded,
  type VolumeRestore,
  listDiskSpaceArgs,
} from './fillVolume.ts'
import type { RestoreSource } from './steps.ts'
import { buildServiceStep } from '../customServices/steps.ts'

/** @param source its `only` names the volumes to try */
export function productsForTrial(
  source: RestoreSource,
  services: readonly string[] = [],
): readonly Product[] {
  const trial: Product = {
    ...disableProduct(volumes),
    wanted: () => source.only?.volumes.length !== 0,
    listPlanningQueries: (topology, facts = new Map()) => [
      // These answers tell which manager works.
      ...(getClusterSpec(topology)?.managers ?? []).flatMap(host => [
        swarmQuery(host),
        swarmNodesQuery(host),
      ]),
      nodesQuery(pickStackManager(topology, facts)),
      ...listVolumeQueries(topology, facts),
    ],
    findings: (topology, facts) =>
      listTrialRestores(topology, facts, source).flatMap(restore =>
        checkTrialRestoreCanRun(topology, facts, restore),
      ),
    planners: {
      converge({ topology, facts, after }) {
        const restores = listTrialRestores(topology, facts, source)
        const steps = restores.flatMap(restore => buildTrialSteps(topology, facts, source, restore))
        return chainSteps(after, steps)
      },
    },
  }
  return products.map(product => {
    if (product === customServices) return withResticSetup(buildServiceTrial(source, services))
    return product === volumes ? withResticSetup(trial) : disableProduct(product)
  })
}

/** A volume is best tried on its own node, which has its service's image and other mounts. */
function listTrialRestores(
  topology: Topology,
  facts: Facts,
  { data: backedUp = [], only: requested, spool: tempFolder }: RestoreSource,
): readonly VolumeRestore[] {
  return locateVolumes(topology, facts).flatMap(located => {
    const { volume, runsOn: taskHosts } = located
    const part = backedUp.find(({ name }) => name === nameVolumeData(volume))
    if (!part || !requested?.volumes.includes(volume.name)) return []
    const { host: hostAtBackupTime } = part
    const candidates = [...taskHosts, ...('host' in located ? [located.host] : []), hostAtBackupTime]
    const preferredHost =
      candidates.find(node => topology.docker.hosts.includes(node)) ?? pickStackManager(topology, facts)
    const host = chooseTrialNode(topology, facts, volume, preferredHost)
    const staging = `${toPlainName(volume.name)}.trial`
    return { volume, part, host, staging, archive: `${tempFolder}/${staging}/${part.file}`, isTrial: true }
  })
}

function checkTrialRestoreCanRun(
  topology: Topology,
  facts: Facts,
  { volume, part }: VolumeRestore,
): Finding | [] {
  const refuse = (why: string, help: string) =>
    createFinding('RB1462', getVolumePlaybookPath(volume), `${part.name} cannot be tried: ${why}`, help)
  if (!canRestoreVolumeFromPart(volume, part)) {
    const { why, help } = explainWhyDumpCannotBeLoaded(volume, part)
    return refuse(why, help)
  }
  if (part.how === 'copy') return []
  const service = findDumpingService(volume)?.spec.Name ?? ''
  const isDeployed = readVolumeUses(topology, facts)?.services?.[service]
  const notDeployed = `no manager shows service ${service}, which loads its dump`
  return isDeployed ? [] : refuse(notDeployed, '`runbook status FILE` says what to do')
}

function buildTrialSteps(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
  volumeRestore: VolumeRestore,
): readonly Step[] {
  const { volume, part, host, staging, archive } = volumeRestore
  const manager = pickStackManager(topology, facts)
  const isDump = part.how === 'dump'
  const service = findDumpingService(volume)?.spec.Name ?? ''
  const removeLoader = isDump ? [volumeScriptOp(manager, removeLoaderScript, 'unload', [service])] : []
  const group = `trial ${volume.name}`
  const common = {
    ...stepDefaults,
    section: 'Trial',
    host,
    needs: [],
    goal: [],
    withinSeconds: 10,
    undo: NO_UNDO,
  }
  const long = { timeoutSeconds: 3600 }
  const trial: Step = {
    ...common,
    id: `volume.trial@${host}:${volume.name}`,
    kind: 'volume.trial',
    title: `Test-restore ${describeDataPart(part)} next to the live one`,
    run: [
      ...removeLoader,
      volumeScriptOp(host, beginScript, 'begin', listDiskSpaceArgs(volumeRestore), long),
      ...buildFillOps(topology, manager, source, volumeRestore),
    ],
    within: [group],
    takes: { p50Seconds: 60, p90Seconds: 1800 },
    ...(isDump && { mayPrint: listDumpSecrets(topology, volume) }),
  }
  // The verdict is printed here, because the output of the step above may be withheld.
  const discard: Step = {
    ...common,
    id: `volume.discard@${host}:${volume.name}`,
    kind: 'volume.discard',
    title: `Remove the test copy of ${part.name}`,
    run: [
      volumeScriptOp(host, verdictScript, 'verdict', [staging, archive]),
      ...removeLoader,
      volumeScriptOp(host, discardScript, 'discard', [staging, archive], long),
    ],
    cleanup: { group, part: 'always' },
    takes: { p50Seconds: 5, p90Seconds: 60 },
  }
  return [trial, discard]
}

/** A trial restore of declared services: each dump is loaded into a throwaway server on one member, and counted. */
export function buildServiceTrial(source: RestoreSource, names: readonly string[]): Product {
  const planService = (service: CustomService, facts: Facts): readonly Step[] => {
    const part = source.data?.find(({ name }) => name === nameServiceData(service))
    if (!part || !names.includes(service.name)) return []
    return buildSteps(service, chooseMemberForRestoreTrial(service, facts), source, part)
  }
  return {
    ...disableProduct(customServices),
    wanted: () => names.length > 0,
    listPlanningQueries: topology => customServices.listPlanningQueries(topology),
    planners: {
      converge({ topology, facts, after }) {
        const steps = listServicesWithRestoreTrial(topology).flatMap(service => planService(service, facts))
        return chainSteps(after, steps)
      },
    },
  }
}

/** The trial needs the service's programs. It takes processor time and memory, so the leader is spared. */
function chooseMemberForRestoreTrial(service: CustomService, facts: Facts): ServiceMember {
  const leaders = listLeaders(service, facts)
  const installed = service.members.filter(member => lookUpAnswer(healthQuery(service, member), facts))
  const followers = installed.filter(({ host }) => !leaders.includes(host))
  return (followers.at(-1) ?? installed[0] ?? service.members[0]) as ServiceMember
}

function buildSteps(
  service: CustomService,
  member: ServiceMember,
  source: RestoreSource,
  part: StoredDataPart,
) {
  const { 'data.trial': trial = '', 'data.load': load = '', 'data.count': count = '' } = member.commands
  const scratch = `${source.spool}/service-${service.name}.trial`
  const megabytes = String(Math.ceil(part.bytes / 1024 ** 2))
  const live = service.data?.live ? 'live' : ''
  // A backup set that was made without `count` must bring back at least one row.
  const expected = part.unit === 'rows' ? String(part.count) : '1'
  const trialArgs = [member.address, trial, String(service.withinSeconds), load, live, count, expected]
  const group = `trial ${part.name}`
  const common = { section: 'Trial', goal: [], undo: NO_UNDO }
  return [
    buildServiceStep(service, member.host, {
      ...common,
      kind: 'service.trial',
      title: `Test-restore ${describeDataPart(part)} next to the live one`,
      notes: [`started by: ${withoutStrictness(trial)}`, `loaded by: ${withoutStrictness(load)}`],
      run: [
        buildServiceRestoreTrialOp('prepare', service, member, scratch, megabytes),
        buildFetchDataOp(source, part, `${scratch}/tmp/dump`),
        buildServiceRestoreTrialOp('try', service, member, scratch, ...trialArgs),
      ],
      within: [group],
      takes: { p50Seconds: 30, p90Seconds: 1800 },
    }),
    buildServiceStep(service, member.host, {
      ...common,
      kind: 'service.discard',
      title: `Remove the test copy of ${part.name}`,
      run: [buildServiceRestoreTrialOp('discard', service, member, scratch)],
      cleanup: { group, part: 'always' },
    }),
  ]
}
