import { type Finding, createFinding, means } from '../../findings/finding.ts'
import type { Code } from '../../findings/registry.ts'
import { serviceFact } from '../../os/facts.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { lookUpAnswer, factQuery, type Facts, isFact } from '../../plan/fact.ts'
import { isPlaceholderCommand } from '../../plan/placeholder.ts'
import type { Check, Step } from '../../plan/step.ts'
import { listUrlPasswords } from '../../plan/urlPasswords.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  type StepEntry,
  listStepEntries,
  listGroupEntries,
  groupsInSameFile,
  listActions,
  findGroupOwningRescueOrAlways,
} from '../../steps/entries.ts'
import { StepError, type KeyPath } from '../../steps/errors.ts'
import { warnIfBranchCommitIsUnknown } from '../../steps/kinds/git.ts'
import { explainRiskOfUnseenDeletion, reportUnderstatedRiskOfDeletion } from '../../steps/kinds/risk.ts'
import { type ExpressionLanguage, getUntypedLanguage } from '../../steps/language/expression.ts'
import { reportFactCommandsWithoutResult } from '../../steps/language/factCommands.ts'
import { HostScopes } from '../../steps/language/hostScopes.ts'
import { hasStepTools } from '../../steps/language/interpreters.ts'
import { resolveHostFacts, validatePlaybookFactDefinitions } from '../../steps/language/playbookFacts.ts'
import {
  withDefaultErrorLocation,
  splitExpressions,
  createVisibleSecretError,
} from '../../steps/language/reader.ts'
import { hasExpression } from '../../steps/language/variables.ts'
import { validateDrain } from './drain.ts'
import { findingKey, mergeDuplicateFindings } from './duplicateFindings.ts'
import { getCachedExpressionLanguage, listVarSets, expandSteps } from './expand.ts'
import type { ExpandedEntry, Expansion } from './expansion.ts'
import { findInactiveFirewalls } from './firewalls.ts'
import { checkFirewallFileConflicts, checkLineConflicts } from './lineConflicts.ts'
import { findMissingDollarSign, createNameResolver } from './missingDollar.ts'
import { validateOnChange } from './onChange.ts'
import { checkPathConflicts } from './pathConflicts.ts'
import { isCommandWithoutCheck, isProcedure, splitIntoPhases } from './procedure.ts'
import { checkRequestIsNotMultiplied } from './requests.ts'
import { checkSettingConflicts } from './settingConflicts.ts'

/** Secrets are allowed only under these keys of a step, because other users of the host cannot see their values. */
const KEYS_ALLOWING_SECRETS: readonly RegExp[] = [
  /^command\.(env\b|stdin$)/,
  /^http\.(url|headers|json|body|user|password)\b/,
  /^file\.content$/,
  /^line\.line$/,
  /^template\.variables\./,
  /^user\.password$/,
]

/** Validates the playbook's steps without contacting a host. Returns no errors unless `loadStepTools` was called first. */
export function validatePlaybookSteps(topology: Topology): readonly Finding[] {
  const steps = topology.steps ?? []
  if (steps.length === 0 || !hasStepTools()) return []
  const entries = listStepEntries(steps)
  const nameErrors = [...checkVariableNames(topology), ...reportExpressionsMissingDollar(entries, topology)]
  if (nameErrors.length > 0) return nameErrors
  const factErrors = validatePlaybookFactDefinitions(topology)
  if (factErrors.length > 0) return factErrors.map(error => toFinding(error))
  const language = getCachedExpressionLanguage(topology)
  const groups = listGroupEntries(steps)
  const typeErrors = [...groups, ...entries].flatMap(entry => typeCheckStep(entry, language))
  const reported = new Set(typeErrors.map(({ path }) => pathKey(path)))
  // Expand the steps to find further errors, but drop those at positions where a type error was already reported.
  const expansion = expandSteps(topology, new Map())
  const expansionErrors = expansion.findings.filter(({ path }) => !reported.has(pathKey(path)))
  // A one-off task normally gets no "not idempotent" warnings.
  // If the playbook accepts that warning, produce it anyway, so that the `accept:` entry is not reported as unused.
  const wantsChecks = !isProcedure(topology) || (topology.accepts ?? []).some(one => means(one, 'opaque'))
  return [
    ...entries.flatMap(({ spec, path }) => validateStepShape(spec, path, wantsChecks)),
    ...groups.flatMap(({ spec, path }) => rejectStepOnlyKeysOnGroup(spec, path)),
    ...groups.flatMap(group => validateDrain(group, topology)),
    ...checkIdsAreUnique([
      ...expansion.selectedEntries,
      ...(topology.only ? [] : expansion.unselectedEntries),
    ]),
    ...mergeDuplicateFindings(entries.flatMap(entry => validateOnChange(entry, entries))),
    ...entries.flatMap(reportUnderstatedRiskOfDeletion),
    ...entries.flatMap(explainRiskOfUnseenDeletion),
    ...expansion.selectedEntries.flatMap(checkExpandedStep),
    ...checkUrlPasswords(expansion.selectedEntries),
    ...typeErrors,
    ...expansionErrors,
    ...checkVariableDefinitions(topology).filter(
      finding => !expansion.findings.some(other => findingKey(other) === findingKey(finding)),
    ),
    ...conflictCache.getOrInsertComputed(expansion, () => checkStepConflicts(expansion, topology)),
  ]
}

const conflictCache = new WeakMap<Expansion, readonly Finding[]>()

/**
 * Reports steps that would undo each other on every `runbook apply`. Ignores `rescue` and `always` steps. Also ignores
 * conditional steps, because two such steps may never run on the same host.
 */
function checkStepConflicts(
  { selectedEntries: expanded, undecided }: Expansion,
  topology: Topology,
): readonly Finding[] {
  const undecidedPaths = new Set(undecided.map(({ path }) => pathKey(path)))
  const isUnconditional = (entry: ExpandedEntry): boolean =>
    !undecidedPaths.has(pathKey(entry.path)) &&
    findGroupOwningRescueOrAlways(entry) === undefined &&
    !entry.steps.some(mayBeSkipped)
  const phases = isProcedure(topology) ? splitIntoPhases(expanded) : [expanded]
  // A playbook with `procedure: true` may delete a path and create it again on purpose, so do not report that as a conflict.
  const ofPaths = topology.procedure ? [] : [checkPathConflicts]
  const checks = [
    checkContentConflicts,
    checkLineConflicts,
    checkFirewallFileConflicts,
    ...ofPaths,
    checkSettingConflicts,
  ]
  const conflicts = phases.flatMap(phase => checks.flatMap(check => check(phase.filter(isUnconditional))))
  // Steps that disagree on a file's content often disagree on its mode too. Report each step once.
  return [...Map.groupBy(conflicts, findingKey).values()].flatMap(([first]) => first ?? [])
}

const mayBeSkipped = ({ onlyFor, given }: Step): boolean => onlyFor !== undefined || given !== undefined

function checkContentConflicts(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  const firstWriteByFile = new Map<string, { readonly entry: ExpandedEntry; readonly text: string }>()
  const findings = new Map<ExpandedEntry, Finding>()
  for (const entry of expanded)
    for (const { host, run } of entry.steps)
      for (const op of run) {
        if (!('write' in op)) continue
        const path = op.replaces ?? op.write
        const [fileKey, text] = [`${host} ${path}`, JSON.stringify(op.content)]
        const firstWrite = firstWriteByFile.get(fileKey)
        if (firstWrite === undefined) firstWriteByFile.set(fileKey, { entry, text })
        else if (firstWrite.text !== text && firstWrite.entry !== entry && !findings.has(entry)) {
          const message = `this step and '${firstWrite.entry.spec.name}' write different content to ${path}: each apply would change the file twice`
          findings.set(entry, createFinding('RB0916', entry.path, message, 'write the file in one step'))
        }
      }
  return [...findings.values()]
}

function toFinding(error: StepError, path = error.path): Finding {
  return createFinding(error.code, path, error.message, error.help)
}

function pathKey(path: KeyPath): string {
  return JSON.stringify(path)
}

/** Reports Ansible-style `{{ name }}` without the leading `$`, which would reach the host unevaluated. */
function reportExpressionsMissingDollar(
  entries: readonly StepEntry[],
  topology: Topology,
): readonly Finding[] {
  return entries.flatMap(entry => {
    const resolveName = createNameResolver(entry, topology)
    return entry.spec.actions
      .flatMap(action => listNonTemplateStrings(action, [action.kind]))
      .flatMap(([text, valuePath]) => {
        const bare = findMissingDollarSign(text, resolveName)
        if (bare === undefined) return []
        const { written, intended } = bare
        const message = `'${written}' is not an expression, so it would be used literally`
        const help = `write \${{ ${intended} }}, or \${{ "${written}" }} where another program reads it`
        const finding = createFinding('RB0907', [...entry.path, ...valuePath], message, help)
        // Report `{{ name }}` without `$` only as a warning, because it may be meant for another tool. `{{ vars.NAME }}` is always an error.
        return [/^\{\{ *vars\.\w+ *\}\}$/.test(written) ? finding : { ...finding, severity: 'warning' }]
      })
  })
}

function checkVariableNames({ vars = {}, hostVars = {}, facts = {} }: Topology): readonly Finding[] {
  const sections: readonly (readonly [KeyPath, object])[] = [
    ...Object.entries(facts).map(
      ([name, { path, prefix = '' }]) =>
        [path?.slice(0, -1) ?? ['facts'], { [name.slice(prefix.length)]: true }] as const,
    ),
    [['vars'], vars],
    ...Object.entries(hostVars).map(([host, values]) => [['hosts', host, 'vars'], values] as const),
  ]
  return sections.flatMap(([path, values]) => {
    const noun = path.at(-1) === 'facts' ? 'fact' : 'variable'
    const invalidNames = Object.keys(values).filter(name => !/^[A-Za-z_][A-Za-z0-9_]*$/.test(name))
    return invalidNames.map(name => {
      const message = `'${name}' cannot be the name of a ${noun}`
      return createFinding('RB0907', [...path, name], message, 'use only letters, digits and _')
    })
  })
}

/** Reports variables that are invalid on every host. Host-specific failures are reported where a step uses the variable. */
function checkVariableDefinitions(topology: Topology): readonly Finding[] {
  if (!listVarSets(topology).some(hasExpression)) return []
  const noFacts: Facts = new Map()
  const scopes = new HostScopes(topology, noFacts, host => resolveHostFacts(topology, host, noFacts))
  const errors = Object.keys(topology.hosts).flatMap(host => [...(scopes.of(host).failed?.values() ?? [])])
  const findingByVariable = new Map<string, Finding>()
  for (const error of errors) {
    const isWrongOnEveryHost = error instanceof StepError && !means(error, 'failsOnOneHost')
    if (isWrongOnEveryHost && error.variablePath !== undefined)
      findingByVariable.set(pathKey(error.variablePath), toFinding(error, error.variablePath))
  }
  return [...findingByVariable.values()]
}

/**
 * Validates the playbook's steps against the hosts' actual state. Omits problems that offline validation has already reported.
 */
export function checkStepsAgainstFacts(topology: Topology, facts: Facts): readonly Finding[] {
  if ((topology.steps ?? []).length === 0) return []
  const expansion = expandSteps(topology, facts)
  const { selectedEntries: expanded, findings: errors, undecided } = expansion
  const hostFindings = expanded.flatMap(({ path, steps }) =>
    steps.flatMap(({ goal, host }) =>
      goal.flatMap(check => [
        ...checkUnitCanBeEnabled(check, path, host, facts, expanded),
        ...warnIfBranchCommitIsUnknown(check, path),
      ]),
    ),
  )
  const staticExpansion = expandSteps(topology, new Map())
  const staticErrors = new Set(staticExpansion.findings.map(findingKey))
  const staticFindings = new Set(staticExpansion.selectedEntries.flatMap(checkExpandedStep).map(findingKey))
  const chosen = topology.only?.hosts ?? Object.keys(topology.hosts)
  const unanswered = undecided
    .filter(({ host }) => chosen.includes(host))
    .map(({ path, host, asked, why, help: advice }) => {
      const help = chosen.includes(asked)
        ? (advice ?? `make sure that ${asked} is reachable, then plan again`)
        : `--only excludes ${asked}, which must be queried: add it to --only`
      return createFinding('RB0909', path, `${why}, and that host did not answer`, help, host)
    })
  return [
    ...errors.filter(finding => !staticErrors.has(findingKey(finding))),
    ...expanded.flatMap(checkExpandedStep).filter(finding => !staticFindings.has(findingKey(finding))),
    ...unanswered,
    ...reportFactCommandsWithoutResult(topology, facts),
    ...hostFindings,
    ...findInactiveFirewalls(expanded, facts),
    ...warnOfNewStepConflicts(staticExpansion, expansion, topology),
  ]
}

function warnOfNewStepConflicts(
  withoutFacts: Expansion,
  withFacts: Expansion,
  topology: Topology,
): readonly Finding[] {
  if (withoutFacts.undecided.length === 0) return []
  const reported = new Set(checkStepConflicts(withoutFacts, topology).map(findingKey))
  return checkStepConflicts(withFacts, topology)
    .filter(finding => !reported.has(findingKey(finding)))
    .map(finding => ({ ...finding, severity: 'warning' }))
}

function checkUnitCanBeEnabled(
  check: Check,
  path: KeyPath,
  host: string,
  facts: Facts,
  expanded: readonly ExpandedEntry[],
): readonly Finding[] {
  if (!isFact(check.fact, 'os.service') || getProperty(check.is, 'enabled') !== true) return []
  const unit = requireStringArg(check.args, 'name')
  const unitFileState = lookUpAnswer(factQuery(serviceFact, host, { name: unit }), facts)?.fixed
  if (unitFileState === undefined || isUnitFileWritten(unit, host, expanded)) return []
  // For a unit that cannot be enabled, we usually advise `enabled: false`. That advice is wrong for a unit that systemd generated
  // from an init script, because the setting would stop the service from starting at boot.
  const [reason, help] =
    unitFileState === 'generated'
      ? [
          'it has no unit file of its own',
          "write a unit file for it; 'enabled: false' would disable it at boot",
        ]
      : ['other units start it', "write 'enabled: false'"]
  const message = `${unit} is ${unitFileState} on ${host}: it cannot be enabled, ${reason}`
  return [createFinding('RB0915', [...path, 'service'], message, help, host)]
}

function isUnitFileWritten(unit: string, host: string, expanded: readonly ExpandedEntry[]): boolean {
  const fileName = unit.includes('.') ? unit : `${unit}.service`
  const stepsOfHost = expanded.flatMap(entry => entry.steps).filter(step => step.host === host)
  const goals = stepsOfHost.flatMap(step => step.goal)
  return goals.some(goal => getProperty(goal.args, 'path') === `/etc/systemd/system/${fileName}`)
}

function checkIdsAreUnique(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  const bySlug = new Map<string, ExpandedEntry>()
  const reported = new Set<StepSpec>()
  return expanded.flatMap(entry => {
    const { name, slug, path } = entry
    const namePath = [...path, 'name']
    if (slug === '') {
      const message = `'${name}' has no letter or digit, so no step id can be made from it`
      return [createFinding('RB0902', namePath, message, "add a word to the step's name")]
    }
    const earlier = bySlug.get(slug)
    if (earlier === undefined) {
      bySlug.set(slug, entry)
      return []
    }
    const usesDepth = entry.groups.findIndex(
      (group, i) => group.uses !== undefined && group !== earlier.groups[i],
    )
    const usesGroup = entry.groups[usesDepth]
    if (usesGroup !== undefined) {
      // If a file of steps is included twice under one name, all its step ids collide. Report just the `uses` step that includes
      // it.
      if (reported.has(usesGroup)) return []
      reported.add(usesGroup)
      const message = `an earlier 'uses' is also called '${usesGroup.name}', so their steps would have the same names`
      const help = "give this 'uses' a different 'name'"
      return [createFinding('RB0902', [...path.slice(0, 2 * (usesDepth + 1)), 'name'], message, help)]
    }
    const message =
      earlier.name === name
        ? `an earlier step is already called '${earlier.name}'`
        : `the earlier step '${earlier.name}' gets the same id, because only letters and digits count`
    return [createFinding('RB0902', namePath, message, 'give the step a unique name')]
  })
}

function checkExpandedStep(entry: ExpandedEntry): readonly Finding[] {
  return [...checkPathIsNoPattern(entry), ...checkRequestIsNotMultiplied(entry)]
}

function checkPathIsNoPattern({ name, path, spec, steps }: ExpandedEntry): readonly Finding[] {
  const [action] = spec.actions
  const copiesFileOfThatName = action?.kind === 'file' && action.source?.file.includes('*')
  if (action?.kind === 'command' || copiesFileOfThatName) return []
  const targets = steps.map(({ goal }) => getProperty(goal[0]?.args, 'path'))
  const target = targets.filter(one => typeof one === 'string').find(one => one.includes('*'))
  if (target === undefined) return []
  const message = `'${name}' would use a file with a literal '*' in its name, because ${target} is not expanded`
  return [createFinding('RB0972', path, message, "use a 'command', whose shell expands patterns")]
}

function checkUrlPasswords(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  return expanded
    .filter(({ steps }) => steps.some(step => listUrlPasswords(step).length > 0))
    .map(({ name, path }) => {
      const message = `a URL of step '${name}' contains a password, which saved plans and all users of the host can see`
      return createFinding('RB0963', path, message, 'runbook explain RB0963 shows how to pass it as a secret')
    })
}

function rejectStepOnlyKeysOnGroup(group: StepSpec, path: KeyPath): readonly Finding[] {
  const misplacedKey = listActions(group)[0]?.kind ?? (group.risk && 'risk')
  if (misplacedKey === undefined) return []
  const message = `'${group.name}' is a group of steps, so it cannot have '${misplacedKey}'`
  const help = `write '${misplacedKey}' on one of its steps`
  return [createFinding('RB0901', [...path, misplacedKey], message, help)]
}

function validateStepShape(spec: StepSpec, path: KeyPath, wantsChecks: boolean): readonly Finding[] {
  const findings: Finding[] = []
  const report = (code: Code, keys: KeyPath, message: string, help?: string) =>
    findings.push(createFinding(code, [...path, ...keys], message, help))
  const kinds = listActions(spec).map(({ kind }) => kind)
  const [action] = spec.actions
  const { name } = spec
  if (kinds.length === 0)
    report('RB0901', [], `step '${name}' does nothing`, 'name one action, as in file, command or package')
  else if (kinds.length > 1) {
    const message = `step '${name}' has ${kinds.length} actions: ${kinds.join(', ')}`
    report('RB0901', [kinds[1] ?? ''], message, 'write a separate step for each')
  }
  for (const key of ['atOnce', 'last', 'mayFail', 'drain', 'drainSeconds', 'lockstep'] as const)
    if (spec[key] !== undefined)
      report(
        'RB0903',
        [key],
        `'${key}' is only allowed together with 'steps'`,
        'put the steps that it applies to into a group',
      )
  if (spec.hosts.length === 0) report('RB0914', ['hosts'], `step '${spec.name}' selects no host`)
  if (action?.kind === 'download' && action.sha256 === undefined && action.extract === undefined)
    report('RB0919', ['download'], `runbook cannot verify the file that '${name}' downloads`, "add 'sha256'")
  if (action?.kind === 'command' && isPlaceholderCommand(action.argv ?? []))
    report('RB0965', ['command'], `'${name}' was not translated from Ansible`, 'rewrite the step by hand')
  else if (wantsChecks && isCommandWithoutCheck(spec)) {
    const howOften = spec.when === undefined ? 'every time' : "whenever its 'when' is true"
    const message = `runbook cannot tell whether '${name}' is needed: not idempotent, runs ${howOften}`
    report('RB0913', ['command'], message, "add 'goal', 'creates' or 'unless'")
  }
  return findings
}

function typeCheckStep(
  { spec, path, groups }: StepEntry,
  playbookLanguage: ExpressionLanguage,
): readonly Finding[] {
  const isLooped = [...groupsInSameFile(groups), spec].some(({ forEach }) => forEach !== undefined)
  const base = groups.some(({ uses }) => uses !== undefined) ? getUntypedLanguage() : playbookLanguage
  const language = isLooped ? base.withItemVariable : base
  const findings: Finding[] = []
  const check = (keyPath: KeyPath, validate: () => void): void => {
    try {
      withDefaultErrorLocation(keyPath, validate)
    } catch (error) {
      if (!(error instanceof StepError)) throw error
      findings.push(toFinding(error))
    }
  }
  const { when } = spec
  if (when !== undefined) {
    const keyPath = [...path, 'when']
    check(keyPath, () => {
      if (when.includes('${{')) {
        const message = "'when' is already an expression: write it without ${{ }}"
        throw new StepError('RB0904', keyPath, message, 'delete ${{ and }}')
      }
      const type = language.typeOf(when)
      if (type !== 'bool' && type !== 'dyn')
        throw new StepError('RB0904', keyPath, `'${when}' must be true or false, but gives ${type}`)
    })
  }
  for (const action of spec.actions) {
    for (const [text, keyPath] of listNonTemplateStrings(action, [action.kind])) {
      const fullPath = [...path, ...keyPath]
      check(fullPath, () => {
        for (const piece of splitExpressions(text, fullPath)) {
          if (typeof piece === 'string' || (keyPath[1] === 'validate' && piece.expression === 'file'))
            continue
          const type = language.typeOf(piece.expression)
          if (type.includes('Secret') && !KEYS_ALLOWING_SECRETS.some(place => place.test(keyPath.join('.'))))
            throw createVisibleSecretError(fullPath)
        }
      })
    }
  }
  return findings
}

function listNonTemplateStrings(value: unknown, path: KeyPath): readonly (readonly [string, KeyPath])[] {
  if (typeof value === 'string') return [[value, path]]
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value)) return value.flatMap((child, i) => listNonTemplateStrings(child, [...path, i]))
  const isTemplate = path.length === 1 && path[0] === 'template'
  const bodyKeys = isTemplate ? ['text', 'candidates'] : []
  const otherEntries = Object.entries(value).filter(([key]) => !bodyKeys.includes(key))
  return otherEntries.flatMap(([key, child]) => listNonTemplateStrings(child, [...path, key]))
}
