import { CommandError } from '../../adapters/terminal/exit.ts'
import { getOwn } from '../../plan/collections.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import { findClosestMatch, suggestName } from '../../plan/nearest.ts'
import { selectsUntaggedBuiltInSteps, listMissingHosts } from '../../plan/only.ts'
import type { HostName, Plan } from '../../plan/step.ts'
import type { StackSelection } from '../../playbook/stacks.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { SelectedScope, Topology } from '../../playbook/topology.ts'
import { listStepEntries, listGroupEntries, qualifyName } from '../../steps/entries.ts'
import { listTags, selectSteps, SPECIAL_TAGS } from '../../steps/selection.ts'
import { resolveHostPattern } from './limitFlag.ts'
import { mapStackAndServiceNamesToSelections, resolveStackTerm, selectStacks } from './onlyStacks.ts'

/** The parsed `--only` flag: the selected hosts and steps, and the hosts that can be left out of the run. */
export interface OnlySelection {
  readonly only: SelectedScope
  readonly out: readonly HostName[]
  /**
   * Candidates for the swarm manager to query, if the run needs a manager and `--only` selects none. `out` has all but the first.
   */
  readonly spareManagers?: readonly HostName[]
}

/**
 * One item of the `--only` list, such as a host or a step. Other selection flags, such as `--tags`, are stored in this form too.
 */
type OnlyTerm = { readonly word: string } & (
  | { readonly hosts: readonly HostName[] }
  | { readonly step: string }
  | { readonly stack: StackSelection }
  | { readonly flag: string; readonly value: string }
)

const TAG_OR_LIMIT_TERM = /^(tag|skip-tag|start-at|limit):(.*)$/

/** Parses the `--only` flag, a comma-separated list of host, role, step and stack names that limits a run. */
export async function parseOnlyFlag(
  text: string,
  topology: Topology,
  excluded: readonly HostName[] = [],
): Promise<OnlySelection> {
  const terms = splitOnlyFlagAtCommasOutsideNames(text, topology).map(word => resolveOnlyTerm(word, topology))
  if (terms.length === 0)
    throw new CommandError('usage', '--only is empty', 'list hosts, roles or step names, separated by commas')
  const named = new Set(terms.flatMap(term => ('hosts' in term ? term.hosts : [])))
  const steps = [...new Set(terms.flatMap(term => ('step' in term ? [term.step] : [])))].sort()
  const all = Object.keys(topology.hosts)
  const listValues = (flag: string): readonly string[] =>
    terms.flatMap(term => ('flag' in term && term.flag === flag ? term.value : []))
  const [tags, skippedTags] = [listValues('tag'), listValues('skip-tag')]
  requireKnownTags([...tags, ...skippedTags], topology)
  const limits = listValues('limit').map(pattern => resolveHostPattern(pattern, topology))
  const startAt = listValues('start-at').at(-1)
  if (startAt !== undefined) requireOneStepNamed(startAt, topology)
  const selection = {
    ...(startAt !== undefined && { startAt }),
    ...(steps.length > 0 && { steps }),
    ...(tags.length > 0 && { tags }),
    ...(skippedTags.length > 0 && { skippedTags }),
  }
  const selected = selectSteps(topology.steps ?? [], selection)
  const hasProducts = selectsUntaggedBuiltInSteps(selection)
  const wanted = all.filter(
    host => (named.size === 0 || named.has(host)) && limits.every(list => list.includes(host)),
  )
  const listHosts = ({ hosts, onceAmong }: StepSpec): readonly HostName[] | HostName =>
    onceAmong?.find(host => wanted.includes(host) && !excluded.includes(host)) ?? hosts
  const stepHosts = new Set(hasProducts ? all : [...selected].flatMap(listHosts))
  const chosen = [...new Set(terms.map(({ word }) => word))].sort()
  const stacks = terms.flatMap(term => ('stack' in term ? term.stack : []))
  if (stacks.length > 0) {
    if (Object.keys(selection).length > 0)
      throw new CommandError(
        'usage',
        '--only takes stacks, or steps and tags, but not both',
        'apply them in two separate commands',
      )
    const scope = { chosen, ...selectStacks(stacks, wanted, topology) }
    return { only: scope, out: all.filter(host => !scope.hosts.includes(host)) }
  }
  const hosts = wanted.filter(host => stepHosts.has(host))
  if (stepHosts.size === 0)
    throw new CommandError(
      'usage',
      'no step matches the selection',
      'a step runs only if it has a tag from --tags and no tag from --skip-tags',
    )
  if (hosts.length === 0)
    throw new CommandError(
      'usage',
      wanted.length === 0
        ? '--only and --limit have no host in common'
        : `none of the chosen steps runs on ${wanted.join(', ')}`,
      `those steps run on ${[...stepHosts].join(', ')}`,
    )
  const leftOut = terms.some(term => 'flag' in term) && {
    steps: [
      ...(hasProducts ? [] : listProducts(topology)),
      ...nameUnselectedSteps(topology.steps ?? [], selected),
    ],
    hosts: all.filter(host => !wanted.includes(host)),
  }
  const only: SelectedScope = {
    chosen,
    hosts,
    ...selection,
    ...(leftOut && { leftOut }),
  }
  const areHostsSelected = wanted.length < all.length || named.size > 0
  const { needed, anyManagerOf } = await findSupportingHosts(only, topology, areHostsSelected)
  const involved = new Set([...hosts, ...needed])
  const managers = anyManagerOf.filter(host => !excluded.includes(host))
  const spareManagers = managers.some(host => involved.has(host)) ? [] : managers
  return { only, out: all.filter(host => !involved.has(host) && host !== spareManagers[0]), spareManagers }
}

function requireOneStepNamed(name: string, { steps = [] }: Topology): void {
  const entries = [...listGroupEntries(steps), ...listStepEntries(steps)]
  const meant = entries
    .filter(entry => entry.spec.name === name || qualifyName(entry) === name)
    .map(qualifyName)
  const count = meant.length
  const distinct = meant.filter(one => one !== name && meant.indexOf(one) === meant.lastIndexOf(one))
  if (count > 1)
    throw new CommandError(
      'usage',
      `--start-at: ${count} steps are called '${name}'`,
      distinct.length > 0
        ? `write ${distinct.map(one => `'${one}'`).join(' or ')}`
        : 'give the step that you mean a unique name',
    )
  if (count === 0)
    throw new CommandError(
      'usage',
      `--start-at: no step is called '${name}'`,
      suggestName(name, [...collectStepNames(steps)], 'steps'),
    )
}

function requireKnownTags(tags: readonly string[], { steps = [] }: Topology): void {
  const known = [...new Set(listStepEntries(steps).flatMap(listTags))].sort()
  const unknown = tags.find(tag => !known.includes(tag) && !SPECIAL_TAGS.includes(tag))
  if (unknown === undefined) return
  const help = known.length === 0 ? "write 'tags' on a step or group" : suggestName(unknown, known, 'tags')
  throw new CommandError('usage', `no step has the tag '${unknown}'`, help)
}

function listProducts(topology: Topology): readonly string[] {
  const sections = (['ucp', 'swarm', 'dtr', 'registry', 'loadBalancer'] as const).filter(
    name => topology[name],
  )
  return [...(topology.docker.hosts.length > 0 ? ['docker'] : []), ...sections]
}

/** Names the steps that are left out. If a whole group is left out, names the group instead of its steps. */
function nameUnselectedSteps(specs: readonly StepSpec[], selected: ReadonlySet<StepSpec>): readonly string[] {
  const hasSelected = (spec: StepSpec): boolean =>
    selected.has(spec) || spec.steps?.some(hasSelected) === true
  return specs.flatMap(spec =>
    hasSelected(spec) ? nameUnselectedSteps(spec.steps ?? [], selected) : spec.name,
  )
}

/** Lists the hosts that the steps selected by `--only` depend on, such as load balancers, quorum peers and the sources of copies. */
async function findSupportingHosts(
  only: SelectedScope,
  topology: Topology,
  areHostsSelected: boolean,
): Promise<{ readonly needed: readonly HostName[]; readonly anyManagerOf: readonly HostName[] }> {
  if ((topology.steps ?? []).length === 0) return { needed: [], anyManagerOf: [] }
  const { expandSteps } = await import('../../procedures/customSteps/expand.ts')
  const { listHostsThatMayGoDown } = await import('../../procedures/customSteps/outages.ts')
  const { products } = await import('../../procedures/catalog/products.ts')
  const { hosts } = topology
  const expansion = expandSteps({ ...topology, only }, new Map())
  const allSteps = expansion.selectedEntries.flatMap(({ steps }) => steps)
  const steps = areHostsSelected
    ? allSteps.filter(({ kind }) => kind === 'steps.drain' || kind === 'step.copy')
    : allSteps
  // Before a member goes down, the other members of its quorums must be checked, so those hosts are needed too.
  const members = products.flatMap(product => product.listMembers?.(topology, new Map()) ?? [])
  const goingDown = listHostsThatMayGoDown(expansion.selectedEntries, members)
  const losesMember = (quorum: Plan['quorums'][number]): boolean =>
    listInvolvedHosts({ hosts, steps: [], quorums: [quorum] }).some(host => goingDown.has(host))
  const productsAtRisk = goingDown.size === 0 ? [] : products.filter(product => product.wanted(topology))
  const quorums = productsAtRisk.flatMap(product => product.quorums(topology, new Map())).filter(losesMember)
  // If the steps may take a node down, a manager is needed to move the stacks' tasks off that node.
  const managers = goingDown.size > 0 && topology.stacks ? (topology.swarm ?? topology.ucp)?.managers : []
  // Also include the hosts that have to be queried in order to plan the selected steps.
  const queried = expansion.undecided.map(({ asked }) => asked)
  return {
    needed: [...listInvolvedHosts({ hosts, steps, quorums }), ...queried],
    anyManagerOf: managers ?? [],
  }
}

export function getWithoutAndOnlyFlagValues(plan: Plan): {
  readonly without?: string
  readonly only?: string
} {
  const without = listMissingHosts(plan)
  return {
    ...(without.length > 0 && { without: without.join(',') }),
    ...(plan.only && { only: plan.only.chosen.join(',') }),
  }
}

/** Builds a value for the `--only` flag that selects the given hosts and keeps the current selection of steps. */
export function formatOnlyFlagValueForHosts(hosts: readonly HostName[], topology: Topology): string {
  const { steps: selectedSteps = [], chosen: typedTerms = [] } = topology.only ?? {}
  const stepNames = collectStepNames(topology.steps ?? [])
  const couldBeMistakenForStep = (host: string): boolean => stepNames.has(host)
  const couldBeMistakenForHost = (step: string): boolean => resolveHostOrRole(step, topology) !== undefined
  const hostTerms = hosts.map(host => (couldBeMistakenForStep(host) ? `host:${host}` : host))
  const stepTerms = selectedSteps.map(step => (couldBeMistakenForHost(step) ? `step:${step}` : step))
  const tagAndLimitTerms = typedTerms.filter(term => TAG_OR_LIMIT_TERM.test(term))
  return [...hostTerms, ...stepTerms, ...tagAndLimitTerms].join(',')
}

/** Splits `--only` at commas, except for commas inside a known name. */
function splitOnlyFlagAtCommasOutsideNames(text: string, topology: Topology): readonly string[] {
  const parts = text.split(',')
  const terms: string[] = []
  for (let start = 0; start < parts.length;) {
    const joinUpTo = (to: number): string => parts.slice(start, to).join(',').trim()
    let end = parts.length
    while (end > start + 1 && !isHostRoleOrStepName(joinUpTo(end), topology)) end -= 1
    terms.push(joinUpTo(end))
    start = end
  }
  return terms.filter(term => term !== '')
}

function isHostRoleOrStepName(term: string, topology: Topology): boolean {
  const [, prefix, name = term] = /^(host|step|start-at):(.*)$/.exec(term) ?? []
  return (
    (prefix !== 'step' && resolveHostOrRole(name, topology) !== undefined) ||
    (prefix !== 'host' && collectStepNames(topology.steps ?? []).has(name))
  )
}

function resolveOnlyTerm(word: string, topology: Topology): OnlyTerm {
  const { hosts, roles, steps = [] } = topology
  const names = collectStepNames(steps)
  const hostNames = [...Object.keys(hosts), ...Object.keys(roles).filter(role => roles[role]?.length)]
  const resolve = (kind: string | undefined, name: string): OnlyTerm | undefined => {
    const matchingHosts = kind === 'step' ? undefined : resolveHostOrRole(name, topology)
    const isStep = kind !== 'host' && names.has(name)
    if (matchingHosts !== undefined && isStep)
      throw new CommandError(
        'usage',
        `--only: '${name}' is a ${Object.hasOwn(hosts, name) ? 'host' : 'role'} and also a step`,
        `write host:${name} or step:${name}`,
      )
    if (matchingHosts !== undefined) return { word, hosts: matchingHosts }
    return isStep ? { word, step: name } : undefined
  }
  const [, kind, rest = ''] = /^(host|step):(.*)$/.exec(word) ?? []
  // Try the whole word as a name first, because a step may really be named 'host:x'. Only then treat 'host:' or 'step:' as a
  // prefix that says which kind of name follows.
  const term = resolve(undefined, word) ?? (kind === undefined ? undefined : resolve(kind, rest.trim()))
  if (term !== undefined) return term
  const [, flag, value = ''] = TAG_OR_LIMIT_TERM.exec(word) ?? []
  if (flag !== undefined) return { word, flag, value }
  const stack = resolveStackTerm(word, topology)
  if (stack !== undefined) return { word, stack }
  const allNames = [...hostNames, ...names, ...mapStackAndServiceNamesToSelections(topology).keys()]
  const candidates = kind === 'host' ? hostNames : kind === 'step' ? [...names] : allNames
  const subject =
    kind === 'host' ? 'no host and no role is' : kind === 'step' ? 'no step is' : 'nothing here is'
  const name = kind === undefined ? word : rest.trim()
  // Also suggest a step whose name is a prefix of the input, in case the user pasted a full title such as 'Reload on w1'.
  const suggestion =
    findClosestMatch(name, candidates) ?? candidates.find(candidate => name.startsWith(`${candidate} `))
  throw new CommandError(
    'usage',
    `--only: ${subject} called '${name}'`,
    suggestion === undefined ? `there are ${candidates.join(', ')}` : `did you mean '${suggestion}'?`,
  )
}

function resolveHostOrRole(name: string, { hosts, roles }: Topology): readonly HostName[] | undefined {
  if (Object.hasOwn(hosts, name)) return [name]
  const role = getOwn(roles, name)
  return role !== undefined && role.length > 0 ? role : undefined
}

function collectStepNames(stepSpecs: readonly StepSpec[]): ReadonlySet<string> {
  const entries = [...listGroupEntries(stepSpecs), ...listStepEntries(stepSpecs)]
  return new Set(entries.flatMap(entry => [entry.spec.name, qualifyName(entry)]))
}
