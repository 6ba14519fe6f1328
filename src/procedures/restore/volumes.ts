// Adapts the plugins for the swarm, the stacks and the volumes, so that a restore also brings back the stacks' volumes.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { type Context, type Product, withPlanner } from '../../compile/product.ts'
import { listHostsWithData, locateVolumes, readVolumeUses } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { getOwn } from '../../plan/collections.ts'
import { chainSteps, filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { factQuery, type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import { isAbout } from '../../plan/stepId.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmNodesQuery } from '../../products/docker/swarmFacts.ts'
import { nodeTasksFact } from '../../products/maintenance/nodeOutage.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import { nodesQuery } from '../../products/stacks/nodes.ts'
import { tasksQuery } from '../../products/stacks/tasks.ts'
import { buildWaitStep } from '../../products/stacks/wait.ts'
import { getVolumePlaybookPath, listVolumes } from '../../products/volumes/declared.ts'
import { isFolder } from '../../products/volumes/folders.ts'
import { buildHeldLabel, volumeScriptOp } from '../../products/volumes/ops.ts'
import { barScript } from '../../products/volumes/scripts.ts'
import { convergeStacks } from '../apply/stacks/converge.ts'
import { listPreservedVariables } from '../apply/stacks/preservedValues.ts'
import { listPlannedNodes } from '../apply/stacks/placement.ts'
import { pickStackManager, observeStacks } from '../apply/stacks/observation.ts'
import { listAnonymousQueries } from '../backup/anonymousVolumes.ts'
import { listVolumeQueries, withRecordOfVolumes } from '../apply/volumes/converge.ts'
import { fitsNode } from '../apply/volumes/placement.ts'
import { listRestoreQueries } from './findings.ts'
import {
  buildRejoinSteps,
  checkWorkersCanBeSetUp,
  listWorkerSetupQueries,
  listWipedWorkersSafeToRejoin,
} from './rejoinWorkers.ts'
import type { RestoreSource } from './steps.ts'
import { buildVolumeRestoreSteps, listServicesToStopForRestore, pickRestoreManager } from './volumeSteps.ts'
import { chooseVolumeTargets } from './volumeTargets.ts'
import {
  isMissingFromNewSwarm,
  withReleaseOfBackup,
  describeCommandsDueAfterRestore,
} from './releaseOfBackup.ts'
import { needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { disableProduct } from '../../compile/idle.ts'

const isStop = ({ kind }: Step): boolean => kind === 'volume.stop'

/**
 * Makes the volumes plugin plan the restore of the volumes, which runs after the stacks' steps.
 * With `--volume`, no other plugin changes anything.
 */
export function adaptVolumesToRestore(product: Product, source: RestoreSource): Product {
  const listJoiningWorkers = (topology: Topology, facts: Facts) => {
    const { targets } = chooseVolumeTargets(topology, facts, source)
    return listWipedWorkersSafeToRejoin(topology, facts, source).filter(worker =>
      targets.some(({ host }) => host === worker),
    )
  }
  return {
    ...product,
    listPlanningQueries(topology, facts = new Map()) {
      const manager = pickStackManager(topology, facts)
      const managers = getClusterSpec(topology)?.managers ?? []
      return [
        ...listVolumeQueries(topology, facts),
        ...listAnonymousQueries(topology),
        ...[nodesQuery(manager), allServicesQuery(manager)],
        ...(source.only ? [...listRestoreQueries(topology), ...managers.map(swarmNodesQuery)] : []),
        ...listWorkerSetupQueries(topology, facts, source),
        ...listSurvivingTaskQueries(topology, facts),
      ]
    },
    planners: {
      converge(context) {
        const { topology, facts, after } = context
        const steps = buildVolumeRestoreSteps(topology, facts, source)
        const beforeJoins = steps.filter(step => isStop(step) || step.kind === 'restore.download')
        const rest = steps.filter(step => !beforeJoins.includes(step))
        if (source.only) {
          const joins = buildRejoinSteps(context, listJoiningWorkers(topology, facts))
          return chainSteps(after, [...beforeJoins, ...joins, ...rest])
        }
        const manager = pickRestoreManager(topology, facts, source)
        const waits = listStacksUnsafeToRedeploy(topology, facts, source).map(stack =>
          buildWaitStep(stack, tasksQuery(stack.name, manager)),
        )
        const { finishes } = planStacksOfRestore(context, source)
        return chainSteps(after, [...rest, ...waits, ...finishes])
      },
    },
    findings: (topology, facts) => [
      ...chooseVolumeTargets(topology, facts, source).findings,
      ...checkWorkersCanBeSetUp(topology, facts, listJoiningWorkers(topology, facts)),
      ...(source.only || !source.data?.length ? [] : checkVolumeLocationsAreKnown(topology, facts)),
      ...(source.only ? [] : checkRedeployedServicesReachVolumes(topology, facts)),
      ...warnOfOtherRelease(topology, facts, source),
      ...listRunningImagesLostByRestore(topology, facts, source).map(({ service, lost, restored }) =>
        createFinding(
          'RB1456',
          ['stacks'],
          `the image of ${service} changes from ${lost} to ${restored || 'nothing'}`,
        ),
      ),
    ],
  }
}

/**
 * Adapts the final test requests to the stacks (their `client` checks) for a restore. Stacks that still need a command, such as a
 * database migration, are not tested. `runbook repair` skips this, because it runs the tests itself.
 */
export function adaptStackClientsToRestore(product: Product, { isStage, only, set }: RestoreSource): Product {
  if (isStage) return disableProduct(product)
  return withPlanner(product, context => {
    const { topology, facts } = context
    const named = listVolumes(topology).filter(({ name }) => only?.volumes.includes(name))
    const stacks = (topology.stacks ?? [])
      .filter(({ name }) => !only || named.some(({ stack }) => stack.name === name))
      .filter(stack => describeCommandsDueAfterRestore(topology, facts, set, stack).length === 0)
    return product.planners.converge({ ...context, topology: { ...topology, stacks } })
  })
}

function checkVolumeLocationsAreKnown(topology: Topology, facts: Facts): readonly Finding[] {
  const unlocated = locateVolumes(topology, facts).filter(({ is }) => is === 'unknown')
  return unlocated.map(({ volume }) => {
    const message = `no manager reports whether volume ${volume.name} is lost`
    return createFinding('RB1446', ['stacks'], message, 'run `runbook status FILE` for the next step')
  })
}

/**
 * Adds a step that stops the services of lost volumes as soon as the swarm is back.
 * It runs before any node joins, because a service could start on that node without its data.
 */
export function stopServicesFirst(
  context: Context,
  source: RestoreSource,
  steps: readonly Step[],
): readonly Step[] {
  const { topology, facts, after } = context
  const stop = buildVolumeRestoreSteps(topology, facts, source).find(isStop)
  // A newly created swarm needs no stop step, because the services of lost volumes are created there in a stopped state.
  if (!stop || steps.some(({ kind }) => kind === 'restore.newSwarm')) return steps
  const swarm = steps.find(({ kind }) => kind === 'restore.swarm')
  const mustWait = ({ needs }: Step): boolean => !swarm || needs.includes(swarm.id)
  // A restored manager starts tasks immediately, and a task would get an empty volume in place of a lost one.
  // So first make the lost volumes unmountable on that manager.
  const manager = { name: source.set.swarm.host, role: 'manager' }
  const { targets } = chooseVolumeTargets(topology, facts, source)
  const barred = targets
    .map(({ volume }) => volume)
    .filter(volume => !isFolder(volume.name) && volume.users.some(user => fitsNode(user, manager)))
    .map(volume => volume.name)
  const bar = barred.length > 0 ? [volumeScriptOp(manager.name, barScript, 'bar', barred)] : []
  const rest = steps.map(step => {
    if (step === swarm) return { ...step, run: [...bar, ...step.run] }
    return mustWait(step) ? { ...step, needs: [...step.needs, stop.id] } : step
  })
  return [{ ...stop, needs: swarm ? [swarm.id] : after }, ...rest]
}

/**
 * Lists the hosts that still have a stale copy of a volume that has moved since the backup.
 * The restored swarm does not know about the move, and would start the volume's services on the stale copy.
 */
export function listHostsWithOutdatedVolume(topology: Topology, facts: Facts, source: RestoreSource) {
  const moved = chooseVolumeTargets(topology, facts, source).targets.filter(
    ({ hasMovedHere }) => hasMovedHere,
  )
  return moved.map(({ part }) => part.host)
}

/** Lists the services whose placement constraints in the playbook exclude every node that still has their data. */
function listServicesPlacedAwayFromData(
  topology: Topology,
  facts: Facts,
  volumes = locateVolumes(topology, facts),
) {
  const nodes = listPlannedNodes(topology, facts, pickStackManager(topology, facts)) ?? []
  return volumes.flatMap(located => {
    const hosts = 'host' in located ? [located.host] : listHostsWithData(topology, facts, located.volume)
    const nodesWithData = nodes.filter(({ name }) => hosts.includes(name))
    if (nodesWithData.length === 0) return []
    return located.volume.users.filter(service => !nodesWithData.some(node => fitsNode(service, node)))
  })
}

/**
 * Refuses a restore that would deploy a service away from the node with its intact volume.
 * Services that are still deployed are not checked, because the restore can leave them as they are.
 */
function checkRedeployedServicesReachVolumes(topology: Topology, facts: Facts): readonly Finding[] {
  const deployed = readVolumeUses(topology, facts)?.services ?? {}
  return locateVolumes(topology, facts).flatMap(located => {
    const misplaced = listServicesPlacedAwayFromData(topology, facts, [located])
    const service = misplaced.find(({ spec }) => !deployed[spec.Name])
    const isVolumeIntact = located.is === 'home'
    if (!service || !isVolumeIntact) return []
    const message = `the restore would start service ${service.key} without volume ${located.volume.name}, which is on ${located.host}`
    const help = `give the service the constraint \`node.hostname == ${located.host}\` until the restore is done`
    return createFinding('RB1446', getVolumePlaybookPath(located.volume), message, help)
  })
}

/**
 * Plans the deployment of stacks during a restore. The services of lost volumes are created stopped, so the steps that wait for
 * those services (`finishes`) are returned separately, to run after the volumes are restored.
 */
export function planStacksOfRestore(context: Context, source: RestoreSource) {
  const { topology, facts } = context
  const unsafeStacks = listStacksUnsafeToRedeploy(topology, facts, source)
  const targets = isBeforeFirstQuery(facts) ? [] : chooseVolumeTargets(topology, facts, source).targets
  const stacks = (topology.stacks ?? []).map((written): StackSpec => {
    const released = isMissingFromNewSwarm(topology, facts, source.set, written)
      ? withReleaseOfBackup(topology, written, source.set, listServicesOutlivingManagers(topology, facts))
      : written
    // Skip the `beforeRelease` commands, because the database that they need has not been restored yet.
    const withoutCommands = written.beforeRelease && { beforeRelease: {} }
    const proven = isInSet(written, source.set) && { hasRunBefore: true as const }
    const stack = { ...released, ...withoutCommands, ...proven, keepsReleasedValues: true as const }
    const held = listServicesToStopForRestore(targets).filter(service => service.stack.name === stack.name)
    if (held.length === 0 || unsafeStacks.includes(written)) return stack
    return { ...stack, stopped: Object.fromEntries(held.map(one => [one.key, buildHeldLabel(one)])) }
  })
  const steps = withRecordOfVolumes(convergeStacks)({ ...context, topology: { ...topology, stacks } })
  const finishes = steps.filter(
    step => step.kind === 'stack.wait' && stacks.some(stack => stack.stopped && isAbout(step, stack.name)),
  )
  const isDeployment = (step: Step): boolean =>
    !finishes.includes(step) && !unsafeStacks.some(stack => isAbout(step, stack.name))
  return { deployments: filterStepsKeepingDependencies(steps, isDeployment), finishes }
}

const isInSet = ({ name }: StackSpec, { services = {} }: RestoreSource['set']): boolean =>
  Object.keys(services).some(service => service.startsWith(`${name}_`))

/** True if the stack has values that are stored only in the swarm and that a deployment must preserve. */
const hasKeptValues = (stack: StackSpec, { overridden = {} }: RestoreSource['set']): boolean =>
  Object.hasOwn(overridden, stack.name) ||
  listPreservedVariables(stack).length > 0 ||
  (stack.keep?.replicas ?? []).length > 0

/**
 * Lists the stacks that a restore must not deploy. A deployment is unsafe if it would:
 * - start a service without its data
 * - apply a pending playbook edit
 * - overwrite values that only the swarm has, such as overridden variables. We cannot read those until the swarm is back.
 */
function listStacksUnsafeToRedeploy(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): readonly StackSpec[] {
  if (isBeforeFirstQuery(facts)) return []
  const runningServices = lookUpAnswer(allServicesQuery(pickStackManager(topology, facts)), facts)
  const { targets } = chooseVolumeTargets(topology, facts, source)
  const servicesWithoutData = [
    ...targets.flatMap(({ volume }) => volume.users),
    ...listServicesPlacedAwayFromData(topology, facts),
  ]
  const stackNames = servicesWithoutData.map(service => service.stack.name)
  const edited = listServicesOutlivingManagers(topology, facts).filter(
    ({ playbookImage, runningImages }) => !runningImages.includes(playbookImage),
  )
  return (topology.stacks ?? []).filter(stack => {
    if (stack.release !== undefined) return true
    if (isMissingFromNewSwarm(topology, facts, source.set, stack)) return false
    if (source.isStage && isInSet(stack, source.set) && edited.some(one => one.stack === stack.name))
      return true
    const lacksData = stackNames.includes(stack.name)
    if (runningServices) return lacksData && runningServices.some(service => service.stack === stack.name)
    return lacksData || (hasKeptValues(stack, source.set) && isInSet(stack, source.set))
  })
}

function listSurvivingTaskQueries(topology: Topology, facts: Facts) {
  if (lookUpAnswer(allServicesQuery(pickStackManager(topology, facts)), facts) !== null) return []
  return (getClusterSpec(topology)?.workers ?? []).map(host => factQuery(nodeTasksFact, host))
}

/** Lists the services whose tasks still run on workers after the managers were lost. Ignores tasks that show only an image id. */
function listServicesOutlivingManagers(topology: Topology, facts: Facts) {
  const listings = listSurvivingTaskQueries(topology, facts).map(query => lookUpAnswer(query, facts)?.lines)
  const taskIdServiceAndTaggedImage = /^\S+ (\S+) ([^@\s]+:[^@\s]+)/gm
  const matches = [...listings.join('\n').matchAll(taskIdServiceAndTaggedImage)]
  const tasks = matches.map(([, service, image = '']) => ({ service, image }))
  return observeStacks(topology, facts).flatMap(({ spec, services }) =>
    services.flatMap(({ name, image: playbookImage }) => {
      const service = `${spec.name}_${name}`
      const runningImages = tasks.filter(task => task.service === service).map(({ image }) => image)
      if (runningImages.length === 0) return []
      return { stack: spec.name, service, playbookImage, runningImages: runningImages.sort() }
    }),
  )
}

const withoutDigest = (image: string | undefined) => image?.split('@')[0]

/**
 * Lists the services that still run on surviving workers, and whose image the restore would replace with a different one.
 * Only the images can be compared, because the rest of each service's definition was lost with the managers.
 */
export function listRunningImagesLostByRestore(topology: Topology, facts: Facts, source: RestoreSource) {
  const { services: imagesInBackup } = source.set
  const isWholeRestore = source.only === undefined
  if (!isWholeRestore || !imagesInBackup || needsNewSwarm(topology, facts, source.set)) return []
  const notRedeployed = listStacksUnsafeToRedeploy(topology, facts, source).map(({ name }) => name)
  const services = listServicesOutlivingManagers(topology, facts)
  return services.flatMap(({ stack, service, playbookImage, runningImages }) => {
    const imageInBackup = withoutDigest(getOwn(imagesInBackup, service)) ?? ''
    const imageAfterRestore = notRedeployed.includes(stack) ? imageInBackup : playbookImage
    if (runningImages.includes(imageAfterRestore)) return []
    return { service, lost: runningImages[0] ?? '', restored: imageAfterRestore }
  })
}

/** Warns about stacks whose images differ between the backup and the playbook, or between the backup and the running services. */
function warnOfOtherRelease(topology: Topology, facts: Facts, source: RestoreSource): readonly Finding[] {
  const { set: backupName, services: backedUp = {} } = source.set
  const running = lookUpAnswer(allServicesQuery(pickStackManager(topology, facts)), facts)
  const keeping = listStacksUnsafeToRedeploy(topology, facts, source).map(({ name }) => name)
  const isSwarmLost = running === null || readVolumeUses(topology, facts) === null
  return observeStacks(topology, facts).flatMap(({ spec, services }) => {
    const stack = spec.name
    const isKept = keeping.includes(stack) || isMissingFromNewSwarm(topology, facts, source.set, spec)
    const differences = services.flatMap(({ name, image: declared }) => {
      const fullName = `${stack}_${name}`
      const next = isSwarmLost ? declared : running?.find(service => service.name === fullName)?.image
      const before = withoutDigest(getOwn(backedUp, fullName))
      const after = withoutDigest(next)
      if (!before || !after || before === after) return []
      return `${name} had ${before}, ${isSwarmLost ? 'the playbook has' : 'and now has'} ${after}`
    })
    if (differences.length === 0 || !(isKept || isSwarmLost)) return []
    const outcomeWithRestoredSwarm = isKept
      ? `the stack is restored with the backup's release; \`runbook apply FILE\` then deploys the playbook's release${hasKeptValues(spec, source.set) ? ', with the kept values' : ''}`
      : "the restore deploys the playbook's release"
    const outcome = isSwarmLost
      ? outcomeWithRestoredSwarm
      : `the stack keeps its current release; \`runbook rollback --stack ${stack} --to N\` returns to a release that \`runbook history FILE --stack ${stack}\` lists`
    const message = `backup ${backupName} has another release of stack ${stack}: ${differences.join('; ')}`
    return createFinding('RB1447', ['stacks', stack], message, outcome)
  })
}
