import { getOrCompute } from '../../plan/cached.ts'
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

/** A guard that is always false. Steps that could not be decided during planning require it, so such a plan stops instead of guessing. */
export const decidedFact: Fact = {
  name: 'step.decided',
  about:
    'Whether a step whose condition or content depends on the machine was already decided when the plan was made. Never true.',
  scope: 'host',
  probe: () => ({ argv: ['true'] }),
  parse: ({ code }) => (code === 0 ? false : undefined),
}

/** The steps that one playbook entry expands to, one per host, before their dependencies are set. */
export interface MadeSteps extends Entry {
  /** The entry's name including its loop items, such as 'Account ann'. `spec.name` is the name as written. */
  readonly name: string
  /** The label of the current item of each enclosing loop, outermost first. */
  readonly items: readonly string[]
  /** The form of the name that is used in step ids. */
  readonly slug: string
  readonly steps: readonly Step[]
}

export interface Making {
  readonly made: readonly MadeSteps[]
  /** Entries that `--only` leaves out. */
  readonly others: readonly MadeSteps[]
  readonly findings: readonly Finding[]
  /** Steps that could not be decided because a host has not answered. */
  readonly undecided: readonly OpenStep[]
}

interface OpenStep extends Pick<Entry, 'path'> {
  readonly host: HostName
  /** The host whose answer is missing. */
  readonly asked: HostName
  readonly why: string
}

const languages = new WeakMap<object, Language>()
const noVars = {}

/** Returns the playbook's `vars` and those of each host. */
export function varsOf({ vars = noVars, hostVars = {} }: Topology): readonly Raw[] {
  return [vars, ...Object.values(hostVars)]
}

/** Returns the expression language of a playbook. Cached, because a playbook is planned several times. */
export function languageFor(topology: Topology): Language {
  const key = topology.facts ?? topology.hostVars ?? topology.vars ?? noVars
  return getOrCompute(languages, key, () => {
    const all = varsOf(topology)
    return topology.facts === undefined ? languageOf(...all) : languageAsking(factTypes(topology), ...all)
  })
}

/** The last two expansions of each playbook, keyed by the facts that they depend on. */
const makings = new WeakMap<Topology, readonly { readonly known: string; readonly making: Making }[]>()

/** Expands the playbook's `steps:` into plan steps. An invalid step is left out and reported as a finding. Pure. */
export function makeSteps(topology: Topology, facts: Facts): Making {
  // Rules and planning call this function repeatedly, so cache the result by the few facts that affect it.
  const hosts = Object.keys(topology.hosts)
  const machines = hosts.map(host => machineOf(host, facts) ?? null)
  const answers = askAnswers(topology, hosts).map(ref => answerTo(ref, facts) ?? null)
  const inputsKey = JSON.stringify([
    machines,
    knownUpgrades(topology, facts),
    answers,
    decidingAnswers(topology, facts),
  ])
  const history = makings.get(topology) ?? []
  const hit = history.find(cachedEntry => cachedEntry.known === inputsKey)
  if (hit !== undefined) return hit.making
  const expansion = makeAll(topology, facts)
  makings.set(topology, [...history.slice(-1), { known: inputsKey, making: expansion }])
  return expansion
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
    // Schema errors have their pages elsewhere, so `stepFinding` cannot create them.
    const isStepCode = code.startsWith('RB09')
    findings.push(
      isStepCode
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
  const expand = (instance: Instance, otherEntries: readonly MadeSteps[] = []): MadeSteps => {
    const { entry, name, items, scopes: hostScopes } = instance
    const { spec, path } = entry
    const slug = slugOf(instance)
    // `validateStepShape` reports a step that does not have exactly one action.
    if (spec.actions.length + (spec.whole?.length ?? 0) !== 1)
      return { ...entry, name, items, slug, steps: [] }
    const steps = askedHosts(entry, topology.only?.hosts).flatMap(host => {
      const scope = hostScopes.get(host)
      if (scope === undefined) return []
      try {
        const due = dueOf(entry, { host, slug }, entries, topology.name)
        const puts = isRest(entry) ? putsOn(host, otherEntries) : undefined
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
  // Expand prune steps last, because they must keep the files that the other steps create.
  const withoutPrune = new Map(
    instances.filter(({ entry }) => !isRest(entry)).map(instance => [instance, expand(instance)]),
  )
  const made = instances.map(
    instance => withoutPrune.get(instance) ?? expand(instance, [...withoutPrune.values()]),
  )
  const readerOn = (group: StepSpec, host: HostName): Reader => {
    const inside = instances.find(
      ({ entry, scopes: hostScopes }) => sameFile(entry.groups).includes(group) && hostScopes.has(host),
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

function isRest({ spec }: Entry): boolean {
  return spec.actions.some(action => 'keep' in action)
}

/** Returns a lookup for the slug of each instance. Slugs are unique within one `uses` file. */
function slugsWithin(instances: readonly Instance[]): (instance: Instance) => string {
  const names = new Map<string, string[]>()
  for (const { prefix, name } of instances) names.set(prefix, [...(names.get(prefix) ?? []), name])
  const slugs = new Map([...names].map(([prefix, all]) => [prefix, slugsOf(all)]))
  return ({ prefix, name }) => {
    const slug = slugs.get(prefix)?.get(name) ?? ''
    return slug === '' ? '' : prefix + slug
  }
}

/** Facts whose answers change the operations of a step. */
const deciding: ReadonlySet<string> = new Set([branchFact.name, othersFact.name])

function decidingAnswers({ steps = [] }: Topology, facts: Facts): readonly (readonly [string, Json])[] {
  const isNeeded = entriesOf(steps).some(({ spec: { actions, whole = [] } }) =>
    [...actions, ...whole].some(action => action.kind === 'git' || 'keep' in action),
  )
  return isNeeded ? [...facts].filter(([key]) => deciding.has(key.slice(0, key.indexOf('@')))) : []
}

/** Returns the queries that expansion depends on: machine details, available upgrades and playbook facts. */
export function decidedHosts(topology: Topology): readonly FactRef[] {
  const hosts = [...new Set((topology.steps ?? []).flatMap(({ hosts }) => hosts))].sort()
  return [...hosts.map(askMachine), ...askUpgrades(topology), ...askAnswers(topology, hosts)]
}

/** Returns the hosts that a step runs on. A `pause` runs on one host only, or on one host per batch with `atOnce`. */
function askedHosts({ spec, groups }: Entry, chosen?: readonly HostName[]): readonly HostName[] {
  if (spec.actions[0]?.kind !== 'pause') return spec.hosts
  const hosts = spec.hosts.filter(host => chosen?.includes(host) ?? true)
  const rollingGroup = groups.find(({ atOnce }) => atOnce !== undefined)
  if (rollingGroup === undefined) return hosts.slice(0, 1)
  return wavesOf(rollingGroup).flatMap(wave => hosts.filter(host => wave.includes(host)).slice(0, 1))
}

function makeStep(
  { entry, name }: Pick<Instance, 'entry' | 'name'>,
  at: Omit<Site, 'read'>,
  topology: Topology,
  scope: Scope,
  language: Language,
  onUndecided: (error: Undecided) => void,
): readonly Step[] {
  const { host, slug } = at
  const { spec, groups } = entry
  const read = readerOf(language, scope)
  const openConditions = [...(scope.open ?? [])]
  const later = [...(scope.later ?? [])]
  let ask: FactRef | undefined
  if (scope.itemsOf !== undefined) openConditions.push(`there is something in ${scope.itemsOf}`)
  for (const { when } of [...sameFile(groups), spec]) {
    if (when === undefined || (scope.itemsOf !== undefined && asksItem(when))) continue
    const applies = decided(
      () => {
        const deferred = read.later(when, ['when'])
        return deferred === undefined ? read.condition(when, ['when']) : later.push(deferred) > 0
      },
      error => {
        ask ??= error.ask
        onUndecided(error)
      },
    )
    if (applies === false) return []
    if (applies === undefined) openConditions.push(when.trim())
  }
  const context: Site = { ...at, read }
  const [action = wholeOf(spec, read)] = spec.actions
  let decidingQuery: FactRef | undefined
  const draft =
    ((scope.itemsOf !== undefined && undecidedDeed(context, action, entry, topology, language)) ||
      decided(
        () => deedOf(action, context, [action.kind]),
        error => {
          // Add the query to the goal, because the first round of fact gathering does not include it.
          if (error.ask !== undefined && (deciding.has(error.ask.fact) || spec.whole))
            decidingQuery = error.ask
          onUndecided(error)
        },
      )) ??
    undecidedDeed(context, action, entry, topology, language, decidingQuery)
  const made = stepOf(entry, name, action, { host, slug }, draft, topology)
  const step = later.length === 0 ? made : onlyIf(made, later)
  if (openConditions.length === 0) return [step]
  const given = { condition: openConditions.join(' && '), ask: ask ?? askMachine(host) }
  return [{ ...step, requires: [decidedIs(host, slug, null), ...step.requires], given }]
}

/** Returns undefined if the computation needs a fact that is not known yet. */
function decided<T>(compute: () => T, onUndecided: (error: Undecided) => void): T | undefined {
  try {
    return compute()
  } catch (error) {
    if (!(error instanceof Undecided)) throw error
    onUndecided(error)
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

/**
 * Builds a placeholder for a step that cannot be decided yet. The placeholder lists the step's secrets, so that they are loaded
 * in time.
 */
function undecidedDeed(
  context: Site,
  action: ActionSpec,
  { spec, groups }: Entry,
  topology: Topology,
  language: Language,
  /** A query whose answer would decide the step. */
  wanted?: FactRef,
): Deed {
  const { host, slug } = context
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
    run: asWritten(action, context, language),
    withinSeconds: 0,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }
}

/** Returns the file check that the decided step will need, which saves a second round trip to the host. */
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
  draft: Deed,
  topology: Topology,
): Step {
  const { spec } = entry
  const hasSeveralHosts = hostCount(topology) > 1
  return {
    id: `step.${action.kind}@${host}:${slug}`,
    kind: `step.${action.kind}`,
    title: `${name}${hasSeveralHosts ? ` on ${host}` : ''}`,
    section: sectionOf(entry),
    host,
    needs: [],
    requires: draft.requires ?? [],
    during: [],
    goal: draft.goal,
    run: draft.run,
    withinSeconds: draft.withinSeconds,
    takes: draft.takes,
    ...assessRisk(spec.risk, action, draft),
    inDoubt: draft.inDoubt ?? 'repeat',
    ...(spec.retries !== undefined && { retries: spec.retries }),
    ...(draft.undo !== undefined && { undo: draft.undo }),
    ...(draft.touches !== undefined && { touches: draft.touches }),
    ...(draft.opaque && { opaque: true }),
  }
}

const hostCounts = new WeakMap<Topology['hosts'], number>()

/** Cached, because it is called for every step on every host. */
function hostCount({ hosts }: Topology): number {
  return getOrCompute(hostCounts, hosts, () => Object.keys(hosts).length)
}

function sectionOf({ spec: { before, after }, groups: [group] }: Entry): string {
  return [
    group === undefined ? 'Own steps' : headingOf(group),
    ...(after === undefined ? [] : [`after ${after}`]),
    ...(before === undefined ? [] : [`before ${before}`]),
  ].join(' ')
}

/** Returns a heading such as 'New release: 3 hosts, 1 at a time'. */
function headingOf(group: StepSpec): string {
  const { name, hosts, atOnce } = group
  const [wave = []] = wavesOf(group)
  return atOnce === undefined || wave.length === hosts.length
    ? name
    : `${name}: ${hosts.length} hosts, ${wave.length} at a time`
}

/** Merges findings that have the same code and path, so that an error on several hosts is reported once. */
function distinct(findings: readonly Finding[]): readonly Finding[] {
  const byPlace = new Map<string, Finding[]>()
  for (const finding of findings)
    byPlace.set(placeOf(finding), [...(byPlace.get(placeOf(finding)) ?? []), finding])
  return [...byPlace.values()].flatMap(([first, ...duplicates]) => {
    if (first === undefined) return []
    const otherCount = duplicates.filter(({ message }) => message !== first.message).length
    return [otherCount === 0 ? first : { ...first, message: `${first.message} (and on ${otherCount} more)` }]
  })
}

/** Returns a key that is equal for findings with the same code and path. */
export function placeOf({ code, path }: Finding): string {
  return JSON.stringify([code, path])
}
