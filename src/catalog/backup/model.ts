import type { CommandLine } from '../../hosts/session.ts'
import type { Exit } from '../../plan/fact.ts'
import { parseScriptCall } from '../../steps/kinds/scripts.ts'
import type { Estate, CommandModel, PendingCommand } from '../../twin/estate.ts'
import {
  isEngineUp,
  ensureEngineState,
  simulateEngineStop,
  peekEngine,
  findSwarmOfHost,
} from '../docker/estate.ts'
import { commandNotFound } from '../docker/model.ts'
import { hostUnixTime, twinDtr } from '../dtr/state.ts'
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { findControllerOnHost, getStoredLicense, getSimulatedUcp } from '../ucp/estate.ts'
import { sha256 } from '../ucp/modelBootstrapper.ts'
import {
  buildDtrArchive,
  buildSwarmArchive,
  buildUcpArchive,
  writeConfigArchive,
  writePrivateFile,
} from './modelArchives.ts'
import { simulateRemovingStaleUcpState, simulateSwarmRestore, simulateUcpRestore } from './modelRestore.ts'
import { simulateRegistryBackupScript } from './modelOpen.ts'
import { packTextTar, unpackTextTar } from './pretendTar.ts'

/** Simulates the backup and restore scripts. The archives are real tar files that hold the simulated state. */
export const backupModel: CommandModel = (line, host, estate) => {
  const { name: scriptName = '', args = [] } = parseScriptCall(line) ?? {}
  if (!estate.hosts[host] || !/^runbook-(backup|restore|store)-/.test(scriptName)) return undefined
  return (
    simulateFileScript(scriptName, args, host, estate) ??
    simulateRegistryBackupScript(scriptName, args, host, estate) ??
    simulateDockerScript(scriptName, args, line, host, estate)
  )
}

function simulateFileScript(
  scriptName: string,
  [folder = '', file = '']: readonly string[],
  host: string,
  estate: Estate,
): Exit | undefined {
  const files = estate.hosts[host]?.files ?? {}
  switch (scriptName) {
    case 'runbook-backup-part': {
      // A marker file that names a DTR volume counts only while that volume exists, like the real symbolic link.
      const { content: volume = '' } = files[`${folder}/${file}.kept`] ?? {}
      if (volume !== '' && !peekEngine(estate, host).volumes[volume]?.files[folder]) return exit(0, 'end=1\n')
      const uploaded = files[`${folder}/${file}.kept`] ? 'kept=1\n' : ''
      return exit(0, `${uploaded}${files[`${folder}/${file}`] ? 'staged=1\n' : ''}end=1\n`)
    }
    case 'runbook-backup-kept':
      files[`${folder}/${file}.kept`] = { content: '', mode: '0600' }
      Reflect.deleteProperty(files, `${folder}/${file}`)
      return exit(0)
    case 'runbook-backup-sets':
      return simulateListBackupSets(folder, estate, host)
    case 'runbook-backup-names': {
      const begun = Object.keys(files).filter(
        path => path.startsWith(`${folder}/`) && path.endsWith('.begun'),
      )
      return exit(0, [...begun.map(path => path.slice(folder.length + 1, -6)).sort(), 'end=1', ''].join('\n'))
    }
    case 'runbook-backup-set': {
      const content = files[`${folder}/${file}.json`]?.content.replaceAll('\n', '')
      return exit(0, `${content === undefined ? '' : `${content}\n`}end=1\n`)
    }
    case 'runbook-store-folders': {
      const inside = Object.keys(files).filter(path => path.startsWith(`${folder}/`))
      const names = inside.flatMap(path => /^[^/]+(?=\/)/.exec(path.slice(folder.length + 1)) ?? [])
      return exit(0, [...new Set(names), ''].join('\n'))
    }
    case 'runbook-restore-key':
      Reflect.deleteProperty(files, `${folder}/papers.tar`)
      return exit(0)
    case 'runbook-restore-room':
      return exit(0)
    case 'runbook-restore-wanted':
      return writePrivateFile(estate, host, `${folder}/images.wanted.kept`, '')
  }
  return undefined
}

function simulateDockerScript(
  scriptName: string,
  args: readonly string[],
  line: CommandLine,
  host: string,
  estate: Estate,
): Exit | PendingCommand | undefined {
  const files = estate.hosts[host]?.files ?? {}
  const [folder = '', subject = ''] = args
  if (!isEngineUp(estate, host)) return commandNotFound('docker')
  switch (scriptName) {
    case 'runbook-backup-papers':
      return simulateConfigBackup(folder, subject, estate, host)
    case 'runbook-backup-swarm':
      return simulateSwarmBackup(folder, host, estate)
    case 'runbook-backup-ucp':
      return simulateUcpApiBackup(args, line.stdin ?? '', host, estate)
    case 'runbook-backup-printed':
      return simulateStreamedBackup(line, args, host, estate)
    case 'runbook-backup-images': {
      const archive = packTextTar({ 'docker/registry/v2/tags': JSON.stringify(twinDtr(estate)?.tags ?? {}) })
      return writePrivateFile(estate, host, `${folder}/images.tar`, archive)
    }
    case 'runbook-restore-swarm':
      return simulateSwarmRestore(folder, subject, host, estate)
    case 'runbook-restore-clear':
    case 'runbook-restore-nodes':
      return simulateRemovingStaleUcpState(host, estate)
    case 'runbook-restore-ucp':
      return simulateUcpRestore(folder, args.slice(1), host, estate)
    case 'runbook-restore-images': {
      if (!unpackTextTar(files[`${folder}/images.tar`]?.content ?? ''))
        return exit(2, '', 'tar: not a tar archive\n')
      Reflect.deleteProperty(files, `${folder}/images.tar`)
      return markImagesRestored(folder, subject, estate, host)
    }
    case 'runbook-restore-mark':
      Reflect.deleteProperty(files, `${folder}/images.wanted.kept`)
      return markImagesRestored(folder, subject, estate, host)
  }
  return undefined
}

/** Writes the "images restored" marker into a volume of the simulated DTR replica, so that it vanishes with the replica. */
function markImagesRestored(folder: string, replicaId: string, estate: Estate, host: string): Exit {
  const volumes = Object.entries(ensureEngineState(estate, host).volumes)
  const [volumeName = '', replicaVolume] = volumes.find(([name]) => name.endsWith(`-${replicaId}`)) ?? []
  if (replicaVolume) replicaVolume.files[folder] = 'restored'
  return writePrivateFile(estate, host, `${folder}/images.restored.kept`, volumeName)
}

function simulateListBackupSets(folder: string, estate: Estate, host: string): Exit {
  const now = hostUnixTime(estate, host)
  const lines = Object.entries(estate.hosts[host]?.files ?? {})
    .filter(([path]) => path.startsWith(`${folder}/`) && path.endsWith('.json'))
    .map(([, { content }]) => `set=${String(now)} ${content.replaceAll('\n', '')}\n`)
  return exit(0, `now=${String(now)}\n${lines.join('')}end=1\n`)
}

function simulateConfigBackup(folder: string, ucpPort: string, estate: Estate, host: string): Exit {
  const hasUcp = ucpPort !== ''
  const controller = hasUcp ? findControllerOnHost(estate, host) : undefined
  const membership = findSwarmOfHost(estate, host)
  if (!membership || (hasUcp && !controller)) return exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1\n')
  const license = getStoredLicense(membership.swarm)
  return writeConfigArchive(estate, host, folder, {
    'swarm-ca.pem': `-----BEGIN CERTIFICATE-----\n${sha256(membership.id)}\n-----END CERTIFICATE-----\n`,
    ...(controller && { 'ucp-ca.pem': controller.ucp.ca }),
    ...(license !== undefined && { 'license.lic': license }),
  })
}

const ENGINE_DOWNTIME_MS = 15_000

function simulateSwarmBackup(folder: string, host: string, estate: Estate): Exit | PendingCommand {
  const archive = buildSwarmArchive(estate, host)
  if (archive === undefined) return exit(3, '', 'runbook: there is no /var/lib/docker/swarm\n')
  const dockerService = getOsState(estate, host).services['docker']
  simulateEngineStop(estate, host)
  if (dockerService) dockerService.active = false
  return {
    tookMs: ENGINE_DOWNTIME_MS,
    finish(laterEstate) {
      const stoppedService = getOsState(laterEstate, host).services['docker']
      if (stoppedService) stoppedService.active = true
      return writePrivateFile(laterEstate, host, `${folder}/swarm.tar`, archive)
    },
  }
}

function simulateUcpApiBackup(
  args: readonly string[],
  stdin: string,
  host: string,
  estate: Estate,
): Exit | PendingCommand {
  const [port = '', folder = ''] = args
  const controller = findControllerOnHost(estate, host)
  if (!controller || String(controller.ucp.controllerPort) !== port)
    return exit(7, '', `curl: (7) Failed to connect to 127.0.0.1 port ${port}: Connection refused\n`)
  const [login = '', request = ''] = stdin.split('\n')
  const { username, password } = JSON.parse(login) as { username: string; password: string }
  if (username !== controller.ucp.adminUsername || sha256(password) !== controller.ucp.adminPasswordSha256)
    return exit(22, '', 'UCP refused the login of its administrator\n')
  if (!controller.healthy) return exit(22, '', 'curl: (22) The requested URL returned error: 500\n')
  const options = JSON.parse(request) as { noPassphrase?: boolean; hostPath?: string; fileName?: string }
  if (options.hostPath !== `${folder}/ucp` || options.fileName !== 'ucp.tar')
    return exit(22, '', 'curl: (22) The requested URL returned error: 400\n')
  if (options.noPassphrase !== true)
    return exit(1, '', 'not modelled: an archive that UCP encrypts; `backup.encrypt` is\n')
  return {
    tookMs: 60_000,
    finish: laterEstate => {
      const ucp = getSimulatedUcp(laterEstate)
      if (ucp) ucp.backedUpMs = laterEstate.clockMs
      return writePrivateFile(laterEstate, host, `${folder}/ucp.tar`, buildUcpArchive(laterEstate))
    },
  }
}

/** Simulates a UCP or DTR backup command that writes the archive to stdout. */
function simulateStreamedBackup(
  line: CommandLine,
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | PendingCommand {
  const [folder = '', file = '', ...command] = args
  const imageIndex = command.findIndex(word => /(^|\/)(dtr|ucp):\d/.test(word))
  const image = command[imageIndex] ?? ''
  const flag = (name: string): string => command[command.indexOf(name, imageIndex) + 1] ?? ''
  if (command.some(word => word === '-t' || word === '-it' || word === '--tty'))
    return exit(1, '', 'the input device is not a TTY\n')
  if (command[command.indexOf('--log-driver') + 1] !== 'none')
    return exit(1, '', 'not modelled: a log driver that keeps the stream\n')
  const archive = /(^|\/)dtr:/.test(image)
    ? buildDtrArchive(estate, image, flag('--existing-replica-id'), line.env)
    : flag('--id') === getSimulatedUcp(estate)?.swarm
      ? buildUcpArchive(estate)
      : exit(1, '', 'level=fatal msg="the instance id does not match the one of this cluster"\n')
  if (typeof archive !== 'string') return archive
  if (/(^|\/)ucp:/.test(image) && ensureEngineState(estate, host).containers['ucp']) {
    const stderr =
      'docker: Error response from daemon: Conflict. The container name "/ucp" is already in use\n'
    return exit(125, '', stderr)
  }
  return {
    tookMs: 60_000,
    finish: laterEstate => writePrivateFile(laterEstate, host, `${folder}/${file}`, archive),
  }
}
