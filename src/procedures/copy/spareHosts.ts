// Plans that reserve and wipe the spare hosts onto which a drill restores a backup.
// `runbook reset` cannot do the wiping, because it keeps volumes and images, and fails on a half-restored cluster.
import { disableProduct, emptyProduct } from '../../compile/idle.ts'
import type { Product, StepPlanner } from '../../compile/product.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Command, Step, StepId } from '../../plan/step.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { listDataFolders } from '../../products/copy/facts.ts'
import { claimScript, releaseScript, storageScript, wipeScript } from '../../products/copy/scripts.ts'
import { replicaHosts, toDirectlyAccessibleStorage } from '../../products/storage/target.ts'
import { removeMembers } from '../apply/registry/remove.ts'
import { installNfsClientStep } from '../apply/storage/converge.ts'
import { products } from '../catalog/products.ts'
import type { RestoreSource } from '../restore/steps.ts'
import {
  checkHostsAreApart,
  checkHostsAreDisposable,
  checkPlaybookIsDisposable,
  listCopyQueries,
  readCopyHost,
} from './findings.ts'
import { checkCutOff, checkNoStepsAreShared, warnOfReplacedClients } from './remainingWays.ts'
import type { Phase } from '../../plan/drill.ts'

function buildDrillStep(
  { kind, host, title }: Pick<Step, 'kind' | 'host' | 'title'>,
  exec: Command,
  needs: readonly StepId[] = [],
  timeoutSeconds = ARCHIVE_TIMEOUT_SECONDS,
): Step {
  return {
    ...stepDefaults,
    id: `${kind}@${host}`,
    kind,
    title,
    section: 'Spare hosts',
    host,
    needs,
    run: [{ exec, timeoutSeconds }],
    goal: [],
    withinSeconds: 0,
    takes: { p50Seconds: 5, p90Seconds: 120 },
  }
}

export function buildCheckStep({
  host,
  title,
  run,
  timeoutSeconds,
}: Extract<Phase, { kind: 'check' }>): Step {
  const command = scriptCommand(run, 'runbook-copy-check', [])
  return buildDrillStep({ kind: 'drill.check', host, title }, command, [], timeoutSeconds)
}

/** Returns plugins that first run the safety checks for spare hosts, and then run the given planners in order. */
function guardInOrder(planners: readonly StepPlanner[], isRestoreAhead = true): readonly Product[] {
  const always = { ...emptyProduct, name: 'spare', wanted: () => true }
  const guards: Product = {
    ...always,
    listPlanningQueries: listCopyQueries,
    rules: checkPlaybookIsDisposable,
    findings: (topology, facts) => [
      ...checkHostsAreApart(topology, facts),
      ...checkHostsAreDisposable(topology, facts),
      ...(isRestoreAhead ? [...checkNoStepsAreShared(topology), ...checkCutOff(topology, facts)] : []),
      ...warnOfReplacedClients(topology),
    ],
  }
  return [
    guards,
    ...planners.map(converge => ({ ...always, planners: { converge } })),
    ...products.map(disableProduct),
  ]
}

export const productsToGuardSpareHosts = guardInOrder([])

const installNfsClient: StepPlanner = context => {
  const [host] = replicaHosts(context.topology)
  return host !== undefined && context.topology.storage.kind === 'nfs'
    ? [installNfsClientStep(context, host)]
    : []
}

function planStorage(action: 'claim' | 'wipe' | 'release'): StepPlanner {
  return ({ topology, after }) => {
    const [host] = replicaHosts(topology)
    const storage = toDirectlyAccessibleStorage(topology.storage)
    if (host === undefined || !storage || storage.kind === 's3') return []
    const place =
      storage.kind === 'path'
        ? [storage.path, '', '']
        : ['/mnt', `${storage.server}:${storage.export}`, storage.options]
    const command = scriptCommand(storageScript, 'runbook-copy-storage', [action, topology.name, ...place])
    const step =
      action === 'claim'
        ? buildDrillStep({ kind: 'drill.claim', host, title: 'Reserve the empty storage' }, command, after)
        : buildDrillStep(
            { kind: 'drill.wipe', host, title: 'Wipe the storage' },
            { ...command, deletes: "the copy's images" },
            after,
          )
    return [{ ...step, id: `${step.id}:storage` }]
  }
}

function listWipePlanners({ spool }: RestoreSource): readonly StepPlanner[] {
  const wipeHosts: StepPlanner = ({ topology, after }) => {
    const wipe = scriptCommand(wipeScript, 'runbook-copy-wipe', [
      topology.name,
      spool,
      ...listDataFolders(topology),
    ])
    const command = { ...wipe, deletes: 'all containers and volumes' }
    return lockableHosts(topology).map(host =>
      buildDrillStep({ kind: 'drill.wipe', host, title: `Wipe ${host}` }, command, after),
    )
  }
  return [removeMembers, wipeHosts]
}

const onlyAfterEarlierDrill =
  (planner: StepPlanner): StepPlanner =>
  context => {
    const { topology, facts } = context
    return lockableHosts(topology).some(host => readCopyHost(topology, facts, host)?.claim.length)
      ? planner(context)
      : []
  }

/**
 * Reserves the spare hosts for a drill, and wipes whatever an earlier drill has left on them.
 * The storage is reserved only if the backup contains images. Without them, the user may have copied images there by hand.
 */
export function productsToClaimSpareHosts(source: RestoreSource, drillId: string): readonly Product[] {
  const claimHosts: StepPlanner = ({ topology, after }) => {
    const command = scriptCommand(claimScript, 'runbook-copy-claim', [
      topology.name,
      drillId,
      ...listDataFolders(topology),
    ])
    return lockableHosts(topology).map(host =>
      buildDrillStep({ kind: 'drill.claim', host, title: `Reserve ${host}` }, command, after),
    )
  }
  const hasImages = source.set.images?.kind === 'copy'
  return guardInOrder([
    installNfsClient,
    ...(hasImages ? [planStorage('claim')] : []),
    claimHosts,
    ...listWipePlanners(source).map(onlyAfterEarlierDrill),
    planStorage(hasImages ? 'wipe' : 'release'),
  ])
}

export function productsToWipeSpareHosts(source: RestoreSource): readonly Product[] {
  const command = scriptCommand(releaseScript, 'runbook-copy-release', [])
  const releaseHosts: StepPlanner = ({ topology, after }) =>
    lockableHosts(topology).map(host =>
      buildDrillStep({ kind: 'drill.release', host, title: `Release ${host}` }, command, after),
    )
  return guardInOrder([...listWipePlanners(source), planStorage('release'), releaseHosts], false)
}
