import type { Exit } from '../../plan/fact.ts'
import type { Estate, EstateHost, Model, Pending } from '../../twin/estate.ts'
import { engineIsUp, engineState, engineStops, peekEngine, swarmOf } from '../docker/estate.ts'
import { notFound } from '../docker/model.ts'
import { hostSeconds, twinDtr } from '../dtr/state.ts'
import { osOf } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { controllerOn, licenseIn, twinUcp } from '../ucp/estate.ts'
import { sha256 } from '../ucp/modelBootstrapper.ts'
import { archiveOfDtr, archiveOfSwarm, archiveOfUcp } from './modelArchives.ts'
import { clear, restoreSwarm, restoreUcp } from './modelRestore.ts'
import { modelOpen } from './modelOpen.ts'
import { pretendTar, pretendUntar } from './pretendTar.ts'

/** Simulates the backup and restore scripts. The archives are real tar files that hold the simulated state. */
export const model: Model = (line, host, estate) => {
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
      return sets(files, folder, estate, host)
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
  const open = modelOpen(scriptName, args, host, estate)
  if (open) return open
  if (!engineIsUp(estate, host)) return notFound('docker')
  switch (scriptName) {
    case 'runbook-backup-papers':
      return papers(files, folder, file, estate, host)
    case 'runbook-backup-swarm':
      return swarm(folder, host, estate)
    case 'runbook-backup-ucp':
      return ucp(args, line.stdin ?? '', host, estate)
    case 'runbook-backup-printed':
      return printed(line, args, host, estate)
    case 'runbook-backup-images': {
      const tags = twinDtr(estate)?.tags ?? {}
      return put(
        files,
        `${folder}/images.tar`,
        pretendTar({ 'docker/registry/v2/tags': JSON.stringify(tags) }),
      )
    }
    case 'runbook-restore-swarm':
      return restoreSwarm(folder, file, host, estate)
    case 'runbook-restore-clear':
    case 'runbook-restore-nodes':
      return clear(host, estate)
    case 'runbook-restore-ucp':
      return restoreUcp(folder, args.slice(1), host, estate)
    case 'runbook-restore-images': {
      if (!pretendUntar(files[`${folder}/images.tar`]?.content ?? ''))
        return exit(2, '', 'tar: not a tar archive\n')
      Reflect.deleteProperty(files, `${folder}/images.tar`)
      return broughtBack(files, folder, file, estate, host)
    }
    case 'runbook-restore-mark':
      Reflect.deleteProperty(files, `${folder}/images.wanted.kept`)
      return broughtBack(files, folder, file, estate, host)
  }
  return undefined
}

/** Marks a replica's images as restored. The marker disappears with the replica's volumes. */
function broughtBack(
  files: EstateHost['files'],
  folder: string,
  id: string,
  estate: Estate,
  host: string,
): Exit {
  const [name = '', volume] =
    Object.entries(engineState(estate, host).volumes).find(([volumeName]) => volumeName.endsWith(`-${id}`)) ??
    []
  if (volume) volume.files[folder] = 'restored'
  return put(files, `${folder}/images.restored.kept`, name)
}

function put(files: EstateHost['files'], path: string, content: string): Exit {
  files[path] = { content, mode: '0600' }
  return exit(0)
}

function sets(files: EstateHost['files'], folder: string, estate: Estate, host: string): Exit {
  const now = hostSeconds(estate, host)
  const lines = Object.entries(files)
    .filter(([path]) => path.startsWith(`${folder}/`) && path.endsWith('.json'))
    .map(([, { content }]) => `set=${String(now)} ${content.replaceAll('\n', '')}\n`)
  return exit(0, `now=${String(now)}\n${lines.join('')}end=1\n`)
}

/** @param port the UCP controller's port; '' without UCP */
function papers(
  files: EstateHost['files'],
  folder: string,
  port: string,
  estate: Estate,
  host: string,
): Exit {
  const found = port === '' ? undefined : controllerOn(estate, host)
  const swarm = swarmOf(estate, host)
  if (!swarm || (port !== '' && !found)) return exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1\n')
  const license = licenseIn(swarm.swarm)
  const playbook = files[`${folder}/papers/playbook.yml`]?.content ?? ''
  Reflect.deleteProperty(files, `${folder}/papers/playbook.yml`)
  return put(
    files,
    `${folder}/papers.tar`,
    pretendTar({
      // Simulated archives are strings, so they may contain only ASCII.
      'playbook.yml': playbook.replaceAll(/[^\n -~]/g, '?'),
      'swarm-ca.pem': `-----BEGIN CERTIFICATE-----\n${sha256(swarm.id)}\n-----END CERTIFICATE-----\n`,
      ...(found && { 'ucp-ca.pem': found.ucp.ca }),
      ...(license !== undefined && { 'license.lic': license.replaceAll(/[^\n -~]/g, '?') }),
    }),
  )
}

const STOPPED_MS = 15_000

/** Simulates the swarm backup, during which the Docker engine is stopped. */
function swarm(folder: string, host: string, estate: Estate): Exit | Pending {
  const archive = archiveOfSwarm(estate, host)
  if (archive === undefined) return exit(3, '', 'runbook: there is no /var/lib/docker/swarm\n')
  const { services } = osOf(estate, host)
  const unit = services['docker']
  engineStops(estate, host)
  if (unit) unit.active = false
  return {
    tookMs: STOPPED_MS,
    finish(now) {
      const started = osOf(now, host).services['docker']
      if (started) started.active = true
      return put(now.hosts[host]?.files ?? {}, `${folder}/swarm.tar`, archive)
    },
  }
}

function ucp(args: readonly string[], stdin: string, host: string, estate: Estate): Exit | Pending {
  const [port = '', folder = ''] = args
  const found = controllerOn(estate, host)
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
    finish: now => {
      const after = twinUcp(now)
      if (after) after.backedUpMs = now.clockMs
      return put(now.hosts[host]?.files ?? {}, `${folder}/ucp.tar`, archiveOfUcp(now))
    },
  }
}

/** Simulates a UCP or DTR backup command that writes the archive to stdout. */
function printed(
  line: Parameters<Model>[0],
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | Pending {
  const [folder = '', file = '', ...command] = args
  const at = command.findIndex(word => /(^|\/)(dtr|ucp):\d/.test(word))
  const image = command[at] ?? ''
  const flag = (name: string): string => command[command.indexOf(name, at) + 1] ?? ''
  if (command.some(word => word === '-t' || word === '-it' || word === '--tty'))
    return exit(1, '', 'the input device is not a TTY\n')
  if (command[command.indexOf('--log-driver') + 1] !== 'none')
    return exit(1, '', 'not modelled: a log driver that keeps the stream\n')
  const archive = /(^|\/)dtr:/.test(image)
    ? archiveOfDtr(estate, image, flag('--existing-replica-id'), line.env)
    : flag('--id') === twinUcp(estate)?.swarm
      ? archiveOfUcp(estate)
      : exit(1, '', 'level=fatal msg="the instance id does not match the one of this cluster"\n')
  if (typeof archive !== 'string') return archive
  if (/(^|\/)ucp:/.test(image) && engineState(estate, host).containers['ucp'])
    return exit(
      125,
      '',
      'docker: Error response from daemon: Conflict. The container name "/ucp" is already in use\n',
    )
  return {
    tookMs: 60_000,
    finish: now => put(now.hosts[host]?.files ?? {}, `${folder}/${file}`, archive),
  }
}
