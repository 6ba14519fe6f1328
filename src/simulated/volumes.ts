// Simulates the scripts that handle volumes. A simulated dump is a JSON list of the volume's files.
import type { CommandLine } from '../hosts/commandLine.ts'
import { exit, exitWithLines } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { digest } from '../plan/canonical.ts'
import type { Exit } from '../plan/exit.ts'
import { CAUSE_PREFIX } from '../plan/failureCause.ts'
import { NO_STACK } from '../products/volumes/declared.ts'
import { VOLUME_RECORD_LABEL } from '../products/volumes/scripts.ts'
import type { Simulator, Simulation } from '../simulator/simulation.ts'
import { rejectUnlessEngineIsUp } from './docker/errors.ts'
import { rejectUnlessActiveManager } from './docker/swarm.ts'
import { findService, getVersion, applyServiceRequests } from './serviceRequests.ts'
import { listTasks } from './stackTasks.ts'
import {
  ensureEngineState,
  findSwarmOfHost,
  isNodeUp,
  readEngineState,
  type SimulatedSwarm,
  ensureStackState,
} from './state/docker.ts'
import { packTextTar, unpackTextTar } from './state/textTar.ts'
import { letVolumesOutliveTheirTasks, findVolume, listVolumeUses, newVolume } from './volumeUses.ts'

interface Call extends Pick<CommandLine, 'stdin' | 'env'> {
  readonly args: readonly string[]
  readonly host: string
  readonly simulation: Simulation
}

export const volumesSimulator: Simulator = (line, host, simulation) => {
  const { name = '', args = [] } = parseScriptCall(line) ?? {}
  if (!name.startsWith('runbook-volume-')) return undefined
  const engineError = rejectUnlessEngineIsUp(simulation, host)
  if (engineError) return engineError
  const [script, call] = [name.replace('runbook-volume-', ''), { ...line, args, host, simulation }]
  const onNode = nodeScripts[script]
  if (onNode) return onNode(call)
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  const rejection = rejectUnlessActiveManager(host, simulation)
  if (rejection || !swarm) return rejection
  return managerScripts[script]?.(call, swarm)
}

const fail = (text: string): Exit => exit(3, '', `runbook: ${text}\n`)
const isInUse = ({ simulation, host }: Call, name: string): boolean =>
  listVolumeUses(simulation).some(use => use.host === host && use.name === name)

/** Counts the files or database rows in a volume. The simulation stores one file per row, plus a `setup` file. */
const countIn = (files: object, unit: string): number =>
  Object.keys(files).filter(name => unit === 'files' || name !== 'setup').length

function fillVolume(
  { simulation, host, args }: Call,
  unpack: (text: string) => unknown,
  unit?: string,
): Exit {
  const [staging = '', archive = '', , name] = args
  const hostFiles = simulation.hosts[host]?.files ?? {}
  const content = hostFiles[archive]?.content
  if (content === undefined) return fail(`${archive} is gone`)
  const files = unpack(content) as { [path: string]: string }
  ensureEngineState(simulation, host).volumes[staging] = { ...newVolume(simulation.clockMs), files }
  Reflect.deleteProperty(hostFiles, archive)
  return exit(0, unit ? `${name ?? ''}: ${countIn(files, unit)} ${unit}, as in the backup\n` : '')
}

function simulateStagingVolumeCheck(call: Call, countedUnit = ''): Exit {
  const [stagingVolume = ''] = call.args
  const volume = findVolume(call.simulation, call.host, stagingVolume)
  if (!volume) return fail(`volume ${stagingVolume} is gone`)
  const restoredAmount = `${countIn(volume.files, countedUnit)} ${countedUnit}`
  if (stagingVolume.endsWith('.trial')) writeReportOfPassedRestoreTrial(call, restoredAmount)
  return exit(0)
}

function writeReportOfPassedRestoreTrial({ simulation, host, args }: Call, restoredAmount: string): void {
  const [, archivePath = '', , backupPartName = ''] = args
  const tookSeconds = 1
  const report = `passed ${tookSeconds} ${backupPartName}: ${restoredAmount}\n`
  const hostFiles = simulation.hosts[host]?.files ?? {}
  hostFiles[`${archivePath}.verdict`] = { content: report, mode: '0600' }
}

function setRowCountVerified({ simulation, host, args: [volumeName = ''] }: Call, isVerified: boolean): void {
  const volume = readEngineState(simulation, host).volumes[volumeName]
  if (isVerified) delete volume?.isUncounted
  else if (volume) volume.isUncounted = true
}

function discardRestoreTrial({ simulation, host, args: [staging = '', archive = ''] }: Call): Exit {
  Reflect.deleteProperty(ensureEngineState(simulation, host).volumes, staging)
  for (const path of [archive, `${archive}.verdict`])
    Reflect.deleteProperty(simulation.hosts[host]?.files ?? {}, path)
  return exit(0)
}

const nodeScripts: { readonly [name: string]: (call: Call) => Exit } = {
  copies: ({ simulation, host, args }) =>
    exitWithLines(
      args.flatMap(name => {
        const { files, bornMs = 0, restoredBy, isUncounted } = findVolume(simulation, host, name) ?? {}
        return files
          ? `${name} ${Math.floor(bornMs / 1000)} ${Object.keys(files).length > 0 ? 'filled' : 'empty'}${restoredBy === undefined ? '' : ' restored'}${isUncounted ? ' uncounted' : ''}`
          : []
      }),
    ),
  copy: call => {
    const [name = '', stopped] = call.args
    const { files } = findVolume(call.simulation, call.host, name) ?? {}
    if (!files) return fail(`there is no volume ${name} on this host`)
    if (stopped && isInUse(call, name)) return fail(`volume ${name} is still in use`)
    return exit(0, packTextTar(files), `count ${Object.keys(files).length}\n`)
  },
  snapshot: ({ simulation, host, args: [name = ''] }) => {
    const { files } = findVolume(simulation, host, name) ?? {}
    if (!files) return fail(`there is no volume ${name} on this host`)
    return exit(0, packTextTar(files), `count ${countIn(files, 'rows')}\n`)
  },
  dump: call => {
    const [name = '', service, , count, inventory] = call.args
    const { files } = (isInUse(call, name) && findVolume(call.simulation, call.host, name)) || {}
    if (!files) return fail(`no task of service ${service ?? ''} runs with volume ${name} on this host`)
    setRowCountVerified(call, true)
    const countLine = count || inventory ? `count ${countIn(files, 'rows')}\n` : ''
    return exit(0, `${JSON.stringify(files)}\n`, countLine)
  },
  // Simulated images have no VOLUME.
  anonymous: () => exit(0),
  aside: () => exit(0),
  count: call => {
    const [name = '', service = '', expected, partName = '', , count, , counted = 'rows'] = call.args
    if (call.env['REPLICAS'] === '0')
      return exit(0, `${partName} was not counted in service ${service}, which is scaled to 0\n`)
    const { files } = (isInUse(call, name) && findVolume(call.simulation, call.host, name)) || {}
    if (!files) return fail(`no task of service ${service} runs with volume ${name} on this host`)
    const [found, unit] = count
      ? [countIn(files, 'rows'), counted]
      : [JSON.stringify(files).length + 1, 'bytes when dumped']
    const result = `${found} ${unit} in service ${service}`
    setRowCountVerified(call, found * 2 >= Number(expected))
    if (found * 2 < Number(expected)) return fail(`${partName} has ${result}, and the backup had ${expected}`)
    return exit(0, `${partName}: ${result.replace(/^(1 \w+)s in/, '$1 in')}; the backup had ${expected}\n`)
  },
  // The real scripts set a new volume's owner and database settings. Simulated volumes have neither, so there is nothing to do.
  seed: () => exit(0),
  configure: () => exit(0),
  // This query looks for the temporary container that loads a database dump. The simulation never creates that container.
  running: () => exit(0),
  bar: () => exit(0),
  room: () => exit(0),
  begin: discardRestoreTrial,
  discard: discardRestoreTrial,
  verdict: ({ simulation, host, args: [, archive = ''] }) =>
    exit(0, simulation.hosts[host]?.files[`${archive}.verdict`]?.content ?? ''),
  prepare: ({ simulation, host, args: [staging = ''] }) => {
    Reflect.deleteProperty(ensureEngineState(simulation, host).volumes, staging)
    return exit(0)
  },
  unpack: call => {
    const unpacked = fillVolume(call, unpackTextTar, call.args[4] ?? 'files')
    const checked = simulateStagingVolumeCheck(call, call.args[4])
    return checked.code === 0 ? unpacked : checked
  },
  beside: call => {
    const [volume = '', , path = ''] = call.args
    const result = fillVolume(call, unpackTextTar)
    return result.code === 0 ? exit(0, `${path} is now in volume ${volume}\n`) : result
  },
  load: call => fillVolume(call, text => JSON.parse(text)),
  check: call => simulateStagingVolumeCheck(call, call.args[7]),
  swap: call => {
    const { simulation, host } = call
    const [name = '', staging = '', , copyId = ''] = call.args
    const { volumes } = readEngineState(simulation, host)
    const [live, staged] = [volumes[name], volumes[staging]]
    if (isInUse(call, name)) return fail(`volume ${name} is still in use`)
    if (!staged) return fail(`volume ${staging} is gone`)
    Reflect.deleteProperty(volumes, staging)
    if (live?.restoredBy === `${copyId} ${digest(live?.files ?? {})}`) return exit(0)
    const aside = `${name}.before-${Object.keys(volumes).filter(one => one.startsWith(`${name}.before-`)).length + 1}`
    if (live) volumes[aside] = live
    volumes[name] = { ...staged, bornMs: simulation.clockMs, restoredBy: `${copyId} ${digest(staged.files)}` }
    return exit(0, live ? `the old data is now in volume ${aside}\n` : '')
  },
}

function updateServicesAroundRestore(call: Call, swarm: SimulatedSwarm): Exit {
  const { simulation, args: serviceNames, stdin: updateRequests = '' } = call
  const removeHelperThatLoadsDump = (name: string) => delete findService(swarm, name)?.hasLoader
  serviceNames.forEach(removeHelperThatLoadsDump)
  letVolumesOutliveTheirTasks(simulation)
  return applyServiceRequests(updateRequests, swarm, simulation)
}

const managerScripts: { readonly [name: string]: (call: Call, swarm: SimulatedSwarm) => Exit } = {
  uses: ({ simulation, args }, swarm) => {
    const nodes = Object.entries(swarm.nodes).map(([ID, node]) => ({
      ID,
      Status: { State: isNodeUp(simulation, node) ? 'ready' : 'down' },
      Description: { Hostname: node.hostname },
    }))
    const configs = [swarm, ...Object.values(swarm.stacks ?? {})].flatMap(({ homes: volumeHosts = {} }) =>
      Object.entries(volumeHosts).map(([name, { host, bornMs, rest, createdMs }]) => ({
        Version: { Index: 1 },
        CreatedAt: new Date(createdMs ?? simulation.clockMs).toISOString(),
        Spec: {
          Name: `runbook_volume_${createdMs ?? 0}`,
          Labels: { [VOLUME_RECORD_LABEL]: name },
          Data: btoa(bornMs === undefined ? host : `${host} ${bornMs / 1000} ${rest}`),
        },
      })),
    )
    const ofStacks = args.flatMap(stack => {
      const services = Object.values(swarm.stacks?.[stack]?.services ?? {})
      return [
        services.map(one => ({ ID: one.spec.Name, Version: getVersion(one), Spec: one.spec })),
        services.flatMap(service => listTasks(service, swarm, simulation)),
      ]
    })
    return exitWithLines([nodes, configs, ...ofStacks].map(answer => JSON.stringify(answer)))
  },
  specs: (call, swarm) =>
    exit(0, `${managerScripts['uses']?.({ ...call, args: call.args.slice(1) }, swarm).stdout}loader\n`),
  record: ({ simulation, stdin = '' }, swarm) => {
    const stacks = (swarm.stacks ??= {})
    letVolumesOutliveTheirTasks(simulation)
    const records = stdin.split('\n').map(line => line.split(' '))
    for (const [name = '', stackName = '', host = '', bornSeconds, ...rest] of records) {
      for (const { homes: volumeHosts = {} } of [swarm, ...Object.values(stacks)])
        Reflect.deleteProperty(volumeHosts, name)
      const owner = stackName === NO_STACK ? swarm : stackName && ensureStackState(swarm, stackName)
      const hostRecord = {
        host,
        rest: rest.join(' '),
        createdMs: simulation.clockMs,
        ...(bornSeconds && { bornMs: Number(bornSeconds) * 1000 }),
      }
      if (owner) (owner.homes ??= {})[name] = hostRecord
    }
    return exit(0)
  },
  hold: updateServicesAroundRestore,
  start: updateServicesAroundRestore,
  release: updateServicesAroundRestore,
  rehome: (call, swarm) => {
    const update = updateServicesAroundRestore(call, swarm)
    if (update.code !== 0) return update
    return managerScripts['record']?.({ ...call, stdin: call.env['RECORD'] ?? '' }, swarm) ?? update
  },
  report: ({ stdin = '' }) =>
    stdin.trim() === '' ? exit(0) : exit(1, '', CAUSE_PREFIX + stdin.replace(/^\S+ /, '')),
  loader: ({ args: [name] }, swarm) => {
    const service = findService(swarm, name)
    if (service) service.hasLoader = true
    return service ? exit(0) : exit(22, '', 'curl: (22) 404\n')
  },
  unload: ({ args: [name] }, swarm) => {
    delete findService(swarm, name)?.hasLoader
    return exit(0)
  },
}
