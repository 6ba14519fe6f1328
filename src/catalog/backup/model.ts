import type { Exit } from '../../plan/fact.ts'
import type { Estate, EstateHost, CommandModel, PendingCommand } from '../../twin/estate.ts'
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
import { buildDtrArchive, buildSwarmArchive, buildUcpArchive } from './modelArchives.ts'
import { simulateRemovingStaleUcpState, simulateSwarmRestore, simulateUcpRestore } from './modelRestore.ts'
import { simulateRegistryBackupScript } from './modelOpen.ts'
import { packTextTar, unpackTextTar } from './pretendTar.ts'

/** Simulates the backup and restore scripts. The archives are real tar files that hold the simulated state. */
export const backupModel: CommandModel = (line, host, estate) => {
  const [program, flag, , scriptName = '', ...args] = line.argv
  if (program !== 'sh' || flag !== '-c') return undefined
  const hostState = estate.hosts[host]
  if (!hostState || !/^runbook-(backup|restore|store)-/.test(scriptName)) return undefined
  const { files } = hostState
  const [folder = '', file = ''] = args
  switch (scriptName) {
    case 'runbook-backup-part': {
      // The marker for restored images is stored in the replica's volume.
      const { content: volume = '' } = files[`${folder}/${file}.kept`] ?? {}
      if (volume !== '' && !peekEngine(estate, host).volumes[volume]?.files[folder]) return exit(0, 'end=1\n')
      return exit(
        0,
        `${files[`${folder}/${file}.kept`] ? 'kept=1\n' : ''}${files[`${folder}/${file}`] ? 'staged=1\n' : ''}end=1\n`,
      )
    }
    case 'runbook-backup-kept':
      files[`${folder}/${file}.kept`] = { content: '', mode: '0600' }
      Reflect.deleteProperty(files, `${folder}/${file}`)
      return exit(0)
    case 'runbook-backup-sets':
      return simulateListBackupSets(files, folder, estate, host)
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
      files[`${folder}/images.wanted.kept`] = { content: '', mode: '0600' }
      return exit(0)
  }
  const open = simulateRegistryBackupScript(scriptName, args, host, estate)
  if (open) return open
  if (!isEngineUp(estate, host)) return commandNotFound('docker')
  switch (scriptName) {
    case 'runbook-backup-papers':
      return simulateConfigBackup(files, folder, file, estate, host)
    case 'runbook-backup-swarm':
      return simulateSwarmBackup(folder, host, estate)
    case 'runbook-backup-ucp':
      return simulateUcpApiBackup(args, line.stdin ?? '', host, estate)
    case 'runbook-backup-printed':
      return simulateStreamedBackup(line, args, host, estate)
    case 'runbook-backup-images': {
      const tags = twinDtr(estate)?.tags ?? {}
      return writePrivateFile(
        files,
        `${folder}/images.tar`,
        packTextTar({ 'docker/registry/v2/tags': JSON.stringify(tags) }),
      )
    }
    case 'runbook-restore-swarm':
      return simulateSwarmRestore(folder, file, host, estate)
    case 'runbook-restore-clear':
    case 'runbook-restore-nodes':
      return simulateRemovingStaleUcpState(host, estate)
    case 'runbook-restore-ucp':
      return simulateUcpRestore(folder, args.slice(1), host, estate)
    case 'runbook-restore-images': {
      if (!unpackTextTar(files[`${folder}/images.tar`]?.content ?? ''))
        return exit(2, '', 'tar: not a tar archive\n')
      Reflect.deleteProperty(files, `${folder}/images.tar`)
      return markImagesRestored(files, folder, file, estate, host)
    }
    case 'runbook-restore-mark':
      Reflect.deleteProperty(files, `${folder}/images.wanted.kept`)
      return markImagesRestored(files, folder, file, estate, host)
  }
  return undefined
}

/** Marks a replica's images as restored. The marker disappears with the replica's volumes. */
function markImagesRestored(
  files: EstateHost['files'],
  folder: string,
  id: string,
  estate: Estate,
  host: string,
): Exit {
  const [name = '', volume] =
    Object.entries(ensureEngineState(estate, host).volumes).find(([volumeName]) =>
      volumeName.endsWith(`-${id}`),
    ) ?? []
  if (volume) volume.files[folder] = 'restored'
  return writePrivateFile(files, `${folder}/images.restored.kept`, name)
}

function writePrivateFile(files: EstateHost['files'], path: string, content: string): Exit {
  files[path] = { content, mode: '0600' }
  return exit(0)
}

function simulateListBackupSets(
  files: EstateHost['files'],
  folder: string,
  estate: Estate,
  host: string,
): Exit {
  const now = hostUnixTime(estate, host)
  const lines = Object.entries(files)
    .filter(([path]) => path.startsWith(`${folder}/`) && path.endsWith('.json'))
    .map(([, { content }]) => `set=${String(now)} ${content.replaceAll('\n', '')}\n`)
  return exit(0, `now=${String(now)}\n${lines.join('')}end=1\n`)
}

/** @param port the UCP controller's port; '' without UCP */
function simulateConfigBackup(
  files: EstateHost['files'],
  folder: string,
  port: string,
  estate: Estate,
  host: string,
): Exit {
  const found = port === '' ? undefined : findControllerOnHost(estate, host)
  const swarm = findSwarmOfHost(estate, host)
  if (!swarm || (port !== '' && !found)) return exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1\n')
  const license = getStoredLicense(swarm.swarm)
  const playbook = files[`${folder}/papers/playbook.yml`]?.content ?? ''
  Reflect.deleteProperty(files, `${folder}/papers/playbook.yml`)
  return writePrivateFile(
    files,
    `${folder}/papers.tar`,
    packTextTar({
      // Simulated archives are strings, so they may contain only ASCII.
      'playbook.yml': playbook.replaceAll(/[^\n -~]/g, '?'),
      'swarm-ca.pem': `-----BEGIN CERTIFICATE-----\n${sha256(swarm.id)}\n-----END CERTIFICATE-----\n`,
      ...(found && { 'ucp-ca.pem': found.ucp.ca }),
      ...(license !== undefined && { 'license.lic': license.replaceAll(/[^\n -~]/g, '?') }),
    }),
  )
}

const ENGINE_DOWNTIME_MS = 15_000

/** Simulates the swarm backup, during which the Docker engine is stopped. */
function simulateSwarmBackup(folder: string, host: string, estate: Estate): Exit | PendingCommand {
  const archive = buildSwarmArchive(estate, host)
  if (archive === undefined) return exit(3, '', 'runbook: there is no /var/lib/docker/swarm\n')
  const { services } = getOsState(estate, host)
  const unit = services['docker']
  simulateEngineStop(estate, host)
  if (unit) unit.active = false
  return {
    tookMs: ENGINE_DOWNTIME_MS,
    finish(laterEstate) {
      const dockerService = getOsState(laterEstate, host).services['docker']
      if (dockerService) dockerService.active = true
      return writePrivateFile(laterEstate.hosts[host]?.files ?? {}, `${folder}/swarm.tar`, archive)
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
  const found = findControllerOnHost(estate, host)
  if (!found || String(found.ucp.controllerPort) !== port)
    return exit(7, '', `curl: (7) Failed to connect to 127.0.0.1 port ${port}: Connection refused\n`)
  const [login = '', request = ''] = stdin.split('\n')
  const { username, password } = JSON.parse(login) as { username: string; password: string }
  if (username !== found.ucp.adminUsername || sha256(password) !== found.ucp.adminPasswordSha256)
    return exit(22, '', 'UCP refused the login of its administrator\n')
  if (!found.healthy) return exit(22, '', 'curl: (22) The requested URL returned error: 500\n')
  const options = JSON.parse(request) as { noPassphrase?: boolean; hostPath?: string; fileName?: string }
  if (options.hostPath !== `${folder}/ucp` || options.fileName !== 'ucp.tar')
    return exit(22, '', 'curl: (22) The requested URL returned error: 400\n')
  if (options.noPassphrase !== true)
    return exit(1, '', 'not modelled: an archive that UCP encrypts; `backup.encrypt` is\n')
  return {
    tookMs: 60_000,
    finish: laterEstate => {
      const after = getSimulatedUcp(laterEstate)
      if (after) after.backedUpMs = laterEstate.clockMs
      return writePrivateFile(
        laterEstate.hosts[host]?.files ?? {},
        `${folder}/ucp.tar`,
        buildUcpArchive(laterEstate),
      )
    },
  }
}

/** Simulates a UCP or DTR backup command that writes the archive to stdout. */
function simulateStreamedBackup(
  line: Parameters<CommandModel>[0],
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | PendingCommand {
  const [folder = '', file = '', ...command] = args
  const at = command.findIndex(word => /(^|\/)(dtr|ucp):\d/.test(word))
  const image = command[at] ?? ''
  const flag = (name: string): string => command[command.indexOf(name, at) + 1] ?? ''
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
  if (/(^|\/)ucp:/.test(image) && ensureEngineState(estate, host).containers['ucp'])
    return exit(
      125,
      '',
      'docker: Error response from daemon: Conflict. The container name "/ucp" is already in use\n',
    )
  return {
    tookMs: 60_000,
    finish: laterEstate =>
      writePrivateFile(laterEstate.hosts[host]?.files ?? {}, `${folder}/${file}`, archive),
  }
}
