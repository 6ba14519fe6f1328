import type { Json } from '../../plan/step.ts'

type MountSettings = { readonly [name: string]: Json }

/** The defaults of the mount flags that all file systems support and that a remount can change. */
export const DEFAULT_FLAGS = { ro: false, nosuid: false, nodev: false, noexec: false }

const OPPOSITE_FLAGS: ReadonlyMap<string, string> = new Map([
  ['rw', 'ro'],
  ['suid', 'nosuid'],
  ['dev', 'nodev'],
  ['exec', 'noexec'],
])

/** Parses mount options such as 'ro,nosuid'. If options contradict each other, the last one wins. */
export function parseMountFlags(options: string): MountSettings {
  return parseMountOptionsWith(options, name => {
    if (name === 'defaults') return DEFAULT_FLAGS
    const opposite = OPPOSITE_FLAGS.get(name)
    if (opposite !== undefined) return { [opposite]: false }
    return Object.hasOwn(DEFAULT_FLAGS, name) ? { [name]: true } : {}
  })
}

/** The default NFS mount options, which the kernel omits from its list of mounts [nfs(5)]. */
export const NFS_DEFAULTS = {
  lookupcache: 'all',
  ac: true,
  cto: true,
  hard: true,
  acregmin: 3,
  acregmax: 60,
  acdirmin: 30,
  acdirmax: 60,
}

const CACHE_TIMES = ['acregmin', 'acregmax', 'acdirmin', 'acdirmax']

/** Extracts the NFS options that affect whether clients see each other's writes, in the kernel's spelling. */
export function parseNfsSettings(options: string): MountSettings {
  const cacheTimes = (seconds: number): MountSettings =>
    Object.fromEntries(CACHE_TIMES.map(name => [name, seconds]))
  const settings = parseMountOptionsWith(options, (name, value) => {
    if (name === 'lookupcache') return { lookupcache: value === 'positive' ? 'pos' : value }
    if (name === 'actimeo') return cacheTimes(Number(value))
    if (CACHE_TIMES.includes(name)) return { [name]: Number(value) }
    if (name === 'ac' || name === 'noac') return { ac: name === 'ac' }
    if (name === 'cto' || name === 'nocto') return { cto: name === 'cto' }
    return ['hard', 'soft', 'softerr'].includes(name) ? { hard: name === 'hard' } : {}
  })
  return settings['ac'] === false ? { ...settings, ...cacheTimes(0) } : settings
}

function parseMountOptionsWith(
  options: string,
  parse: (name: string, value: string) => MountSettings,
): MountSettings {
  return Object.fromEntries(
    options.split(',').flatMap(option => {
      const [name = '', value = ''] = option.split('=')
      return Object.entries(parse(name, value))
    }),
  )
}
