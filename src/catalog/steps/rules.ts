import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Check } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { member, textArg } from '../os/text.ts'
import { service } from '../os/facts.ts'
import { answersOn, factMistakes } from './askedFacts.ts'
import { drainFindings } from './drain.ts'
import { type Entry, entriesOf, groupsOf, sameFile } from './entries.ts'
import { type Language, looseLanguage } from './expression.ts'
import { languageFor, varsOf, type MadeSteps, type Making, makeSteps, placeOf } from './make.ts'
import { Mistake } from './mistake.ts'
import { findUnpinnedBranch } from './git.ts'
import { HostScopes } from './hostScopes.ts'
import { changeFindings } from './onChange.ts'
import { find } from './pages.ts'
import { bareIn, meaningAt } from './bareNames.ts'
import { findUnderstatedRisk } from './risk.ts'
import { rivalLines } from './rivalLines.ts'
import { rivalPaths } from './rivalPaths.ts'
import { hasStepTools } from './tools.ts'
import { hasExpression } from './values.ts'
import { at, piecesOf } from './words.ts'

type Path = Mistake['path']

/** Where a secret may stand: nobody but root sees it there. */
const mayHoldSecrets: readonly RegExp[] = [
  /^command\.(env\.|stdin$)/,
  /^file\.content$/,
  /^template\.variables\./,
  /^user\.password$/,
]

/** What is wrong with the own steps as written, before any host is asked. Nothing before the interpreters are loaded. */
export function rules(topology: Topology): readonly Finding[] {
  const steps = topology.steps ?? []
  if (steps.length === 0 || !hasStepTools()) return []
  const entries = entriesOf(steps)
  const unread = [...misnamed(topology), ...bareReferences(entries, topology)]
  if (unread.length > 0) return unread
  const asked = factMistakes(topology)
  if (asked.length > 0) return asked.map(one => find(one.code, one.path, one.message, one.help))
  const language = languageFor(topology)
  const groups = groupsOf(steps)
  const typed = [...groups, ...entries].flatMap(entry => typeFindings(entry, language))
  const told = new Set(typed.map(({ path }) => keyOf(path)))
  // The same mistake at the same place, found again by trying, says no more.
  const bare = makeSteps(topology, new Map())
  const tried = bare.findings.filter(({ path }) => !told.has(keyOf(path)))
  return [
    ...entries.flatMap(({ spec, path }) => shapeFindings(spec, path)),
    ...groups.flatMap(({ spec, path }) => groupFindings(spec, path)),
    ...groups.flatMap(group => drainFindings(group, topology)),
    ...nameFindings(bare.made),
    ...entries.flatMap(entry => changeFindings(entry, entries)),
    ...entries.flatMap(findUnderstatedRisk),
    ...typed,
    ...tried,
    ...brokenValues(topology).filter(one => !bare.findings.some(other => placeOf(other) === placeOf(one))),
    ...rivals(bare),
  ]
}

/** Steps that undo each other in every apply. Those whose condition needs the machine may well mean different ones. */
function rivals({ made, undecided }: Making): readonly Finding[] {
  const open = new Set(undecided.map(({ path }) => keyOf(path)))
  const sure = made.filter(
    one => !open.has(keyOf(one.path)) && one.steps.every(({ onlyFor, given }) => !onlyFor && !given),
  )
  const all = [...rivalTexts(sure), ...rivalLines(sure), ...rivalPaths(sure)]
  // Two texts often have two modes: one message will do.
  const told = new Set<string>()
  return all.filter(one => !told.has(placeOf(one)) && told.add(placeOf(one)))
}

function rivalTexts(made: readonly MadeSteps[]): readonly Finding[] {
  const first = new Map<string, { readonly one: MadeSteps; readonly text: string }>()
  const found = new Map<MadeSteps, Finding>()
  for (const one of made)
    for (const { host, run } of one.steps)
      for (const op of run) {
        if (!('write' in op)) continue
        const path = op.replaces ?? op.write
        const [place, text] = [`${host} ${path}`, JSON.stringify(op.content)]
        const before = first.get(place)
        if (before === undefined) first.set(place, { one, text })
        else if (before.text !== text && before.one !== one && !found.has(one)) {
          const message = `it writes another text to ${path} than '${before.one.spec.name}': each apply would change the file twice`
          found.set(one, find('RB0916', one.path, message, 'write the file in one step'))
        }
      }
  return [...found.values()]
}

function keyOf(path: Path): string {
  return JSON.stringify(path)
}

/** What looks like an expression where none is read: it would reach the hosts as it stands. */
function bareReferences(entries: readonly Entry[], topology: Topology): readonly Finding[] {
  return entries.flatMap(entry => {
    const meaning = meaningAt(entry, topology)
    return entry.spec.actions
      .flatMap(action => textsOf(action, [action.kind]))
      .flatMap(([text, here]) => {
        const bare = bareIn(text, meaning)
        if (bare === undefined) return []
        const { words, meant } = bare
        const message = `'${words}' is no expression and would stay as it is`
        const help = `write \${{ ${meant} }}, or \${{ "${words}" }} where another program reads it`
        const found = find('RB0907', [...entry.path, ...here], message, help)
        // Other programs have names of their own that read the same.
        return [/^\{\{ *vars\.\w+ *\}\}$/.test(words) ? found : { ...found, severity: 'warning' }]
      })
  })
}

function misnamed({ vars = {}, hostVars = {}, facts = {} }: Topology): readonly Finding[] {
  const all: readonly (readonly [Path, object])[] = [
    [['facts'], facts],
    [['vars'], vars],
    ...Object.entries(hostVars).map(([host, own]) => [['hosts', host, 'vars'], own] as const),
  ]
  return all.flatMap(([path, own]) =>
    Object.keys(own)
      .filter(name => !/^[A-Za-z_][A-Za-z0-9_]*$/.test(name))
      .map(name =>
        find(
          'RB0907',
          [...path, name],
          `'${name}' cannot be the name of a ${path[0] === 'facts' ? 'fact' : 'variable'}`,
          'letters, digits and _',
        ),
      ),
  )
}

/** Values that no host can have; one that only some hosts cannot have is told where a step uses it. */
function brokenValues(topology: Topology): readonly Finding[] {
  if (!varsOf(topology).some(hasExpression)) return []
  const scopes = new HostScopes(topology, new Map(), host => answersOn(topology, host, new Map()))
  const found = new Map<string, Finding>()
  for (const host of Object.keys(topology.hosts))
    for (const error of scopes.of(host).failed?.values() ?? []) {
      if (!(error instanceof Mistake) || error.where === undefined || error.code === 'RB0905') continue
      found.set(keyOf(error.where), find(error.code, error.where, error.message, error.help))
    }
  return [...found.values()]
}

/** What cannot be decided because a host did not say what it is. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  if ((topology.steps ?? []).length === 0) return []
  const { made, findings: wrong, undecided } = makeSteps(topology, facts)
  const fixed = made.flatMap(({ path, steps }) =>
    steps.flatMap(({ goal, host }) =>
      goal.flatMap(check => [...neverEnabled(check, path, host, facts), ...findUnpinnedBranch(check, path)]),
    ),
  )
  const known = new Set(makeSteps(topology, new Map()).findings.map(placeOf))
  const chosen = topology.only?.hosts ?? Object.keys(topology.hosts)
  const unseen = undecided
    .filter(({ host }) => chosen.includes(host))
    .map(({ path, host, asked, why }) => {
      const help = chosen.includes(asked)
        ? `see that ${asked} answers, then plan again`
        : `--only leaves ${asked} out, which has to answer: name it too`
      return { ...find('RB0909', path, `${why}, and it did not say`, help), host }
    })
  return [...wrong.filter(one => !known.has(placeOf(one))), ...unseen, ...fixed]
}

function neverEnabled(check: Check, path: Path, host: string, facts: Facts): readonly Finding[] {
  if (check.fact !== 'os.service' || member(check.is, 'enabled') !== true) return []
  const unit = textArg(check.args, 'name')
  const state = answerTo(ask(service, host, { name: unit }), facts)?.fixed
  if (state === undefined) return []
  // `systemctl disable` leaves a static unit as it is, and takes an init script out of the boot.
  const [why, help] =
    state === 'generated'
      ? ['it has no unit file of its own', "write one for it; 'enabled: false' would take it out of the boot"]
      : ['other units start it', "write 'enabled: false'"]
  const message = `${unit} is ${state} on ${host}: it cannot be enabled, ${why}`
  return [{ ...find('RB0915', [...path, 'service'], message, help), host }]
}

/** Names that lead to no id, or to one that another step has. */
function nameFindings(made: readonly MadeSteps[]): readonly Finding[] {
  const firsts = new Map<string, MadeSteps>()
  const told = new Set<StepSpec>()
  return made.flatMap(one => {
    const { name, slug, path } = one
    const here = [...path, 'name']
    if (slug === '') {
      const message = `'${name}' has no letter and no digit, of which the step's id is made`
      return [find('RB0902', here, message, 'add a word')]
    }
    const twin = firsts.get(slug)
    if (twin === undefined) {
      firsts.set(slug, one)
      return []
    }
    const at = one.groups.findIndex((group, i) => group.uses !== undefined && group !== twin.groups[i])
    const user = one.groups[at]
    if (user !== undefined) {
      // The steps of its file are as they should be, and all of them have a twin.
      if (told.has(user)) return []
      told.add(user)
      const message = `a 'uses' before it is called '${user.name}' already, and so would its steps be`
      const help = "give this one a 'name' of its own"
      return [find('RB0902', [...path.slice(0, 2 * (at + 1)), 'name'], message, help)]
    }
    const message =
      twin.name === name
        ? `a step before it is called '${twin.name}' already`
        : `'${twin.name}' before it comes to the same id: only letters and digits count`
    return [find('RB0902', here, message, 'give it a name of its own')]
  })
}

/** What only steps have. */
function groupFindings(spec: StepSpec, path: Path): readonly Finding[] {
  const { name, actions, whole = [] } = spec
  const own = (['risk', 'onChange', 'retries'] as const).find(one => spec[one] !== undefined)
  const key = [...actions, ...whole][0]?.kind ?? own
  if (key === undefined) return []
  return [
    find(
      'RB0901',
      [...path, key],
      `'${name}' has steps, and '${key}' besides`,
      `write '${key}' on one of its steps`,
    ),
  ]
}

function shapeFindings(spec: StepSpec, path: Path): readonly Finding[] {
  const found: Finding[] = []
  const kinds = [...spec.actions, ...(spec.whole ?? [])].map(({ kind }) => kind)
  const [action] = spec.actions
  if (kinds.length === 0)
    found.push(
      find(
        'RB0901',
        path,
        `step '${spec.name}' does nothing`,
        'name one action, as in file, command or package',
      ),
    )
  else if (kinds.length > 1)
    found.push(
      find(
        'RB0901',
        [...path, kinds[1] ?? ''],
        `step '${spec.name}' has ${kinds.length} actions: ${kinds.join(', ')}`,
        'make a step of each',
      ),
    )
  for (const key of ['atOnce', 'mayFail', 'drain'] as const)
    if (spec[key] !== undefined)
      found.push(
        find(
          'RB0903',
          [...path, key],
          `'${key}' goes with 'steps'`,
          'put the steps that it is meant for into a group',
        ),
      )
  if (spec.hosts.length === 0)
    found.push(find('RB0914', [...path, 'hosts'], `no host is meant by step '${spec.name}'`))
  if (action?.kind === 'download' && action.sha256 === undefined && action.extract === undefined)
    found.push(
      find(
        'RB0919',
        [...path, 'download'],
        `nothing tells whether '${spec.name}' fetches what is meant`,
        "add 'sha256'",
      ),
    )
  const isOpaque =
    action?.kind === 'command' &&
    spec.onChange === undefined &&
    action.goal === undefined &&
    action.creates === undefined &&
    action.unless === undefined
  if (isOpaque)
    found.push(
      find(
        'RB0913',
        [...path, 'command'],
        `nothing tells whether '${spec.name}' is needed: opaque, runs every time`,
        "add 'goal', 'creates' or 'unless'",
      ),
    )
  return found
}

function typeFindings({ spec, path, groups }: Entry, plain: Language): readonly Finding[] {
  const isLooped = [...sameFile(groups), spec].some(({ forEach }) => forEach !== undefined)
  const own = groups.some(({ uses }) => uses !== undefined) ? looseLanguage() : plain
  const language = isLooped ? own.looped : own
  const found: Finding[] = []
  const check = (here: Path, act: () => void): void => {
    try {
      at(here, act)
    } catch (error) {
      if (!(error instanceof Mistake)) throw error
      found.push(find(error.code, error.path, error.message, error.help))
    }
  }
  const { when } = spec
  if (when !== undefined) {
    const here = [...path, 'when']
    check(here, () => {
      if (when.includes('${{'))
        throw new Mistake(
          'RB0904',
          here,
          "'when' is an expression as it is, without ${{ }}",
          'delete ${{ and }}',
        )
      const type = language.typeOf(when)
      if (type !== 'bool' && type !== 'dyn')
        throw new Mistake('RB0904', here, `'${when}' is no condition but gives ${type}`)
    })
  }
  for (const action of spec.actions) {
    for (const [words, here] of textsOf(action, [action.kind])) {
      const full = [...path, ...here]
      check(full, () => {
        for (const piece of piecesOf(words, full)) {
          // What `validate` tests is known only to its own step.
          if (typeof piece === 'string' || (here[1] === 'validate' && piece.expression === 'file')) continue
          const type = language.typeOf(piece.expression)
          if (type.includes('Secret') && !mayHoldSecrets.some(place => place.test(here.join('.'))))
            throw new Mistake(
              'RB0906',
              full,
              'a secret cannot stand here, where it would be seen by others',
              "secrets may stand in a command's env and stdin, in a file's content and in a template's variables",
            )
        }
      })
    }
  }
  return found
}

/** Every text of an action with its path. A template's own text is no text of the playbook. */
function textsOf(value: unknown, path: Path): readonly (readonly [string, Path])[] {
  if (typeof value === 'string') return [[value, path]]
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value)) return value.flatMap((one, i) => textsOf(one, [...path, i]))
  return Object.entries(value).flatMap(([key, one]) =>
    path[0] === 'template' && path.length === 1 && key === 'text' ? [] : textsOf(one, [...path, key]),
  )
}
