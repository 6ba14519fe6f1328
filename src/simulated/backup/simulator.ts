import type { CommandLine } from '../../hosts/commandLine.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation, Simulator, PendingCommand } from '../../simulator/simulation.ts'
import { commandNotFound } from '../docker/errors.ts'
import { simulateDockerServiceStop } from '../docker/forceNewCluster.ts'
import { simulateReadNodeKeyScript } from '../docker/nodeKey.ts'
import { isEngineUp, ensureEngineState, readEngineState, findSwarmOfHost } from '../state/docker.ts'
import { getBlobStoreId, hostUnixTime, getSimulatedDtr, type SimulatedDtr } from '../state/dtr.ts'
import { unpackTextTar } from '../state/textTar.ts'
import {
  findControllerOnHost,
  getStoredLicense,
  getSimulatedUcp,
  isUcpAdmin,
  deleteKeysWhere,
} from '../state/ucp.ts'
import {
  buildDtrArchive,
  buildSwarmArchive,
  buildUcpArchive,
  writeConfigArchive,
  simulateFileWrite,
} from './archives.ts'
import { archiveSimulatedImages } from './images.ts'
import { simulateOpenRegistryBackupOrRestore } from './openRegistry.ts'
import {
  readArchivedSwarm,
  simulatePlainSwarmRestore,
  simulateRemovingStaleUcpState,
  simulateSwarmRestore,
  simulateUcpRestore,
} from './restore.ts'
import { resolveFolderStore } from '../state/registry.ts'

/** Simulates the backup and restore scripts. The archives are real tar files that hold the simulated state. */
export const backupSimulator: Simulator = (line, host, simulation) => {
  const { name: scriptName = '', args = [] } = parseScriptCall(line) ?? {}
  if (!simulation.hosts[host] || !/^runbook-(backup|restore|store)-/.test(scriptName)) return undefined
  return (
    simulateFileScript(scriptName, args, host, simulation) ??
    simulateOpenRegistryBackupOrRestore(scriptName, args, host, simulation) ??
    simulateDockerScript(scriptName, args, line, host, simulation)
  )
}

function simulateFileScript(
  scriptName: string,
  [folder = '', file = '']: readonly string[],
  host: string,
  simulation: Simulation,
): Exit | undefined {
  const files = simulation.hosts[host]?.files ?? {}
  const isInFolder = (path: string): boolean => path.startsWith(`${folder}/`)
  switch (scriptName) {
    case 'runbook-backup-part': {
      // The file that marks images as restored must vanish with DTR's volume, because on a real host it is a link into the volume.
      // The simulated file holds the volume's name, so check that this volume still exists.
      const { content: volume = '' } = files[`${folder}/${file}.kept`] ?? {}
      if (volume !== '' && !readEngineState(simulation, host).volumes[volume]?.files[folder])
        return exit(0, 'end=1\n')
      const uploaded = files[`${folder}/${file}.kept`] ? 'kept=1\n' : ''
      return exit(0, `${uploaded}${files[`${folder}/${file}`] ? 'staged=1\n' : ''}end=1\n`)
    }
    case 'runbook-backup-kept':
      files[`${folder}/${file}.kept`] = { content: '', mode: '0600' }
      Reflect.deleteProperty(files, `${folder}/${file}`)
      return exit(0)
    case 'runbook-backup-discard':
      deleteKeysWhere(files, path => path === folder || isInFolder(path))
      return exit(0)
    case 'runbook-backup-sets':
      return simulateListBackupSets(folder, simulation, host)
    case 'runbook-backup-names': {
      const begun = Object.keys(files).filter(path => isInFolder(path) && path.endsWith('.begun'))
      return exit(0, [...begun.map(path => path.slice(folder.length + 1, -6)).sort(), 'end=1', ''].join('\n'))
    }
    case 'runbook-backup-set': {
      const content = files[`${folder}/${file}.json`]?.content.replaceAll('\n', '')
      return exit(0, `${content === undefined ? '' : `${content}\n`}end=1\n`)
    }
    case 'runbook-store-folders': {
      const inside = Object.keys(files).filter(isInFolder)
      const names = inside.flatMap(path => /^[^/]+(?=\/)/.exec(path.slice(folder.length + 1)) ?? [])
      return exit(0, [...new Set(names), ''].join('\n'))
    }
    case 'runbook-restore-key':
      Reflect.deleteProperty(files, `${folder}/papers.tar`)
      return exit(0)
    case 'runbook-restore-room':
      return exit(0)
    case 'runbook-restore-wanted':
      return simulateFileWrite(simulation, host, `${folder}/images.wanted.kept`, '')
    case 'runbook-restore-unwanted':
      Reflect.deleteProperty(files, `${folder}/images.wanted.kept`)
      return exit(0)
    case 'runbook-backup-reset':
      for (const [path, record] of Object.entries(files))
        if (isInFolder(path) && path.endsWith('.json') && !record.content.includes('"reset":true'))
          files[path] = { ...record, content: record.content.replace(/^\{/, '{"reset":true,') }
      return exit(0)
  }
  return undefined
}

function simulateDockerScript(
  scriptName: string,
  args: readonly string[],
  line: CommandLine,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand | undefined {
  const files = simulation.hosts[host]?.files ?? {}
  const [folder = '', subject = ''] = args
  if (!isEngineUp(simulation, host)) return commandNotFound('docker')
  switch (scriptName) {
    case 'runbook-backup-papers':
      return simulateConfigBackup(folder, subject, simulation, host)
    case 'runbook-backup-swarm':
      return simulateSwarmBackup(folder, host, simulation)
    case 'runbook-backup-ucp':
      return simulateUcpApiBackup(args, line.stdin ?? '', host, simulation)
    case 'runbook-backup-printed':
      return simulateStreamedBackup(line, args, host, simulation)
    case 'runbook-backup-images': {
      const archive = archiveSimulatedImages(simulation, host, subject, '')
      return simulateFileWrite(simulation, host, `${folder}/images.tar`, archive)
    }
    case 'runbook-restore-node-key':
      return simulateReadNodeKeyScript(readArchivedSwarm(folder, host, simulation)?.swarm)
    case 'runbook-restore-swarm':
      return simulateSwarmRestore(folder, subject, line.stdin, host, simulation)
    case 'runbook-restore-plain-swarm':
      return simulatePlainSwarmRestore(args, line.stdin, host, simulation)
    case 'runbook-restore-detach':
      for (const container of Object.values(ensureEngineState(simulation, host).containers))
        if (container.labels['com.docker.dtr.replica']) container.exitCode ??= 0
      return exit(0)
    case 'runbook-restore-clear':
    case 'runbook-restore-nodes':
      return simulateRemovingStaleUcpState(args, host, simulation)
    case 'runbook-restore-ucp':
      return simulateUcpRestore(folder, args.slice(1), host, simulation)
    case 'runbook-restore-images': {
      const archive = unpackTextTar(files[`${folder}/images.tar`]?.content ?? '')
      if (!archive) return exit(2, '', 'tar: not a tar archive\n')
      const folderStore = args[2] ? resolveFolderStore(simulation, host, args[2]) : undefined
      simulateUnpackingDtrImages(simulation, subject, archive['docker/registry/v2/tags'] ?? '{}', folderStore)
      Reflect.deleteProperty(files, `${folder}/images.tar`)
      return markImagesRestoredUntilReplicaIsWiped(folder, subject, simulation, host)
    }
    case 'runbook-restore-mark':
      Reflect.deleteProperty(files, `${folder}/images.wanted.kept`)
      return markImagesRestoredUntilReplicaIsWiped(folder, subject, simulation, host)
  }
  return undefined
}

function simulateUnpackingDtrImages(
  simulation: Simulation,
  replicaId: string,
  archivedTags: string,
  folderStore?: string,
): void {
  const dtr = getSimulatedDtr(simulation)
  if (!dtr) return
  const store = folderStore ?? getBlobStoreId(simulation, dtr, replicaId)
  const archived = Object.values(JSON.parse(archivedTags) as SimulatedDtr['tags'])
  const digests = new Set(archived.map(({ digest }) => digest))
  for (const { digest, stores } of Object.values(dtr.tags))
    if (digests.has(digest) && !stores.includes(store)) stores.push(store)
}

function markImagesRestoredUntilReplicaIsWiped(
  folder: string,
  replicaId: string,
  simulation: Simulation,
  host: string,
): Exit {
  const volumes = Object.entries(ensureEngineState(simulation, host).volumes)
  const [volumeWithProof = '', replicaVolume] = volumes.find(([name]) => name.endsWith(`-${replicaId}`)) ?? []
  const proofThatVanishesWithVolume = { [folder]: 'restored' }
  if (replicaVolume) Object.assign(replicaVolume.files, proofThatVanishesWithVolume)
  return simulateFileWrite(simulation, host, `${folder}/images.restored.kept`, volumeWithProof)
}

function simulateListBackupSets(folder: string, simulation: Simulation, host: string): Exit {
  const now = hostUnixTime(simulation, host)
  const files = simulation.hosts[host]?.files ?? {}
  const getStartTime = (record: string): number => {
    const { writtenMs = simulation.clockMs } = files[record.replace(/json$/, 'begun')] ?? files[record] ?? {}
    return now - Math.floor((simulation.clockMs - writtenMs) / 1000)
  }
  const lines = Object.entries(files)
    .filter(([path]) => path.startsWith(`${folder}/`) && path.endsWith('.json'))
    .map(([path, { content }]) => `file=${path}\nset=${getStartTime(path)} ${content.replaceAll('\n', '')}\n`)
  return exit(0, `now=${String(now)}\n${lines.join('')}end=1\n`)
}

function simulateConfigBackup(folder: string, ucpPort: string, simulation: Simulation, host: string): Exit {
  const hasUcp = ucpPort !== ''
  const controller = hasUcp ? findControllerOnHost(simulation, host) : undefined
  const membership = findSwarmOfHost(simulation, host)
  if (!membership || (hasUcp && !controller)) return exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1\n')
  const license = getStoredLicense(membership.swarm)
  return writeConfigArchive(simulation, host, folder, {
    'swarm-ca.pem': `-----BEGIN CERTIFICATE-----\n${sha256Hex(membership.id)}\n-----END CERTIFICATE-----\n`,
    ...(controller && { 'ucp-ca.pem': controller.ucp.ca }),
    ...(license !== undefined && { 'license.lic': license }),
  })
}

const ENGINE_DOWNTIME_MS = 15_000

function simulateSwarmBackup(folder: string, host: string, simulation: Simulation): Exit | PendingCommand {
  const archive = buildSwarmArchive(simulation, host)
  if (archive === undefined) return exit(3, '', 'runbook: there is no /var/lib/docker/swarm\n')
  simulateDockerServiceStop(host, simulation)
  const startEngine = (laterSimulation: Simulation): void => {
    const stoppedService = getOsState(laterSimulation, host).services['docker']
    if (stoppedService) stoppedService.active = true
  }
  return {
    tookMs: ENGINE_DOWNTIME_MS,
    finish(laterSimulation) {
      startEngine(laterSimulation)
      return simulateFileWrite(laterSimulation, host, `${folder}/swarm.tar`, archive)
    },
    // The real backup script restarts Docker on every exit path, including a timeout.
    stop: startEngine,
  }
}

function simulateUcpApiBackup(
  args: readonly string[],
  stdin: string,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const [port = '', folder = ''] = args
  const controller = findControllerOnHost(simulation, host)
  if (!controller || String(controller.ucp.controllerPort) !== port)
    return exit(7, '', `curl: (7) Failed to connect to 127.0.0.1 port ${port}: Connection refused\n`)
  const [login = '', request = ''] = stdin.split('\n')
  const { username, password } = JSON.parse(login) as { username: string; password: string }
  if (!isUcpAdmin(controller.ucp, username, password))
    return exit(22, '', 'UCP refused the login of its administrator\n')
  if (!controller.healthy) return exit(22, '', 'curl: (22) The requested URL returned error: 500\n')
  const options = JSON.parse(request) as { noPassphrase?: boolean; hostPath?: string; fileName?: string }
  if (options.hostPath !== `${folder}/ucp` || options.fileName !== 'ucp.tar')
    return exit(22, '', 'curl: (22) The requested URL returned error: 400\n')
  if (options.noPassphrase !== true)
    return exit(1, '', 'not modelled: an archive that UCP encrypts; `backup.encrypt` is\n')
  return {
    tookMs: 60_000,
    finish: laterSimulation => {
      const ucp = getSimulatedUcp(laterSimulation)
      if (ucp) ucp.backedUpMs = laterSimulation.clockMs
      return simulateFileWrite(laterSimulation, host, `${folder}/ucp.tar`, buildUcpArchive(laterSimulation))
    },
  }
}

function simulateStreamedBackup(
  line: CommandLine,
  args: readonly string[],
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const [folder = '', file = '', ...command] = args
  const imageIndex = command.findIndex(word => /(^|\/)(dtr|ucp):\d/.test(word))
  const image = command[imageIndex] ?? ''
  const flag = (name: string): string => command[command.indexOf(name, imageIndex) + 1] ?? ''
  if (command.some(word => word === '-t' || word === '-it' || word === '--tty'))
    return exit(1, '', 'the input device is not a TTY\n')
  if (command[command.indexOf('--log-driver') + 1] !== 'none')
    return exit(1, '', 'not modelled: a log driver that keeps the stream\n')
  const isDtr = /(^|\/)dtr:/.test(image)
  if (!isDtr && flag('--id') !== getSimulatedUcp(simulation)?.swarm)
    return exit(1, '', 'level=fatal msg="the instance id does not match the one of this cluster"\n')
  const archive = isDtr
    ? buildDtrArchive(simulation, image, flag('--existing-replica-id'), line.env)
    : buildUcpArchive(simulation)
  if (typeof archive !== 'string') return archive
  if (/(^|\/)ucp:/.test(image) && ensureEngineState(simulation, host).containers['ucp']) {
    const stderr =
      'docker: Error response from daemon: Conflict. The container name "/ucp" is already in use\n'
    return exit(125, '', stderr)
  }
  return {
    tookMs: 60_000,
    finish: laterSimulation => simulateFileWrite(laterSimulation, host, `${folder}/${file}`, archive),
  }
}
