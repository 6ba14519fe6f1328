import { joinFirstNames } from '../plan/collections.ts'
import { isPlaybookAction } from '../plan/effects.ts'
import { listExclusiveResources } from '../plan/order.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import { formatHostRanges } from './hostRanges.ts'
import { groupBy } from './lists.ts'
import { getStepPosition } from './stepLookup.ts'

/** Steps that do the same thing on different hosts, and share one line of a plan or log. */
export interface StepGroup {
  readonly steps: readonly [Step, ...Step[]]
  /** The title that the grouped steps share, with their host names removed. */
  readonly title: string
  /** The hosts as text, such as 'w1 to w9'. If the steps run on m1 but act on other hosts, the text is 'via m1'. */
  readonly hosts: string
  /** True if the steps apply one action to several volumes, stacks or services. The title then names just the first few. */
  readonly spansResources?: true
}

/** A step title split into fixed text (`parts`) and the host names or ids (`values`) that stand between those parts. */
interface TitleTemplate {
  readonly parts: readonly string[]
  readonly values: readonly string[]
}

/**
 * Groups steps of the same kind and title, so that each group can be printed as one line. A group never spans an irreversible
 * step or another section, because the printed order would be misleading.
 * @param distinguish returns an extra grouping key for a step
 * @param mergesBulkActions true to also group titles that differ only in a name, such as 'Copy volume NAME'
 */
export function groupSteps(
  plan: Plan,
  steps: readonly Step[],
  distinguish: (step: Step) => string = () => '',
  mergesBulkActions = false,
): readonly StepGroup[] {
  type OpenGroup = {
    readonly steps: [Step, ...Step[]]
    readonly members: Set<string>
    readonly hosts: Set<string>
    readonly name: string
  }
  const groups: OpenGroup[] = []
  const open = new Map<string, OpenGroup>()
  let section: string | undefined
  const names = new Set<string>()
  /**
   * Closes the groups that do not include this host. This keeps the printed order correct: a host that runs later cannot join a
   * group that is printed above this host.
   */
  const closeLinesWithout = (host: string): void => {
    for (const [key, { hosts, name }] of open) {
      if (hosts.has(host)) continue
      open.delete(key)
      names.delete(name)
    }
  }
  const bulkActionKeys = mergesBulkActions ? listKeysOfMergedLines(steps) : []
  for (const step of steps) {
    const bulkActionKey = bulkActionKeys.find(one => one === splitTitleAtResourceName(step)?.lineKey)
    const { parts } = splitStepTitleAtHostNamesAndIds(plan, step)
    const name = parts.join()
    if (isPlaybookAction(step) && !names.has(name) && !groups.at(-1)?.hosts.has(step.host))
      closeLinesWithout(step.host)
    names.add(name)
    const key = JSON.stringify([step.kind, bulkActionKey ?? parts, step.risk, distinguish(step)])
    const member = `${step.host} ${step.title}`
    let group = step.section === section ? open.get(key) : undefined
    if (step.section !== section || step.risk === 'irreversible') open.clear()
    section = step.section
    if (group === undefined || group.members.has(member)) {
      group = { steps: [step], members: new Set(), hosts: new Set(), name }
      groups.push(group)
    } else group.steps.push(step)
    group.members.add(member)
    group.hosts.add(step.host)
    open.set(key, group)
  }
  return groups.map(group => summarizeStepsAsOneLine(plan, group.steps))
}

const MIN_RESOURCES_OF_BULK_ACTION = 10
const MAX_RESOURCES_IN_TITLE = 2
const MAX_HOSTS_IN_TURN_ORDER = 9
const VIA_PREFIX = 'via '

/** Matches 'shop' in 'Deploy stack shop: web', and 'shop_db (3 rows)' in 'Restore volume shop_db (3 rows) on trial'. */
const RESOURCE_NAME = /(?<=\b(?:volume|stack|service) )[^\s:,;]+(?: \([^)]*\))?/

/**
 * Splits a title such as 'Copy volume shop_db' around the name of the volume, stack or service. Steps with the same `lineKey` can
 * be merged into one line.
 */
function splitTitleAtResourceName(step: Step) {
  const deservesOwnLine = isPlaybookAction(step) || step.risk === 'irreversible'
  if (deservesOwnLine) return undefined
  const hostSuffix = ` on ${step.host}`
  const title = step.title.endsWith(hostSuffix) ? step.title.slice(0, -hostSuffix.length) : step.title
  const match = RESOURCE_NAME.exec(title)
  if (!match) return undefined
  const [resource] = match
  const prefix = title.slice(0, match.index)
  const suffix = title.slice(match.index + resource.length)
  const allButResource = [prefix, suffix, step.notes, step.interrupts]
  return { prefix, resource, suffix, lineKey: JSON.stringify(allButResource) }
}

export function listKeysOfMergedLines(steps: readonly Step[]): readonly string[] {
  const titles = steps.flatMap(step => splitTitleAtResourceName(step) ?? [])
  return groupBy(titles, ({ lineKey }) => lineKey)
    .filter(group => new Set(group.map(({ resource }) => resource)).size >= MIN_RESOURCES_OF_BULK_ACTION)
    .map(([{ lineKey }]) => lineKey)
}

export function summarizeStepsAsOneLine(plan: Plan, steps: StepGroup['steps']): StepGroup {
  const titles = steps.flatMap(step => splitTitleAtResourceName(step) ?? [])
  const [sharedWording] = titles
  const resources = [...new Set(titles.map(({ resource }) => resource))]
  const titleWithoutHosts = (step: Step): string => splitStepTitleAtHostNamesAndIds(plan, step).parts.join()
  const spansResources = resources.length > 1 && new Set(steps.map(titleWithoutHosts)).size > 1
  if (!sharedWording || !spansResources) return summarizeStepsDifferingInHost(plan, steps)
  const resourceList = joinFirstNames(resources, MAX_RESOURCES_IN_TITLE)
  return {
    steps,
    title: `${sharedWording.prefix}${resourceList}${sharedWording.suffix}`,
    hosts: formatHostRanges([...new Set(steps.map(({ host }) => host))]),
    spansResources,
  }
}

export function shouldAppendHostsToGroupTitle(group: StepGroup): boolean {
  const { steps, title: groupTitle, hosts: hostsLabel } = group
  const hasGroupingCutHostFromTitle = groupTitle !== steps[0].title
  const areHostsOnlyIntermediaries = hostsLabel.startsWith(VIA_PREFIX)
  return hasGroupingCutHostFromTitle && !areHostsOnlyIntermediaries
}

function summarizeStepsDifferingInHost(plan: Plan, steps: StepGroup['steps']): StepGroup {
  const templates = steps.map(step => splitStepTitleAtHostNamesAndIds(plan, step))
  const [first = '', ...parts] = templates[0]?.parts ?? []
  let title = first
  let namesOwnHost = false
  let namesOtherHost = false
  let hasList = false
  for (const [i, part] of parts.entries()) {
    const values = templates.map(template => template.values[i] ?? '')
    const distinct = [...new Set(values)]
    if (values.every((value, j) => value === steps[j]?.host)) {
      namesOwnHost = true
      if (title.endsWith(' on ')) title = title.slice(0, -' on '.length)
      else if (title === 'Join ' && part.startsWith(' as ')) title = title.trimEnd()
      else if (title.endsWith(' node ') && distinct.length > 1) title = title.replace(/node $/, 'each node')
      else title += distinct.length > 1 ? 'each host' : distinct.join('')
    } else {
      namesOtherHost ||= distinct.some(value => Object.hasOwn(plan.hosts, value))
      title += distinct.length > 3 ? formatHostsKeepingOrder(distinct) : distinct.join(', ')
      hasList ||= distinct.length > 1
    }
    title += part
  }
  const hostNames = [...new Set(steps.map(({ host }) => host))]
  // Do not sort the hosts if their order matters. It does when they run in turn, and when the title has one value per host.
  const takeTurns =
    isPlaybookAction(steps[0]) &&
    steps.length <= MAX_HOSTS_IN_TURN_ORDER &&
    countSequentialRounds(plan, { steps }) > 1
  const hostList = hasList || takeTurns ? formatHostsKeepingOrder(hostNames) : formatHostRanges(hostNames)
  const hosts = namesOtherHost && !namesOwnHost ? VIA_PREFIX + hostList : hostList
  return { steps, title, hosts }
}

/** Formats host names in the given order, using ranges such as 'w1 to w9' only if that preserves the order. */
function formatHostsKeepingOrder(names: readonly string[]): string {
  const sortKeys = names.map(name => name.replaceAll(/\d+/g, digits => digits.padStart(12, '0')))
  const isSorted = sortKeys.every((name, i) => (sortKeys[i - 1] ?? '') < name)
  return isSorted ? formatHostRanges(names) : names.join(', ')
}

const isId = (word: string): boolean => /^[\da-f]{12}$/.test(word)

function splitStepTitleAtHostNamesAndIds({ hosts }: Plan, step: Step): TitleTemplate {
  const { title, host } = step
  if (isPlaybookAction(step))
    return title.endsWith(` on ${host}`)
      ? { parts: [title.slice(0, -host.length), ''], values: [host] }
      : { parts: [title], values: [] }
  const parts: string[] = []
  const values: string[] = []
  let partStart = 0
  for (const { 0: word, index } of title.matchAll(/\w+(?:[.-]\w+)*/g)) {
    if (!Object.hasOwn(hosts, word) && !isId(word)) continue
    parts.push(title.slice(partStart, index))
    values.push(word)
    partStart = index + word.length
  }
  return { parts: [...parts, title.slice(partStart)], values }
}

/** Counts how many of a group's steps must run one after another, because of dependencies or shared hosts. */
export function countSequentialRounds(plan: Plan, { steps }: Pick<StepGroup, 'steps'>): number {
  if (steps.length === 1) return 1
  const members = new Set(steps.map(({ id }) => id))
  const range = plan.steps.slice(
    getStepPosition(plan, steps[0].id) - 1,
    getStepPosition(plan, steps.at(-1)?.id ?? ''),
  )
  const turnsAfter = new Map<StepId, number>()
  const usersByResource = new Map<string, number>()
  let maxTurns = 1
  for (const step of range) {
    const isMember = members.has(step.id)
    const turns = step.needs.reduce((max, id) => Math.max(max, turnsAfter.get(id) ?? 0), 0) + Number(isMember)
    turnsAfter.set(step.id, turns)
    maxTurns = Math.max(maxTurns, turns)
    for (const resource of isMember ? listExclusiveResources(step) : []) {
      const users = (usersByResource.get(resource) ?? 0) + 1
      usersByResource.set(resource, users)
      maxTurns = Math.max(maxTurns, users)
    }
  }
  return maxTurns
}
