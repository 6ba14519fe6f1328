import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel, MutableJson, PendingCommand } from '../../twin/estate.ts'
import {
  isEngineUp,
  ensureEngineState,
  simulateEngineStop,
  isNodeUp,
  findNodeOfHost,
  peekEngine,
} from '../docker/estate.ts'
import { twinDtr } from '../dtr/state.ts'
import { updateAddressHeldSince } from '../loadBalancer/address/state.ts'
import { programNames } from '../loadBalancer/programs.ts'
import { getOsState } from '../os/bareHost.ts'
import { exit, exitWithLines } from '../os/model.ts'
import { resolveFolderStore } from '../registry/state.ts'
import { updateStorageHost, setStore, getStore } from '../storage/state.ts'
import { getSimulatedUcp } from '../ucp/estate.ts'
import { simulateDtrCanary } from './canaryModel.ts'
import { simulateRegistryCanary } from './openCanaryModel.ts'

/** A fault that a drill has injected into a simulated host. */
interface SimulatedFault {
  kind: string
  state: 'on' | 'undone'
  by?: string
  /** Virtual time at which the host's timer undoes the fault. */
  undoMs: number
  /** State to restore when the fault is undone. */
  kept: MutableJson
  /** True if a recovery has given this host up as lost. */
  givenUp?: true
  /** True if the fault was undone but the services it stopped were left off. */
  off?: true
}

/** Simulates a drill's fault injection and test clients. Undo timers run on simulated time, even while runbook is disconnected. */
export const drillModel: CommandModel = (line, host, estate) => {
  const [program, flag, , scriptName = '', ...args] = line.argv
  fireExpiredTimers(estate)
  if (program !== 'sh' || flag !== '-c') return undefined
  if (scriptName === 'runbook-drill-canary') return simulateDtrCanary(estate, host, args, line.stdin ?? '')
  if (scriptName === 'runbook-drill-client')
    return simulateRegistryCanary(estate, host, args, line.stdin ?? '')
  if (scriptName === 'runbook-drill-look') return simulateListFaults(estate, host)
  if (scriptName === 'runbook-drill-strike') return simulateInjectScript(estate, host, args)
  if (scriptName === 'runbook-drill-undo') return simulateUndoScript(estate, host, args)
  if (scriptName === 'runbook-drill-give-up') return simulateAbandonHostScript(estate, host, args)
  return undefined
}

function getHostFaults(estate: Estate, host: string): { [id: string]: SimulatedFault } {
  return (estate.hosts[host]?.state['drill'] ?? {}) as unknown as { [id: string]: SimulatedFault }
}

function fireExpiredTimers(estate: Estate): void {
  for (const host of Object.keys(estate.hosts))
    for (const fault of Object.values(getHostFaults(estate, host)))
      if (fault.state === 'on' && fault.undoMs <= estate.clockMs) undoFault(estate, host, fault, 'timer')
}

function simulateListFaults(estate: Estate, host: string): Exit {
  const lines = Object.entries(getHostFaults(estate, host)).map(
    ([id, { state, by: undoneBy, off: staysOff }]) =>
      `${id} ${state}${undoneBy === undefined ? '' : ` ${undoneBy}`}${staysOff ? ' off' : ''}`,
  )
  return exitWithLines([...lines, 'end'])
}

const finishAfter = (tookMs: number, finish: (estate: Estate) => Exit): PendingCommand => ({ tookMs, finish })

function simulateInjectScript(estate: Estate, host: string, args: readonly string[]): Exit | PendingCommand {
  const [id = '', seconds = '', kind = '', ...faultArgs] = args
  const earlierFault = getHostFaults(estate, host)[id]
  if (earlierFault?.state === 'on') return exit(0)
  if (earlierFault) return exit(4, '', `runbook: fault ${id} was undone already\n`)
  if (!estate.hosts[host]) return exit(1)
  return finishAfter(1_000, laterEstate => {
    const kept = injectFault(laterEstate, host, kind, faultArgs)
    updateAddressHeldSince(laterEstate)
    if (typeof kept === 'string') return exit(4, '', `runbook: ${kept}\n`)
    const fault: SimulatedFault = {
      kind,
      state: 'on',
      undoMs: laterEstate.clockMs + Number(seconds) * 1000,
      kept,
    }
    const state = laterEstate.hosts[host]?.state
    if (state)
      state['drill'] = {
        ...(getHostFaults(laterEstate, host) as object),
        [id]: fault,
      } as unknown as MutableJson
    return exit(0)
  })
}

function simulateUndoScript(
  estate: Estate,
  host: string,
  [faultId = '', undoneBy = '']: readonly string[],
): Exit | PendingCommand {
  if (getHostFaults(estate, host)[faultId]?.state !== 'on') return exit(0)
  return finishAfter(1_000, laterEstate => {
    const fault = getHostFaults(laterEstate, host)[faultId]
    if (fault?.state === 'on') undoFault(laterEstate, host, fault, undoneBy)
    return exit(0)
  })
}

function simulateAbandonHostScript(estate: Estate, host: string, [id = '']: readonly string[]): Exit {
  const fault = getHostFaults(estate, host)[id]
  const isHostRunningAgain = !fault || (fault.state === 'undone' && !fault.off)
  if (isHostRunningAgain) return exit(4, '', `runbook: fault ${id} is undone, so this host is back\n`)
  fault.givenUp = true
  return exit(0)
}

/** Returns the state needed to undo the fault, or an error message (a string) if the fault cannot be injected. */
function injectFault(estate: Estate, host: string, kind: string, args: readonly string[]): MutableJson {
  const os = getOsState(estate, host)
  switch (kind) {
    case 'stop-containers': {
      if (!isEngineUp(estate, host)) return 'Cannot connect to the Docker daemon'
      const stopped = Object.entries(ensureEngineState(estate, host).containers).filter(
        ([name, container]) => name.startsWith(args[0] ?? '') && container.exitCode === null,
      )
      if (stopped.length === 0) return `no container whose name begins with ${args[0] ?? ''} runs here`
      for (const [, container] of stopped) container.exitCode = 137
      markHostSilent(estate, host)
      return stopped.map(([name]) => name)
    }
    case 'stop-engine': {
      const { docker } = os.services
      simulateEngineStop(estate, host)
      if (docker) docker.active = false
      markHostSilent(estate, host)
      return []
    }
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
    case 'partition':
      setPartitioned(estate, host, true)
      markHostSilent(estate, host)
      return []
    case 'cut-storage':
      updateStorageHost(estate, host, { cutOff: true })
      return []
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
      return wipeEngineData(estate, host)
    case 'lose-images':
      return removeStoredImages(estate, host, args[0] ?? '')
    case 'expire-certificate': {
      const ucp = getSimulatedUcp(estate)
      if (!ucp) return 'there is no cert.pem and key.pem here'
      const before = ucp.certificateEnds ?? null
      ucp.certificateEnds = 'Jan  2 00:00:00 2020 GMT'
      return [before]
    }
    default:
      return `there is no fault ${kind}`
  }
}

function wipeEngineData(estate: Estate, host: string): MutableJson {
  if (!isEngineUp(estate, host)) return 'the engine does not say where it keeps its data'
  const oldEngineState = ensureEngineState(estate, host)
  const swarmNode = findNodeOfHost(estate, host)?.node
  const state = estate.hosts[host]?.state
  if (state) state['docker'] = { swarm: null, containers: {}, volumes: {} }
  if (swarmNode) swarmNode.silentMs = estate.clockMs
  markHostSilent(estate, host)
  // UCP's data lives on the managers, so losing the last manager loses UCP.
  const { ucp } = estate.shared
  const hasManager = Object.keys(estate.hosts).some(
    other => findNodeOfHost(estate, other)?.node.role === 'manager',
  )
  if (hasManager || ucp === undefined) return [oldEngineState as unknown as MutableJson]
  Reflect.deleteProperty(estate.shared, 'ucp')
  return [oldEngineState as unknown as MutableJson, ucp]
}

function removeStoredImages(estate: Estate, host: string, folder: string): MutableJson {
  const storeName = resolveFolderStore(estate, host, folder)
  const { files, ...store } = getStore(estate, storeName)
  const isImageFile = ([path, content]: readonly [string, string]): boolean =>
    content.startsWith('sha256:') || content === 'image' || path.startsWith('.runbook-restore-')
  const allFiles = Object.entries(files)
  setStore(estate, storeName, {
    ...store,
    files: Object.fromEntries(allFiles.filter(file => !isImageFile(file))),
  })
  return [storeName, Object.fromEntries(allFiles.filter(isImageFile))]
}

/** Undoes a fault on a host that a recovery has given up as lost. Returns true if the host's services stay off. */
function keepServicesOff(estate: Estate, host: string, { kind, kept }: SimulatedFault): boolean {
  const { docker } = getOsState(estate, host).services
  const { swarm, containers } = peekEngine(estate, host)
  switch (kind) {
    case 'stop-engine':
      return docker?.active === false
    case 'stop-containers':
      return (
        Array.isArray(kept) &&
        kept.some(name => typeof name === 'string' && (containers[name]?.exitCode ?? null) !== null)
      )
    case 'lose-data':
      return swarm === null && Object.keys(containers).length === 0
    case 'partition':
      // The network partition did not stop Docker on the abandoned host, so stop it before the host is reconnected.
      if (docker) docker.active = false
      setPartitioned(estate, host, false)
      markHostSilent(estate, host)
      return true
    default:
      return false
  }
}

function undoFault(estate: Estate, host: string, fault: SimulatedFault, by: string): void {
  const os = getOsState(estate, host)
  const saved = Array.isArray(fault.kept) ? fault.kept : []
  if (fault.givenUp && keepServicesOff(estate, host, fault)) {
    Object.assign(fault, { state: 'undone', by, off: true })
    return
  }
  switch (fault.kind) {
    case 'stop-containers':
      restartContainers(estate, host, new Set(saved.map(String)))
      break
    case 'stop-engine':
      // If the Docker engine was restarted in the meantime, leave it and its containers alone.
      if (os.services['docker']?.active === false) {
        os.services['docker'].active = true
        restartContainers(estate, host)
      }
      break
    case 'stop-balancer':
    case 'stop-service':
      for (const name of saved.map(String)) Object.assign(os.services[name] ?? {}, { active: true })
      break
    case 'partition':
      setPartitioned(estate, host, false)
      break
    case 'cut-storage':
      updateStorageHost(estate, host, { cutOff: false })
      break
    case 'fill-disk':
      os.freeDiskMb = Number(saved[0])
      break
    case 'skew-clock':
      os.skewMs -= Number(saved[0])
      break
    case 'lose-data': {
      const { swarm, containers } = peekEngine(estate, host)
      const state = estate.hosts[host]?.state
      // Do not overwrite containers or a swarm membership created since the fault.
      if (!state || swarm !== null || Object.keys(containers).length > 0) break
      state['docker'] = saved[0] ?? {}
      if (saved[1] !== undefined) estate.shared['ucp'] ??= saved[1]
      restartContainers(estate, host)
      break
    }
    case 'lose-images': {
      const [name] = saved
      if (typeof name !== 'string') break
      const store = getStore(estate, name)
      // Do not overwrite images that were restored from a backup since the fault.
      if (Object.keys(store.files).some(path => path.startsWith('.runbook-restore-'))) break
      setStore(estate, name, { ...store, files: { ...(saved[1] as typeof store.files), ...store.files } })
      break
    }
    case 'expire-certificate': {
      const ucp = getSimulatedUcp(estate)
      if (ucp && typeof saved[0] === 'string') ucp.certificateEnds = saved[0]
      else if (ucp) Reflect.deleteProperty(ucp, 'certificateEnds')
    }
  }
  fault.state = 'undone'
  fault.by = by
  updateAddressHeldSince(estate)
}

function setPartitioned(estate: Estate, host: string, isPartitioned: boolean): void {
  const state = estate.hosts[host]?.state
  if (!state) return
  if (isPartitioned) state['cutOff'] = true
  else Reflect.deleteProperty(state, 'cutOff')
}

/** Records the time at which the host's swarm node and DTR replicas stopped responding. */
export function markHostSilent(estate: Estate, host: string): void {
  const swarmNode = findNodeOfHost(estate, host)
  if (swarmNode && !isNodeUp(estate, swarmNode.node)) swarmNode.node.silentMs = estate.clockMs
  for (const replica of Object.values(twinDtr(estate)?.members ?? {}))
    if (replica.host === host) replica.downFromMs ??= estate.clockMs
}

/** Starts the named containers if they have exited. Without names, simulates a Docker restart, which restarts all running containers. */
export function restartContainers(estate: Estate, host: string, names?: ReadonlySet<string>): void {
  for (const [name, container] of Object.entries(peekEngine(estate, host).containers)) {
    const isRunning = container.exitCode === null
    const shouldRestart = names === undefined ? isRunning : !isRunning && names.has(name)
    if (!shouldRestart) continue
    container.exitCode = null
    container.startsMs = estate.clockMs
    if (container.healthyMs !== null) container.healthyMs = estate.clockMs + 20_000
  }
  const swarmNode = findNodeOfHost(estate, host)
  if (swarmNode) Reflect.deleteProperty(swarmNode.node, 'silentMs')
  for (const replica of Object.values(twinDtr(estate)?.members ?? {}))
    if (replica.host === host) Reflect.deleteProperty(replica, 'downFromMs')
}
