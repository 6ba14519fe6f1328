/** Resolves a playbook's `inputs`: variables whose values are validated, and for which the operator is prompted. */
import { setFlagsFromString } from 'node:v8'
import { ANSWER_TYPE_NAMES, type AnswerValue, parseAnswer } from '../plan/answers.ts'
import { getOwn } from '../plan/collections.ts'
import type { Json } from '../plan/step.ts'
import { undefinedOnError } from '../plan/undefinedOnError.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import type { InputSpec, Playbook } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'

export type Input = InputSpec & { readonly name: string }

export interface InputValues {
  readonly values: { readonly [name: string]: AnswerValue }
  readonly missing: readonly Input[]
  /** The inputs that got a placeholder value, because their value was missing, invalid, or not needed by the command. */
  readonly open: readonly Input[]
}

/** A `--set` value that means "use a placeholder". It cannot clash with a real value, as arguments cannot contain NUL. */
const LEFT_OPEN = '\0'

/** Returns a `--set` assignment that gives an input a placeholder, for commands that do not need the input's real value. */
export const leaveInputOpen = ({ name }: Input): string => `${name}=${LEFT_OPEN}`

export function chooseStandIn({ name, type = 'string', choices }: Input): AnswerValue {
  const byType = { string: `input-${name}`, integer: 1, number: 1, boolean: false }
  return parseAnswer(String(choices?.[0] ?? byType[type]), type) ?? byType[type]
}

export function describeExpectedValue({ type = 'string', choices, pattern }: InputSpec): string {
  if (choices) return `one of ${choices.join(', ')}`
  return pattern === undefined
    ? ANSWER_TYPE_NAMES[type]
    : `${ANSWER_TYPE_NAMES[type]} that matches ${pattern}`
}

/**
 * Parses the value of a playbook input, or returns undefined if the value is invalid. Text containing `${{` is rejected, because
 * inputs become variables, and expressions in variables get evaluated.
 */
export function parseInput(text: string, { type = 'string', choices, pattern }: InputSpec) {
  const value = parseAnswer(text, type)
  if (value === undefined || text.includes('${{')) return undefined
  if (choices && !choices.some(choice => parseAnswer(String(choice), type) === value)) return undefined
  return pattern === undefined || compilePattern(pattern)?.test(text) ? value : undefined
}

/**
 * Compiles a user-supplied pattern. To guard against catastrophic backtracking, the flag lets V8 fall back to its linear-time
 * regex engine. The fallback does not work for patterns with backreferences or lookaround.
 */
function compilePattern(pattern: string): RegExp | undefined {
  setFlagsFromString('--enable-experimental-regexp-engine-on-excessive-backtracks')
  return undefinedOnError(() => new RegExp(`^(?:${pattern})$`))
}

/**
 * Finds the value of each playbook input. Precedence from highest to lowest: `--set`, a playbook-wide variable of the same name,
 * the input's default.
 * @param given the `--set` assignments
 */
export function resolveInputs(
  { inputs = {} }: Playbook,
  given: readonly string[],
  vars: NamedValues,
  report: ReportFinding,
): InputValues {
  const values: { [name: string]: AnswerValue } = {}
  const [missing, open]: [Input[], Input[]] = [[], []]
  for (const [name, spec] of Object.entries(inputs)) {
    const input = { ...spec, name }
    const path = ['inputs', name]
    const check = (written: Json, at: Path, origin: string): AnswerValue | undefined => {
      const text = typeof written === 'string' ? written : JSON.stringify(written)
      const value = typeof written === 'object' ? undefined : parseInput(text, spec)
      if (value !== undefined) return value
      const message = `the input '${name}' should be ${describeExpectedValue(spec)}, but ${origin} is '${escapeToOneLine(text)}'`
      const help = text.includes('${{') ? "an input is data, and cannot contain '${{'" : spec.description
      report('RB0239', at, message, help)
      return undefined
    }
    const findValue = (): AnswerValue | undefined => {
      if (spec.pattern !== undefined && !compilePattern(spec.pattern)) {
        const help = 'write a regular expression, in single quotes'
        report('RB0239', [...path, 'pattern'], `the pattern of the input '${name}' is not valid`, help)
        return undefined
      }
      const fallback = spec.default === undefined ? undefined : check(spec.default, path, 'its default')
      const typed = given.findLast(assignment => assignment.startsWith(`${name}=`))?.slice(name.length + 1)
      if (typed !== undefined) return typed === LEFT_OPEN ? undefined : check(typed, path, 'the given value')
      const variable = getOwn(vars, name) ?? null
      if (variable !== null) return check(variable, ['vars', name], 'the variable')
      if (spec.default !== undefined) return fallback
      missing.push(input)
      const help = `give it with --set ${name}=VALUE, as ${describeExpectedValue(spec)}`
      report('RB0222', path, `the input '${name}' has no value: ${spec.description}`, help)
      return undefined
    }
    const value = findValue()
    if (value === undefined) open.push(input)
    values[name] = value ?? chooseStandIn(input)
  }
  return { values, missing, open }
}
