import type { Plan, Step } from '../plan/step.ts'
import { formatHostRanges } from './hostRanges.ts'
import type { Detail } from './stepDetails.ts'
import { groupBy } from './lists.ts'
import { getStepNumber, type NumberedPlan } from './stepLookup.ts'

/** The details (commands, diffs) that some steps of a group have in common. */
export interface Variant {
  /** The hosts or steps that these details apply to, such as 'on w1 to w9'. Absent if they apply to all steps of the group. */
  readonly scope?: string
  readonly details: readonly Detail[]
}

interface DetailedStep {
  readonly step: Step
  readonly details: readonly Detail[]
}

/** Matches one word of a command, such as a name, number or address. The capture group makes `split` keep the words. */
const WORD = /(\w+(?:[.-]\w+)*)/
const PLACEHOLDERS = ['«A»', '«B»', '«C»', '«D»', '«E»', '«F»']

/**
 * Merges the commands and diffs of similar steps for display. Texts that differ only in a few words are shown once, with
 * placeholders for those words.
 * @param isExact if true, avoids placeholders unless there are many variants, so that commands can be copied
 */
export function mergeStepDetails(
  report: NumberedPlan,
  steps: readonly Step[],
  listDetails: (step: Step) => readonly Detail[],
  isExact: boolean,
): readonly Variant[] {
  const minVariants = isExact ? 6 : 2
  const hasUniqueHosts = new Set(steps.map(({ host }) => host)).size === steps.length
  const name = (members: readonly DetailedStep[]): string =>
    hasUniqueHosts
      ? formatHostRanges(members.map(({ step }) => step.host))
      : `step ${members.map(({ step }) => getStepNumber(report, step.id)).join(', ')}`
  const toVariant = (members: readonly DetailedStep[], details: readonly Detail[]): Variant =>
    members.length === steps.length
      ? { details }
      : { scope: `${hasUniqueHosts ? 'on ' : ''}${name(members)}`, details }
  const detailed = steps.map(step => ({ step, details: listDetails(step) }))
  const versions = groupBy(detailed, ({ details }) => JSON.stringify(details))
  const shapes =
    versions.length < minVariants ? versions.map(version => [version]) : groupBy(versions, getPunctuationKey)
  return shapes
    .flatMap(alike => {
      const merged =
        alike.length < minVariants ? undefined : insertPlaceholders(report.plan, alike.flat(), name)
      return merged === undefined
        ? alike.map(members => toVariant(members, members[0].details))
        : [toVariant(alike.flat(), merged)]
    })
    .filter(({ details }) => details.length > 0)
}

function getPunctuationKey([member]: readonly DetailedStep[]): string {
  const getSeparators = (text: string): readonly string[] => text.split(WORD).filter((_, i) => i % 2 === 0)
  return JSON.stringify(member?.details.map(({ type, text }) => [type, getSeparators(text)]))
}

/** Merges several hosts' commands by replacing the differing words with placeholders. Returns undefined if too many differ. */
function insertPlaceholders(
  { hosts }: Plan,
  members: readonly DetailedStep[],
  name: (members: readonly DetailedStep[]) => string,
): readonly Detail[] | undefined {
  const words = members.map(({ details }) => details.map(({ text }) => text.split(WORD)))
  const placeholders = new Map<string, readonly string[]>()
  const mergeWord = (values: readonly string[]): string => {
    const candidates = [
      values,
      members.map(
        ({ step }, i) => values[i]?.replace(hosts[step.host]?.address ?? step.host, '«address»') ?? '',
      ),
      members.map(({ step }, i) => values[i]?.replace(step.host, '«host»') ?? ''),
    ]
    const common = candidates.find(candidate => candidate.every(value => value === candidate[0]))
    if (common !== undefined) return common[0] ?? ''
    const key = values.join(' ')
    if (!placeholders.has(key)) placeholders.set(key, values)
    return PLACEHOLDERS[[...placeholders.keys()].indexOf(key)] ?? ''
  }
  const merged = (members[0]?.details ?? []).map(({ type }, i) => ({
    type,
    text: (words[0]?.[i] ?? [])
      .map((_, j) =>
        placeholders.size > PLACEHOLDERS.length
          ? ''
          : mergeWord(words.map(memberWords => memberWords[i]?.[j] ?? '')),
      )
      .join(''),
  }))
  if (placeholders.size > PLACEHOLDERS.length) return undefined
  const legend = [...placeholders.values()].map((values, i): Detail => {
    const assignments = members.map((member, j) => ({ member, value: values[j] ?? '' }))
    const entries = groupBy(assignments, ({ value }) => value).map(
      group => `${name(group.map(({ member }) => member))}=${group[0].value}`,
    )
    return { type: 'note', text: `${PLACEHOLDERS[i] ?? ''}: ${entries.join('; ')}` }
  })
  return [...merged, ...legend]
}
