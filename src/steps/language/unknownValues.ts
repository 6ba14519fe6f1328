/**
 * Stops expressions from computing with secrets and run-time values, which are only placeholders during planning.
 * `render.ts` does the same for templates.
 *
 * Comparing a secret is allowed, but is reported as a likely mistake. In a `when` condition, it is deferred to run time.
 */
import type { ASTNode } from '@marcbachmann/cel-js'
import { getProperty } from '../../os/text.ts'
import { isEncryptedNonText } from '../../plan/sopsFile.ts'
import { LateValueError, StepError } from '../errors.ts'
import { DeferredValue, isDeferredSecret, isKnownOnlyAtRunTime } from './data.ts'
import { getLoadedInterpreter } from './interpreters.ts'
import { noteDoubt, noteIfWordMeetsBoolean } from './doubts.ts'
import { computeForAnyStartTime, requireUnequalAtAnyTime } from './startTimeOperands.ts'

export function createUnknownValueError({ reference, value }: DeferredValue): StepError {
  const help = "pass it to a command in 'env'"
  if (!isKnownOnlyAtRunTime(value))
    return new StepError(
      'RB0921',
      [],
      'a secret is not known during planning, so it can only be passed on unchanged',
      help,
    )
  const message = `'${reference}' is known only during the run, so the plan cannot compute with it`
  return new LateValueError('RB0921', [], message, `test it in 'when', or ${help}`)
}

/**
 * True if the placeholder may stand for something other than a string: a run-time value that is parsed as JSON, or an encrypted
 * number or boolean.
 */
export function mayHaveAnyType({ reference, value }: DeferredValue): boolean {
  if (isEncryptedNonText(reference)) return true
  if (typeof value !== 'object' || !('fact' in value)) return false
  return 'default' in value || getProperty(value.fact.args, 'format') === 'json'
}

const isCollection = (value: unknown): value is { readonly [key: string]: unknown } =>
  typeof value === 'object' && value !== null

function requireKnown(value: unknown): void {
  if (value instanceof DeferredValue) throw createUnknownValueError(value)
}

function requireAllKnown(value: unknown): void {
  requireKnown(value)
  if (isCollection(value)) Object.values(value).forEach(requireAllKnown)
}

function requireKnownType(value: unknown): void {
  if (value instanceof DeferredValue && mayHaveAnyType(value)) requireKnown(value)
}

/** Throws if planning cannot tell whether the value is empty. Secrets pass, because they are assumed to be non-empty. */
function requireKnownIfEmpty(value: unknown): void {
  if (value instanceof DeferredValue && isKnownOnlyAtRunTime(value.value)) requireKnown(value)
  requireKnownType(value)
}

/** True if a secret is compared with a string or with a different secret. Planning assumes that such operands are unequal. */
function isSecretAndOtherText(left: DeferredValue, right: unknown): boolean {
  return (
    isDeferredSecret(left) &&
    (isDeferredSecret(right) ? left.reference !== right.reference : typeof right === 'string')
  )
}

function requireComparable(left: unknown, right: unknown, source: string): void {
  if (left === right) return
  noteIfWordMeetsBoolean(left, right, source)
  requireUnequalAtAnyTime(left, right)
  if (left instanceof DeferredValue) {
    if (right === '') requireKnownIfEmpty(left)
    else if (isSecretAndOtherText(left, right)) noteDoubt('comparedSecret', source)
    else if (typeof right === 'string' || right instanceof DeferredValue) requireKnown(left)
    else requireKnownType(left)
  } else if (right instanceof DeferredValue) requireComparable(right, left, source)
  else if (
    isCollection(left) &&
    isCollection(right) &&
    Object.keys(left).length === Object.keys(right).length
  )
    for (const [key, member] of Object.entries(left)) requireComparable(member, right[key], source)
}

/** Functions that never look at the elements of a list or map, and so accept unknown elements. */
const SHAPE_FUNCTIONS = ['size', 'type', 'items', 'entries', 'toMap', 'merge', 'slice', 'sortBy']
const PASSING_FUNCTIONS = ['dyn', 'text', 'label', 'of', 'hasValue', 'value']
const ENCODING_FUNCTIONS = ['urlEncode', 'toJson', 'toBase64', 'quote']

function checkArgument(name: string, value: unknown): void {
  if (ENCODING_FUNCTIONS.includes(name) && isDeferredSecret(value)) return
  if (name === 'truthy') requireKnownIfEmpty(value)
  else if (name === 'kindOf') requireKnownType(value)
  else if (name === 'flatten') [value].flat(Infinity).forEach(requireKnownType)
  else if (SHAPE_FUNCTIONS.includes(name)) requireKnown(value)
  else if (!PASSING_FUNCTIONS.includes(name)) requireAllKnown(value)
}

function unwrapOptional(value: unknown): unknown {
  return value instanceof getLoadedInterpreter('cel').Optional ? value.orValue(null) : value
}

function checkOperands({ op, args }: ASTNode, left: unknown, right: unknown, source: string): void {
  if (op === '==' || op === '!=') requireComparable(left, right, source)
  else if (op === 'in' && Array.isArray(right))
    for (const item of right) requireComparable(left, item, source)
  else if (op === 'call' || op === 'rcall')
    for (const value of left as unknown[]) checkArgument(args[0], value)
  else [unwrapOptional(left), right].forEach(op === '.?' ? requireKnownType : requireKnown)
}

const ORDERINGS = ['<', '<=', '>', '>=']
/** Functions that pass a string through intact, at most quoting or wrapping it. */
const WRAPPING_FUNCTIONS = [...PASSING_FUNCTIONS, 'quote', 'toYaml']

const readsTextArguments = ({ op, args }: ASTNode): boolean =>
  (op === 'call' || op === 'rcall') && !WRAPPING_FUNCTIONS.includes(args[0])

/** The internal properties that the cel-js library uses to evaluate a type-checked syntax node. */
interface CheckedNode {
  handle?: (...operands: unknown[]) => unknown
  readonly meta: {
    readonly alternate?: CheckedNode
    readonly macro?: {
      readonly macroHasProps?: readonly ASTNode[]
      evaluate: (
        evaluator: { run(node: unknown, context: unknown): unknown },
        macro: unknown,
        context: unknown,
      ) => unknown
    }
  }
}

/**
 * Matches `x != null ? x : y`. If `x` is unknown during planning, we assume that it is not null.
 * If that turns out to be wrong, the step fails at run time.
 */
const PASSES_ON_UNLESS_NULL = /^\s*([\w.]+) *(?:!= *null *\? *\1 *:[^=]*|== *null *\?[^=]*: *\1\s*)$/

export function guardAgainstUnknownValues(node: ASTNode, source: string): void {
  if ((node.op === '!=' || node.op === '==') && PASSES_ON_UNLESS_NULL.test(source)) return
  const written = node as unknown as CheckedNode
  const { alternate: checked = written, macro } = written.meta
  const { handle } = checked
  if (handle)
    checked.handle = (left, right, ...rest) => {
      const operation = checked as unknown as ASTNode
      checkOperands(operation, left, right, source)
      if (readsTextArguments(operation))
        return computeForAnyStartTime(left as unknown[], values => handle(values, right, ...rest))
      if (ORDERINGS.includes(operation.op))
        return computeForAnyStartTime([left, right], values => handle(...values, ...rest))
      return handle(left, right, ...rest)
    }
  if (!macro?.macroHasProps) return
  // `has(a.b.c)` bypasses the checks that we installed above, so check each part of its path here.
  const [{ evaluate }, [root, ...path]] = [macro, macro.macroHasProps.toReversed()]
  macro.evaluate = (evaluator, self, context) => {
    let value = evaluator.run(root, context)
    for (const { args } of path) {
      requireKnownType(value)
      value = isCollection(value) ? value[(args as [ASTNode, string])[1]] : undefined
    }
    return evaluate(evaluator, self, context)
  }
}
