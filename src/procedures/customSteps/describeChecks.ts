/** Readable descriptions for the checks whose raw arguments would be hard to understand in a plan. */
import { formatJsonValue, getProperty } from '../../os/text.ts'
import { isFact } from '../../plan/fact.ts'
import type { Check, Json, Step } from '../../plan/step.ts'

/** Describes the check of a line, git, firewall or permissions step in words. Returns undefined for other checks. */
export function describeKnownCheck(
  { fact, args, is: expected }: Check,
  actual: Json | undefined,
): string | undefined {
  const getArgument = (name: string): string => formatJsonValue(getProperty(args, name) ?? '')
  if (isFact(fact, 'step.line')) return describeLineEdit(getArgument, getProperty(args, 'with') !== undefined)
  if (isFact(fact, 'step.git'))
    return `${getArgument('version').replace(/^refs\/\w+\//, '')} of ${getArgument('url')}`
  if (isFact(fact, 'step.firewall')) {
    const source = getArgument('from') === '' ? '' : ` from ${getArgument('from')}`
    const isEnabling = getProperty(expected, 'active') === true && getProperty(actual, 'active') !== true
    if (getProperty(expected, 'open') !== true) return `no longer allowed${source}`
    return `allowed${source}${isEnabling ? '; the firewall is switched on, and blocks ports without a rule' : ''}`
  }
  const recursivePermissions = isFact(fact, 'step.permissions') ? getProperty(args, 'tree') : undefined
  if (recursivePermissions === undefined) return undefined
  const fields = Object.entries(recursivePermissions ?? {}).map(
    ([name, value]) => `${name} ${formatJsonValue(value as Json)}`,
  )
  return `${fields.join(', ')}, also for everything below`
}

function describeLineEdit(getArgument: (name: string) => string, isReplacement: boolean): string {
  const [text, pattern] = [getArgument('text'), getArgument('match')]
  if (isReplacement) return `replaces /${pattern}/ with '${getArgument('with')}'`
  const inSection = getArgument('section') === '' ? '' : ` in [${getArgument('section')}]`
  const blockName = getArgument('begin') || getArgument('name')
  const inPlaceOf = pattern === '' ? '' : `, in place of /${pattern}/`
  if (getArgument('state') !== 'absent')
    return `${blockName === '' ? 'line' : 'block'} '${text}'${inSection}${inPlaceOf}`
  if (blockName !== '') return `removes the block '${blockName}'${inSection}`
  const removedLines = [...(text === '' ? [] : [`'${text}'`]), ...(pattern === '' ? [] : [`/${pattern}/`])]
  return `removes lines ${removedLines.join(' and ')}${inSection}`
}

const UPGRADE_ARGUMENT = /^(\S+)=(\S+) (?:instead of (\S+)|\(new\))$/

export function describePackageUpgrades({ kind, run }: Step): readonly string[] {
  const args = kind === 'step.package' ? run.flatMap(op => ('exec' in op ? op.exec.argv : [])) : []
  return args.flatMap(arg => {
    const [, name, newVersion = '', oldVersion] =
      UPGRADE_ARGUMENT.exec(typeof arg === 'string' ? arg : '') ?? []
    const change = oldVersion === undefined ? `new, ${newVersion}` : `${oldVersion} -> ${newVersion}`
    return name === undefined ? [] : [`package ${name}: ${change}`]
  })
}
