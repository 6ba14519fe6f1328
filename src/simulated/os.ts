import { getOsState, type OsState } from '../os/bareHost.ts'
import { exit, exitWithLines } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { RESTART_SCRIPT_NAME, START_SCRIPT_NAME } from '../os/unitScripts.ts'
import { sha256Hex } from '../plan/canonical.ts'
import type { Exit } from '../plan/exit.ts'
import type { Simulation, Simulator } from '../simulator/simulation.ts'
import { simulateEngineStop } from './state/docker.ts'
import { hostUnixTime } from './state/dtr.ts'
import { getIpAddress } from './state/addresses.ts'
import { findCopyOfRunningRegistry } from './state/registry.ts'

export const osSimulator: Simulator = (line, host, simulation, within) => {
  const [program, ...args] = line.argv
  const os = getOsState(simulation, host)
  const scriptName = parseScriptCall(line)?.name
  if (scriptName === 'runbook-os-machine') return exit(0, formatMachineQueryOutput(os))
  if (scriptName === 'runbook-os-identity') {
    const addresses = ['eth0', 'eth1'].map(device => getIpAddress(simulation, host, device))
    return exit(
      0,
      `id=${sha256Hex(os.address).slice(0, 32)} ${os.hostname}\naddresses=${addresses.join(' ')} \n`,
    )
  }
  if (scriptName === 'runbook-os-cgroups') return exit(0, 'v1\n')
  if (scriptName === 'runbook-os-packaging') return exit(0, `${os.packaging ?? ''}end\n`)
  if (scriptName === 'runbook-os-firewall') return exit(0, `${os.firewallRules ?? ''}end\n`)
  if (scriptName === 'runbook-os-zones') return exit(0, 'none\n')
  const scriptArg = args[3] ?? ''
  if (scriptName === 'runbook-folder-room') return exit(0, `${2 ** 20} ${os.freeDiskMb} 0 0 ${scriptArg}\n`)
  if (scriptName === 'runbook-folder-largest') return exit(0)
  if (scriptName === START_SCRIPT_NAME) return within?.({ ...line, argv: ['systemctl', 'start', scriptArg] })
  if (scriptName === RESTART_SCRIPT_NAME)
    return within?.({ ...line, argv: ['systemctl', 'restart', scriptArg] })
  if (scriptName === 'runbook-os-file') return simulateStat(simulation, host, scriptArg)
  if (scriptName === 'runbook-os-seal') {
    const file = simulation.hosts[host]?.files[scriptArg]
    return exit(0, file === undefined ? 'none\n' : `${sha256Hex(`seal ${file.content}`)}  -\n`)
  }
  if (scriptName === 'runbook-os-audit') {
    const simulatedHost = simulation.hosts[host]
    if (simulatedHost) (simulatedHost.custody ??= { leases: [], audit: [], kept: {} }).audit.push(scriptArg)
    return exit(0)
  }
  if (scriptName === 'runbook-os-filetext') {
    const content = simulation.hosts[host]?.files[scriptArg]?.content
    return content === undefined
      ? exit(3, '', 'No such file or directory\n')
      : exit(0, `${Buffer.byteLength(content)}\n${content}`)
  }
  if (scriptName === 'runbook-os-package') {
    const version = os.packages[scriptArg]
    return version === undefined
      ? exit(1, '', `dpkg-query: no packages found matching ${scriptArg}\n`)
      : exit(0, `ii |${version}\n`)
  }
  if (program === 'date' && args[0] === '+%s') return exit(0, `${hostUnixTime(simulation, host)}\n`)
  if (program === 'df') {
    const total = 209_715_200
    const free = os.freeDiskMb * 1024
    const header = 'Filesystem     1024-blocks      Used Available Capacity Mounted on'
    return exitWithLines([header, `/dev/sda1        ${total} ${total - free} ${free}      40% /`])
  }
  const onStop = (unit: string): void => {
    if (unit === 'docker' && os.services[unit]?.active === true) simulateEngineStop(simulation, host)
  }
  if (program === 'systemctl') return simulateSystemctl(simulation, host, args, onStop)
  if (program === 'yum' || program === 'dnf') return simulatePackageManager(os, program, args, onStop)
  if (scriptName === 'runbook-zypper-install')
    return simulatePackageManager(os, 'zypper', ['install', ...args.slice(3)], onStop)
  if (program === 'sh' && args[2] === 'runbook-apt')
    return simulatePackageManager(os, 'apt-get', args.slice(3), onStop)
  if (program === 'rpm' && args[0] === '--import') {
    const path = args[1] ?? ''
    const exists = simulation.hosts[host]?.files[path] !== undefined
    return exists ? exit(0) : exit(1, '', `error: ${path}: import read failed(2).\n`)
  }
  if (program === 'install' && args[0] === '-d') {
    const folder = args.at(-1) ?? ''
    const files = simulation.hosts[host]?.files ?? {}
    files[`${folder.replace(/\/$/, '')}/`] = { content: '', mode: parseModeOption(args).slice(-4) }
    return exit(0)
  }
  return undefined
}

function formatMachineQueryOutput(os: OsState): string {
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

function simulateStat(simulation: Simulation, host: string, path: string): Exit {
  const files = simulation.hosts[host]?.files ?? {}
  const file = files[path] ?? findCopyOfRunningRegistry(simulation, host, path)
  if (file) return exit(0, `regular file|${Number(file.mode)}\n${sha256Hex(file.content)}  -\n`)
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

type SystemdUnit = OsState['services'][string]

function findSimulatedUnit(simulation: Simulation, host: string, name: string): SystemdUnit | undefined {
  const unit = getOsState(simulation, host).services[name]
  const isInstalledByPackage = unit !== undefined && !unit.written
  if (isInstalledByPackage) return unit
  const unitFile = readUnitFile(simulation, host, name)
  // If a unit's file is deleted while the unit is running, systemd still reports the unit.
  if (unitFile === undefined) return unit?.active ? unit : undefined
  const { active = false, enabled = false } = unit ?? {}
  const unitFromFile: SystemdUnit = { active, enabled, written: true }
  const canBeEnabled = /^\[Install\]/m.test(unitFile)
  return canBeEnabled ? unitFromFile : { ...unitFromFile, fixed: 'static' }
}

function readUnitFile(simulation: Simulation, host: string, unitName: string): string | undefined {
  const fileName = /\.[a-z]+$/.test(unitName) ? unitName : `${unitName}.service`
  const templateName = fileName.replace(/@[^.]*/, '@')
  const paths = UNIT_FOLDERS.flatMap(folder => [`${folder}/${fileName}`, `${folder}/${templateName}`])
  return paths
    .map(path => simulation.hosts[host]?.files[path]?.content)
    .find(content => content !== undefined)
}

const NO_INSTALL_SECTION =
  'The unit files have no installation config (WantedBy=, RequiredBy=, Also=, Alias=\n'

function simulateSystemctl(
  simulation: Simulation,
  host: string,
  args: readonly string[],
  onStop: (unit: string) => void,
): Exit | undefined {
  const os = getOsState(simulation, host)
  const names = args
    .slice(1)
    .filter(arg => !arg.startsWith('-'))
    .map(arg => arg.replace(/\.service$/, ''))
  const verb = args[0] ?? ''
  if (verb === 'is-system-running') return exit(0, 'running\n')
  if (verb === 'show') {
    const unit = findSimulatedUnit(simulation, host, names[0] ?? '')
    if (!unit) return exit(0, 'LoadState=not-found\nActiveState=inactive\nUnitFileState=\n')
    const activeState = unit.active ? 'active' : 'inactive'
    const fileState = unit.fixed ?? (unit.enabled ? 'enabled' : 'disabled')
    return exit(0, `LoadState=loaded\nActiveState=${activeState}\nUnitFileState=${fileState}\n`)
  }
  for (const name of names) {
    const unit = findSimulatedUnit(simulation, host, name)
    // Report an unknown systemd unit as "not simulated" instead of failing, because a real machine might have that unit.
    if (!unit && !Object.values(os.archive).some(offered => offered.unit === name)) return undefined
    if (!unit) return exit(5, '', `Failed to ${verb} ${name}.service: Unit ${name}.service not found.\n`)
    if (verb === 'is-active') return unit.active ? exit(0, 'active\n') : exit(3, 'inactive\n')
    os.services[name] = unit
    if (verb === 'enable' && unit.fixed !== undefined) return exit(0, '', NO_INSTALL_SECTION)
    if (['stop', 'restart', 'reload-or-restart'].includes(verb)) onStop(name)
    if (verb === 'enable') unit.enabled = true
    if (verb === 'disable') unit.enabled = false
    if (['start', 'restart', 'reload-or-restart'].includes(verb)) unit.active = true
    if (verb === 'enable' && args.includes('--now')) unit.active = true
    if (verb === 'stop' || (verb === 'disable' && args.includes('--now'))) unit.active = false
    if (verb === 'reload' && !unit.active)
      return exit(1, '', `${name}.service is not active, cannot reload.\n`)
  }
  const printsState = /^(status|cat|is-.*|list-.*)?$/.test(verb)
  if (!printsState) return exit(0)
  return exit(0, '', `systemctl: not modelled: the output of systemctl ${args.join(' ')}\n`)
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
  const names = args.slice(installIndex + 1).filter(arg => !arg.startsWith('--'))
  const wanted = names.map(arg => arg.split('='))
  const unknown = wanted.find(([name = '']) => !os.archive[name])
  if (unknown) return exit(100, '', `E: Unable to locate package ${unknown[0] ?? ''}\n`)
  if (args.some(arg => /^--download-?only$/.test(arg))) return exit(0)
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
  return exitWithLines(wanted.map(([name = '']) => `Setting up ${name} (${os.packages[name] ?? ''}) ...`))
}

function parseModeOption(args: readonly string[]): string {
  const index = args.findIndex(arg => arg === '-m' || arg === '--mode')
  return index < 0 ? '0755' : (args[index + 1] ?? '0755')
}
