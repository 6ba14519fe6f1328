// Simulates the restic backup tool. A simulated snapshot simply holds the archive or database dump that runbook would
// have made without restic.
import type { CommandLine } from '../../hosts/commandLine.ts'
import { exit, exitWithLines } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import { digest } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import { MIN_VERSION, PROGRAM_FOLDER } from '../../products/restic/facts.ts'
import type { Snapshot } from '../../products/backupSets/snapshot.ts'
import type { Simulation, Simulator } from '../../simulator/simulation.ts'
import { serviceDataSimulator } from '../serviceData.ts'
import { volumesSimulator } from '../volumes.ts'
import { simulateFileWrite } from './archives.ts'
import { archiveSimulatedImages } from './images.ts'

type Repository = {
  key: string
  snapshots: { [id: string]: { tags: string; content: string; part?: string } }
}

const PROGRAM = `${PROGRAM_FOLDER}/restic`
const nameState = (location: string): string => `restic ${digest(location)}`
const pickId = (reference: string): string => reference.replace(/:.*/, '')
const fail = (text: string): Exit => exit(3, '', `runbook: ${text}\n`)

export const resticSimulator: Simulator = (line, host, simulation) => {
  const { name = '', args = [] } = parseScriptCall(line) ?? {}
  const isInstallation =
    name === 'runbook-restic-install' ||
    (name === 'runbook-install' && ['restic', 'bzip2'].includes(args[0] ?? ''))
  if (isInstallation)
    return args[0] === 'bzip2' ? exit(0) : simulateFileWrite(simulation, host, PROGRAM, 'restic')
  if (name === 'runbook-check-blobs') return exit(0)
  if (!name.startsWith('runbook-restic-')) return undefined
  const script = name.replace('runbook-restic-', '')
  const isInstalled = simulation.hosts[host]?.files[PROGRAM] !== undefined
  if (script === 'program') return exitWithLines([`version=${isInstalled ? MIN_VERSION : ''}`, 'end=1'])
  if (script === 'health') return exit(0, simulation.hosts[host]?.files[args[0] ?? '']?.content ?? '')
  if (script === 'disk') return exit(0, 'apart\n')
  if (script === 'folder')
    return ['', 'local:'].some(prefix => simulation.shared[nameState(`${prefix}${args[0]}`)])
      ? exit(0)
      : exit(2, '', 'No such file or directory')
  if (!isInstalled) return fail('restic has failed with exit code 127')
  const {
    RB_RESTIC_LOCATION: shownLocation = '',
    RESTIC_REPOSITORY: location = '',
    RESTIC_PASSWORD: password = '',
  } = line.env
  const stateKey = nameState(location)
  if (script === 'open' && args[0] === 'create')
    simulation.shared[stateKey] ??= { key: digest(password), snapshots: {} }
  const repository = simulation.shared[stateKey] as Repository | undefined
  if (!repository && script === 'list-sets') return exitWithLines(['absent'])
  if (!repository) return fail(`this host finds no restic repository at ${shownLocation}`)
  if (repository.key !== digest(password))
    return fail(`backup.restic.password does not open the restic repository at ${shownLocation}`)
  return simulateScript(script, args, line, host, simulation, repository)
}

function simulateScript(
  script: string,
  args: readonly string[],
  line: CommandLine,
  host: string,
  simulation: Simulation,
  { snapshots }: Repository,
): Exit | undefined {
  const [first = '', ...rest] = args
  const { RB_RESTIC_TAGS: tags = '', RB_RESTIC_PART: part = '', RB_RESTIC_SNAPSHOT: wanted = '' } = line.env
  const save = (kind: Snapshot['kind'], content: string): string => {
    const id = digest([tags, part, content])
    const isKnown = Object.values(snapshots).some(snapshot => snapshot.content === content)
    snapshots[id] = { tags, content, part }
    const sizes = { bytes: content.length, addedBytes: isKnown ? 0 : content.length }
    return JSON.stringify({ format: 'runbook.snapshot/1', id, kind, path: '/data', ...sizes })
  }
  const saveOutput = (kind: Snapshot['kind'], argv: readonly string[]): Exit | undefined => {
    const command = { ...line, argv }
    const result =
      volumesSimulator(command, host, simulation) ?? serviceDataSimulator(command, host, simulation)
    if (!result || 'tookMs' in result) return undefined
    return result.code === 0 ? { ...result, stdout: save(kind, result.stdout) } : result
  }
  const fetchTo = (path: string): Exit => {
    const content = snapshots[pickId(wanted)]?.content
    return content === undefined
      ? fail(`there is no snapshot ${wanted}`)
      : simulateFileWrite(simulation, host, path, content)
  }
  const missing = rest.filter(reference => reference !== '--' && !snapshots[pickId(reference)])
  switch (script) {
    case 'open':
      return missing.length > 0
        ? fail(`the restic repository has no snapshot ${missing.join(', ')}`)
        : exit(0)
    case 'check':
      return exitWithLines(missing.map(id => `missing ${id}`))
    case 'save-output':
      return saveOutput('file', rest)
    case 'save-volume':
      return saveOutput('folder', ['sh', '-c', '', 'runbook-volume-copy', ...args])
    case 'save-images': {
      const [replicaId = '', folder = ''] = rest
      const archive = archiveSimulatedImages(simulation, host, replicaId, folder)
      return simulateFileWrite(simulation, host, first, save('images', archive))
    }
    case 'save-set': {
      const files = simulation.hosts[host]?.files ?? {}
      save('folder', files[first]?.content ?? '')
      Reflect.deleteProperty(files, first)
      return exit(0)
    }
    case 'list-sets': {
      const own = Object.entries(snapshots).filter(([, one]) => one.part?.startsWith(`${first}/`))
      return exitWithLines(
        own.map(([id, one]) => (one.part === `${first}/set` ? `${id} ${one.tags}` : 'data')),
      )
    }
    case 'print-set':
      return exit(0, snapshots[first]?.content ?? '')
    case 'fetch-file':
      return fetchTo(first)
    case 'fetch-volume':
      return fetchTo(rest[0] ?? '')
    // A real restore fetches the image layers separately from the archive of tags. The simulated archive covers both, so
    // there is nothing more to fetch.
    case 'fetch-blobs':
      return exit(0)
    case 'forget':
      for (const [id, snapshot] of Object.entries(snapshots))
        if (args.some(removed => snapshot.tags.startsWith(removed)) && !line.stdin?.includes(id))
          Reflect.deleteProperty(snapshots, id)
      return exit(0)
  }
  return undefined
}
