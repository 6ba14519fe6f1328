import { type Finding, createFinding } from '../../findings/finding.ts'
import { getProperty, formatJsonValue } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import type { Check, Json } from '../../plan/step.ts'
import type { ExpandedEntry } from './expansion.ts'

interface Setting {
  readonly subject: string
  readonly wanted: Json
}

type SettingReader = (arg: (name: string) => string, is: Json) => Setting

const SETTINGS: { readonly [fact: string]: SettingReader } = {
  'os.service': (arg, is) => ({ subject: `service ${arg('name').replace(/\.service$/, '')}`, wanted: is }),
  'os.package': (arg, is) => ({ subject: `package ${arg('name')}`, wanted: is }),
  'step.user': (arg, is) => ({ subject: `user ${arg('name')}`, wanted: is }),
  'step.group': (arg, is) => ({ subject: `group ${arg('name')}`, wanted: is }),
  'step.mount': (arg, is) => ({
    subject: `mount ${arg('path')}`,
    wanted: getProperty(is, 'now') === null ? null : is,
  }),
  'step.sysctl': (arg, is) => ({ subject: `kernel parameter ${arg('name')}`, wanted: is }),
  'step.system': arg =>
    ['hostname', 'timezone', 'locale'].includes(arg('name'))
      ? { subject: `the ${arg('name')}`, wanted: { value: arg('value') } }
      : { subject: `${arg('name')} ${arg('value')}`, wanted: {} },
  'step.git': arg => ({
    subject: `checkout ${arg('path')}`,
    wanted: { url: arg('url'), version: arg('version') },
  }),
  'step.firewall': (arg, is) => ({
    subject: `the firewall rule for ${arg('port')}${arg('from') && ` from ${arg('from')}`}`,
    wanted: getProperty(is, 'open') === true ? {} : null,
  }),
}

/**
 * Warns if two steps want different values for one setting. This is not an error, because a playbook may, for example, stop a
 * service on purpose and start it again later.
 */
export function checkSettingConflicts(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  const earlier = new Map<string, { readonly entry: ExpandedEntry; readonly wanted: Json }[]>()
  const findings = new Map<ExpandedEntry, Finding>()
  for (const entry of expanded)
    for (const check of entry.steps.flatMap(({ goal }) => goal)) {
      const setting = readSetting(check)
      if (setting === undefined) continue
      const { subject, wanted } = setting
      const key = `${check.host} ${subject}`
      for (const other of earlier.get(key) ?? []) {
        const difference =
          other.entry === entry ? undefined : describeFirstConflictingValues(wanted, other.wanted)
        if (difference === undefined || findings.has(entry)) continue
        const message = `'${entry.name}' wants ${subject} ${difference[0]}, and '${other.entry.name}' wants it ${difference[1]}: each apply would change it twice`
        const help = "set it in one step, or give each step a 'when'"
        const finding = createFinding('RB0916', entry.path, message, help)
        findings.set(entry, { ...finding, severity: 'warning' })
      }
      earlier.set(key, [...(earlier.get(key) ?? []), { entry, wanted }])
    }
  return [...findings.values()]
}

function readSetting({ fact, args, is }: Check): Setting | undefined {
  return SETTINGS[fact]?.(name => formatJsonValue(getProperty(args, name) ?? ''), is)
}

/** Describes the first value on which two steps disagree. Lists, such as a user's groups, are additive and never conflict. */
function describeFirstConflictingValues(
  first: Json,
  second: Json,
  name = '',
): readonly [string, string] | undefined {
  if (isObject(first) && isObject(second))
    return Object.entries(first)
      .map(([key, value]) =>
        second[key] === undefined ? undefined : describeFirstConflictingValues(value, second[key], key),
      )
      .find(difference => difference !== undefined)
  if (first === second || (Array.isArray(first) && Array.isArray(second))) return undefined
  return [describeSettingValue(name, first), describeSettingValue(name, second)]
}

function describeSettingValue(name: string, value: Json): string {
  if (typeof value === 'boolean') return value ? name : `not ${name}`
  if (typeof value === 'object') return value === null ? 'absent' : 'present'
  return `with ${name} ${String(value)}`
}
