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

/** Keys whose values only root can read on the host, and which may therefore contain secrets. */
const mayHoldSecrets: readonly RegExp[] = [
  /^command\.(env\.|stdin$)/,
  /^file\.content$/,
  /^template\.variables\./,
  /^user\.password$/,
]

/** Validates the playbook's steps without contacting a host. Returns nothing until the interpreters are loaded. */
export function rules(topology: Topology): readonly Finding[] {
  const steps = topology.steps ?? []
  if (steps.length === 0 || !hasStepTools()) return []
  const entries = entriesOf(steps)
  const nameErrors = [...misnamed(topology), ...bareReferences(entries, topology)]
  if (nameErrors.length > 0) return nameErrors
  const factErrors = factMistakes(topology)
  if (factErrors.length > 0)
    return factErrors.map(error => find(error.code, error.path, error.message, error.help))
  const language = languageFor(topology)
  const groups = groupsOf(steps)
  const typeErrors = [...groups, ...entries].flatMap(entry => typeFindings(entry, language))
  const reported = new Set(typeErrors.map(({ path }) => keyOf(path)))
  // Expanding the steps finds the type errors again, so drop the duplicates.
  const expansion = makeSteps(topology, new Map())
  const expansionErrors = expansion.findings.filter(({ path }) => !reported.has(keyOf(path)))
  return [
    ...entries.flatMap(({ spec, path }) => shapeFindings(spec, path)),
    ...groups.flatMap(({ spec, path }) => groupFindings(spec, path)),
    ...groups.flatMap(group => drainFindings(group, topology)),
    ...nameFindings(expansion.made),
    ...entries.flatMap(entry => changeFindings(entry, entries)),
    ...entries.flatMap(findUnderstatedRisk),
    ...typeErrors,
    ...expansionErrors,
    ...brokenValues(topology).filter(
      finding => !expansion.findings.some(other => placeOf(other) === placeOf(finding)),
    ),
    ...rivals(expansion),
  ]
}

/** Reports steps that undo each other on every apply. Conditional steps are skipped, because they may apply to different hosts. */
function rivals({ made: expanded, undecided }: Making): readonly Finding[] {
  const undecidedPaths = new Set(undecided.map(({ path }) => keyOf(path)))
  const unconditional = expanded.filter(
    entry =>
      !undecidedPaths.has(keyOf(entry.path)) && entry.steps.every(({ onlyFor, given }) => !onlyFor && !given),
  )
  const conflicts = [...rivalTexts(unconditional), ...rivalLines(unconditional), ...rivalPaths(unconditional)]
  // Steps that disagree on a file's content often disagree on its mode too. Report each step once.
  const reported = new Set<string>()
  return conflicts.filter(finding => !reported.has(placeOf(finding)) && reported.add(placeOf(finding)))
}

function rivalTexts(expanded: readonly MadeSteps[]): readonly Finding[] {
  const first = new Map<string, { readonly entry: MadeSteps; readonly text: string }>()
  const found = new Map<MadeSteps, Finding>()
  for (const entry of expanded)
    for (const { host, run } of entry.steps)
      for (const op of run) {
        if (!('write' in op)) continue
        const path = op.replaces ?? op.write
        const [place, text] = [`${host} ${path}`, JSON.stringify(op.content)]
        const before = first.get(place)
        if (before === undefined) first.set(place, { entry, text })
        else if (before.text !== text && before.entry !== entry && !found.has(entry)) {
          const message = `it writes another text to ${path} than '${before.entry.spec.name}': each apply would change the file twice`
          found.set(entry, find('RB0916', entry.path, message, 'write the file in one step'))
        }
      }
  return [...found.values()]
}

function keyOf(path: Path): string {
  return JSON.stringify(path)
}

/** Reports `{{ name }}` without the `$`, which would reach the host unevaluated. */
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
        // Only a warning unless it is `vars.NAME`, because other programs use the same syntax.
        return [/^\{\{ *vars\.\w+ *\}\}$/.test(words) ? found : { ...found, severity: 'warning' }]
      })
  })
}

function misnamed({ vars = {}, hostVars = {}, facts = {} }: Topology): readonly Finding[] {
  const sections: readonly (readonly [Path, object])[] = [
    [['facts'], facts],
    [['vars'], vars],
    ...Object.entries(hostVars).map(([host, values]) => [['hosts', host, 'vars'], values] as const),
  ]
  return sections.flatMap(([path, values]) =>
    Object.keys(values)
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

/** Reports variables that are invalid on every host. Host-specific failures are reported where a step uses the variable. */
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

/** Returns the findings that depend on the hosts' answers, including steps that are undecided because a host did not answer. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  if ((topology.steps ?? []).length === 0) return []
  const { made: expanded, findings: errors, undecided } = makeSteps(topology, facts)
  const hostFindings = expanded.flatMap(({ path, steps }) =>
    steps.flatMap(({ goal, host }) =>
      goal.flatMap(check => [...neverEnabled(check, path, host, facts), ...findUnpinnedBranch(check, path)]),
    ),
  )
  const staticErrors = new Set(makeSteps(topology, new Map()).findings.map(placeOf))
  const chosen = topology.only?.hosts ?? Object.keys(topology.hosts)
  const unanswered = undecided
    .filter(({ host }) => chosen.includes(host))
    .map(({ path, host, asked, why }) => {
      const help = chosen.includes(asked)
        ? `see that ${asked} answers, then plan again`
        : `--only leaves ${asked} out, which has to answer: name it too`
      return { ...find('RB0909', path, `${why}, and it did not say`, help), host }
    })
  return [...errors.filter(finding => !staticErrors.has(placeOf(finding))), ...unanswered, ...hostFindings]
}

function neverEnabled(check: Check, path: Path, host: string, facts: Facts): readonly Finding[] {
  if (check.fact !== 'os.service' || member(check.is, 'enabled') !== true) return []
  const unit = textArg(check.args, 'name')
  const state = answerTo(ask(service, host, { name: unit }), facts)?.fixed
  if (state === undefined) return []
  // `systemctl disable` does nothing to a static unit, but removes an init script from the boot sequence.
  const [why, help] =
    state === 'generated'
      ? ['it has no unit file of its own', "write one for it; 'enabled: false' would take it out of the boot"]
      : ['other units start it', "write 'enabled: false'"]
  const message = `${unit} is ${state} on ${host}: it cannot be enabled, ${why}`
  return [{ ...find('RB0915', [...path, 'service'], message, help), host }]
}

/** Reports step names that give an empty id or the id of another step. */
function nameFindings(expanded: readonly MadeSteps[]): readonly Finding[] {
  const bySlug = new Map<string, MadeSteps>()
  const reported = new Set<StepSpec>()
  return expanded.flatMap(entry => {
    const { name, slug, path } = entry
    const here = [...path, 'name']
    if (slug === '') {
      const message = `'${name}' has no letter and no digit, of which the step's id is made`
      return [find('RB0902', here, message, 'add a word')]
    }
    const earlier = bySlug.get(slug)
    if (earlier === undefined) {
      bySlug.set(slug, entry)
      return []
    }
    const at = entry.groups.findIndex((group, i) => group.uses !== undefined && group !== earlier.groups[i])
    const usesGroup = entry.groups[at]
    if (usesGroup !== undefined) {
      // Every step of a file that is used twice collides. Report the `uses` once instead.
      if (reported.has(usesGroup)) return []
      reported.add(usesGroup)
      const message = `a 'uses' before it is called '${usesGroup.name}' already, and so would its steps be`
      const help = "give this one a 'name' of its own"
      return [find('RB0902', [...path.slice(0, 2 * (at + 1)), 'name'], message, help)]
    }
    const message =
      earlier.name === name
        ? `a step before it is called '${earlier.name}' already`
        : `'${earlier.name}' before it comes to the same id: only letters and digits count`
    return [find('RB0902', here, message, 'give it a name of its own')]
  })
}

/** Reports keys on a group that are only valid on a single step. */
function groupFindings(spec: StepSpec, path: Path): readonly Finding[] {
  const { name, actions, whole = [] } = spec
  const stepOnlyKey = (['risk', 'onChange', 'retries'] as const).find(name => spec[name] !== undefined)
  const key = [...actions, ...whole][0]?.kind ?? stepOnlyKey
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
  const report = (code: string, keys: Path, message: string, help?: string) =>
    found.push(find(code, [...path, ...keys], message, help))
  const kinds = [...spec.actions, ...(spec.whole ?? [])].map(({ kind }) => kind)
  const [action] = spec.actions
  if (kinds.length === 0)
    report(
      'RB0901',
      [],
      `step '${spec.name}' does nothing`,
      'name one action, as in file, command or package',
    )
  else if (kinds.length > 1)
    report(
      'RB0901',
      [kinds[1] ?? ''],
      `step '${spec.name}' has ${kinds.length} actions: ${kinds.join(', ')}`,
      'write a separate step for each',
    )
  for (const key of ['atOnce', 'mayFail', 'drain'] as const)
    if (spec[key] !== undefined)
      report('RB0903', [key], `'${key}' goes with 'steps'`, 'put the steps that it is meant for into a group')
  if (spec.hosts.length === 0) report('RB0914', ['hosts'], `no host is meant by step '${spec.name}'`)
  if (action?.kind === 'download' && action.sha256 === undefined && action.extract === undefined)
    report(
      'RB0919',
      ['download'],
      `nothing tells whether '${spec.name}' fetches what is meant`,
      "add 'sha256'",
    )
  const isOpaque =
    action?.kind === 'command' &&
    spec.onChange === undefined &&
    action.goal === undefined &&
    action.creates === undefined &&
    action.unless === undefined
  if (isOpaque)
    report(
      'RB0913',
      ['command'],
      `nothing tells whether '${spec.name}' is needed: opaque, runs every time`,
      "add 'goal', 'creates' or 'unless'",
    )
  return found
}

function typeFindings({ spec, path, groups }: Entry, plain: Language): readonly Finding[] {
  const isLooped = [...sameFile(groups), spec].some(({ forEach }) => forEach !== undefined)
  const base = groups.some(({ uses }) => uses !== undefined) ? looseLanguage() : plain
  const language = isLooped ? base.looped : base
  const found: Finding[] = []
  const check = (here: Path, validate: () => void): void => {
    try {
      at(here, validate)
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
          if (typeof piece === 'string' || (here[1] === 'validate' && piece.expression === 'file')) continue
          const type = language.typeOf(piece.expression)
          if (type.includes('Secret') && !mayHoldSecrets.some(place => place.test(here.join('.'))))
            throw new Mistake(
              'RB0906',
              full,
              'a secret is not allowed here, because others could see it',
              "secrets are allowed in a command's env and stdin, in a file's content and in a template's variables",
            )
        }
      })
    }
  }
  return found
}

/** Returns every string of an action with its key path, except the text of a template file. */
function textsOf(value: unknown, path: Path): readonly (readonly [string, Path])[] {
  if (typeof value === 'string') return [[value, path]]
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value)) return value.flatMap((child, i) => textsOf(child, [...path, i]))
  return Object.entries(value).flatMap(([key, child]) =>
    path[0] === 'template' && path.length === 1 && key === 'text' ? [] : textsOf(child, [...path, key]),
  )
}
