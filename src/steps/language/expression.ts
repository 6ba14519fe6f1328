import type { ASTNode, Environment } from '@marcbachmann/cel-js'
import { suggestName } from '../../plan/nearest.ts'
import { SOPS_REFERENCE } from '../../plan/sopsFile.ts'
import {
  findCommonType,
  type Data,
  type DataMap,
  DeferredValue,
  abbreviateSource,
  toCel,
  inferCelType,
} from './data.ts'
import {
  getFirstLineOfError,
  LateValueError,
  MissingValueError,
  StepError,
  UndecidedError,
} from '../errors.ts'
import {
  ANY_NAME,
  type ExpressionInputs,
  hasRuntimeValue,
  resolveRuntimeReference,
  findExpressionInputsKnownOnlyAtRunTime,
  snapshotInputs,
} from './deferredExpressions.ts'
import { HOST_TYPES, MACHINE_TYPES, type Scope, type DeferredCondition } from './scope.ts'
import { watchDoubts } from './doubts.ts'
import { listFailedInputs } from './failedInputs.ts'
import { registerFunctions } from './functions.ts'
import { type Flow, listFlows } from './hostValues.ts'
import { getLoadedInterpreter } from './interpreters.ts'
import { countAgainstItemLimit, startCountingItems } from './size.ts'
import { guardAgainstUnknownValues } from './unknownValues.ts'

/** Type-checks and evaluates the CEL expressions of one playbook, whose `vars` and `facts` determine the types. */
export interface ExpressionLanguage {
  typeOf(source: string): string
  /** The evaluator for use inside a `forEach` loop, where the variable `item` is defined too. */
  readonly withItemVariable: ExpressionLanguage
  listVarNames(source: string): readonly string[]
  listFlows(source: string): readonly Flow[]
  /** Evaluates a CEL expression. @throws StepError if it is invalid, UndecidedError if it needs a fact that is not known yet */
  evaluate(source: string, scope: Scope, lookUpLocal?: (name: string) => Data | undefined): unknown
  /** Returns the condition and its inputs if it can be evaluated only during the run, else undefined. */
  deferConditionToRunTime(source: string, scope: Scope): DeferredCondition | undefined
}

export const MAX_EXPRESSION_CHARS = 2_000
const SECRET_REFERENCE = /^(env:[A-Za-z_][A-Za-z0-9_]*|(file|age|cmd|prompt):.+)$/
/** The name of our own version of CEL's `matches`. The built-in version can be very slow, and cannot be overridden. */
const SAFE_MATCHES = 'matches_in_bounded_time'

export function createLanguage(...varSets: readonly DataMap[]): ExpressionLanguage {
  return buildLanguage({ vars: inferVariableTypes(varSets) })
}

export function createLanguageWithFacts(facts: CelTypes, ...varSets: readonly DataMap[]): ExpressionLanguage {
  return buildLanguage({ vars: inferVariableTypes(varSets), facts })
}

let untypedLanguage: ExpressionLanguage | undefined

/** Returns a CEL evaluator that accepts any name under `vars` and `facts`, for values whose types are not known yet. */
export function getUntypedLanguage(): ExpressionLanguage {
  return (untypedLanguage ??= buildLanguage({}))
}

let templateLanguage: ExpressionLanguage | undefined

export function evaluateInTemplate(
  source: string,
  scope: Scope,
  lookUpTemplateVariable: (name: string) => Data | undefined,
): unknown {
  templateLanguage ??= buildLanguage({ hasLocals: true }).withItemVariable
  return templateLanguage.evaluate(source, scope, lookUpTemplateVariable)
}

/** The CEL types of the playbook's variables and facts. Without `vars`, any name passes the type check. */
interface Declarations {
  readonly vars?: CelTypes
  readonly facts?: CelTypes
  /** True inside a template, where an undeclared name may be a local variable. */
  readonly hasLocals?: true
}

function buildLanguage(declarations: Declarations, hasItem = false): ExpressionLanguage {
  let looped: ExpressionLanguage | undefined
  let environment: Environment | undefined
  const parseCache = new Map<string, ParsedExpression>()
  const parsed = (source: string): ParsedExpression =>
    parseCache.getOrInsertComputed(source, () =>
      parseExpression(source, (environment ??= createCelEnvironment(declarations, hasItem)), declarations),
    )
  const parseAndCheckInputs = (source: string, scope: Scope): ParsedExpression => {
    const expression = parsed(source)
    const { problem, help, names } = expression
    if (problem !== undefined) throw new StepError('RB0904', [], problem, help)
    if (names.has('machine') && scope.machine === undefined)
      throw new UndecidedError(`'${abbreviateSource(source)}' needs the system details of ${scope.host.name}`)
    for (const { error, stopsAtOnce } of listFailedInputs(source, expression, scope))
      if (stopsAtOnce) throw error
    return expression
  }
  return {
    typeOf(source) {
      const { type, problem, help } = parsed(source)
      if (problem !== undefined) throw new StepError('RB0904', [], problem, help)
      return type
    },
    get withItemVariable() {
      return (looped ??= hasItem ? this : buildLanguage(declarations, true))
    },
    listVarNames: source => parsed(source).varNames,
    listFlows: source => parsed(source).flows,
    evaluate(source, scope, lookUpLocal) {
      const expression = parseAndCheckInputs(source, scope)
      const { run, type, factNames, names } = expression
      const runtimeInputs = findExpressionInputsKnownOnlyAtRunTime(expression, scope)
      if (runtimeInputs.size > 0) return resolveRuntimeReference(source, runtimeInputs)
      try {
        const context = toCelContext(scope)
        startCountingItems(source)
        if (lookUpLocal === undefined) return run(context)
        const locals = [...names]
          .filter(name => !Object.hasOwn(context, name))
          .flatMap(name => {
            const value = lookUpLocal(name)
            return value === undefined ? [] : [[name, toCel(value)] as const]
          })
        return run({ ...context, ...Object.fromEntries(locals) })
      } catch (error) {
        if (error instanceof StepError) throw error
        const failed = listFailedInputs(source, expression, scope)
        const cause = failed.find(({ name }) => summarizeError(error).endsWith(` ${name}`)) ?? failed[0]
        if (cause !== undefined) throw cause.error
        const unset = scope.unsetVars?.find(name => summarizeError(error).endsWith(` ${name}`))
        if (unset !== undefined)
          throw new MissingValueError(
            'RB0905',
            [],
            `the step file needs '${unset}', which has no value on ${scope.host.name}`,
            "set it for that host, pass it under 'with', or give it a default in the file's 'vars'",
          )
        if (factNames.length > 0 && scope.facts === undefined)
          throw new StepError(
            'RB0904',
            [],
            `'${['facts', ...factNames.slice(0, 1)].filter(name => name !== ANY_NAME).join('.')}' cannot be used here`,
            "a fact cannot use other facts, and a step file sees only its own 'facts' and the values passed in 'with'",
          )
        throw new MissingValueError(
          'RB0905',
          [],
          `'${abbreviateSource(source)}' (${type}) cannot be evaluated on ${scope.host.name}: ${summarizeError(error)}`,
          'test for an optional value with has(), as in has(host.site) && host.site == "east"',
        )
      }
    },
    deferConditionToRunTime(source, scope) {
      const expression = parseAndCheckInputs(source, scope)
      const isNested = findExpressionInputsKnownOnlyAtRunTime(expression, scope).size === 0
      const trial = watchDoubts(() => !isNested || needsNestedRuntimeValue(source, expression, scope))
      const comparesSecret = trial.doubts.some(({ about }) => about === 'comparedSecret')
      if (!trial.result && !comparesSecret) return undefined
      for (const { error } of listFailedInputs(source, expression, scope)) throw error
      const seen = snapshotInputs(expression, scope, isNested && !comparesSecret)
      return { when: source.trim(), seen }
    },
  }
}

/**
 * True if the expression needs a run-time value that is nested inside a variable.
 * Short-circuiting counts: `vars.enabled && vars.given.port == 80` needs no port while `enabled` is false.
 */
function needsNestedRuntimeValue(
  source: string,
  { run, varNames, factNames }: ParsedExpression,
  scope: Scope,
): boolean {
  startCountingItems(source)
  try {
    return hasRuntimeValue(run(toCelContext(scope)))
  } catch (error) {
    if (error instanceof StepError) return error instanceof LateValueError
    return hasRuntimeValue([
      scope.item,
      varNames.map(name => scope.vars[name]),
      factNames.map(name => scope.facts?.[name]),
    ])
  }
}

interface ParsedExpression extends ExpressionInputs {
  readonly type: string
  readonly flows: readonly Flow[]
  readonly run: (context: object) => unknown
  readonly problem?: string
  readonly help?: string
}

function parseExpression(
  source: string,
  environment: Environment,
  { vars, facts = {} }: Declarations,
): ParsedExpression {
  const invalid = (problem: string, help = describeCelVariables(vars, facts)): ParsedExpression => ({
    type: '',
    flows: [],
    names: new Set(),
    varNames: [],
    factNames: [],
    run: () => undefined,
    problem,
    help,
  })
  if (source.trim() === '') return invalid('an empty expression')
  if (source.length > MAX_EXPRESSION_CHARS)
    return invalid(`the expression has ${source.length} characters; the limit is ${MAX_EXPRESSION_CHARS}`)
  try {
    const expression = environment.parse(source)
    const names = new Set<string>()
    const varNames = new Set<string>()
    const factNames: string[] = []
    let factsMentions = 0
    walkAst(expression.ast, node => {
      if (node.op === 'id') names.add(node.args)
      if (node.op === 'id' && node.args === 'facts') factsMentions += 1
      const [object, name] = node.op === '.' || node.op === '.?' || node.op === '[]' ? node.args : []
      if (object?.op === 'id' && object.args === 'facts') factNames.push(getMemberName(name))
      if (object?.op === 'id' && object.args === 'vars') varNames.add(getMemberName(name))
      if (node.op === 'rcall' && node.args[0] === 'matches') node.args[0] = SAFE_MATCHES
    })
    if (factsMentions > factNames.length) factNames.push(ANY_NAME)
    const flows = listFlows(expression.ast)
    const { valid, type = '', error } = expression.check()
    if (valid) walkAst(expression.ast, patchCelLoopToEnforceItemLimit)
    if (valid) walkAst(expression.ast, node => guardAgainstUnknownValues(node, source))
    if (valid) return { type, flows, names, varNames: [...varNames], factNames, run: expression }
    const declaredFacts = Object.keys(facts)
    const unknown = vars && factNames.find(name => name !== ANY_NAME && !declaredFacts.includes(name))
    if (unknown === undefined)
      return invalid(
        `'${abbreviateSource(source)}' has a type error: ${summarizeError(error)}`,
        /\b(?:file|lookup)\(/.test(source) ? LOCAL_FILE_HELP : suggestOperatorSymbols(source),
      )
    const help =
      declaredFacts.length === 0 ? "define it under 'facts'" : suggestName(unknown, declaredFacts, 'facts')
    return invalid(`no fact is called '${unknown}'`, help)
  } catch (error) {
    const operatorHelp = suggestOperatorSymbols(source)
    return operatorHelp === undefined
      ? invalid(`'${abbreviateSource(source)}' is not a valid expression: ${summarizeError(error)}`)
      : invalid(
          `'${abbreviateSource(source)}' is not a valid expression: write operators as symbols`,
          operatorHelp,
        )
  }
}

/** Limits the number of items that `map`, `filter`, `all` and `exists` may process. cel-js has no such limit. */
function patchCelLoopToEnforceItemLimit(node: ASTNode): void {
  type Loop = { op: string; handle: (items: unknown, ...rest: unknown[]) => unknown }
  const expandedMacro = (node as { meta?: { alternate?: Loop } }).meta?.alternate
  if (expandedMacro?.op !== 'comprehension') return
  const { handle: runUnlimitedLoop } = expandedMacro
  expandedMacro.handle = (items, ...rest) => runUnlimitedLoop(countAgainstItemLimit(items), ...rest)
}

const LOCAL_FILE_HELP = 'for the text of a local file, write varsFiles: [{ NAME: PATH }], and use vars.NAME'

const OPERATOR_SYMBOLS: { readonly [word: string]: string } = {
  and: '&&',
  or: '||',
  not: '!(…)',
  'not in': '!(… in …)',
}

function suggestOperatorSymbols(source: string): string | undefined {
  const withoutStrings = source.replaceAll(/"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/g, '""')
  const wordOperators = withoutStrings.match(/(?<![\w.])(?:not in|and|or|not)(?![\w.])/g) ?? []
  const help = [...new Set(wordOperators)].map(word => `${OPERATOR_SYMBOLS[word] ?? ''} for '${word}'`)
  return help.length === 0 ? undefined : `write ${help.join(', ')}`
}

function getMemberName(member: ASTNode | string | undefined): string {
  if (typeof member === 'string') return member
  return member?.op === 'value' ? String(member.args) : ANY_NAME
}

function walkAst(node: unknown, visit: (node: ASTNode) => void): void {
  if (Array.isArray(node)) node.forEach(child => walkAst(child, visit))
  else if (typeof node === 'object' && node !== null && 'op' in node && 'args' in node) {
    visit(node as ASTNode)
    walkAst(node.args, visit)
  }
}

/** A variable whose type differs between hosts gets the type `dyn`. */
function inferVariableTypes(varSets: readonly DataMap[]): CelTypes {
  const types = new Map<string, Set<string>>()
  for (const vars of varSets)
    for (const [name, value] of Object.entries(vars))
      types.set(name, (types.get(name) ?? new Set()).add(inferCelType(value)))
  return Object.fromEntries([...types].map(([name, candidates]) => [name, findCommonType([...candidates])]))
}

type CelTypes = { readonly [name: string]: string }

function createCelEnvironment({ vars, facts, hasLocals }: Declarations, hasItem: boolean): Environment {
  const { Environment } = getLoadedInterpreter('cel')
  const environment = new Environment({
    enableOptionalTypes: true,
    homogeneousAggregateLiterals: false,
    unlistedVariablesAreDyn: hasLocals === true,
    limits: { maxAstNodes: 500, maxDepth: 40, maxListElements: 200, maxMapEntries: 50 },
  })
    .registerType('Secret', { ctor: DeferredValue, fields: {} })
    .registerFunction('secret(string): Secret', (reference: string) => {
      if (SECRET_REFERENCE.test(reference) || SOPS_REFERENCE.test(reference))
        return new DeferredValue(reference)
      throw new StepError(
        'RB0906',
        [],
        'secret() takes a reference, not the secret itself',
        'write secret("env:NAME") or secret("file:PATH"); if you wrote the real secret here, rotate it',
      )
    })
    .registerFunction(`string.${SAFE_MATCHES}(string): bool`, matchesPattern)
    .registerVariable({ name: 'host', schema: { ...HOST_TYPES } })
    .registerVariable({ name: 'machine', schema: { ...MACHINE_TYPES } })
    .registerVariable('hosts', 'list<map<string, dyn>>')
    .registerVariable('roles', 'map<string, list<string>>')
  registerFunctions(environment)
  if (hasItem) environment.registerVariable('item', 'dyn')
  if (vars === undefined) environment.registerVariable('facts', 'map<string, dyn>')
  else if (facts !== undefined) environment.registerVariable({ name: 'facts', schema: facts })
  return vars === undefined
    ? environment.registerVariable('vars', 'map<string, dyn>')
    : environment.registerVariable({ name: 'vars', schema: vars })
}

function matchesPattern(text: string, pattern: string): boolean {
  const { RE2JS, RE2JSException, RE2JSSyntaxException } = getLoadedInterpreter('re2js')
  try {
    return RE2JS.compile(pattern).matcher(text).find()
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    const { error: problem, input } =
      error instanceof RE2JSSyntaxException ? error : { error: error.message, input: null }
    const location = input === null || input === pattern ? '' : ` at '${abbreviateSource(input)}'`
    throw new StepError(
      'RB0905',
      [],
      `'${abbreviateSource(pattern)}' is not a valid pattern: ${problem}${location}`,
      'patterns use RE2 syntax, which has no look-around or back references',
    )
  }
}

const contextCache = new WeakMap<Scope, object>()

function toCelContext(scope: Scope): object {
  return contextCache.getOrInsertComputed(scope, () => {
    const { host, machine, vars, facts, hosts, roles, item } = scope
    return {
      host: { ...host, port: BigInt(host.port) },
      ...(machine !== undefined && {
        machine: Object.fromEntries(
          Object.entries(MACHINE_TYPES).flatMap(([name, type]) => {
            const value = machine[name]
            return value === undefined ? [] : [[name, type === 'int' ? BigInt(Number(value)) : value]]
          }),
        ),
      }),
      vars: toCel(vars),
      ...(facts !== undefined && { facts: toCel(facts) }),
      hosts: toCelHosts(hosts),
      roles,
      ...(item !== undefined && { item: toCel(item) }),
    }
  })
}

const hostListCache = new WeakMap<Scope['hosts'], readonly object[]>()

function toCelHosts(hosts: Scope['hosts']): readonly object[] {
  return hostListCache.getOrInsertComputed(hosts, () =>
    hosts.map(host => ({
      ...host,
      port: BigInt(host.port),
      ...(host.vars && { vars: toCel(host.vars) }),
    })),
  )
}

function summarizeError(error: unknown): string {
  return error instanceof Error && 'summary' in error ? String(error.summary) : getFirstLineOfError(error)
}

function describeCelVariables(vars: CelTypes = {}, facts: CelTypes = {}): string {
  const names = Object.keys(vars)
  const factNames = Object.keys(facts)
  return [
    `host: ${Object.keys(HOST_TYPES).join(', ')}`,
    `machine: ${Object.keys(MACHINE_TYPES).join(', ')}`,
    ...(names.length === 0 ? [] : [`vars: ${names.slice(0, 12).join(', ')}`]),
    ...(factNames.length === 0 ? [] : [`facts: ${factNames.slice(0, 12).join(', ')}`]),
    'hosts, roles, secret("env:NAME")',
  ].join('; ')
}
