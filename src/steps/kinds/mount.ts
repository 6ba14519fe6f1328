import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { getProperty, objectOrEmpty, requireStringArg } from '../../os/text.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { checkHolds } from '../../plan/check.ts'
import { type Fact, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, HostName, Json } from '../../plan/step.ts'
import type { MountSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import type { ValueReader } from '../language/reader.ts'
import { DEFAULT_FLAGS, NFS_DEFAULTS, parseMountFlags, parseNfsSettings } from './mountOptions.ts'
import { readPath } from './paths.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import { listCheckedValues, type StepKind, type StepDraft, type HostContext } from './stepKind.ts'

export const MOUNT_SCRIPT = embedScript('steps/kinds/mount.sh')
const LIST_MOUNTS_SCRIPT =
  'cat /proc/self/mounts && echo "# fstab" && if [ -e /etc/fstab ]; then cat /etc/fstab; fi && echo "# end"'

export const mountFact: Fact = {
  name: 'step.mount',
  about:
    'What is mounted at args {path}: {now: null|{source, type, flags, nfs?}, boot: null|{source, type, options}} (boot: /etc/fstab; nfs: the cache options in force).',
  scope: 'host',
  // List all mounts and filter by path later, so that one command per host answers the queries for all mount points.
  probe: () => ({ argv: ['sh', '-c', LIST_MOUNTS_SCRIPT, 'runbook-step-mounts'] }),
  parse({ code, stdout }, args) {
    if (code !== 0 || !stdout.trimEnd().endsWith('# end')) return undefined
    const path = requireStringArg(args, 'path')
    const [mounts = '', table = ''] = stdout.split('\n# fstab\n')
    const now = parseMountTable(mounts, path).at(-1)
    const boot = parseMountTable(table, path).at(-1)
    return {
      now: now === undefined ? null : summarizeMountSettings(now, boot),
      boot: boot === undefined ? null : { ...boot, type: normalizeFsType(boot.type) },
    }
  },
  // Keep an unexpected /etc/fstab entry out of saved plans, because its mount options may contain a password.
  conceal(answer, expected) {
    const boot = getProperty(answer, 'boot') ?? null
    const isExpected = expected.some(
      is => canonicalJson(getProperty(is, 'boot') ?? null) === canonicalJson(boot),
    )
    return boot === null || isExpected ? answer : { ...objectOrEmpty(answer), boot: {} }
  },
}

interface MountEntry {
  readonly source: string
  readonly type: string
  readonly options: string
}

function summarizeMountSettings(mount: MountEntry, fstabEntry: MountEntry | undefined): Json {
  const type = normalizeFsType(mount.type)
  const flags = { ...DEFAULT_FLAGS, ...parseMountFlags(mount.options) }
  if (type !== 'nfs') return { source: mount.source, type, flags }
  // The kernel does not report the options of a FUSE NFS mount, so take them from the fstab entry.
  const { options } = mount.type === 'fuse.nfs' && fstabEntry ? fstabEntry : mount
  return { source: mount.source, type, flags, nfs: { ...NFS_DEFAULTS, ...parseNfsSettings(options) } }
}

function parseMountTable(text: string, path: string): readonly MountEntry[] {
  return text
    .split('\n')
    .filter(line => !/^\s*(#|$)/.test(line))
    .map(line => line.trim().split(/\s+/).map(unescapeWhitespaceInMountTable))
    .filter(([, mountPoint]) => mountPoint === path)
    .map(([source = '', , type = '', options = '']) => ({ source, type, options }))
}

/** Mount tables write whitespace and backslashes as octal escapes. */
function unescapeWhitespaceInMountTable(field: string): string {
  return field.replaceAll(/\\(040|011|012|134)/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  )
}

/** The kernel reports NFS version 4 as `nfs4`, and `glusterfs` as `fuse.glusterfs`. */
function normalizeFsType(type: string): string {
  return type === 'nfs4' ? 'nfs' : type.replace(/^fuse\./, '')
}

/** True if the mount source is a UUID, label, symlink or image file. The kernel lists such a mount under the device's name. */
function isReportedUnderOtherName(source: string): boolean {
  return /^[A-Z]+=|^\/(?!\/|dev\/(mapper\/)?[^/]+$)/.test(source)
}

function draftMountStep(
  spec: MountSpec,
  { host, read, facts = new Map() }: HostContext,
  keyPath: KeyPath,
): StepDraft {
  const path = readPath(read, spec.path, [...keyPath, 'path'])
  if (path === '/' || /\s/.test(path))
    throw invalidValue([...keyPath, 'path'], `'${path}' is not allowed as a mount point`)
  if (spec.state === 'absent') {
    return {
      goal: [{ fact: mountFact.name, host, args: { path }, is: { now: null, boot: null } }],
      run: [scriptOp(MOUNT_SCRIPT, 'runbook-step-mount', [path, '', '', ''], 120)],
      withinSeconds: 5,
      takes: { p50Seconds: 2, p90Seconds: 30 },
      risk: 'interrupts',
    }
  }
  const [source, type] = (['source', 'type'] as const).map(key => {
    const words = spec[key]
    if (words === undefined)
      throw invalidKeys(
        keyPath,
        `a mount needs '${key}'`,
        key === 'type'
          ? "write the type as for mount -t, as in 'nfs'"
          : "write the device or share, as in 'nas:/export/data'",
      )
    return readFstabField(read, words, [...keyPath, key])
  }) as [string, string]
  const options = readFstabField(read, spec.options, [...keyPath, 'options'])
  const draft = buildStepThatMountsFileSystem(host, { path, source, type, options })
  const needsRemount = draft.goal.some(check => isMountedWithOtherSettings(check, facts))
  return needsRemount ? { ...draft, risk: 'interrupts' } : draft
}

/** True if the path is mounted with the wrong settings. The step will then remount it, possibly while programs are using it. */
function isMountedWithOtherSettings(check: Check, facts: Facts): boolean {
  const isMounted = Boolean(getProperty(lookUpAnswer(check, facts), 'now'))
  return isMounted && !checkHolds({ ...check, is: { now: getProperty(check.is, 'now') ?? null } }, facts)
}

/** Builds a step that mounts a file system now and at every boot. All values must be valid fstab fields. */
export function buildStepThatMountsFileSystem(
  host: HostName,
  mount: MountEntry & { readonly path: string },
): StepDraft {
  const { path, source, type, options } = mount
  const nfs = normalizeFsType(type) === 'nfs' ? parseNfsSettings(options) : {}
  const activeMount = {
    ...(!isReportedUnderOtherName(source) && { source, type: normalizeFsType(type) }),
    flags: parseMountFlags(options),
    ...(Object.keys(nfs).length > 0 && { nfs }),
  }
  const fstabEntry = { source, type: normalizeFsType(type), options }
  return {
    goal: [{ fact: mountFact.name, host, args: { path }, is: { now: activeMount, boot: fstabEntry } }],
    run: [scriptOp(MOUNT_SCRIPT, 'runbook-step-mount', [path, source, type, options], 120)],
    withinSeconds: 5,
    takes: { p50Seconds: 2, p90Seconds: 30 },
  }
}

function readFstabField(read: ValueReader, input: string, keyPath: KeyPath): string {
  const text = read.text(input, keyPath)
  if (/^[^\s#]+$/.test(text)) return text
  throw invalidValue(
    keyPath,
    `'${text}' is not a valid field of /etc/fstab`,
    "write one word without spaces or '#'",
  )
}

const simulateMounts: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const files = simulation.hosts[host]?.files ?? {}
  const table = files['/etc/fstab']?.content ?? ''
  if (script?.name === 'runbook-step-mounts') {
    const mounted = Object.entries(readSimulatedHostState(simulation, host).mounts).map(
      ([path, entry]) => `${entry.source} ${path} ${entry.type} ${entry.options ?? 'rw'},relatime 0 0\n`,
    )
    return exit(0, `/dev/sda1 / ext4 rw,relatime 0 0\n${mounted.join('')}# fstab\n${table}# end\n`)
  }
  if (script?.name !== 'runbook-step-mount') return undefined
  const [path = '', source = '', type = '', options = ''] = script.args
  const others = table.split('\n').filter(entry => entry !== '' && entry.split(/\s+/)[1] !== path)
  const lines = source === '' ? others : [...others, `${source} ${path} ${type} ${options} 0 0`]
  const { mounts } = getMutableSimulatedHostState(simulation, host)
  const now = mounts[path]
  if (source === '') Reflect.deleteProperty(mounts, path)
  else if (now !== undefined && now.source !== source)
    return exit(1, '', `${path} already has ${now.source} mounted; unmount it first\n`)
  else if (now !== undefined && changesNfsSettings(type, now.options ?? '', options))
    return exit(1, '', `${path} cannot take the options ${options} while it is mounted\n`)
  else mounts[path] = { source, type, options }
  files['/etc/fstab'] = { content: lines.map(entry => `${entry}\n`).join(''), mode: '0644' }
  return exit(0)
}

function changesNfsSettings(type: string, oldOptions: string, newOptions: string): boolean {
  const effectiveSettings = (options: string): string =>
    canonicalJson({ ...NFS_DEFAULTS, ...parseNfsSettings(options) })
  return normalizeFsType(type) === 'nfs' && effectiveSettings(oldOptions) !== effectiveSettings(newOptions)
}

export const mountKind: StepKind<MountSpec> = {
  title: 'Mount or unmount a file system, now and at boot',
  does: 'Mounts or unmounts a file system, then updates /etc/fstab and reloads systemd. fstab is changed last, so that a failed mount cannot block the next boot. Changed options are applied by remounting.',
  care: 'Unmounting or remounting interrupts the programs that use the file system. If a remount cannot apply the options, as with most options of NFS, the step fails and prints what to do. It never unmounts a file system that is in use.',
  facts: [mountFact],
  draft: draftMountStep,
  touches: draft => ({
    paths: [...listCheckedValues(draft, 'path'), '/etc/fstab', '/etc/mtab', '/proc/mounts', '/proc/self'],
  }),
  simulate: simulateMounts,
}
