import { embedScript } from '../embed/script.ts'
import { factQuery, type Fact } from '../plan/fact.ts'
import { isPathMissing } from '../plan/pathProbe.ts'
import { globForValue, joinShellCheck, pickExpected } from '../plan/shellCheck.ts'
import type { Check, HostName } from '../plan/step.ts'
import { concealChecksum, sealFact } from './fileSeal.ts'
import { parseKeyValueLines, getProperty, formatJsonValue, requireStringArg } from './text.ts'
import { isIpAddress } from '../plan/ip.ts'
import { sha256Hex } from '../plan/canonical.ts'

/** Our shell scripts work with GNU, uutils and BusyBox tools. But backups and restores need the GNU versions of these two. */
const GNU_TOOLS = ['tar', 'find']

const MACHINE = embedScript('os/machine.sh', { GNU_TOOLS: GNU_TOOLS.join(' ') })

/** Reads a machine's stable properties, such as hostname and memory. Its time and free disk space have separate queries. */
export const machineFact: Fact<{
  readonly hostname: string
  readonly distribution: string
  readonly release: string
  readonly cpus: number
  readonly memoryMb: number
  readonly curl: boolean
  /** True if runbook's commands run as root on the host. */
  readonly root: boolean
  /** The required GNU tools (`tar`, `find`) that are missing on the host, or are provided by BusyBox. */
  readonly lacks?: readonly string[]
  /** Set if AppArmor does not allow curl to access Docker's socket. */
  readonly curlConfined?: true
}> = {
  name: 'os.machine',
  about: 'The machine: {hostname, distribution, release, cpus, memoryMb, curl, root, lacks?, curlConfined?}.',
  scope: 'host',
  quick: true,
  picks: { hostname: "sed -n 's/^hostname=//p'" },
  probe: () => ({ argv: ['sh', '-c', MACHINE, 'runbook-os-machine'] }),
  parse(exit) {
    const fields = parseKeyValueLines(exit.stdout)
    const cpus = Number(fields.get('cpus'))
    const memoryKb = Number(fields.get('memoryKb'))
    const hostname = fields.get('hostname')
    if (fields.get('end') !== '1' || !hostname || !(cpus > 0) || !(memoryKb > 0)) return undefined
    const lacks = GNU_TOOLS.filter(name => fields.get(name) === 'no')
    return {
      hostname,
      distribution: fields.get('distribution') ?? '',
      release: fields.get('release') ?? '',
      cpus,
      memoryMb: Math.floor(memoryKb / 1024),
      curl: fields.get('curl') !== 'no',
      root: fields.get('uid') === '0',
      ...(lacks.length > 0 && { lacks }),
      ...(fields.has('curlConfined') && { curlConfined: true }),
    }
  },
}

const IDENTITY = embedScript('os/identity.sh')

/**
 * Identifies a machine regardless of the address at which it is reached. Machines cloned from the same disk image may have the
 * same id, so the result includes the IP addresses, which tell clones apart.
 */
const identityFact: Fact<{ readonly id: string; readonly addresses: readonly string[] }> = {
  name: 'os.identity',
  about: "The machine's identity: {id, addresses}. The id is a digest of its machine id and its hostname.",
  scope: 'host',
  quick: true,
  probe: () => ({ argv: ['sh', '-c', IDENTITY, 'runbook-os-identity'] }),
  parse(exit) {
    const fields = parseKeyValueLines(exit.stdout)
    const addresses = fields.get('addresses')?.split(' ').filter(isIpAddress).sort()
    // Hash the value, because systemd asks that /etc/machine-id be kept confidential.
    return addresses && { id: sha256Hex(`runbook ${fields.get('id')}`).slice(0, 16), addresses }
  },
}

export const machineIdentityQuery = (host: HostName) => factQuery(identityFact, host)

/** Reads a host's clock. Also records when the query was sent and answered, to allow for network delay. */
export const clockFact: Fact<{
  readonly epochSeconds: number
  readonly askedMs?: number
  readonly answeredMs?: number
}> = {
  name: 'os.clock',
  about:
    "The host's time {epochSeconds}, and the times of the query and its answer on the controller's clock {askedMs, answeredMs}. It changes constantly, so it is used only for warnings and errors.",
  scope: 'host',
  volatile: true,
  quick: true,
  probe: () => ({ argv: ['date', '+%s'] }),
  parse(exit) {
    const match = /^(\d{9,})\s*$/.exec(exit.stdout)
    return exit.code === 0 && match ? { epochSeconds: Number(match[1]), ...exit.asking } : undefined
  },
}

export const diskFact: Fact<{ readonly freeMb: number }> = {
  name: 'os.disk',
  about:
    'Free space for root on the file system of args {path}: {freeMb}. It changes constantly, so it is used only for warnings and errors.',
  scope: 'host',
  volatile: true,
  probe: args => ({ argv: ['df', '-Pk', requireStringArg(args, 'path')] }),
  parse(exit) {
    const last = exit.stdout.trimEnd().split('\n').at(-1) ?? ''
    const match = /\s\d+\s+\d+\s+(\d+)\s+\d+%\s+\//.exec(last)
    return exit.code === 0 && match ? { freeMb: Math.floor(Number(match[1]) / 1024) } : undefined
  },
}

const FILE = 'LC_ALL=C stat -c "%F|%a" "$1" && if [ -f "$1" ]; then sha256sum < "$1"; fi'

export const fileFact: Fact<{
  readonly kind: 'file' | 'directory' | 'other'
  readonly mode: string
  /** The file's checksum; empty if the path is not a regular file. */
  readonly sha256: string
}> = {
  name: 'os.file',
  subject: (args, host) => `${formatJsonValue(getProperty(args, 'path'))} on ${host}`,
  about:
    "The file or directory at args {path}: null if there is none, or {kind: 'file'|'directory'|'other', mode: '0644', sha256}.",
  scope: 'host',
  probe: args => ({ argv: ['sh', '-c', FILE, 'runbook-os-file', requireStringArg(args, 'path')] }),
  parse(exit) {
    if (exit.code !== 0) return isPathMissing(exit) ? null : undefined
    const [, type, mode, sha256 = ''] =
      /^([^|\n]+)\|([0-7]{1,4})\n(?:([0-9a-f]{64})\b)?/.exec(exit.stdout) ?? []
    if (!type || !mode) return undefined
    const kind = type.includes('regular') ? 'file' : type === 'directory' ? 'directory' : 'other'
    return kind === 'file' && !sha256 ? undefined : { kind, mode: mode.padStart(4, '0'), sha256 }
  },
  conceal: concealChecksum,
}

const TEXT = `if [ -f "$1" ]; then wc -c < "$1" && head -c 65536 < "$1"
elif [ -e "$1" ] || [ -L "$1" ]; then exit 4
else echo 'No such file or directory' >&2; exit 3; fi`

/** Reads a file's text to show a diff in the plan. Whether the file needs changing is decided by its checksum instead. */
export const fileTextFact: Fact<{ readonly text: string }> = {
  name: 'os.filetext',
  about:
    'The text of the file at args {path}, up to 64 KiB: null, or {text}. Used to show diffs in plans, and to read the last applied playbook.',
  scope: 'host',
  volatile: true,
  probe: args => ({ argv: ['sh', '-c', TEXT, 'runbook-os-filetext', requireStringArg(args, 'path')] }),
  parse(exit) {
    if (exit.code === 3 && exit.stderr.includes('No such file or directory')) return null
    const [, size, text] = /^\s*(\d+)\n([^]*)$/.exec(exit.stdout) ?? []
    if (exit.code !== 0 || text === undefined || text.includes('\0')) return undefined
    return Buffer.byteLength(text) === Number(size) ? { text } : undefined
  },
}

/** Unit file states that `systemctl enable` cannot change [man systemctl]. */
const FIXED = ['static', 'indirect', 'generated', 'transient']

/** The state of a systemd unit. A unit that is still 'activating' does not count as active. */
export const serviceFact: Fact<{
  readonly active: boolean
  readonly enabled: boolean
  readonly fixed?: string
}> = {
  name: 'os.service',
  subject: (args, host) => `${formatJsonValue(getProperty(args, 'name'))} on ${host}`,
  about:
    'A systemd unit, args {name}: null if there is none, or {active, enabled, fixed}. fixed is the state of a unit that cannot be enabled, such as static.',
  scope: 'host',
  probe: args => ({
    argv: [
      'systemctl',
      'show',
      '--property=LoadState,ActiveState,UnitFileState',
      requireStringArg(args, 'name'),
    ],
  }),
  parse(exit) {
    const fields = parseKeyValueLines(exit.stdout)
    const load = fields.get('LoadState')
    const isComplete = fields.has('ActiveState') && fields.has('UnitFileState') && exit.stdout.endsWith('\n')
    if (exit.code !== 0 || load === undefined || !isComplete) return undefined
    if (load === 'not-found') return null
    const state = fields.get('UnitFileState') ?? ''
    return {
      active: fields.get('ActiveState') === 'active',
      enabled: state === 'enabled',
      ...(FIXED.includes(state) && { fixed: state }),
    }
  },
  shellCheck(_, is) {
    const { active, enabled } = pickExpected(is, 'active', 'enabled') ?? {}
    if (active !== true) return undefined
    const match = (state: string, fileState = '*'): string =>
      `0|LoadState=loaded\nActiveState=${state}\nUnitFileState=${fileState}|`
    const known = [match('inactive'), match('failed')]
    if (enabled === undefined) return { holds: match('active'), known }
    const [wanted, opposite] = enabled === true ? ['enabled', 'disabled'] : ['disabled', 'enabled']
    return { holds: match('active', wanted), known: [...known, match('active', opposite)] }
  },
}

const PACKAGE = `if command -v dpkg-query >/dev/null; then dpkg-query -W -f='\${db:Status-Abbrev}|\${Version}\\n' "$1"
else LC_ALL=C rpm -q --qf 'ii |%{VERSION}-%{RELEASE}|%{EPOCHNUM}\\n' "$1"; fi`

export const packageFact: Fact<{ readonly version: string }> = {
  name: 'os.package',
  about:
    'An installed package (dpkg or rpm), args {name, pin}: null if it is not installed, or {version}. If `pin` matches the installed version, the version is returned as written in `pin`.',
  scope: 'host',
  probe: args => ({ argv: ['sh', '-c', PACKAGE, 'runbook-os-package', requireStringArg(args, 'name')] }),
  parse(exit, args) {
    if (/no packages found matching|is not installed/.test(exit.stderr + exit.stdout)) return null
    // The package is installed if the second letter of dpkg's status code is 'i' (see man dpkg-query).
    const [, status, version, rpmEpoch] =
      /^([uihrp][ncHUFWti])[ R]?\|([^|\n]*)(?:\|(\d+))?$/m.exec(exit.stdout) ?? []
    if (exit.code !== 0 || !status) return undefined
    if (!status.endsWith('i') || !version) return null
    const spellings = rpmEpoch === undefined ? [] : listRpmSpellings(rpmEpoch, version)
    return { version: spellings.find(spelling => spelling === getProperty(args, 'pin')) ?? version }
  },
  shellCheck(_, is) {
    const wanted = pickExpected(is, 'version')
    const missing = ['1||*no packages found matching*', '1|package * is not installed|*', '0|[uihrp][nc] |*']
    // This shell pattern matches dpkg's output only.
    // A pinned rpm version is checked by `parse`, because rpm also prints an epoch.
    return wanted && joinShellCheck(['0|[uihrp]i |', globForValue(wanted.version, '[0-9]*'), '|'], missing)
  },
}

/** rpm's tools take a version with or without its epoch, and with or without its release. */
function listRpmSpellings(epoch: string, version: string): readonly string[] {
  return [version, version.replace(/-[^-]*$/, '')].flatMap(spelling => [spelling, `${epoch}:${spelling}`])
}

export function pinnedPackageCheck(host: HostName, name: string, version: string): Check {
  const isRpmDefaultSpelling = version.includes('-') && !version.includes(':')
  const args = { name, ...(!isRpmDefaultSpelling && { pin: version }) }
  return { ...factQuery(packageFact, host, args), is: { version } }
}

/** Tells whether a TCP port is in use. Reads the kernel's socket table, so that the host needs neither ss nor netstat. */
export const listeningFact: Fact<{ readonly listening: boolean }> = {
  name: 'os.listening',
  subject: (args, host) => `port ${formatJsonValue(getProperty(args, 'port'))} on ${host}`,
  about: 'Whether something listens on the TCP port args {port}: {listening}.',
  scope: 'cluster',
  probe: () => ({
    argv: ['sh', '-c', 'cat /proc/net/tcp && cat /proc/net/tcp6 2>/dev/null; true', 'runbook-os-listening'],
  }),
  parse(exit, args) {
    if (exit.code !== 0 || !exit.stdout.includes('local_address')) return undefined
    const port = Number(requireStringArg(args, 'port'))
    const ports = [...exit.stdout.matchAll(/^\s*\d+: [0-9A-F]+:([0-9A-F]{4}) [0-9A-F]+:[0-9A-F]{4} 0A /gm)]
    return { listening: ports.some(([, hexPort = '']) => parseInt(hexPort, 16) === port) }
  },
}

export const osFacts: readonly Fact[] = [
  machineFact,
  identityFact,
  clockFact,
  diskFact,
  fileFact,
  fileTextFact,
  sealFact,
  serviceFact,
  packageFact,
  listeningFact,
]

export function machineQuery(host: HostName) {
  return factQuery(machineFact, host)
}
