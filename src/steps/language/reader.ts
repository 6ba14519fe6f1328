import { mapValues } from '../../plan/collections.ts'
import { showValue } from '../../plan/show.ts'
import type { Json, Value } from '../../plan/step.ts'
import { explainHowValueChangesPath, leadsToParentFolder } from '../../plan/valueInPath.ts'
import type { Interpolated } from '../../playbook/steps.ts'
import {
  type Data,
  fromCel,
  isKnownOnlyAtRunTime,
  isList,
  isMap,
  describeType,
  DeferredValue,
  abbreviateSource,
  COMPUTED_FACT,
} from './data.ts'
import type { ExpressionLanguage } from './expression.ts'
import { StepError, type KeyPath, LateValueError } from '../errors.ts'
import { listHostTexts } from './hostValues.ts'
import type { Scope, DeferredCondition, HostText } from './scope.ts'
import { requireSizeWithinLimit } from './size.ts'

/** A piece of a string: literal text, or an expression between `${{` and `}}`. */
export type TextPiece = string | { readonly expression: string }

export function splitExpressions(text: Interpolated, path: KeyPath): readonly TextPiece[] {
  const pieces: TextPiece[] = []
  let position = 0
  for (;;) {
    const open = text.indexOf('${{', position)
    if (open < 0) {
      if (position < text.length) pieces.push(text.slice(position))
      return pieces
    }
    if (open > position) pieces.push(text.slice(position, open))
    const close = findClosingBraces(text, open + 3)
    if (close < 0)
      throw new StepError(
        'RB0904',
        path,
        `'\${{' without '}}' in '${abbreviateSource(text.slice(open))}'`,
        'to get a literal \'${{\', write ${{ "${{" }}',
      )
    pieces.push({ expression: text.slice(open + 3, close).trim() })
    position = close + 2
  }
}

/** Returns the index of the closing `}}`, or -1. Skips braces inside strings and map literals. */
function findClosingBraces(text: string, from: number): number {
  let depth = 0
  let quote: string | undefined
  for (let position = from; position < text.length; position++) {
    const char = text[position]
    if (quote !== undefined) {
      if (char === '\\') position += 1
      else if (char === quote) quote = undefined
    } else if (char === '"' || char === "'") quote = char
    else if (char === '{') depth += 1
    else if (char === '}') {
      if (depth === 0 && text[position + 1] === '}') return position
      depth = Math.max(0, depth - 1)
    }
  }
  return -1
}

/** Evaluates the values of a step for one host. Every method throws StepError, or UndecidedError if a fact is not known yet. */
export interface ValueReader {
  readonly scope: Scope
  text(input: Interpolated, path: KeyPath): string
  /** Evaluates the `${{ … }}` expressions in a string. Secrets are allowed, and stay references in the result. */
  value(input: Interpolated, path: KeyPath): Value
  /** Evaluates a list of strings. An item that is a single `${{ … }}` and gives a list is flattened. */
  list(input: readonly Interpolated[], path: KeyPath): readonly string[]
  /** Evaluates a list of strings. Items may contain values that are unknown until run time. */
  values(input: readonly Interpolated[], path: KeyPath): readonly Value[]
  number(input: Interpolated | number, path: KeyPath): number
  /** Evaluates a value. A string that is a single `${{ … }}` keeps the type of its result. */
  plain(value: Data, path: KeyPath): Data
  condition(source: string, path: KeyPath): boolean
  /** Prepares a `when` condition for evaluation during the run. Returns undefined if it can be evaluated now. */
  deferConditionToRunTime(source: string, path: KeyPath): DeferredCondition | undefined
  /** Lists the untrusted strings from hosts that may end up in the result when `input` is evaluated. */
  listHostTexts(input: Json): readonly HostText[]
  /**
   * Like `listHostTexts`, but also returns an entry (with empty text) for each number or hash that is derived from a host's
   * output.
   */
  listHostValues(input: Json): readonly HostText[]
  /**
   * Reports an error without throwing, so that the step is still built. Used for errors that the playbook can override with
   * `accept:`.
   */
  report(error: StepError): void
  /** Placeholder values for `machine` (the host's system details), used to display a step when its host has not been queried. */
  readonly unseen?: { readonly [name: string]: DeferredValue }
}

export function createValueReader(
  language: ExpressionLanguage,
  scope: Scope,
  report: ValueReader['report'] = () => undefined,
): ValueReader {
  const traceExpression = (source: string) => listHostTexts(language.listFlows(source), scope)
  const trace = (input: Json): readonly HostText[] => {
    if (typeof input !== 'string') return Object.values(input ?? {}).flatMap(trace)
    const pieces = input.includes('${{') ? splitExpressions(input, []) : []
    return pieces.flatMap(piece => (typeof piece === 'string' ? [] : traceExpression(piece.expression)))
  }
  const requireSamePaths = (pieces: readonly TextPiece[], results: readonly Data[], path: KeyPath): void => {
    if (KEYS_WITHOUT_PATHS.test(path.join('.'))) return
    const texts = results.map(result => (typeof result === 'string' ? result : 'VALUE'))
    for (const [i, piece] of pieces.entries()) {
      if (typeof piece === 'string') continue
      const problem = explainChangeOfPath(
        piece.expression,
        traceExpression(piece.expression).filter(hasText),
        texts,
        i,
      )
      if (problem === undefined) continue
      const message = `'${abbreviateSource(piece.expression)}' on ${scope.host.name} ${problem}`
      throw new StepError('RB0905', path, message, "skip the step for this value with 'when'")
    }
  }
  const evaluate = (source: string, path: KeyPath): Data =>
    withDefaultErrorLocation(path, () =>
      fromCel(requireSizeWithinLimit(language.evaluate(source, scope), source, path), source, path),
    )
  const evaluateSingle = (input: Interpolated, path: KeyPath): Data => {
    const [only] = splitExpressions(input, path)
    if (typeof only !== 'object') return input
    const result = evaluate(only.expression, path)
    requireSamePaths([only], [result], path)
    return result
  }
  const value = (input: Interpolated, path: KeyPath): Value => {
    if (!input.includes('${{')) return input
    if (isSingleExpression(input, path)) {
      const result = toStringOrDeferredValue(
        evaluateSingle(input, path),
        input,
        path,
        'a single string is needed here',
      )
      return toPlanValue(result)
    }
    const pieces = splitExpressions(input, path)
    const parts = pieces.map(piece => {
      if (typeof piece === 'string') return piece
      const { expression } = piece
      return toStringOrDeferredValue(
        evaluate(expression, path),
        expression,
        path,
        'cannot be inserted into a string',
      )
    })
    requireSizeWithinLimit(parts, input, path)
    requireSamePaths(pieces, parts, path)
    if (parts.every(part => typeof part === 'string')) return parts.join('')
    return { join: parts.map(toPlanValue) }
  }
  const text = (input: Interpolated, path: KeyPath): string => requirePlainText(value(input, path), path)
  const values = (input: readonly Interpolated[], path: KeyPath): readonly Value[] =>
    input.flatMap((word, i) => {
      const itemPath = [...path, i]
      const result = isSingleExpression(word, itemPath) ? evaluateSingle(word, itemPath) : undefined
      const items =
        result !== undefined && isList(result)
          ? result.map(item =>
              toPlanValue(toStringOrDeferredValue(item, word, itemPath, 'each item must be a string')),
            )
          : [value(word, itemPath)]
      for (const item of items)
        if (typeof item !== 'string' && !isKnownOnlyAtRunTime(item))
          throw createErrorForRuntimeValueOrSecret(itemPath, item)
      return items
    })
  return {
    scope,
    report,
    listHostTexts: input => trace(input).filter(hasText),
    listHostValues: trace,
    text,
    value,
    values,
    list: (input, path) => values(input, path).map(item => requirePlainText(item, path)),
    number(input, path) {
      if (typeof input === 'number') return toInteger(input, input, path)
      const result = isSingleExpression(input, path) ? evaluateSingle(input, path) : text(input, path)
      return toInteger(result, input, path)
    },
    plain: (given, path) => {
      if (typeof given !== 'string') return given
      if (isSingleExpression(given, path)) return evaluateSingle(given, path)
      const result = value(given, path)
      if (typeof result === 'string') return result
      if (isKnownOnlyAtRunTime(result)) throw createErrorForRuntimeValueOrSecret(path, result)
      throw new StepError(
        'RB0906',
        path,
        'a secret cannot be part of a longer string here',
        "keep only the secret in the variable, and write the longer string in the step or template, as in 'Bearer ${{ vars.token }}'",
      )
    },
    condition(source, path) {
      if (/\bstartTime\(/.test(source))
        throw new StepError(
          'RB0921',
          path,
          "a condition cannot use the run's start time, which is unknown during planning",
          "read the host's clock with a command under 'facts'",
        )
      const result = withDefaultErrorLocation(path, () => language.evaluate(source, scope))
      if (typeof result === 'boolean') return result
      throw new StepError(
        'RB0904',
        path,
        `'${abbreviateSource(source)}' is not a condition: it does not evaluate to true or false`,
      )
    },
    deferConditionToRunTime: (source, path) =>
      withDefaultErrorLocation(path, () => language.deferConditionToRunTime(source, scope)),
  }
}

const hasText = ({ isTextless }: HostText): boolean => !isTextless

const KEYS_WITHOUT_PATHS =
  /(?:^|\.)(?:content|stdin|json|body|headers|message|line|variables|name|url|output|match|marker|replace\.with)(?:\.|$)/

/**
 * Checks whether a value from a host would redirect a file path, for example by being empty or containing `..`. Returns a
 * description of the problem, or undefined.
 * @param texts the evaluated pieces of the string; `texts[index]` is the result of the expression `source`
 */
function explainChangeOfPath(
  source: string,
  hostTexts: readonly HostText[],
  texts: readonly string[],
  index: number,
): string | undefined {
  if (hostTexts.length === 0) return undefined
  const result = texts[index] ?? ''
  const joinsPath = /["']\S*\/["'] *\+|\+ *["']\//.test(source)
  const lostName = hostTexts.some(({ text }) => text === '') && /\/$|(?<!:)\/\//.test(result)
  const leavesFolder = leadsToParentFolder(result) && hostTexts.some(({ text }) => leadsToParentFolder(text))
  if (joinsPath && (lostName || leavesFolder)) return `would be the path ${JSON.stringify(result)}`
  return explainHowValueChangesPath(texts.slice(0, index).join(''), result, texts.slice(index + 1).join(''))
}

/** Converts an expression's result to text. For a list or a map, throws an error whose message ends with `whyTextIsNeeded`. */
function toStringOrDeferredValue(
  result: Data,
  source: string,
  path: KeyPath,
  whyTextIsNeeded: string,
): string | DeferredValue {
  if (result instanceof DeferredValue) return result
  if (typeof result !== 'object') return String(result)
  const help = isList(result) ? 'join it: list.join(", ")' : 'use one of its fields, as in item.name'
  const message = `'${abbreviateSource(source)}' is ${describeType(result)}, and ${whyTextIsNeeded}`
  throw new StepError('RB0905', path, message, help)
}

const toPlanValue = (part: string | DeferredValue): Value => (typeof part === 'string' ? part : part.value)

function requirePlainText(value: Value, path: KeyPath): string {
  if (typeof value === 'string') return value
  throw createErrorForRuntimeValueOrSecret(path, value)
}

function toInteger(result: Data, source: Interpolated | number, path: KeyPath): number {
  const parsed = typeof result === 'string' && /^-?\d+$/.test(result) ? Number(result) : result
  if (typeof parsed === 'number' && Number.isInteger(parsed)) return parsed
  const help = 'write a number, or an expression that evaluates to one'
  throw new StepError('RB0905', path, `'${String(source)}' is not a whole number`, help)
}

function createErrorForRuntimeValueOrSecret(path: KeyPath, value: Value): StepError {
  if (isKnownOnlyAtRunTime(value))
    return new StepError(
      'RB0921',
      path,
      `'${showValue(value)}' is known only during the run, but is needed here during planning`,
      path.at(-1) === 'path'
        ? "a plan must list every path that it changes or deletes: use a fixed path, or a command with the value in 'argv'"
        : "runtime values are allowed in a command's argv, env and stdin, an 'http' request, a file's content, a line, a template's variables, a message, 'assert' and 'when'",
    )
  return createVisibleSecretError(path)
}

/** Evaluates a step's `message`, which may compute with run-time values. Throws if the message contains a secret. */
export function readMessage(read: ValueReader, text: Interpolated, actionPath: KeyPath): Value {
  const path = [...actionPath, 'message']
  const requireNoSecret = (message: Value): Value => {
    if (typeof message === 'string' || isKnownOnlyAtRunTime(message)) return message
    throw createVisibleSecretError(path)
  }
  /** Returns undefined if the text needs to compute with a run-time value, as in `facts.port + 1`. */
  const tryToRead = (input: Interpolated): Value | undefined => {
    try {
      return requireNoSecret(read.value(input, path))
    } catch (error) {
      if (error instanceof LateValueError) return undefined
      throw error
    }
  }
  const compute = (expression: string): Value => {
    const args = { all: [read.deferConditionToRunTime(expression, path) ?? null] }
    return { fact: { fact: COMPUTED_FACT, host: read.scope.host.name, args }, pick: 'value' }
  }
  const readPiece = (piece: TextPiece): Value =>
    typeof piece === 'string'
      ? piece
      : (tryToRead(`\${{ ${piece.expression} }}`) ?? compute(piece.expression))
  return tryToRead(text) ?? { join: splitExpressions(text, path).map(readPiece) }
}

/** Evaluates a map of strings, which may also be given as a single expression. Secrets are allowed. */
export function readValueMap(
  read: ValueReader,
  input: Interpolated | Record<string, Interpolated>,
  path: KeyPath,
) {
  if (typeof input !== 'string') return mapValues(input, (text, name) => read.value(text, [...path, name]))
  const map = read.plain(input, path)
  if (!isMap(map))
    throw new StepError(
      'RB0905',
      path,
      `this is ${describeType(map)}, but must be a map`,
      'as in { LANG: C }',
    )
  return mapValues(map, (value, name) =>
    toPlanValue(toStringOrDeferredValue(value, name, path, 'a string is needed here')),
  )
}

export const isPreviewWithoutHost = (read: ValueReader): boolean => read.unseen !== undefined

export function createVisibleSecretError(path: KeyPath): StepError {
  const message = 'a secret is not allowed here, because others could see it'
  const help =
    "secrets are allowed in a command's env and stdin, in an 'http' request, in a file's content, in a line and in a template's variables"
  return new StepError('RB0906', path, message, help)
}

export function isSingleExpression(text: Interpolated, path: KeyPath): boolean {
  const [first, ...rest] = text.startsWith('${{') ? splitExpressions(text, path) : ['']
  return rest.length === 0 && typeof first === 'object'
}

export function withDefaultErrorLocation<T>(path: KeyPath, compute: () => T): T {
  try {
    return compute()
  } catch (error) {
    if (error instanceof StepError && error.path.length === 0) throw error.with({ path })
    throw error
  }
}
