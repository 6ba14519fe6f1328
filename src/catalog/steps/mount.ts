import { canonical } from '../../plan/canonical.ts'
import type { Fact } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { MountSpec } from '../../playbook/steps.ts'
import { exit } from '../os/model.ts'
import { textArg } from '../os/text.ts'
import {
  goalArguments,
  scriptOf,
  scriptOp,
  type Action,
  type Answer,
  type Deed,
  type Site,
} from './action.ts'
import { invalidKeys, invalidValue, type Mistake } from './mistake.ts'
import { DEFAULT_FLAGS, NFS_DEFAULTS, parseFlags, parseNfsSettings } from './mountOptions.ts'
import { MOUNT_SCRIPT } from './mountScript.ts'
import { readPath } from './paths.ts'
import { pretend, pretended } from './pretend.ts'

const LOOK =
  'cat /proc/self/mounts && echo "# fstab" && if [ -e /etc/fstab ]; then cat /etc/fstab; fi && echo "# end"'

/** The current mount (`now`) and the /etc/fstab entry (`boot`) of a path. Each is null if there is none. */
export const mountFact: Fact = {
  name: 'step.mount',
  about:
    'What is mounted at args {path}: {now: null|{source, type, flags, nfs?}, boot: null|{source, type, options}} (boot: /etc/fstab; nfs: the cache options in force).',
  scope: 'host',
  // The command does not contain the path, so one call per host answers the queries for all paths.
  probe: () => ({ argv: ['sh', '-c', LOOK, 'runbook-step-mounts'] }),
  parse({ code, stdout }, args) {
    if (code !== 0 || !stdout.trimEnd().endsWith('# end')) return undefined
    const path = textArg(args, 'path')
    const [mounts = '', table = ''] = stdout.split('\n# fstab\n')
    const [now] = entries(mounts, path).slice(-1)
    const [boot] = entries(table, path).slice(-1)
    const describe = (entry: Entry): { readonly [name: string]: Json } => ({
      source: entry.source,
      type: kindOf(entry.type),
    })
    return {
      now:
        now === undefined
          ? null
          : {
              ...describe(now),
              flags: { ...DEFAULT_FLAGS, ...parseFlags(now.options) },
              ...(kindOf(now.type) === 'nfs' && {
                // The kernel does not know the options of a FUSE NFS client, so take them from /etc/fstab.
                nfs: {
                  ...NFS_DEFAULTS,
                  ...parseNfsSettings((now.type === 'fuse.nfs' && boot ? boot : now).options),
                },
              }),
            },
      boot: boot === undefined ? null : { ...describe(boot), options: boot.options },
    }
  },
}

interface Entry {
  readonly source: string
  readonly type: string
  readonly options: string
}

function entries(text: string, path: string): readonly Entry[] {
  return text
    .split('\n')
    .filter(line => !/^\s*(#|$)/.test(line))
    .map(line => line.trim().split(/\s+/).map(unescape))
    .filter(fields => fields[1] === path)
    .map(([source = '', , type = '', options = '']) => ({ source, type, options }))
}

/** Mount tables write whitespace and backslashes as octal escapes. */
function unescape(field: string): string {
  return field.replaceAll(/\\(040|011|012|134)/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  )
}

/** The kernel reports NFS version 4 as `nfs4`, and `glusterfs` as `fuse.glusterfs`. */
function kindOf(type: string): string {
  return type === 'nfs4' ? 'nfs' : type.replace(/^fuse\./, '')
}

/** True for a UUID, label, device symlink, folder or image file. For these the kernel reports the underlying device and its type. */
function isNamedOtherwise(source: string): boolean {
  return /^[A-Z]+=|^\/(?!\/|dev\/(mapper\/)?[^/]+$)/.test(source)
}

function mountDeed(spec: MountSpec, { host, read }: Site, at: Mistake['path']): Deed {
  const path = readPath(read, spec.path, [...at, 'path'])
  if (path === '/' || /\s/.test(path))
    throw invalidValue([...at, 'path'], `'${path}' cannot be mounted on by a step`)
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
        at,
        `a mount needs '${key}'`,
        key === 'type' ? "as mount -t has it, as in 'nfs'" : "what is mounted, as in 'nas:/export/data'",
      )
    return word(read.text(words, [...at, key]), [...at, key])
  }) as [string, string]
  const options = word(read.text(spec.options, [...at, 'options']), [...at, 'options'])
  return mounted(host, { path, source, type, options })
}

/** Mounts a file system now and at every boot. All values must be valid fields of /etc/fstab. */
export function mounted(
  host: HostName,
  mountSpec: {
    readonly path: string
    readonly source: string
    readonly type: string
    readonly options: string
  },
): Deed {
  const { path, source, type, options } = mountSpec
  const nfs = kindOf(type) === 'nfs' ? parseNfsSettings(options) : {}
  return {
    goal: [
      {
        fact: mountFact.name,
        host,
        args: { path },
        is: {
          now: {
            ...(!isNamedOtherwise(source) && { source, type: kindOf(type) }),
            flags: parseFlags(options),
            ...(Object.keys(nfs).length > 0 && { nfs }),
          },
          boot: { source, type: kindOf(type), options },
        },
      },
    ],
    run: [scriptOp(MOUNT_SCRIPT, 'runbook-step-mount', [path, source, type, options], 120)],
    withinSeconds: 5,
    takes: { p50Seconds: 2, p90Seconds: 30 },
  }
}

function word(text: string, at: Mistake['path']): string {
  if (/^[^\s#]+$/.test(text)) return text
  throw invalidValue(at, `'${text}' is not a valid field of /etc/fstab`, "one word without blanks and '#'")
}

const answerMounts: Answer = (line, host, estate) => {
  const script = scriptOf(line)
  const files = estate.hosts[host]?.files ?? {}
  const table = files['/etc/fstab']?.content ?? ''
  if (script?.name === 'runbook-step-mounts') {
    const mounted = Object.entries(pretended(estate, host).mounts).map(
      ([path, entry]) => `${entry.source} ${path} ${entry.type} ${entry.options ?? 'rw'},relatime 0 0\n`,
    )
    return exit(0, `/dev/sda1 / ext4 rw,relatime 0 0\n${mounted.join('')}# fstab\n${table}# end\n`)
  }
  if (script?.name !== 'runbook-step-mount') return undefined
  const [path = '', source = '', type = '', options = ''] = script.words
  const others = table.split('\n').filter(entry => entry !== '' && entry.split(/\s+/)[1] !== path)
  const lines = source === '' ? others : [...others, `${source} ${path} ${type} ${options} 0 0`]
  const { mounts } = pretend(estate, host)
  const now = mounts[path]
  if (source === '') Reflect.deleteProperty(mounts, path)
  else if (now !== undefined && now.source !== source)
    return exit(1, '', `${path} is the mount of ${now.source} already; unmount that first\n`)
  else if (now !== undefined && changesNfsSettings(type, now.options ?? '', options))
    return exit(1, '', `${path} cannot take the options ${options} while it is mounted\n`)
  else mounts[path] = { source, type, options }
  files['/etc/fstab'] = { content: lines.map(entry => `${entry}\n`).join(''), mode: '0644' }
  return exit(0)
}

function changesNfsSettings(type: string, before: string, after: string): boolean {
  const inForce = (options: string): string => canonical({ ...NFS_DEFAULTS, ...parseNfsSettings(options) })
  return kindOf(type) === 'nfs' && inForce(before) !== inForce(after)
}

export const mount: Action<MountSpec> = {
  title: 'Mount or unmount a file system, now and at boot',
  does: 'Mounts or unmounts first and updates /etc/fstab afterwards, so that a failed mount cannot block the next boot. Then reloads systemd. New options are applied by a remount.',
  care: 'Unmounting interrupts its users. If a remount cannot apply the options, as with most options of NFS, the step fails and says what to do: it never unmounts under running programs.',
  facts: [mountFact],
  draft: mountDeed,
  touches: draft => ({
    paths: [...goalArguments(draft, 'path'), '/etc/fstab', '/etc/mtab', '/proc/mounts', '/proc/self'],
  }),
  simulate: answerMounts,
}
