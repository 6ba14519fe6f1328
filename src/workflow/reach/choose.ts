import { namedHosts } from '../../plan/namedHosts.ts'
import { nearest } from '../../plan/nearest.ts'
import { missing } from '../../plan/only.ts'
import type { HostName, Plan } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Choice, Topology } from '../../playbook/topology.ts'
import { Quit } from '../terminal/exit.ts'

/** The parsed `--only` selection, and the hosts that the selection does not involve. */
export interface Chosen {
  readonly only: Choice
  readonly out: readonly HostName[]
}

/** One term of `--only`, resolved to hosts or to a step. */
type Meaning = { readonly word: string } & (
  | { readonly hosts: readonly HostName[] }
  | { readonly step: string }
)

/**
 * Parses `--only`, such as 'web,db1' or 'Time service'. Hosts and roles select where, and step names select what.
 * Other hosts stay involved if the selected steps need them. If hosts are named, that means only balancers to drain
 * from and the quorum peers of a reboot.
 * @throws Quit for an unknown or ambiguous term
 */
export async function choose(text: string, topology: Topology): Promise<Chosen> {
  const terms = wordsOf(text, topology).map(word => meaningOf(word, topology))
  if (terms.length === 0)
    throw new Quit('usage', '--only is empty', 'list hosts, roles or step names, separated by commas')
  const named = new Set(terms.flatMap(term => ('hosts' in term ? term.hosts : [])))
  const steps = [...new Set(terms.flatMap(term => ('step' in term ? [term.step] : [])))].sort()
  const all = Object.keys(topology.hosts)
  const stepHosts = new Set(steps.length === 0 ? all : placesOf(steps, topology.steps ?? []))
  const hosts = all.filter(host => stepHosts.has(host) && (named.size === 0 || named.has(host)))
  if (hosts.length === 0)
    throw new Quit(
      'usage',
      `none of the chosen steps runs on ${[...named].join(', ')}`,
      `they run on ${[...stepHosts].join(', ')}`,
    )
  const only: Choice = {
    chosen: [...new Set(terms.map(({ word }) => word))].sort(),
    hosts,
    ...(steps.length > 0 && { steps }),
  }
  const involved = new Set([...hosts, ...(await besides(only, topology, named.size > 0))])
  return { only, out: all.filter(host => !involved.has(host)) }
}

/** Lists the other hosts that the selected custom steps need. */
async function besides(only: Choice, topology: Topology, isDrainOnly: boolean): Promise<readonly HostName[]> {
  if ((topology.steps ?? []).length === 0) return []
  const [{ makeSteps }, { products }] = await Promise.all([
    import('../../catalog/steps/make.ts'),
    import('../../catalog/index.ts'),
  ])
  const { hosts } = topology
  const making = makeSteps({ ...topology, only }, new Map())
  const made = making.made.flatMap(({ steps }) => steps)
  const steps = isDrainOnly ? made.filter(({ kind }) => kind === 'steps.drain') : made
  // A reboot needs the other members of the host's quorums, to check that the host can be spared.
  const rebooting = new Set(made.filter(({ kind }) => kind === 'step.reboot').map(({ host }) => host))
  const quorums =
    rebooting.size === 0
      ? []
      : products
          .filter(product => product.wanted(topology))
          .flatMap(product => product.quorums(topology, new Map()))
          .filter(quorum =>
            namedHosts({ hosts, steps: [], quorums: [quorum] }).some(host => rebooting.has(host)),
          )
  // Include the hosts that provide `facts` for steps on other hosts.
  return [...namedHosts({ hosts, steps, quorums }), ...making.undecided.map(({ asked }) => asked)]
}

/** Returns the `--without` and `--only` values that reproduce the scope of this plan. */
export function flagsOf(plan: Plan): { readonly without?: string; readonly only?: string } {
  const without = missing(plan)
  return {
    ...(without.length > 0 && { without: without.join(',') }),
    ...(plan.only && { only: plan.only.chosen.join(',') }),
  }
}

/** Builds an `--only` value that selects these hosts and the steps that were selected before. */
export function onlyThese(names: readonly HostName[], topology: Topology): string {
  const steps = namesOf(topology.steps ?? [])
  return [
    ...names.map(name => (steps.has(name) ? `host:${name}` : name)),
    ...(topology.only?.steps ?? []).map(name =>
      hostsOf(name, topology) === undefined ? name : `step:${name}`,
    ),
  ].join(',')
}

/** Splits `--only` at commas, except for commas inside a known name. */
function wordsOf(text: string, topology: Topology): readonly string[] {
  const parts = text.split(',')
  const words: string[] = []
  for (let start = 0; start < parts.length;) {
    const joined = (to: number): string => parts.slice(start, to).join(',').trim()
    let end = parts.length
    while (end > start + 1 && !isKnown(joined(end), topology)) end -= 1
    words.push(joined(end))
    start = end
  }
  return words.filter(word => word !== '')
}

function isKnown(word: string, topology: Topology): boolean {
  const [, kind, name = word] = /^(host|step):(.*)$/.exec(word) ?? []
  return (
    (kind !== 'step' && hostsOf(name, topology) !== undefined) ||
    (kind !== 'host' && namesOf(topology.steps ?? []).has(name))
  )
}

function meaningOf(word: string, topology: Topology): Meaning {
  const { hosts, roles, steps = [] } = topology
  const names = namesOf(steps)
  const hostNames = [...Object.keys(hosts), ...Object.keys(roles).filter(role => roles[role]?.length)]
  const resolve = (kind: string | undefined, name: string): Meaning | undefined => {
    const matchingHosts = kind === 'step' ? undefined : hostsOf(name, topology)
    const isStep = kind !== 'host' && names.has(name)
    if (matchingHosts !== undefined && isStep)
      throw new Quit(
        'usage',
        `--only: '${name}' is a ${hosts[name] === undefined ? 'role' : 'host'} and a step`,
        `write host:${name} or step:${name}`,
      )
    if (matchingHosts !== undefined) return { word, hosts: matchingHosts }
    return isStep ? { word, step: name } : undefined
  }
  const [, kind, rest = ''] = /^(host|step):(.*)$/.exec(word) ?? []
  // Try the whole term first, because a step's name may itself start with 'host:' or 'step:'.
  const found = resolve(undefined, word) ?? (kind === undefined ? undefined : resolve(kind, rest.trim()))
  if (found !== undefined) return found
  const known = kind === 'host' ? hostNames : kind === 'step' ? [...names] : [...hostNames, ...names]
  const what = kind === 'host' ? 'no host and no role is' : kind === 'step' ? 'no step is' : 'nothing here is'
  const name = kind === undefined ? word : rest.trim()
  // Plans show a step's name followed by its item or host, so also match by prefix.
  const suggestion = nearest(name, known) ?? known.find(candidate => name.startsWith(`${candidate} `))
  throw new Quit(
    'usage',
    `--only: ${what} called '${name}'`,
    suggestion === undefined ? `there are ${known.join(', ')}` : `did you mean '${suggestion}'?`,
  )
}

function hostsOf(name: string, { hosts, roles }: Topology): readonly HostName[] | undefined {
  if (Object.hasOwn(hosts, name)) return [name]
  const role = Object.hasOwn(roles, name) ? roles[name] : undefined
  return role !== undefined && role.length > 0 ? role : undefined
}

/** Collects the names of all custom steps and groups, at any depth. */
function namesOf(specs: readonly StepSpec[]): ReadonlySet<string> {
  return new Set(specs.flatMap(({ name, steps = [] }) => [name, ...namesOf(steps)]))
}

/** Lists the hosts on which the named steps run. */
function placesOf(names: readonly string[], specs: readonly StepSpec[]): readonly HostName[] {
  return specs.flatMap(({ name, hosts, steps = [] }) =>
    names.includes(name) ? hosts : placesOf(names, steps),
  )
}
