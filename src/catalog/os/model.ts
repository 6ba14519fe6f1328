import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, Model } from '../../twin/estate.ts'
import { engineStops } from '../docker/estate.ts'
import { osOf, type OsState } from './bareHost.ts'

/** An exit of the twin. */
export function exit(code: number, stdout = '', stderr = ''): Exit {
  return { code, stdout, stderr }
}

/** 2024-01-01: when estates begin. */
const BEGAN_MS = 1_704_067_200_000

/** How the twin's operating system answers: what `facts.ts` asks, packages, units, folders. */
export const model: Model = (line, host, estate) => {
  const [program, ...words] = line.argv
  const os = osOf(estate, host)
  const named = program === 'sh' && words[0] === '-c' ? (words[2] ?? '') : ''
  if (named === 'runbook-os-machine') return exit(0, machineText(os))
  if (named === 'runbook-os-cgroups') return exit(0, 'v1\n')
  if (named === 'runbook-os-file') return fileText(estate, host, words[3] ?? '')
  if (named === 'runbook-os-audit') {
    const own = estate.hosts[host]
    if (own) (own.custody ??= { leases: [], audit: [], kept: {} }).audit.push(words[3] ?? '')
    return exit(0)
  }
  if (named === 'runbook-os-filetext') {
    const content = estate.hosts[host]?.files[words[3] ?? '']?.content
    return content === undefined
      ? exit(3, '', 'No such file or directory\n')
      : exit(0, `${Buffer.byteLength(content)}\n${content}`)
  }
  if (named === 'runbook-os-package') {
    const name = words[3] ?? ''
    const version = os.packages[name]
    return version === undefined
      ? exit(1, '', `dpkg-query: no packages found matching ${name}\n`)
      : exit(0, `ii |${version}\n`)
  }
  if (program === 'date' && words[0] === '+%s')
    return exit(0, `${Math.floor((BEGAN_MS + estate.clockMs + os.skewMs) / 1000)}\n`)
  if (program === 'df') {
    const total = 209_715_200
    const free = os.freeDiskMb * 1024
    return exit(
      0,
      `Filesystem     1024-blocks      Used Available Capacity Mounted on\n/dev/sda1        ${total} ${total - free} ${free}      40% /\n`,
    )
  }
  const stops = (unit: string): void => {
    if (unit === 'docker' && os.services[unit]?.active === true) engineStops(estate, host)
  }
  if (program === 'systemctl') return systemctl(estate, host, words, stops)
  if (program === 'yum') return packages(os, program, words, stops)
  if (program === 'sh' && words[2] === 'runbook-apt') return packages(os, 'apt-get', words.slice(3), stops)
  if (program === 'rpm' && words[0] === '--import') {
    const path = words[1] ?? ''
    const isThere = estate.hosts[host]?.files[path] !== undefined
    return isThere ? exit(0) : exit(1, '', `error: ${path}: import read failed(2).\n`)
  }
  if (program === 'install' && words[0] === '-d') {
    const folder = words.at(-1) ?? ''
    const files = estate.hosts[host]?.files ?? {}
    files[`${folder.replace(/\/$/, '')}/`] = { content: '', mode: modeOf(words).slice(-4) }
    return exit(0)
  }
  return undefined
}

function machineText(os: OsState): string {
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

function fileText(estate: Estate, host: string, path: string): Exit {
  const files = estate.hosts[host]?.files ?? {}
  const found = files[path]
  if (found) {
    const sum = createHash('sha256').update(found.content).digest('hex')
    return exit(0, `regular file|${Number(found.mode)}\n${sum}  -\n`)
  }
  const folder = `${path.replace(/\/$/, '')}/`
  if (files[folder]) return exit(0, `directory|${Number(files[folder].mode)}\n`)
  return exit(1, '', `stat: cannot stat '${path}': No such file or directory\n`)
}

/** Where systemd looks for the files of units, the first that has one counts. */
const UNIT_FOLDERS = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
]

/** A unit that a package brought or whose file somebody wrote; undefined: there is none. Nothing is changed by looking. */
function unitOf(estate: Estate, host: string, name: string): OsState['services'][string] | undefined {
  const known = osOf(estate, host).services[name]
  if (known !== undefined && !known.written) return known
  const file = /\.[a-z]+$/.test(name) ? name : `${name}.service`
  const files = estate.hosts[host]?.files ?? {}
  const text = UNIT_FOLDERS.flatMap(folder =>
    [file, file.replace(/@[^.]*/, '@')].map(one => `${folder}/${one}`),
  )
    .map(path => files[path]?.content)
    .find(content => content !== undefined)
  // What runs is still known when its file is gone.
  if (text === undefined) return known?.active ? known : undefined
  const { active = false, enabled = false } = known ?? {}
  return { active, enabled, written: true, ...(!/^\[Install\]/m.test(text) && { fixed: 'static' }) }
}

function systemctl(
  estate: Estate,
  host: string,
  words: readonly string[],
  stops: (unit: string) => void,
): Exit | undefined {
  const os = osOf(estate, host)
  const names = words
    .slice(1)
    .filter(word => !word.startsWith('-'))
    .map(word => word.replace(/\.service$/, ''))
  const verb = words[0] ?? ''
  if (verb === 'is-system-running') return exit(0, 'running\n')
  if (verb === 'show') {
    const unit = unitOf(estate, host, names[0] ?? '')
    if (!unit) return exit(0, 'LoadState=not-found\nActiveState=inactive\nUnitFileState=\n')
    return exit(
      0,
      `LoadState=loaded\nActiveState=${unit.active ? 'active' : 'inactive'}\nUnitFileState=${unit.fixed ?? (unit.enabled ? 'enabled' : 'disabled')}\n`,
    )
  }
  for (const name of names) {
    const unit = unitOf(estate, host, name)
    // Of a unit that no package here would bring nobody can say that a real machine has none.
    if (!unit && !Object.values(os.archive).some(one => one.unit === name)) return undefined
    if (!unit) return exit(5, '', `Failed to ${verb} ${name}.service: Unit ${name}.service not found.\n`)
    if (verb === 'is-active') return unit.active ? exit(0, 'active\n') : exit(3, 'inactive\n')
    os.services[name] = unit
    if (verb === 'enable' && unit.fixed !== undefined)
      return exit(
        0,
        '',
        'The unit files have no installation config (WantedBy=, RequiredBy=, Also=, Alias=\n',
      )
    if (['stop', 'restart', 'reload-or-restart'].includes(verb)) stops(name)
    if (verb === 'enable') unit.enabled = true
    if (verb === 'disable') unit.enabled = false
    if (
      ['start', 'restart', 'reload-or-restart'].includes(verb) ||
      (verb === 'enable' && words.includes('--now'))
    )
      unit.active = true
    if (verb === 'stop' || (verb === 'disable' && words.includes('--now'))) unit.active = false
    if (verb === 'reload' && !unit.active)
      return exit(1, '', `${name}.service is not active, cannot reload.\n`)
  }
  return exit(0)
}

function packages(
  os: OsState,
  program: string,
  words: readonly string[],
  stops: (unit: string) => void,
): Exit {
  if (words.includes('update')) return exit(0, 'Reading package lists...\n')
  const at = words.indexOf('install')
  if (at < 0) return exit(100, '', `E: Invalid operation ${words[0] ?? ''}\n`)
  const wanted = words.slice(at + 1).map(word => word.split('='))
  const unknown = wanted.find(([name = '']) => !os.archive[name])
  if (unknown) return exit(100, '', `E: Unable to locate package ${unknown[0] ?? ''}\n`)
  for (const [name = '', version] of wanted) {
    const offered = os.archive[name]
    // Debian's packages also restart what they bring anew.
    const isOther = os.packages[name] !== (version ?? offered?.version)
    if (offered?.unit !== undefined && program === 'apt-get' && isOther) stops(offered.unit)
    os.packages[name] = version ?? offered?.version ?? ''
    // Debian's packages start what they bring; the others leave that to the administrator.
    if (offered?.unit !== undefined)
      os.services[offered.unit] ??= { active: program === 'apt-get', enabled: program === 'apt-get' }
    if (name === 'curl') os.curl = true
  }
  return exit(
    0,
    wanted.map(([name = '']) => `Setting up ${name} (${os.packages[name] ?? ''}) ...\n`).join(''),
  )
}

function modeOf(words: readonly string[]): string {
  const at = words.findIndex(word => word === '-m' || word === '--mode')
  return at < 0 ? '0755' : (words[at + 1] ?? '0755')
}
