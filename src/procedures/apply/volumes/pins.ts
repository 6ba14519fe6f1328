// Pins each service with a local volume to the node with its data, so that it waits for that node instead of starting empty
// elsewhere.
import { findCopy, listHostsWithData, listNodeHosts } from '../../../diagnosis/volumes.ts'
import { NO_UNDO } from '../../../os/steps.ts'
import { cacheByPair } from '../../../plan/cached.ts'
import { getOwn } from '../../../plan/collections.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName, Json, Op, Step } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { PIN } from '../../../products/stacks/compose/spec.ts'
import { stackScriptOp } from '../../../products/stacks/deployOps.ts'
import { namesNode } from '../../../products/stacks/pin.ts'
import { sendScript, withRetryOnVersionConflict } from '../../../products/stacks/scripts.ts'
import { stackStepDefaults } from '../../../products/stacks/wait.ts'
import { computeServiceUpdatesAtRunTime, NODE_OF_RUNNING_TASK } from '../../../products/volumes/changes.ts'
import { isFolder } from '../../../products/volumes/folders.ts'
import { observeStacks } from '../stacks/observation.ts'
import {
  canBePinned,
  fitsNode,
  forecastVolumes,
  isNewVolume,
  isWithItsService,
  type Located,
} from './placement.ts'

type Pin = ReturnType<typeof choosePins>[number]

/** Passing this as the host name removes the constraint that pins a service to a node. */
const UNPIN = ''

/**
 * Lists the hosts that may have a volume's data.
 * A volume can have data even if runbook never recorded its location, for example after all managers were lost.
 */
function listHostsToPinTo(topology: Topology, facts: Facts, located: Located): readonly HostName[] {
  const { volume } = located
  if (isWithItsService(located)) return [located.host]
  if (!isNewVolume(located)) return []
  const withData = listHostsWithData(topology, facts, volume)
  const isBindMount = isFolder(volume.name)
  if (withData.length > 0 || !isBindMount) return withData
  const hasBindSource = (host: HostName) => findCopy(topology, facts, volume, host)
  const hostsThatCanStartTask = listNodeHosts(topology).filter(hasBindSource)
  return hostsThatCanStartTask.length === 1 ? hostsThatCanStartTask : []
}

/**
 * Chooses the node to pin each service to. Also decides when a separate step must add the placement constraint: before the stacks
 * are deployed (`isEarly`) or afterwards (`isLate`).
 */
const choosePins = cacheByPair((topology: Topology, facts: Facts) => {
  const forecasts = forecastVolumes(topology, facts)
  return observeStacks(topology, facts).flatMap(stack =>
    stack.services.map(({ name: key, declaredSpec: spec, progress, difference }) => {
      const live = getOwn(stack.live?.pins ?? {}, key)?.constraint.slice(PIN.length)
      const own = forecasts.filter(({ located }) =>
        located.volume.users.some(one => one.spec.Name === spec.Name),
      )
      const inUse = own.filter(({ isGivenUp }) => !isGivenUp).map(({ located }) => located)
      const volumeHosts = new Set(inUse.flatMap(one => listHostsToPinTo(topology, facts, one)))
      const hasNoNodeYet = own.length > 0 && volumeHosts.size === 0 && inUse.every(isNewVolume)
      const [volumeHost] = volumeHosts.size === 1 && canBePinned(spec) ? volumeHosts : []
      const wanted = volumeHost ?? (inUse.length > 0 && !namesNode(spec) ? live : undefined)
      const host = wanted !== undefined && fitsNode({ spec }, { name: wanted }) ? wanted : undefined
      // Only an unchanged service needs a separate step to pin it. A changed service gets its constraint when it is deployed.
      const isDue = live !== host && difference?.changes.length === 0
      // Pin a service that is not ready only after the deployments. Adding a constraint now could resume its paused rollout.
      const isEarly = isDue && (progress?.ready === true || live !== undefined)
      const isLate = host === undefined ? hasNoNodeYet && canBePinned(spec) : isDue && !isEarly
      return { stack, key, name: spec.Name, live, host, isEarly, isLate }
    }),
  )
})

/**
 * Adds placement constraints to the stacks' settings, so that a deployment keeps each service on the node with its volume.
 * Services that a restore deploys stopped are pinned later, when they are started.
 */
export const withPins = cacheByPair((topology: Topology, facts: Facts): Topology => {
  const pins = choosePins(topology, facts)
  if (!pins.some(({ host }) => host)) return topology
  const stacks = (topology.stacks ?? []).map(stack => {
    const own = pins.filter(pin => pin.stack.spec.name === stack.name && !stack.stopped?.[pin.key])
    const entries = own.flatMap(({ key, host }) => (host ? [[key, host] as const] : []))
    return entries.length > 0 ? { ...stack, pins: Object.fromEntries(entries) } : stack
  })
  return { ...topology, stacks }
})

export function buildPinStepBeforeDeployments(topology: Topology, facts: Facts): readonly Step[] {
  const pins = choosePins(topology, facts).filter(({ isEarly }) => isEarly)
  return buildPinStep('early', pins, ({ host }) => host ?? UNPIN)
}

/**
 * Builds the step that pins services to their nodes after the stacks are deployed.
 * It covers the services that could not be pinned earlier, because they were not ready or were not yet running on any node.
 */
export function buildPinStepAfterDeployments(topology: Topology, facts: Facts): readonly Step[] {
  const pins = choosePins(topology, facts).filter(({ isLate }) => isLate)
  return buildPinStep('late', pins, ({ host }) => host ?? NODE_OF_RUNNING_TASK)
}

export function buildPinOp(
  manager: HostName,
  pins: readonly { readonly stack: string; readonly service: string; readonly host: HostName }[],
): Op {
  const changes = pins.map(pin => ({ change: 'pin', ...pin }) as const)
  const stdin = computeServiceUpdatesAtRunTime(manager, changes)
  return withRetryOnVersionConflict(stackScriptOp(sendScript, 'pin', [], { stdin }))
}

function buildPinStep(name: string, pins: readonly Pin[], getHost: (pin: Pin) => HostName): readonly Step[] {
  const [first] = pins
  if (!first) return []
  const { manager } = first.stack
  const changes = pins.map(pin => ({ stack: pin.stack.spec.name, service: pin.name, host: getHost(pin) }))
  return [
    {
      ...stackStepDefaults,
      id: `stack.pin@${manager}:${name}`,
      kind: 'stack.pin',
      title: `Without a restart, ${describePinChanges(pins, getHost)}`,
      host: manager,
      run: [buildPinOp(manager, changes)],
      goal: pins.map(pin => ({
        ...pin.stack.queries.services,
        is: { pins: { [pin.key]: buildPinGoal(getHost(pin)) } },
      })),
      undo: NO_UNDO,
      takes: { p50Seconds: 1, p90Seconds: 5 },
    },
  ]
}

const MAX_NAMED_PINS = 5

/**
 * Describes the changes for the step's title. If many services are pinned to nodes, the title gives their number instead of their
 * names. Services that are unpinned are always named.
 */
function describePinChanges(pins: readonly Pin[], getNewHost: (pin: Pin) => HostName): string {
  const isBeingUnpinned = (pin: Pin): boolean => getNewHost(pin) === UNPIN
  const describe = (pin: Pin): string => {
    const { name: service, live: oldHost = '' } = pin
    if (isBeingUnpinned(pin)) return `let ${service} leave ${oldHost}`
    const newHost = getNewHost(pin)
    return `pin ${service} to ${newHost === NODE_OF_RUNNING_TASK ? 'its node' : newHost}`
  }
  const unpinned = pins.filter(isBeingUnpinned)
  const pinnedCount = pins.length - unpinned.length
  if (pinnedCount <= MAX_NAMED_PINS) return pins.map(describe).join(', ')
  return [`pin ${pinnedCount} services to the nodes with their data`, ...unpinned.map(describe)].join(', ')
}

function buildPinGoal(host: HostName): Json {
  if (host === UNPIN) return null
  return host === NODE_OF_RUNNING_TASK ? {} : { constraint: PIN + host }
}
