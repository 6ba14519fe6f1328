import { getOsState } from '../../os/bareHost.ts'
import { exit, exitWithLines } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import { programNames } from '../../products/balancer/programs.ts'
import type { Simulation, Simulator, MutableJson, PendingCommand } from '../../simulator/simulation.ts'
import { simulateDockerServiceStop } from '../docker/forceNewCluster.ts'
import {
  isEngineUp,
  ensureEngineState,
  isNodeUp,
  findNodeOfHost,
  readEngineState,
  restartContainer,
} from '../state/docker.ts'
import { clearStopTimesOfRunningReplicas, recordReplicaStopTime } from '../state/dtr.ts'
import { wipeOrRestoreServiceData } from '../state/customServices.ts'
import { resolveFolderStore } from '../state/registry.ts'
import { updateSharedIpHeldSinceTimes } from '../state/sharedAddress.ts'
import { updateStorageHost, setSimulatedStore, getSimulatedStore, setStoreFiles } from '../state/storage.ts'
import { getSimulatedUcp } from '../state/ucp.ts'
import { simulateUrlCanary } from '../stacks.ts'
import { simulateDtrCanary } from './dtrCanary.ts'
import { simulateRegistryCanary } from './registryCanary.ts'

interface SimulatedFault {
  kind: string
  state: 'on' | 'undone'
  by?: string
  /** Virtual time at which the host's timer undoes the fault. */
  undoMs: number
  /** The simulated state from before the drill's fault, restored when the fault is undone. */
  kept: MutableJson
  /** True if the cluster is being recovered without this host, which counts as lost. */
  givenUp?: true
  /** True if the fault has been undone without restarting the services that it had stopped. */
  off?: true
}

/** Simulates the commands of a failure drill. The timers that undo faults run on simulated time, even while runbook is disconnected. */
export const drillSimulator: Simulator = (line, host, simulation) => {
  const { name: scriptName, args = [] } = parseScriptCall(line) ?? {}
  undoExpiredFaults(simulation)
  if (scriptName === 'runbook-drill-canary')
    return simulateDtrCanary(simulation, host, args, line.stdin ?? '')
  if (scriptName === 'runbook-drill-client')
    return simulateRegistryCanary(simulation, host, args, line.stdin ?? '')
  if (scriptName === 'runbook-drill-url')
    return simulateUrlCanary(simulation, /^https?:\S+$/.exec(args[0] ?? '')?.[0] ?? 'http://localhost')
  if (scriptName === 'runbook-drill-look') return simulateListFaults(simulation, host)
  if (scriptName === 'runbook-drill-strike') return simulateInjectScript(simulation, host, args)
  if (scriptName === 'runbook-drill-undo') return simulateUndoScript(simulation, host, args)
  if (scriptName === 'runbook-drill-give-up') return keepGivenUpHostOff(simulation, host, args[0] ?? '')
  if (scriptName === 'runbook-drill-assume') return endEffectsOfFaults(simulation)
  return undefined
}

/**
 * Simulates a user's own recovery command, which is assumed to repair all damage.
 * As on real hosts, the faults stay listed as active until the drill undoes them.
 */
function endEffectsOfFaults(simulation: Simulation): Exit {
  for (const host of Object.keys(simulation.hosts))
    for (const fault of Object.values(getHostFaults(simulation, host))) {
      if (fault.state !== 'on') continue
      undoFault(simulation, host, { ...fault }, 'drill')
      fault.kind = 'repaired'
    }
  return exit(0)
}

function getHostFaults(simulation: Simulation, host: string): { [id: string]: SimulatedFault } {
  return (simulation.hosts[host]?.state['drill'] ?? {}) as unknown as { [id: string]: SimulatedFault }
}

/** Simulations without any injected fault. Remembering them saves a scan of all hosts on every command. */
const hostsKnownToHaveNoFaults = new WeakSet<Simulation['hosts']>()

function undoExpiredFaults(simulation: Simulation): void {
  if (hostsKnownToHaveNoFaults.has(simulation.hosts)) return
  const faults = Object.keys(simulation.hosts).flatMap(host =>
    Object.values(getHostFaults(simulation, host)).map(fault => ({ host, fault })),
  )
  if (faults.length === 0) hostsKnownToHaveNoFaults.add(simulation.hosts)
  for (const { host, fault } of faults)
    if (fault.state === 'on' && fault.undoMs <= simulation.clockMs)
      undoFault(simulation, host, fault, 'timer')
}

function simulateListFaults(simulation: Simulation, host: string): Exit {
  const lines = Object.entries(getHostFaults(simulation, host)).map(
    ([id, { state, by: undoneBy, off: staysOff }]) =>
      `${id} ${state}${undoneBy === undefined ? '' : ` ${undoneBy}`}${staysOff ? ' off' : ''}`,
  )
  return exitWithLines([...lines, 'end'])
}

const finishAfter = (tookMs: number, finish: PendingCommand['finish']): PendingCommand => ({ tookMs, finish })

function simulateInjectScript(
  simulation: Simulation,
  host: string,
  args: readonly string[],
): Exit | PendingCommand {
  const [id = '', seconds = '', kind = '', ...faultArgs] = args
  const earlierFault = getHostFaults(simulation, host)[id]
  if (earlierFault?.state === 'on') return exit(0)
  if (earlierFault) return exit(4, '', `runbook: fault ${id} was undone already\n`)
  if (!simulation.hosts[host]) return exit(1)
  return finishAfter(1_000, laterSimulation => {
    const undoStateOrError = injectFault(laterSimulation, host, kind, faultArgs)
    updateSharedIpHeldSinceTimes(laterSimulation)
    if (typeof undoStateOrError === 'string') return exit(4, '', `runbook: ${undoStateOrError}\n`)
    const fault: SimulatedFault = {
      kind,
      state: 'on',
      undoMs: laterSimulation.clockMs + Number(seconds) * 1000,
      kept: undoStateOrError,
    }
    hostsKnownToHaveNoFaults.delete(laterSimulation.hosts)
    const state = laterSimulation.hosts[host]?.state
    const faults = { ...getHostFaults(laterSimulation, host), [id]: fault }
    if (state) state['drill'] = faults as unknown as MutableJson
    return exit(0)
  })
}

function simulateUndoScript(
  simulation: Simulation,
  host: string,
  [faultId = '', undoneBy = '']: readonly string[],
): Exit | PendingCommand {
  if (getHostFaults(simulation, host)[faultId]?.state !== 'on') return exit(0)
  return finishAfter(1_000, laterSimulation => {
    const fault = getHostFaults(laterSimulation, host)[faultId]
    if (fault?.state === 'on') undoFault(laterSimulation, host, fault, undoneBy)
    return exit(0)
  })
}

function keepGivenUpHostOff(simulation: Simulation, host: string, id: string): Exit {
  const fault = getHostFaults(simulation, host)[id]
  const isHostStillDown = fault !== undefined && (fault.state === 'on' || fault.off === true)
  if (!isHostStillDown) return exit(4, '', `runbook: fault ${id} is undone, so this host is back\n`)
  fault.givenUp = true
  return exit(0)
}

const EXPIRED = 'Jan  2 00:00:00 2020 GMT'

/** Returns the state needed to undo the fault, or an error message (a string) if the fault cannot be injected. */
function injectFault(
  simulation: Simulation,
  host: string,
  kind: string,
  args: readonly string[],
): MutableJson {
  const os = getOsState(simulation, host)
  switch (kind) {
    case 'stop-containers': {
      if (!isEngineUp(simulation, host)) return 'Cannot connect to the Docker daemon'
      const stopped = Object.entries(ensureEngineState(simulation, host).containers).filter(
        ([name, container]) => name.startsWith(args[0] ?? '') && container.exitCode === null,
      )
      if (stopped.length === 0) return `no container whose name begins with ${args[0] ?? ''} runs here`
      for (const [, container] of stopped) container.exitCode = 137
      recordWhenHostStoppedResponding(simulation, host)
      return stopped.map(([name]) => name)
    }
    case 'stop-engine':
      simulateDockerServiceStop(host, simulation)
      recordWhenHostStoppedResponding(simulation, host)
      return []
    case 'stop-balancer': {
      const units = programNames.filter(name => os.services[name]?.active === true)
      if (units.length === 0) return 'no balancer runs here'
      for (const name of units) Object.assign(os.services[name] ?? {}, { active: false })
      return units
    }
    case 'stop-service': {
      const unit = os.services[args[0] ?? '']
      if (unit?.active !== true) return `${args[0] ?? ''} does not run here`
      unit.active = false
      return [args[0] ?? '']
    }
    case 'lose-service':
      wipeOrRestoreServiceData(simulation, host, args[0] ?? '', args[1] ?? '', false)
      return [...args]
    case 'partition':
      setHostNetworkPartitioned(simulation, host, true)
      recordWhenHostStoppedResponding(simulation, host)
      return []
    case 'cut-storage':
      updateStorageHost(simulation, host, { cutOff: true })
      return []
    case 'command':
    case 'break-health-check':
    case 'slow-storage':
      return []
    case 'fill-disk': {
      const before = os.freeDiskMb
      os.freeDiskMb = Number(args[1])
      return [before]
    }
    case 'skew-clock':
      os.skewMs += Number(args[0]) * 1000
      return [Number(args[0]) * 1000]
    case 'lose-data':
      if (!isEngineUp(simulation, host)) return 'the engine does not say where it keeps its data'
      return wipeEngineAndListLostData(simulation, host) as unknown as MutableJson
    case 'lose-images':
      return removeImagesAndReturnUndoState(simulation, host, args[0] ?? '')
    case 'expire-certificate': {
      const ucp = getSimulatedUcp(simulation)
      if (!ucp) return 'there is no cert.pem and key.pem here'
      const before = ucp.certificateEnds ?? null
      ucp.certificateEnds = EXPIRED
      return [before]
    }
    default:
      return `there is no fault ${kind}`
  }
}

function wipeEngineAndListLostData(simulation: Simulation, host: string): readonly unknown[] {
  const oldEngineState = ensureEngineState(simulation, host)
  const swarmNode = findNodeOfHost(simulation, host)?.node
  const state = simulation.hosts[host]?.state
  if (state) state['docker'] = { swarm: null, containers: {}, volumes: {} }
  if (swarmNode) stopHeartbeats(swarmNode, simulation)
  recordWhenHostStoppedResponding(simulation, host)
  // UCP's data lives on the managers, so losing the last manager loses UCP.
  const { ucp } = simulation.shared
  const hasManager = Object.keys(simulation.hosts).some(
    other => findNodeOfHost(simulation, other)?.node.role === 'manager',
  )
  if (hasManager || ucp === undefined) return [oldEngineState]
  Reflect.deleteProperty(simulation.shared, 'ucp')
  return [oldEngineState, ucp]
}

function removeImagesAndReturnUndoState(simulation: Simulation, host: string, folder: string): MutableJson {
  const storeName = resolveFolderStore(simulation, host, folder)
  const { files, ...store } = getSimulatedStore(simulation, storeName)
  const isImageFile = ([path, content]: readonly [string, string]): boolean =>
    content.startsWith('sha256:') || content === 'image' || path.startsWith('.runbook-restore-')
  const allFiles = Object.entries(files)
  setSimulatedStore(simulation, storeName, {
    ...store,
    files: Object.fromEntries(allFiles.filter(file => !isImageFile(file))),
  })
  return [storeName, Object.fromEntries(allFiles.filter(isImageFile))]
}

/**
 * Ends a fault on a host that is no longer part of the cluster. The services that the fault stopped are not restarted.
 * Returns true if any service stays stopped.
 */
function keepServicesOffOnLostHost(simulation: Simulation, host: string, fault: SimulatedFault): boolean {
  const { docker } = getOsState(simulation, host).services
  const { swarm, containers } = readEngineState(simulation, host)
  const isExitedContainer = (name: MutableJson): boolean =>
    typeof name === 'string' && typeof containers[name]?.exitCode === 'number'
  switch (fault.kind) {
    case 'stop-engine':
      return docker?.active === false
    case 'stop-containers':
      return Array.isArray(fault.kept) && fault.kept.some(isExitedContainer)
    case 'lose-data':
      return swarm === null && Object.keys(containers).length === 0
    case 'partition':
      // Stop Docker before reconnecting the host, because the cluster was rebuilt while the host was disconnected.
      if (docker) docker.active = false
      setHostNetworkPartitioned(simulation, host, false)
      recordWhenHostStoppedResponding(simulation, host)
      return true
    default:
      return false
  }
}

function undoFault(simulation: Simulation, host: string, fault: SimulatedFault, by: string): void {
  const os = getOsState(simulation, host)
  const saved = Array.isArray(fault.kept) ? fault.kept : []
  if (fault.givenUp && keepServicesOffOnLostHost(simulation, host, fault)) {
    Object.assign(fault, { state: 'undone', by, off: true })
    return
  }
  switch (fault.kind) {
    case 'stop-containers':
      for (const [name, container] of Object.entries(readEngineState(simulation, host).containers))
        if (container.exitCode !== null && saved.includes(name)) restartContainer(container, simulation)
      recordThatHostRespondsAgain(simulation, host)
      break
    case 'stop-engine':
      // If the Docker engine was restarted in the meantime, leave it and its containers alone.
      if (os.services['docker']?.active === false) {
        os.services['docker'].active = true
        simulateContainerRestart(simulation, host)
      }
      break
    case 'stop-balancer':
    case 'stop-service':
      for (const name of saved.map(String)) Object.assign(os.services[name] ?? {}, { active: true })
      break
    case 'lose-service':
      wipeOrRestoreServiceData(simulation, host, saved[0] as string, saved[1] as string, true)
      break
    case 'partition':
      setHostNetworkPartitioned(simulation, host, false)
      break
    case 'cut-storage':
      updateStorageHost(simulation, host, { cutOff: false })
      break
    case 'fill-disk':
      os.freeDiskMb = Number(saved[0])
      break
    case 'skew-clock':
      os.skewMs -= Number(saved[0])
      break
    case 'lose-data': {
      const { swarm, containers } = readEngineState(simulation, host)
      const state = simulation.hosts[host]?.state
      // Do not put the wiped Docker data back if the host has since joined a swarm or got new containers.
      if (!state || swarm !== null || Object.keys(containers).length > 0) break
      state['docker'] = saved[0] ?? {}
      if (saved[1] !== undefined) simulation.shared['ucp'] ??= saved[1]
      simulateContainerRestart(simulation, host)
      break
    }
    case 'lose-images': {
      const [name] = saved
      if (typeof name !== 'string') break
      const store = getSimulatedStore(simulation, name)
      // Do not overwrite images that were restored from a backup since the fault.
      if (Object.keys(store.files).some(path => path.startsWith('.runbook-restore-'))) break
      setStoreFiles(simulation, name, { ...(saved[1] as typeof store.files), ...store.files })
      break
    }
    case 'expire-certificate': {
      // Never restore an expired date. The simulated managers share one certificate, so only the first fault saved the valid date.
      if (saved[0] === EXPIRED) break
      const ucp = getSimulatedUcp(simulation)
      if (ucp && typeof saved[0] === 'string') ucp.certificateEnds = saved[0]
      else if (ucp) Reflect.deleteProperty(ucp, 'certificateEnds')
    }
  }
  fault.state = 'undone'
  fault.by = by
  updateSharedIpHeldSinceTimes(simulation)
}

function setHostNetworkPartitioned(simulation: Simulation, host: string, isPartitioned: boolean): void {
  const state = simulation.hosts[host]?.state
  if (!state) return
  if (isPartitioned) state['cutOff'] = true
  else Reflect.deleteProperty(state, 'cutOff')
}

export function recordWhenHostStoppedResponding(simulation: Simulation, host: string): void {
  const swarmNode = findNodeOfHost(simulation, host)
  if (swarmNode && !isNodeUp(simulation, swarmNode.node)) stopHeartbeats(swarmNode.node, simulation)
  recordReplicaStopTime(simulation, host)
}

function stopHeartbeats(node: { silentMs?: number }, { clockMs }: Simulation): void {
  node.silentMs = clockMs
}

export function simulateContainerRestart(simulation: Simulation, host: string): void {
  const containers = Object.values(readEngineState(simulation, host).containers)
  const running = containers.filter(({ exitCode }) => exitCode === null)
  for (const container of running) restartContainer(container, simulation)
  recordThatHostRespondsAgain(simulation, host)
}

function recordThatHostRespondsAgain(simulation: Simulation, host: string): void {
  const swarmNode = findNodeOfHost(simulation, host)
  if (swarmNode) Reflect.deleteProperty(swarmNode.node, 'silentMs')
  clearStopTimesOfRunningReplicas(simulation)
}
