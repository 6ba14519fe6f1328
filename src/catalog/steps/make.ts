import { answerTo, type Fact, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Check, FactRef, HostName, Json, Step } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askMachine } from '../os/facts.ts'
import { answersOn, askAnswers, factTypes } from './askedFacts.ts'
import type { Deed, Site } from './action.ts'
import { deedOf } from './actions.ts'
import { asWritten } from './asWritten.ts'
import { onlyIf } from './condition.ts'
import { drained } from './drain.ts'
import { entriesOf, type Entry, sameFile } from './entries.ts'
import { type Language, languageAsking, languageOf } from './expression.ts'
import { type Instance, instancesOf, languageIn, asksItem } from './instances.ts'
import { wavesOf } from './waves.ts'
import { wholeOf } from './whole.ts'
import { tolerant } from './mayFail.ts'
import { isAbout, parted } from './only.ts'
import { Mistake, Undecided } from './mistake.ts'
import { find } from './pages.ts'
import { dueOf, withNotes } from './onChange.ts'
import { fileFact } from './paths.ts'
import { branchFact } from './git.ts'
import { othersFact } from './prune.ts'
import { putsOn } from './puts.ts'
import { assessRisk } from './risk.ts'
import { HostScopes } from './hostScopes.ts'
import { machineOf, type Scope } from './scope.ts'
import type { Raw } from './values.ts'
import { slugsOf } from './slug.ts'
import { askUpgrades, knownUpgrades } from './upgrade.ts'
import { type Reader, readerOf } from './words.ts'

/**
 * Never true: a step that could not be decided when the plan was made (its host was not seen) asks it before anything, so
 * that such a plan stops there and does not guess.
 */
export const decidedFact: Fact = {
  name: 'step.decided',
  about:
    'Whether a step whose condition or content depends on the machine was already decided when the plan was made. Never true.',
  scope: 'host',
  probe: () => ({ argv: ['true'] }),
  parse: ({ code }) => (code === 0 ? false : undefined),
}

/**
 * The steps that one entry of the playbook becomes, by host in the order of the entry's, not yet put in their place. `spec.name` is what the
 * playbook calls it.
 */
export interface MadeSteps extends Entry {
  /** The name with what tells its items apart: 'Account ann'. */
  readonly name: string
  /** What tells the items of each loop around it, the outermost first. */
  readonly items: readonly string[]
  /** What stands in the ids for the name. */
  readonly slug: string
  readonly steps: readonly Step[]
}

export interface Making {
  readonly made: readonly MadeSteps[]
  /** Those that are not chosen (`--only`). */
  readonly others: readonly MadeSteps[]
  readonly findings: readonly Finding[]
  /** Hosts that were not seen and would have decided something. */
  readonly undecided: readonly OpenStep[]
}

interface OpenStep extends Pick<Entry, 'path'> {
  readonly host: HostName
  /** The host that has to answer. */
  readonly asked: HostName
  readonly why: string
}

const languages = new WeakMap<object, Language>()
const noVars = {}

/** All that is named `vars`: the common ones, and those of each host that has some. */
export function varsOf({ vars = noVars, hostVars = {} }: Topology): readonly Raw[] {
  return [vars, ...Object.values(hostVars)]
}

/** The language of a playbook's expressions; made once, since plans are made several times. */
export function languageFor(topology: Topology): Language {
  const key = topology.facts ?? topology.hostVars ?? topology.vars ?? noVars
  const known = languages.get(key)
  if (known !== undefined) return known
  const all = varsOf(topology)
  const made = topology.facts === undefined ? languageOf(...all) : languageAsking(factTypes(topology), ...all)
  languages.set(key, made)
  return made
}

/** Makings of a playbook, the newest last, by what was known of its machines. */
const makings = new WeakMap<Topology, readonly { readonly known: string; readonly making: Making }[]>()

/** All own steps for what is known. Pure. What is wrong with a step is a finding, and the step is left out. */
export function makeSteps(topology: Topology, facts: Facts): Making {
  // Rules, plan and findings ask for the same steps over and over. Of all facts they depend on the machines, their package sources and what the playbook asks.
  const hosts = Object.keys(topology.hosts)
  const machines = hosts.map(host => machineOf(host, facts) ?? null)
  const answers = askAnswers(topology, hosts).map(ref => answerTo(ref, facts) ?? null)
  const known = JSON.stringify([
    machines,
    knownUpgrades(topology, facts),
    answers,
    decidingAnswers(topology, facts),
  ])
  const before = makings.get(topology) ?? []
  const same = before.find(one => one.known === known)
  if (same !== undefined) return same.making
  const making = makeAll(topology, facts)
  makings.set(topology, [...before.slice(-1), { known, making }])
  return making
}

function makeAll(topology: Topology, facts: Facts): Making {
  const language = languageFor(topology)
  const scopes = new HostScopes(topology, facts, host => answersOn(topology, host, facts))
  const findings: Finding[] = []
  const undecided: OpenStep[] = []
  const specs = topology.steps ?? []
  const entries = entriesOf(specs)
  const mistaken = (path: Finding['path'], error: Mistake): void => {
    const { code, where = path, message, help } = error
    // What the schema says of a map has its page there.
    const isOurs = code.startsWith('RB09')
    findings.push(
      isOurs
        ? find(code, where, message, help)
        : { code, severity: 'error', path: where, message, ...(help !== undefined && { help }) },
    )
  }
  const open = (path: Finding['path'], host: HostName, { message, ask }: Undecided): void => {
    if (isAbout(path, host, entries, topology.only))
      undecided.push({ path, host, asked: ask?.host ?? host, why: message })
  }
  const pathOf = (host: HostName, name: string): Finding['path'] => [
    ...(Object.hasOwn(topology.hostVars?.[host] ?? {}, name) ? ['hosts', host] : []),
    ...['vars', name],
  ]
  const scopeOf = (host: HostName): Scope => scopes.of(host)
  const instances = instancesOf(specs, { language, scopeOf, pathOf, mistaken, open })
  const slugOf = slugsWithin(instances)
  const make = (instance: Instance, beside: readonly MadeSteps[] = []): MadeSteps => {
    const { entry, name, items, scopes: seen } = instance
    const { spec, path } = entry
    const slug = slugOf(instance)
    // Told by the rules, which need no host.
    if (spec.actions.length + (spec.whole?.length ?? 0) !== 1)
      return { ...entry, name, items, slug, steps: [] }
    const steps = askedHosts(entry, topology.only?.hosts).flatMap(host => {
      const scope = seen.get(host)
      if (scope === undefined) return []
      try {
        const due = dueOf(entry, { host, slug }, entries, topology.name)
        const puts = isRest(entry) ? putsOn(host, beside) : undefined
        const at = { host, slug, facts, ...(due && { due }), puts }
        return makeStep({ entry, name }, at, topology, scope, languageIn(scope, language), error =>
          open(path, host, error),
        )
      } catch (error) {
        if (!(error instanceof Mistake)) throw error
        mistaken([...path, ...error.path], error)
        return []
      }
    })
    return { ...entry, name, items, slug, steps }
  }
  // What may go from a folder is told by what all the others put there.
  const first = new Map(
    instances.filter(({ entry }) => !isRest(entry)).map(instance => [instance, make(instance)]),
  )
  const made = instances.map(instance => first.get(instance) ?? make(instance, [...first.values()]))
  const readerOn = (group: StepSpec, host: HostName): Reader => {
    const inside = instances.find(
      ({ entry, scopes: seen }) => sameFile(entry.groups).includes(group) && seen.has(host),
    )
    const scope = inside?.scopes.get(host) ?? scopeOf(host)
    return readerOf(languageIn(scope, language), scope)
  }
  const { chosen, others } = parted(withNotes(made, topology.name), topology.only)
  const all = drained(chosen, topology, readerOn, error => {
    mistaken(error.path, error)
  })
  return { made: tolerant(all, topology), others, findings: distinct(findings), undecided }
}

/** Whether it takes away what no step put into a folder. */
function isRest({ spec }: Entry): boolean {
  return spec.actions.some(action => 'keep' in action)
}

/** Names are those of one file, and so are the ids made of them. */
function slugsWithin(instances: readonly Instance[]): (instance: Instance) => string {
  const names = new Map<string, string[]>()
  for (const { prefix, name } of instances) names.set(prefix, [...(names.get(prefix) ?? []), name])
  const slugs = new Map([...names].map(([prefix, all]) => [prefix, slugsOf(all)]))
  return ({ prefix, name }) => {
    const slug = slugs.get(prefix)?.get(name) ?? ''
    return slug === '' ? '' : prefix + slug
  }
}

/** Questions of steps whose answers decide what they do. */
const deciding: ReadonlySet<string> = new Set([branchFact.name, othersFact.name])

function decidingAnswers({ steps = [] }: Topology, facts: Facts): readonly (readonly [string, Json])[] {
  const asks = entriesOf(steps).some(({ spec: { actions, whole = [] } }) =>
    [...actions, ...whole].some(one => one.kind === 'git' || 'keep' in one),
  )
  return asks ? [...facts].filter(([key]) => deciding.has(key.slice(0, key.indexOf('@')))) : []
}

/** What may decide what own steps do: what their machines are, what the package sources have, and what the playbook asks. */
export function decidedHosts(topology: Topology): readonly FactRef[] {
  const hosts = [...new Set((topology.steps ?? []).flatMap(({ hosts }) => hosts))].sort()
  return [...hosts.map(askMachine), ...askUpgrades(topology), ...askAnswers(topology, hosts)]
}

/** A person is asked once, whatever the number of hosts; where hosts take turns, once in each turn. */
function askedHosts({ spec, groups }: Entry, chosen?: readonly HostName[]): readonly HostName[] {
  if (spec.actions[0]?.kind !== 'pause') return spec.hosts
  const hosts = spec.hosts.filter(host => chosen?.includes(host) ?? true)
  const turns = groups.find(({ atOnce }) => atOnce !== undefined)
  if (turns === undefined) return hosts.slice(0, 1)
  return wavesOf(turns).flatMap(wave => hosts.filter(host => wave.includes(host)).slice(0, 1))
}

function makeStep(
  { entry, name }: Pick<Instance, 'entry' | 'name'>,
  at: Omit<Site, 'read'>,
  topology: Topology,
  scope: Scope,
  language: Language,
  tell: (error: Undecided) => void,
): readonly Step[] {
  const { host, slug } = at
  const { spec, groups } = entry
  const read = readerOf(language, scope)
  const open = [...(scope.open ?? [])]
  const later = [...(scope.later ?? [])]
  let ask: FactRef | undefined
  if (scope.itemsOf !== undefined) open.push(`there is something in ${scope.itemsOf}`)
  for (const { when } of [...sameFile(groups), spec]) {
    if (when === undefined || (scope.itemsOf !== undefined && asksItem(when))) continue
    const applies = decided(
      () => {
        const one = read.later(when, ['when'])
        return one === undefined ? read.condition(when, ['when']) : later.push(one) > 0
      },
      error => {
        ask ??= error.ask
        tell(error)
      },
    )
    if (applies === false) return []
    if (applies === undefined) open.push(when.trim())
  }
  const site: Site = { ...at, read }
  const [action = wholeOf(spec, read)] = spec.actions
  let wanted: FactRef | undefined
  const deed =
    ((scope.itemsOf !== undefined && undecidedDeed(site, action, entry, topology, language)) ||
      decided(
        () => deedOf(action, site, [action.kind]),
        error => {
          // What only the keys of an item ask is not among the first questions either.
          if (error.ask !== undefined && (deciding.has(error.ask.fact) || spec.whole)) wanted = error.ask
          tell(error)
        },
      )) ??
    undecidedDeed(site, action, entry, topology, language, wanted)
  const made = stepOf(entry, name, action, { host, slug }, deed, topology)
  const step = later.length === 0 ? made : onlyIf(made, later)
  if (open.length === 0) return [step]
  const given = { condition: open.join(' && '), ask: ask ?? askMachine(host) }
  return [{ ...step, requires: [decidedIs(host, slug, null), ...step.requires], given }]
}

/** Undefined when the host would have to be known. */
function decided<T>(act: () => T, tell: (error: Undecided) => void): T | undefined {
  try {
    return act()
  } catch (error) {
    if (!(error instanceof Undecided)) throw error
    tell(error)
    return undefined
  }
}

function decidedIs(host: HostName, slug: string, secrets: Json): Check {
  return {
    fact: decidedFact.name,
    host,
    args: { step: slug, ...(secrets !== null && { secrets }) },
    is: true,
  }
}

/** Stands in a plan for a step that cannot be known yet. Names its secrets, so that they are at hand when it is. */
function undecidedDeed(
  site: Site,
  action: ActionSpec,
  { spec, groups }: Entry,
  topology: Topology,
  language: Language,
  /** A question whose answer would decide it. */
  wanted?: FactRef,
): Deed {
  const { host, slug } = site
  const around = [...groups, spec].map(({ forEach, uses }) => [forEach, uses])
  const text = JSON.stringify([action, around, topology.vars ?? {}, topology.hostVars?.[host] ?? {}])
  const secrets = text.includes('secret(')
    ? [...text.matchAll(/(?:"|')((?:env:[A-Za-z_]\w*|file:[^"'\\]+))(?:\\?"|')/g)].map(([, secret = '']) => ({
        secret,
      }))
    : []
  const isDecided = decidedIs(host, slug, secrets.length === 0 ? null : secrets)
  return {
    requires: [isDecided],
    goal: [isDecided, ...foreseen(host, action), ...(wanted === undefined ? [] : [{ ...wanted, is: {} }])],
    run: asWritten(action, site, language),
    withinSeconds: 0,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }
}

/** What will be asked in any case goes with the first questions: a text that depends on the machine costs no second round. */
function foreseen(host: HostName, action: ActionSpec): readonly Check[] {
  const isFile = action.kind === 'template' || (action.kind === 'file' && action.state === 'file')
  if (!isFile || action.path.includes('${{')) return []
  return [{ fact: fileFact.name, host, args: { path: action.path }, is: {} }]
}

function stepOf(
  entry: Entry,
  name: string,
  action: ActionSpec,
  { host, slug }: Pick<Site, 'host' | 'slug'>,
  deed: Deed,
  topology: Topology,
): Step {
  const { spec } = entry
  const several = hostCount(topology) > 1
  return {
    id: `step.${action.kind}@${host}:${slug}`,
    kind: `step.${action.kind}`,
    title: `${name}${several ? ` on ${host}` : ''}`,
    section: sectionOf(entry),
    host,
    needs: [],
    requires: deed.requires ?? [],
    during: [],
    goal: deed.goal,
    run: deed.run,
    withinSeconds: deed.withinSeconds,
    takes: deed.takes,
    ...assessRisk(spec.risk, action, deed),
    inDoubt: deed.inDoubt ?? 'repeat',
    ...(spec.retries !== undefined && { retries: spec.retries }),
    ...(deed.undo !== undefined && { undo: deed.undo }),
    ...(deed.touches !== undefined && { touches: deed.touches }),
    ...(deed.opaque && { opaque: true }),
  }
}

const hostCounts = new WeakMap<Topology['hosts'], number>()

/** Counted once: each step on each host asks for it. */
function hostCount({ hosts }: Topology): number {
  const known = hostCounts.get(hosts) ?? Object.keys(hosts).length
  hostCounts.set(hosts, known)
  return known
}

function sectionOf({ spec: { before, after }, groups: [group] }: Entry): string {
  return [
    group === undefined ? 'Own steps' : headingOf(group),
    ...(after === undefined ? [] : [`after ${after}`]),
    ...(before === undefined ? [] : [`before ${before}`]),
  ].join(' ')
}

/** 'New release: 3 hosts, 1 at a time' */
function headingOf(group: StepSpec): string {
  const { name, hosts, atOnce } = group
  const [wave = []] = wavesOf(group)
  return atOnce === undefined || wave.length === hosts.length
    ? name
    : `${name}: ${hosts.length} hosts, ${wave.length} at a time`
}

/** What is wrong at one place on several hosts is said once. */
function distinct(findings: readonly Finding[]): readonly Finding[] {
  const byPlace = new Map<string, Finding[]>()
  for (const one of findings) byPlace.set(placeOf(one), [...(byPlace.get(placeOf(one)) ?? []), one])
  return [...byPlace.values()].flatMap(([first, ...more]) => {
    if (first === undefined) return []
    const others = more.filter(({ message }) => message !== first.message).length
    return [others === 0 ? first : { ...first, message: `${first.message} (and on ${others} more)` }]
  })
}

/** Two findings of one code at one place are the same mistake. */
export function placeOf({ code, path }: Finding): string {
  return JSON.stringify([code, path])
}
