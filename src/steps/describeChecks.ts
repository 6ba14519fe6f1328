/** Readable descriptions for the checks whose raw arguments would be hard to understand in a plan. */
import type { Check, Json, Step } from '../plan/step.ts'
import { formatJsonValue, getProperty } from '../catalog/os/text.ts'

/** Returns the wanted state of a check's subject, or undefined to list the check's fields. */
export function describeKnownCheck({ fact, args, is }: Check, actual: Json | undefined): string | undefined {
  const arg = (name: string): string => formatJsonValue(getProperty(args, name) ?? '')
  if (fact === 'step.line') return describeEdit(arg, getProperty(args, 'with') !== undefined)
  if (fact === 'step.git') return `${arg('version').replace(/^refs\/\w+\//, '')} of ${arg('url')}`
  if (fact === 'step.firewall') {
    const source = arg('from') === '' ? '' : ` from ${arg('from')}`
    const isEnabling = getProperty(is, 'active') === true && getProperty(actual, 'active') !== true
    if (getProperty(is, 'open') !== true) return `no longer allowed${source}`
    return `allowed${source}${isEnabling ? '; the firewall is switched on, and blocks ports without a rule' : ''}`
  }
  const tree = fact === 'step.permissions' ? getProperty(args, 'tree') : undefined
  if (tree === undefined) return undefined
  const fields = Object.entries(tree ?? {}).map(
    ([name, value]) => `${name} ${formatJsonValue(value as Json)}`,
  )
  return `${fields.join(', ')}, also for everything below`
}

function describeEdit(arg: (name: string) => string, isReplacement: boolean): string {
  const [text, match] = [arg('text'), arg('match')]
  const section = arg('section') === '' ? '' : ` in [${arg('section')}]`
  if (isReplacement) return `replaces /${match}/ with '${arg('with')}'`
  const block = arg('begin') || arg('name')
  if (arg('state') !== 'absent')
    return `${block === '' ? 'line' : 'block'} '${text}'${section}${match === '' ? '' : `, in place of /${match}/`}`
  if (block !== '') return `removes the block '${block}'${section}`
  const lines = [...(text === '' ? [] : [`'${text}'`]), ...(match === '' ? [] : [`/${match}/`])]
  return `removes lines ${lines.join(' and ')}${section}`
}

/** Lists each package of an upgrade with its old and new version, read from the arguments of the upgrade script. */
export function describeUpgrades({ kind, run }: Step): readonly string[] {
  const words = kind === 'step.package' ? run.flatMap(op => ('exec' in op ? op.exec.argv : [])) : []
  return words.flatMap(word => {
    const [, name, to = '', from] =
      /^(\S+)=(\S+) (?:instead of (\S+)|\(new\))$/.exec(typeof word === 'string' ? word : '') ?? []
    return name === undefined
      ? []
      : [`package ${name}: ${from === undefined ? `new, ${to}` : `${from} -> ${to}`}`]
  })
}
