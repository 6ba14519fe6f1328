// Test restore of volumes: each volume in a backup is restored next to the live volume, verified, and removed again.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { disableProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { locateVolumes, readVolumeUses } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NO_UNDO, stepDefaults } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { describeDataPart } from '../../products/backupSets/assessment.ts'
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
import {
  buildFillOps,
  canRestoreVolumeFromPart,
  explainWhyDumpCannotBeLoaded,
  type VolumeRestore,
  listDiskSpaceArgs,
} from './fillVolume.ts'
import { buildServiceTrial } from './serviceTrial.ts'
import type { RestoreSource } from './steps.ts'

/** Returns the plugins for a test restore of the volumes in `source.only` and of the given services. */
export function productsForTrial(
  source: RestoreSource,
  services: readonly string[] = [],
): readonly Product[] {
  const trial: Product = {
    ...disableProduct(volumes),
    wanted: () => source.only?.volumes.length !== 0,
    listPlanningQueries: (topology, facts = new Map()) => [
      // Query every manager, so that the test restore can pick a manager that works.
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

/**
 * Lists the volumes to test-restore, each with the node to test it on.
 * The volume's own node is preferred, because that node already has the service's image and its other mounts.
 */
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
    createFinding(
      'RB1462',
      getVolumePlaybookPath(volume),
      `${part.name} cannot be test-restored: ${why}`,
      help,
    )
  if (!canRestoreVolumeFromPart(volume, part)) {
    const { why, help } = explainWhyDumpCannotBeLoaded(volume, part)
    return refuse(why, help)
  }
  if (part.how === 'copy') return []
  const service = findDumpingService(volume)?.spec.Name ?? ''
  const isDeployed = readVolumeUses(topology, facts)?.services?.[service]
  const notDeployed = `no manager reports service ${service}, which loads its dump`
  return isDeployed ? [] : refuse(notDeployed, 'run `runbook status FILE` for the next step')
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
    title: `Test-restore ${describeDataPart(part)} next to the live data`,
    run: [
      ...removeLoader,
      volumeScriptOp(host, beginScript, 'begin', listDiskSpaceArgs(volumeRestore), long),
      ...buildFillOps(topology, manager, source, volumeRestore),
    ],
    within: [group],
    takes: { p50Seconds: 60, p90Seconds: 1800 },
    ...(isDump && { mayPrint: listDumpSecrets(topology, volume) }),
  }
  // The test result is printed by this cleanup step, because the output of the step above may be hidden to protect secrets.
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
