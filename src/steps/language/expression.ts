import type { ASTNode, Environment } from '@marcbachmann/cel-js'
import { getOrCompute } from '../../plan/cached.ts'
import { suggestName } from '../../plan/nearest.ts'
import {
  findCommonType,
  type Data,
  type DataMap,
  DeferredValue,
  abbreviateSource,
  toCel,
  inferCelType,
} from './data.ts'
import { StepError, UndecidedError } from '../errors.ts'
import {
  resolveLateReference,
  type DeferredCondition,
  findLateInputs,
  snapshotInputs,
} from './deferredExpressions.ts'
import { HOST_TYPES, MACHINE_TYPES, type Scope } from './scope.ts'
import { registerFunctions } from './functions.ts'
import { getStepTool } from './interpreters.ts'

/** Type-checks and evaluates the CEL expressions of one playbook, whose `vars` and `facts` determine the types. */
export interface ExpressionLanguage {
  /** Returns the CEL type of an expression. @throws StepError on a syntax or type error */
  typeOf(source: string): string
  /** Returns the variant of this language for use inside `forEach`, where `item` is defined too. */
  readonly looped: ExpressionLanguage
  /** Returns the names under `vars` that the expression reads. */
  reads(source: string): readonly string[]
  /** @throws StepError, or UndecidedError if the expression needs a fact that is not known yet */
  evaluate(source: string, scope: Scope, lookUpLocal?: (name: string) => Data | undefined): unknown
  /** Returns the expression with its inputs if it must be evaluated at run time, else undefined. Throws like `evaluate`. */
  later(source: string, scope: Scope): DeferredCondition | undefined
}

const MAX_EXPRESSION_CHARS = 2_000
const SECRET_REFERENCE = /^(env:[A-Za-z_][A-Za-z0-9_]*|(file|age|cmd|prompt):.+)$/
/** Name of the RE2-based replacement for `matches`. cel-js does not allow overriding its built-in, which uses a backtracking RegExp. */
const SAFE_MATCHES = 'matches_in_bounded_time'

/** @param varSets the playbook's `vars` and each host's `vars`, from which the types are inferred */
export function createLanguage(...varSets: readonly DataMap[]): ExpressionLanguage {
  return buildLanguage({ vars: inferVariableTypes(varSets) })
}

export function createLanguageWithFacts(facts: CelTypes, ...varSets: readonly DataMap[]): ExpressionLanguage {
  return buildLanguage({ vars: inferVariableTypes(varSets), facts })
}

let untypedLanguage: ExpressionLanguage | undefined

/** Returns a language that accepts any name under `vars` and `facts`, for values whose types are not known yet. */
export function getUntypedLanguage(): ExpressionLanguage {
  return (untypedLanguage ??= buildLanguage({}))
}

let templateLanguage: ExpressionLanguage | undefined

/** Evaluates an expression of a template. Besides the scope, the expression sees the variables of the template. */
export function evaluateInTemplate(
  source: string,
  scope: Scope,
  lookUp: (name: string) => Data | undefined,
): unknown {
  templateLanguage ??= buildLanguage({ hasLocals: true }, true)
  return templateLanguage.evaluate(source, scope, lookUp)
}

/** The types of `vars` and `facts`. If `vars` is absent, both accept any member. */
interface Declarations {
  readonly vars?: CelTypes
  readonly facts?: CelTypes
  /** True inside a template, where an undeclared name may be a local variable. */
  readonly hasLocals?: true
}

function buildLanguage(declarations: Declarations, hasItem = false): ExpressionLanguage {
  let looped: ExpressionLanguage | undefined
  let environment: Environment | undefined
  const known = new Map<string, ParsedExpression>()
  const parsed = (source: string): ParsedExpression => {
    return getOrCompute(known, source, () =>
      parseExpression(source, (environment ??= createCelEnvironment(declarations, hasItem)), declarations),
    )
  }
  /** @throws StepError or UndecidedError if the expression is invalid or one of its inputs has no value */
  const parseAndCheckInputs = (source: string, scope: Scope): ParsedExpression => {
    const expression = parsed(source)
    const { problem, help, names, reads, asks } = expression
    if (problem !== undefined) throw new StepError('RB0904', [], problem, help)
    if (names.has('machine') && scope.machine === undefined)
      throw new UndecidedError(`'${abbreviateSource(source)}' asks what ${scope.host.name} is`)
    for (const name of reads) {
      const failed = scope.failed?.get(name)
      if (failed !== undefined) throw failed
    }
    for (const name of asks.includes('') ? (scope.failedFacts?.keys() ?? []) : asks) {
      const failed = scope.failedFacts?.get(name)
      if (failed !== undefined) throw failed
    }
    return expression
  }
  return {
    typeOf(source) {
      const { type, problem, help } = parsed(source)
      if (problem !== undefined) throw new StepError('RB0904', [], problem, help)
      return type
    },
    get looped() {
      return (looped ??= hasItem ? this : buildLanguage(declarations, true))
    },
    reads: source => parsed(source).reads,
    evaluate(source, scope, lookUpLocal) {
      const expression = parseAndCheckInputs(source, scope)
      const { run, type, asks, names } = expression
      const late = findLateInputs(expression, scope)
      if (late.size > 0) return resolveLateReference(source, late)
      try {
        const context = toCelContext(scope)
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
        if (asks.length > 0 && scope.facts === undefined)
          throw new StepError(
            'RB0904',
            [],
            `'${['facts', ...asks.slice(0, 1)].filter(name => name !== '').join('.')}' is not known here`,
            "a fact is not made of others, and the steps of a file are given what they need by 'with'",
          )
        throw new StepError(
          'RB0905',
          [],
          `'${abbreviateSource(source)}' (${type}) gives nothing on ${scope.host.name}: ${summarizeError(error)}`,
          'what may be missing is asked with has(), as in has(host.site) && host.site == "east"',
        )
      }
    },
    later(source, scope) {
      const expression = parseAndCheckInputs(source, scope)
      return findLateInputs(expression, scope).size === 0
        ? undefined
        : { when: source.trim(), seen: snapshotInputs(expression, scope) }
    },
  }
}

interface ParsedExpression {
  readonly type: string
  /** Top-level identifiers in the expression, such as 'machine' and 'vars'. */
  readonly names: ReadonlySet<string>
  readonly reads: readonly string[]
  /** Names of the facts that the expression reads. '' means that it may read any fact. */
  readonly asks: readonly string[]
  readonly run: (context: object) => unknown
  readonly problem?: string
  readonly help?: string
}

function parseExpression(
  source: string,
  environment: Environment,
  { vars, facts = {} }: Declarations,
): ParsedExpression {
  const invalid = (problem: string, help = describeAvailableNames(vars, facts)): ParsedExpression => ({
    type: '',
    names: new Set(),
    reads: [],
    asks: [],
    run: () => undefined,
    problem,
    help,
  })
  if (source.trim() === '') return invalid('an empty expression')
  if (source.length > MAX_EXPRESSION_CHARS)
    return invalid(`an expression of ${source.length} characters; ${MAX_EXPRESSION_CHARS} at most`)
  try {
    const expression = environment.parse(source)
    const names = new Set<string>()
    const reads = new Set<string>()
    const asks: string[] = []
    let mentions = 0
    walkAst(expression.ast, node => {
      if (node.op === 'id') names.add(node.args)
      if (node.op === 'id' && node.args === 'facts') mentions += 1
      const [of, name] = node.op === '.' || node.op === '.?' || node.op === '[]' ? node.args : []
      if (of?.op === 'id' && of.args === 'facts')
        asks.push(typeof name === 'string' ? name : literalText(name))
      if (of?.op === 'id' && of.args === 'vars')
        reads.add(typeof name === 'string' ? name : literalText(name))
      if (node.op === 'rcall' && node.args[0] === 'matches') node.args[0] = SAFE_MATCHES
    })
    if (mentions > asks.length) asks.push('')
    const { valid, type = '', error } = expression.check()
    if (valid) return { type, names, reads: [...reads], asks, run: expression }
    const known = Object.keys(facts)
    const unknown = asks.find(name => name !== '' && !known.includes(name))
    if (unknown === undefined)
      return invalid(
        `'${abbreviateSource(source)}' does not fit together: ${summarizeError(error)}`,
        suggestOperatorSymbols(source),
      )
    const help = known.length === 0 ? "write it under 'facts'" : suggestName(unknown, known, 'facts')
    return invalid(`no fact is called '${unknown}'`, help)
  } catch (error) {
    const operatorHelp = suggestOperatorSymbols(source)
    return operatorHelp === undefined
      ? invalid(`'${abbreviateSource(source)}' is no expression: ${summarizeError(error)}`)
      : invalid(`'${abbreviateSource(source)}' is no expression: operators are signs`, operatorHelp)
  }
}

const OPERATOR_SYMBOLS: { readonly [word: string]: string } = {
  and: '&&',
  or: '||',
  not: '!(…)',
  'not in': '!(… in …)',
}

/** Suggests symbols for Ansible-style operators such as `and`. Returns undefined if the source has none. */
function suggestOperatorSymbols(source: string): string | undefined {
  const withoutTexts = source.replaceAll(/"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/g, '""')
  const words = withoutTexts.match(/(?<![\w.])(?:not in|and|or|not)(?![\w.])/g) ?? []
  const help = [...new Set(words)].map(word => `${OPERATOR_SYMBOLS[word] ?? ''} for '${word}'`)
  return help.length === 0 ? undefined : `write ${help.join(', ')}`
}

function literalText(node: ASTNode | undefined): string {
  return node?.op === 'value' ? String(node.args) : ''
}

/** Visits every node. Operands are nodes, lists of nodes, or lists of pairs. */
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
  const { Environment } = getStepTool('cel')
  const environment = new Environment({
    enableOptionalTypes: true,
    homogeneousAggregateLiterals: false,
    unlistedVariablesAreDyn: hasLocals === true,
    limits: { maxAstNodes: 500, maxDepth: 40, maxListElements: 200, maxMapEntries: 50 },
  })
    .registerType('Secret', { ctor: DeferredValue, fields: {} })
    .registerFunction('secret(string): Secret', (reference: string) => {
      if (SECRET_REFERENCE.test(reference)) return new DeferredValue(reference)
      throw new StepError(
        'RB0906',
        [],
        'secret() takes a reference, not the secret itself',
        'write secret("env:NAME") or secret("file:PATH"); when this was the real secret, change it',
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

/** True if the RE2 pattern matches anywhere in the text. @throws StepError if the pattern is invalid */
function matchesPattern(text: string, pattern: string): boolean {
  const { RE2JS, RE2JSException, RE2JSSyntaxException } = getStepTool('re2js')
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
      `'${abbreviateSource(pattern)}' is no pattern: ${problem}${location}`,
      'patterns are those of RE2: no look-around, no back references',
    )
  }
}

const contextCache = new WeakMap<Scope, object>()

function toCelContext(scope: Scope): object {
  return getOrCompute(contextCache, scope, () => {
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
  return getOrCompute(hostListCache, hosts, () =>
    hosts.map(host => ({
      ...host,
      port: BigInt(host.port),
      ...(host.vars && { vars: toCel(host.vars) }),
    })),
  )
}

function summarizeError(error: unknown): string {
  if (error instanceof Error && 'summary' in error) return String(error.summary)
  return error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error)
}

function describeAvailableNames(vars: CelTypes = {}, facts: CelTypes = {}): string {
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
