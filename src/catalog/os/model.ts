import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel } from '../../twin/estate.ts'
import { simulateEngineStop } from '../docker/estate.ts'
import { getOsState, type OsState } from './bareHost.ts'

/** Builds the result of a simulated command. */
export function exit(code: number, stdout = '', stderr = ''): Exit {
  return { code, stdout, stderr }
}

/** Simulated clocks start on 2024-01-01. */
const SIMULATION_START_MS = 1_704_067_200_000

/** Simulates operating system commands: fact probes, package managers, systemctl and directory creation. */
export const osModel: CommandModel = (line, host, estate) => {
  const [program, ...args] = line.argv
  const os = getOsState(estate, host)
  const scriptName = program === 'sh' && args[0] === '-c' ? (args[2] ?? '') : ''
  if (scriptName === 'runbook-os-machine') return exit(0, formatMachineOutput(os))
  if (scriptName === 'runbook-os-cgroups') return exit(0, 'v1\n')
  if (scriptName === 'runbook-os-packaging') return exit(0, `${os.packaging ?? ''}end\n`)
  if (scriptName === 'runbook-os-firewall') return exit(0, `${os.firewallRules ?? ''}end\n`)
  if (scriptName === 'runbook-os-file') return simulateStat(estate, host, args[3] ?? '')
  if (scriptName === 'runbook-os-audit') {
    const simulatedHost = estate.hosts[host]
    if (simulatedHost)
      (simulatedHost.custody ??= { leases: [], audit: [], kept: {} }).audit.push(args[3] ?? '')
    return exit(0)
  }
  if (scriptName === 'runbook-os-filetext') {
    const content = estate.hosts[host]?.files[args[3] ?? '']?.content
    return content === undefined
      ? exit(3, '', 'No such file or directory\n')
      : exit(0, `${Buffer.byteLength(content)}\n${content}`)
  }
  if (scriptName === 'runbook-os-package') {
    const name = args[3] ?? ''
    const version = os.packages[name]
    return version === undefined
      ? exit(1, '', `dpkg-query: no packages found matching ${name}\n`)
      : exit(0, `ii |${version}\n`)
  }
  if (program === 'date' && args[0] === '+%s')
    return exit(0, `${Math.floor((SIMULATION_START_MS + estate.clockMs + os.skewMs) / 1000)}\n`)
  if (program === 'df') {
    const total = 209_715_200
    const free = os.freeDiskMb * 1024
    return exit(
      0,
      `Filesystem     1024-blocks      Used Available Capacity Mounted on\n/dev/sda1        ${total} ${total - free} ${free}      40% /\n`,
    )
  }
  const onStop = (unit: string): void => {
    if (unit === 'docker' && os.services[unit]?.active === true) simulateEngineStop(estate, host)
  }
  if (program === 'systemctl') return simulateSystemctl(estate, host, args, onStop)
  if (program === 'yum' || program === 'dnf') return simulatePackageManager(os, program, args, onStop)
  if (scriptName === 'runbook-zypper-install')
    return simulatePackageManager(os, 'zypper', ['install', ...args.slice(3)], onStop)
  if (program === 'sh' && args[2] === 'runbook-apt')
    return simulatePackageManager(os, 'apt-get', args.slice(3), onStop)
  if (program === 'rpm' && args[0] === '--import') {
    const path = args[1] ?? ''
    const exists = estate.hosts[host]?.files[path] !== undefined
    return exists ? exit(0) : exit(1, '', `error: ${path}: import read failed(2).\n`)
  }
  if (program === 'install' && args[0] === '-d') {
    const folder = args.at(-1) ?? ''
    const files = estate.hosts[host]?.files ?? {}
    files[`${folder.replace(/\/$/, '')}/`] = { content: '', mode: parseModeOption(args).slice(-4) }
    return exit(0)
  }
  return undefined
}

function formatMachineOutput(os: OsState): string {
  return [
    `hostname=${os.hostname}`,
    `distribution=${os.distribution}`,
    `release=${os.release}`,
    `cpus=${os.cpus}`,
    `memoryKb=${os.memoryMb * 1024}`,
    `uid=${os.root ? 0 : 1000}`,
    `curl=${os.curl ? '/usr/bin/curl' : 'no'}`,
    'end=1\n',
  ].join('\n')
}

function simulateStat(estate: Estate, host: string, path: string): Exit {
  const files = estate.hosts[host]?.files ?? {}
  const file = files[path]
  if (file) {
    const sha256 = createHash('sha256').update(file.content).digest('hex')
    return exit(0, `regular file|${Number(file.mode)}\n${sha256}  -\n`)
  }
  const folder = `${path.replace(/\/$/, '')}/`
  if (files[folder]) return exit(0, `directory|${Number(files[folder].mode)}\n`)
  return exit(1, '', `stat: cannot stat '${path}': No such file or directory\n`)
}

/** Folders in which systemd looks for unit files, in order of precedence. */
const UNIT_FOLDERS = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
]

/** Returns the state of a unit that comes from a package or a unit file, or undefined if there is no such unit. */
function findUnit(estate: Estate, host: string, name: string): OsState['services'][string] | undefined {
  const known = getOsState(estate, host).services[name]
  if (known !== undefined && !known.written) return known
  const file = /\.[a-z]+$/.test(name) ? name : `${name}.service`
  const files = estate.hosts[host]?.files ?? {}
  const text = UNIT_FOLDERS.flatMap(folder =>
    [file, file.replace(/@[^.]*/, '@')].map(fileName => `${folder}/${fileName}`),
  )
    .map(path => files[path]?.content)
    .find(content => content !== undefined)
  // systemd still reports a running unit after its file is deleted.
  if (text === undefined) return known?.active ? known : undefined
  const { active = false, enabled = false } = known ?? {}
  return { active, enabled, written: true, ...(!/^\[Install\]/m.test(text) && { fixed: 'static' }) }
}

function simulateSystemctl(
  estate: Estate,
  host: string,
  args: readonly string[],
  onStop: (unit: string) => void,
): Exit | undefined {
  const os = getOsState(estate, host)
  const names = args
    .slice(1)
    .filter(word => !word.startsWith('-'))
    .map(word => word.replace(/\.service$/, ''))
  const verb = args[0] ?? ''
  if (verb === 'is-system-running') return exit(0, 'running\n')
  if (verb === 'show') {
    const unit = findUnit(estate, host, names[0] ?? '')
    if (!unit) return exit(0, 'LoadState=not-found\nActiveState=inactive\nUnitFileState=\n')
    return exit(
      0,
      `LoadState=loaded\nActiveState=${unit.active ? 'active' : 'inactive'}\nUnitFileState=${unit.fixed ?? (unit.enabled ? 'enabled' : 'disabled')}\n`,
    )
  }
  for (const name of names) {
    const unit = findUnit(estate, host, name)
    // Leave unknown units unsimulated, since a real machine might have them.
    if (!unit && !Object.values(os.archive).some(offered => offered.unit === name)) return undefined
    if (!unit) return exit(5, '', `Failed to ${verb} ${name}.service: Unit ${name}.service not found.\n`)
    if (verb === 'is-active') return unit.active ? exit(0, 'active\n') : exit(3, 'inactive\n')
    os.services[name] = unit
    if (verb === 'enable' && unit.fixed !== undefined)
      return exit(
        0,
        '',
        'The unit files have no installation config (WantedBy=, RequiredBy=, Also=, Alias=\n',
      )
    if (['stop', 'restart', 'reload-or-restart'].includes(verb)) onStop(name)
    if (verb === 'enable') unit.enabled = true
    if (verb === 'disable') unit.enabled = false
    if (
      ['start', 'restart', 'reload-or-restart'].includes(verb) ||
      (verb === 'enable' && args.includes('--now'))
    )
      unit.active = true
    if (verb === 'stop' || (verb === 'disable' && args.includes('--now'))) unit.active = false
    if (verb === 'reload' && !unit.active)
      return exit(1, '', `${name}.service is not active, cannot reload.\n`)
  }
  return exit(0)
}

function simulatePackageManager(
  os: OsState,
  program: string,
  args: readonly string[],
  onStop: (unit: string) => void,
): Exit {
  if (args.includes('update')) return exit(0, 'Reading package lists...\n')
  const installIndex = args.indexOf('install')
  if (installIndex < 0) return exit(100, '', `E: Invalid operation ${args[0] ?? ''}\n`)
  const wanted = args.slice(installIndex + 1).map(word => word.split('='))
  const unknown = wanted.find(([name = '']) => !os.archive[name])
  if (unknown) return exit(100, '', `E: Unable to locate package ${unknown[0] ?? ''}\n`)
  for (const [name = '', version] of wanted) {
    const offered = os.archive[name]
    // Debian packages restart their service on upgrade.
    const isVersionChange = os.packages[name] !== (version ?? offered?.version)
    if (offered?.unit !== undefined && program === 'apt-get' && isVersionChange) onStop(offered.unit)
    os.packages[name] = version ?? offered?.version ?? ''
    // Debian packages start their service on installation; RPM packages do not.
    if (offered?.unit !== undefined)
      os.services[offered.unit] ??= { active: program === 'apt-get', enabled: program === 'apt-get' }
    if (name === 'curl') os.curl = true
  }
  return exit(
    0,
    wanted.map(([name = '']) => `Setting up ${name} (${os.packages[name] ?? ''}) ...\n`).join(''),
  )
}

function parseModeOption(args: readonly string[]): string {
  const index = args.findIndex(word => word === '-m' || word === '--mode')
  return index < 0 ? '0755' : (args[index + 1] ?? '0755')
}
