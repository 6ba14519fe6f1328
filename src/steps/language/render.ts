import type { Context, Liquid, Template } from 'liquidjs'
import { getOwn, mapValues } from '../../plan/collections.ts'
import { ENCODERS } from '../../plan/secretEncodings.ts'
import type { Value } from '../../plan/step.ts'
import {
  type Data,
  encodeSecret,
  fromCel,
  isDeferredSecret,
  isKnownOnlyAtRunTime,
  isList,
  type DataMap,
  DeferredValue,
  abbreviateSource,
} from './data.ts'
import { getFirstLineOfError, StepError, UndecidedError, type KeyPath } from '../errors.ts'
import type { Scope } from './scope.ts'
import { evaluateInTemplate } from './expression.ts'
import { getLoadedInterpreter } from './interpreters.ts'
import { EVALUATOR, registerTags, type TagEvaluator } from './templateTags.ts'
import { noteDoubt, noteIfTakenForTrue, noteIfWordMeetsBoolean } from './doubts.ts'
import { createUnknownValueError, mayHaveAnyType } from './unknownValues.ts'

const MAX_TEMPLATE_BYTES = 4_000_000
const MAX_RENDER_MS = 2_000

/** Filters that depend on the clock or on chance. They are disabled, because plans must be reproducible. */
const NONDETERMINISTIC_FILTERS = [
  'date',
  'date_to_xmlschema',
  'date_to_rfc822',
  'date_to_string',
  'date_to_long_string',
  'sample',
  'shuffle',
]

const ENCODING_BY_FILTER = {
  url_encode: 'url',
  json: 'json',
  jsonify: 'json',
  base64_encode: 'base64',
  quote: 'shell',
} as const

function printText(given: unknown): string {
  return getLiquidEngine().parseAndRenderSync('{{ given }}', { given: given ?? '' }) as string
}

/**
 * A placeholder for a secret, or for a value known only at run time, while a Liquid template is rendered. The template can print
 * or encode the placeholder, but other uses throw.
 */
class SecretPlaceholder {
  readonly #mark: string
  readonly #value: DeferredValue
  readonly #all: DeferredValue[]
  readonly #comparableIn: string | undefined
  /** @param comparableIn the template's path. Pass it to let the template compare this secret with a string. */
  constructor(all: DeferredValue[], value: DeferredValue, comparableIn?: string) {
    this.#comparableIn = comparableIn
    this.#all = all
    this.#value = value
    this.#mark = `\0${all.push(value) - 1}\0`
  }
  static mark(placeholder: SecretPlaceholder): string {
    return placeholder.#mark
  }
  /**
   * Implements Liquid's `default` filter for a value that is not known yet. The fallback is applied later, during the run.
   * Secrets ignore the fallback, because they are assumed to be non-empty.
   */
  static withDefault(placeholder: SecretPlaceholder, [given, ...options]: unknown[]): SecretPlaceholder {
    const { reference, value } = placeholder.#value
    if (!isKnownOnlyAtRunTime(value)) return placeholder
    if (options.length > 0 && mayHaveAnyType(placeholder.#value)) placeholder.toString()
    const fallback = given instanceof SecretPlaceholder ? given.#value.value : printText(given)
    const append = (to: Value = ''): Value =>
      typeof to === 'object' && 'fact' in to && isKnownOnlyAtRunTime(to)
        ? { ...to, default: append(to.default) }
        : to || fallback
    return new SecretPlaceholder(placeholder.#all, new DeferredValue(reference, append(value)))
  }
  /**
   * Handles the Liquid filters that encode a secret or add text to it (`append`, `prepend`). The secret is not read yet, so we
   * return a new placeholder that applies the filter at run time. Returns undefined for other filters and operands.
   */
  static filter(name: string, operands: readonly unknown[]): SecretPlaceholder | undefined {
    const placeholders = operands.filter(operand => operand instanceof SecretPlaceholder)
    const [first] = placeholders
    if (first === undefined || !placeholders.every(one => isDeferredSecret(one.#value))) return undefined
    const encoding = getOwn(ENCODING_BY_FILTER, name)
    if (encoding !== undefined && operands[0] === first)
      return new SecretPlaceholder(first.#all, encodeSecret(first.#value, encoding))
    if (name !== 'append' && name !== 'prepend') return undefined
    const parts = operands.map(part =>
      part instanceof SecretPlaceholder ? part.#value.value : printText(part),
    )
    const join = name === 'append' ? parts : parts.toReversed()
    return new SecretPlaceholder(first.#all, new DeferredValue(first.#value.reference, { join }))
  }
  toString(): never {
    if (isKnownOnlyAtRunTime(this.#value.value)) throw createUnknownValueError(this.#value)
    throw new Error(
      'a secret can only be printed, or encoded by url_encode, json, base64_encode or quote: it is not known when the plan is made',
    )
  }
  toJSON(): never {
    return this.toString()
  }
  /** Liquid calls this to test whether a value is truthy. Every string is truthy in Liquid, so an unknown string can be tested. */
  valueOf(): this {
    return mayHaveAnyType(this.#value) ? this.toString() : this
  }
  liquidMethodMissing(): undefined {
    return mayHaveAnyType(this.#value) ? this.toString() : undefined
  }
  indexOf(): never {
    return this.toString()
  }
  [Symbol.iterator](): never {
    return this.toString()
  }
  get length(): never {
    return this.toString()
  }
  // Liquid uses these five methods for comparisons.
  equals(other: unknown): false {
    const text: unknown = getLoadedInterpreter('liquid').toValue(other)
    if (
      this.#comparableIn === undefined ||
      typeof text !== 'string' ||
      isKnownOnlyAtRunTime(this.#value.value)
    )
      return this.toString()
    if (text !== '') noteDoubt('comparedSecret', this.#comparableIn)
    return false
  }
  gt(): never {
    return this.toString()
  }
  geq(): never {
    return this.toString()
  }
  lt(): never {
    return this.toString()
  }
  leq(): never {
    return this.toString()
  }
}

/** Thrown when a template prints a map, which would render as '[object Object]'. */
class UnprintableError extends Error {}

function toPrintableTemplateValueOrThrow(value: unknown): string {
  if (value instanceof SecretPlaceholder) return SecretPlaceholder.mark(value)
  if (containsMap(value)) throw new UnprintableError('is a map, which cannot be printed as text')
  return value as string
}

/** True for a plain object, or a list that contains one. Liquid's own objects are printable and do not count. */
function containsMap(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  return Array.isArray(value) ? value.some(containsMap) : Object.getPrototypeOf(value) === Object.prototype
}

/**
 * Lets a Liquid template use an undefined variable if the `default` filter follows it.
 * Liquid's `lenientIf` option is not used, because it would also allow undefined variables in conditions.
 */
function allowUndefinedBeforeDefaultFilter(templates: readonly Template[]): void {
  const { toValueSync, Value } = getLoadedInterpreter('liquid')
  const allowsUndefined = true
  const includesPartials = false
  const isSync = true
  for (const template of templates) {
    for (const value of template.arguments?.() ?? [])
      if (value instanceof Value && value.filters[0]?.name === 'default')
        value.value = context => Value.prototype.value.call(value, context, allowsUndefined)
    if (template.children !== undefined)
      allowUndefinedBeforeDefaultFilter(toValueSync(template.children(includesPartials, isSync)))
  }
}

/** Key under which a template's file is stored among its variables. Templates cannot refer to this key. */
const FILE = '\0file'

const getFile = ({ environments }: Context): string => (environments as { [FILE]?: string })[FILE] ?? ''

/** Patches the `if` and `unless` tags to record a problem when their condition is a string such as `no`, which counts as true. */
function watchConditions(templates: readonly Template[]): void {
  const { toValueSync, IfTag, UnlessTag } = getLoadedInterpreter('liquid')
  for (const template of templates) {
    const branches = template instanceof IfTag || template instanceof UnlessTag ? template.branches : []
    for (const { value: condition } of branches) {
      const evaluate = condition.value.bind(condition)
      condition.value = function* (context, isLenient) {
        const result: unknown = yield evaluate(context, isLenient)
        noteIfTakenForTrue(result, getFile(context))
        return result
      }
    }
    if (template.children !== undefined) watchConditions(toValueSync(template.children(false, true)))
  }
}

/**
 * Makes `{% capture %}` throw if it captures a secret. The captured result is a plain string, so later filters and comparisons
 * would silently operate on the secret's placeholder text instead of its value.
 */
function refuseCapturedSecrets(templates: readonly Template[]): void {
  const { toValueSync, CaptureTag } = getLoadedInterpreter('liquid')
  for (const template of templates) {
    if (template instanceof CaptureTag) {
      const capture = template.render.bind(template)
      template.render = function* (context) {
        yield* capture(context)
        if ((context.bottom() as { [name: string]: string })[template.variable]?.includes('\0'))
          throw new StepError(
            'RB0908',
            [],
            'a secret cannot be used inside {% capture %}',
            'print the secret directly where it is needed',
          )
      }
    }
    if (template.children !== undefined) refuseCapturedSecrets(toValueSync(template.children(false, true)))
  }
}

function watchOperands(operator: string, operands: readonly unknown[]): void {
  const [left, right] = operands
  const file = getFile(operands.at(-1) as Context)
  if (operator === '==' || operator === '!=') noteIfWordMeetsBoolean(left, right, file)
  if (['and', 'or', 'not'].includes(operator)) for (const value of operands) noteIfTakenForTrue(value, file)
}

let engine: Liquid | undefined

/** Returns the shared Liquid engine, which is strict, has time and memory limits, and cannot read files. */
function getLiquidEngine(): Liquid {
  if (engine !== undefined) return engine
  const { Liquid, Drop, filters, defaultOperators, toValue } = getLoadedInterpreter('liquid')
  // Liquid calls our conversion and comparison methods only on subclasses of `Drop`.
  // Liquid is loaded lazily, so we set the prototype here.
  Object.setPrototypeOf(SecretPlaceholder.prototype, Drop.prototype)
  const created = new Liquid({
    strictVariables: true,
    strictFilters: true,
    // Move the secret to the left in `empty == secret`. Liquid asks the left operand to compare, which would bypass our checks.
    operators: mapValues(defaultOperators, (operator, name) => (...operands: unknown[]) => {
      watchOperands(name, operands)
      const [left, right] = operands
      if (right instanceof SecretPlaceholder && toValue(left) === '') operands.splice(0, 2, right, left)
      return (operator as (...all: unknown[]) => boolean)(...operands)
    }),
    ownPropertyOnly: true,
    templates: {},
    // Without a locale, Liquid looks up the system's, which takes longer than rendering all templates.
    locale: 'en-US',
    memoryLimit: MAX_TEMPLATE_BYTES,
    parseLimit: MAX_TEMPLATE_BYTES,
    renderLimit: MAX_RENDER_MS,
    outputEscape: toPrintableTemplateValueOrThrow,
  })
  const quote = (input: unknown): string => ENCODERS.shell(printText(input))
  for (const [name, filter] of Object.entries({ ...filters, quote } as typeof filters)) {
    if (typeof filter !== 'function') continue
    created.registerFilter(name, function (input: unknown, ...args: unknown[]) {
      if (name === 'default' && input instanceof SecretPlaceholder)
        return SecretPlaceholder.withDefault(input, args)
      const deferred = SecretPlaceholder.filter(name, [input, ...args])
      if (deferred !== undefined) return deferred
      for (const value of name === 'uniq' ? [input].flat() : [input])
        if (value instanceof SecretPlaceholder) value.toString()
      return filter.call(this, input, ...args) as unknown
    })
  }
  for (const name of NONDETERMINISTIC_FILTERS) {
    created.registerFilter(name, () => {
      throw new Error(`'${name}' depends on the time or is random, but plans must be reproducible`)
    })
  }
  registerTags(created)
  engine = created
  return created
}

/** Variable names that every template gets automatically, so a step cannot define them. */
const BUILT_IN_NAMES = ['host', 'machine', 'vars', 'hosts', 'roles'] as const

/**
 * Renders a template for one host. Secrets remain references.
 * @throws StepError with the template's line, or UndecidedError if the template uses `machine` before it is known
 */
export function renderTemplate(
  template: string,
  file: string,
  variables: DataMap,
  scope: Scope,
  path: KeyPath,
  /** Placeholders for the system details of a host that was not queried. A template can only print them. */
  machineStandIns?: { readonly [name: string]: DeferredValue },
): Value {
  if (template.includes('\0'))
    throw new StepError('RB0908', path, `template '${file}' is not a text file: it contains a NUL character`)
  const reservedName = BUILT_IN_NAMES.find(name => Object.hasOwn(variables, name))
  if (reservedName !== undefined)
    throw new StepError('RB0908', path, `the variable name '${reservedName}' is reserved in templates`)
  const secrets: DeferredValue[] = []
  const hide = (value: Data, comparableIn?: string): unknown => {
    if (value instanceof DeferredValue) return new SecretPlaceholder(secrets, value, comparableIn)
    if (typeof value !== 'object' || value === null || !hasSecret(value)) return value
    const hideMember = (member: Data): unknown => hide(member, comparableIn)
    return isList(value) ? value.map(hideMember) : mapValues(value as DataMap, hideMember)
  }
  const hideSecrets = (value: Data): unknown => hide(value)
  const hideSecretsOfHost = (view: Scope['host']): object =>
    Object.defineProperty({ ...view }, 'vars', { get: () => view.vars && hideSecrets(view.vars) })
  const stepVariables = mapValues(variables, hideSecrets)
  const vars = hideSecrets(scope.vars)
  const facts = scope.facts && mapValues(dropUnusedRuntimeFacts(template, scope.facts), hideSecrets)
  const machine = scope.machine ?? (machineStandIns && mapValues(machineStandIns, hideSecrets))
  const { host, hosts, roles, item, failed, failedFacts } = scope
  for (const [name, error] of failed ?? [])
    if (new RegExp(`\\bvars\\b.*\\b${name}\\b`).test(template)) throw error
  for (const [name, error] of Object.hasOwn(variables, 'facts') ? [] : (failedFacts ?? []))
    if (new RegExp(`\\bfacts\\b.*\\b${name}\\b`).test(template)) throw error
  const evaluate: TagEvaluator = (source, lookUp) => {
    const result = evaluateInTemplate(source, scope, name => fromLiquidValue(lookUp(name), secrets))
    return hideSecrets(fromCel(result, source, path))
  }
  try {
    const templates = getLiquidEngine().parse(template)
    allowUndefinedBeforeDefaultFilter(templates)
    watchConditions(templates)
    refuseCapturedSecrets(templates)
    if (machine === undefined && /\bmachine\b/.test(template))
      throw new UndecidedError(`template '${file}' needs the system details of ${scope.host.name}`)
    return replacePlaceholdersWithSecrets(
      getLiquidEngine().renderSync(templates, {
        host,
        hosts: /\bhosts\b/.test(template) ? hosts.map(hideSecretsOfHost) : hosts,
        roles,
        vars,
        // For compatibility with earlier releases, templates may compare a secret in the loop's `item` with a string.
        ...(item !== undefined && { item: hide(item, file) }),
        ...(facts !== undefined && { facts }),
        ...stepVariables,
        [EVALUATOR]: evaluate,
        [FILE]: file,
        ...(machine !== undefined && { machine }),
      }) as string,
      secrets,
    )
  } catch (error) {
    throw toTemplateError(error, file, path)
  }
}

function toTemplateError(error: unknown, file: string, path: KeyPath): Error {
  const liquidError = error instanceof getLoadedInterpreter('liquid').LiquidError ? error : undefined
  const cause = liquidError === undefined ? error : liquidError.originalError
  if (cause instanceof UndecidedError) return cause
  const message = `template '${file}': ${getFirstLineOfError(error)}`
  if (cause instanceof StepError) return cause.with({ path, message })
  if (liquidError !== undefined && cause instanceof UnprintableError) {
    const tag = abbreviateSource(liquidError.token.getText())
    const help = 'print one field, as in {{ host.name }}, or the whole map as JSON, as in {{ host | json }}'
    return new StepError('RB0908', path, `template '${file}': '${tag}' ${getFirstLineOfError(error)}`, help)
  }
  const help =
    'variables and filters must exist; give optional variables a default, as in {{ port | default: 80 }}'
  return new StepError('RB0908', path, message, help)
}

/** Converts a variable of a template back to data. Liquid's `forloop` becomes a map of its counters. */
function fromLiquidValue(value: unknown, secrets: readonly DeferredValue[]): Data | undefined {
  if (value instanceof SecretPlaceholder) return secrets[Number(SecretPlaceholder.mark(value).slice(1, -1))]
  if (typeof value !== 'object' || value === null) return value as Data | undefined
  if (Array.isArray(value)) return value.map(item => fromLiquidValue(item, secrets) ?? null)
  if ('index0' in value && typeof value.index0 === 'function' && 'length' in value) {
    const [loopIndex, length] = [(value as { index0(): number }).index0(), Number(value.length)]
    const counters = {
      index: loopIndex + 1,
      index0: loopIndex,
      rindex: length - loopIndex,
      rindex0: length - loopIndex - 1,
    }
    return { ...counters, length, first: loopIndex === 0, last: loopIndex === length - 1 }
  }
  return mapValues(
    value as { readonly [name: string]: unknown },
    item => fromLiquidValue(item, secrets) ?? null,
  )
}

function hasSecret(value: Data): boolean {
  if (typeof value !== 'object' || value === null) return false
  return value instanceof DeferredValue || Object.values(value).some(child => hasSecret(child as Data))
}

/** Removes the run-time facts that a template does not mention, so that they do not keep it from being rendered during planning. */
function dropUnusedRuntimeFacts(template: string, facts: DataMap): DataMap {
  const isNeeded = ([name, value]: readonly [string, Data]): boolean =>
    !(value instanceof DeferredValue && isKnownOnlyAtRunTime(value.value)) || template.includes(name)
  return Object.fromEntries(Object.entries(facts).filter(isNeeded))
}

function replacePlaceholdersWithSecrets(renderedText: string, secrets: readonly DeferredValue[]): Value {
  if (secrets.length === 0 || !renderedText.includes('\0')) return renderedText
  // Each secret was rendered as `\0INDEX\0`. After splitting at NUL, the odd-numbered parts are indexes into `secrets`.
  const values = renderedText.split('\0').map((part, i): Value => {
    const isLiteralText = i % 2 === 0
    if (isLiteralText) return part
    const secret = /^\d+$/.test(part) ? secrets[Number(part)] : undefined
    if (secret === undefined) throw new Error('a template with a secret cannot contain a NUL character')
    return secret.value
  })
  return { join: values.filter(value => value !== '') }
}
