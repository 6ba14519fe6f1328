import type { CommandLine } from '../hosts/commandLine.ts'
import { isObject } from '../plan/check.ts'
import { ENCODERS } from '../plan/secretEncodings.ts'
import type { Command, FactRef, Json, Value } from '../plan/step.ts'
import {
  explainHowValueBecomesOption,
  explainHowValueChangesPath,
  explainHowVariableChangesPath,
} from '../plan/valueInPath.ts'
import { unwrapCommand } from '../plan/wrapped.ts'
import type { Runtime } from './runtime.ts'
import { errorMessage } from '../hosts/errors.ts'
import { findItemAnswer, isItemQuery, pickByPath } from '../plan/itemValues.ts'

const nameValue = (ref: FactRef, pick: string): string =>
  isItemQuery(ref) ? pick.replace('facts.', '') : pick

/** Thrown if a value needed at run time is unavailable: the host query failed, or its answer lacks the requested field. */
export class UnboundValueError extends Error {
  override readonly name = 'Unbound'
  readonly ref: FactRef
  constructor(ref: FactRef, pick: string, why?: string) {
    const name = ref.fact === 'step.later' && isObject(ref.args) ? ref.args['name'] : undefined
    let problem = `${ref.fact} on ${ref.host} gave no value for '${pick}'`
    if (isItemQuery(ref)) problem = `${nameValue(ref, pick)} is neither a string nor a number on ${ref.host}`
    else if (typeof name === 'string') problem = `facts.${name} has no value on ${ref.host}`
    super(`${problem}${why === undefined ? '' : `: ${why}`}`)
    this.ref = ref
  }
}

/** Thrown if inserting a host's output into a path would make the command act on a different path than intended. */
export class UnsafeValueError extends UnboundValueError {
  constructor(ref: FactRef, pick: string, problem: string) {
    super(ref, pick)
    this.message = `${nameValue(ref, pick)} on ${ref.host} ${problem}; the command was not started`
  }
}

/** A secret or file could not be read on the machine that runs runbook. */
export class UnresolvedReferenceError extends Error {
  override readonly name = 'Unresolved'
}

/** Queries a host for a value that is known only at run time, such as a join token. */
export type LateFactReader = (ref: FactRef, pick: string) => Promise<Json | undefined>

/** Fills in a command's secrets, files and run-time values, and registers the secrets for masking. */
export async function resolveCommandPlaceholders(
  command: Command,
  runtime: Runtime,
  readFact: LateFactReader,
): Promise<CommandLine> {
  if (command.argv.some(argument => containsSecret(argument, runtime)))
    throw new Error('a secret must not be passed in argv, where every user of the host can read it')
  const resolve = (value: Value): Promise<string> => bindWord(value, runtime, readFact)
  const literals = command.argv.filter(argument => typeof argument === 'string')
  const [argv, env, stdin] = await Promise.all([
    literals.length === command.argv.length ? literals : Promise.all(command.argv.map(resolve)),
    Promise.all(
      Object.entries(command.env ?? {}).map(async ([name, value]) => [name, await resolve(value)] as const),
    ),
    command.stdin === undefined ? undefined : bindValue(command.stdin, runtime, readFact),
  ])
  const line = { argv, env: Object.fromEntries(env), ...(stdin !== undefined && { stdin }) }
  requireHarmlessItems(command, line, runtime)
  return line
}

function findLeadingItem(word: Value | undefined): Extract<Value, { fact: FactRef }> | undefined {
  if (typeof word !== 'object') return undefined
  if ('join' in word) return findLeadingItem(word.join.find(part => part !== ''))
  return 'fact' in word && isItemQuery(word.fact) ? word : undefined
}

/**
 * Refuses a loop item that a command would take for an option, or that would change a path in a script.
 * These items are read during the run, so nobody has reviewed them.
 */
function requireHarmlessItems(command: Command, { argv, env }: CommandLine, { redact }: Runtime): void {
  const refuseItemIn = (word: Value | undefined, explain: () => string | undefined): void => {
    const item = findLeadingItem(word)
    const problem = item && explain()
    if (item && problem) throw new UnsafeValueError(item.fact, item.pick, redact.text(problem))
  }
  for (const [i, word] of command.argv.entries())
    refuseItemIn(word, () => explainHowValueBecomesOption(unwrapCommand(argv.slice(0, i)), argv[i] ?? ''))
  for (const [name, word] of Object.entries(command.env ?? {}))
    refuseItemIn(word, () => explainHowVariableChangesPath(unwrapCommand(argv), name, env[name] ?? ''))
}

/** Fills in the placeholders of a command argument. Throws if a host's output would turn the argument into an unintended path. */
export async function bindWord(word: Value, runtime: Runtime, readFact: LateFactReader): Promise<string> {
  if (typeof word === 'string' || !('join' in word)) return bindValue(word, runtime, readFact)
  const texts = await Promise.all(word.join.map(part => bindValue(part, runtime, readFact)))
  for (const [i, part] of word.join.entries()) {
    if (typeof part === 'string' || !('fact' in part) || part.fact.fact !== 'step.later') continue
    const [before, after] = [texts.slice(0, i).join(''), texts.slice(i + 1).join('')]
    const problem = explainHowValueChangesPath(before, texts[i] ?? '', after)
    if (problem !== undefined) throw new UnsafeValueError(part.fact, part.pick, runtime.redact.text(problem))
  }
  return texts.join('')
}

export async function bindValue(value: Value, runtime: Runtime, readFact: LateFactReader): Promise<string> {
  if (typeof value === 'string') return value
  if ('secret' in value) {
    const secret = readOrThrowUnresolvedReference(() => runtime.secret(value.secret))
    runtime.redact.add(secret)
    return secret
  }
  if ('file' in value) return readOrThrowUnresolvedReference(() => runtime.file(value.file, value.sha256))
  if ('json' in value) return JSON.stringify(await bindValue(value.json, runtime, readFact))
  if ('encoded' in value) {
    const encoded = ENCODERS[value.as](await bindValue(value.encoded, runtime, readFact))
    // Masking recognizes a secret that is encoded once, but not nested encodings, so register the encoded value too.
    runtime.redact.add(encoded)
    return encoded
  }
  if ('join' in value) {
    return (await Promise.all(value.join.map(part => bindValue(part, runtime, readFact)))).join('')
  }
  if ('run' in value)
    return (
      {
        id: runtime.run,
        first: runtime.firstRun ?? runtime.run,
        operator: runtime.operator,
        answer: JSON.stringify(runtime.answer ?? null),
      }[value.run] ?? ''
    )
  const answer = isItemQuery(value.fact) ? findItemAnswer(value.fact) : await readFact(value.fact, value.pick)
  const picked = pickByPath(answer, value.pick)
  const isEmpty =
    answer !== undefined && ['""', '[]', 'false', 'null'].includes(JSON.stringify(picked ?? null))
  if (isEmpty && value.default !== undefined) return bindValue(value.default, runtime, readFact)
  if (typeof picked !== 'string' && typeof picked !== 'number')
    throw new UnboundValueError(value.fact, value.pick)
  const text = String(picked)
  if (runtime.facts.get(value.fact.fact)?.secret) runtime.redact.add(text)
  return text
}

function readOrThrowUnresolvedReference(read: () => string): string {
  try {
    return read()
  } catch (error) {
    throw new UnresolvedReferenceError(errorMessage(error), { cause: error })
  }
}

function containsSecret(value: Value, runtime: Runtime): boolean {
  if (typeof value === 'string') return false
  if ('secret' in value) return true
  if ('json' in value) return containsSecret(value.json, runtime)
  if ('encoded' in value) return containsSecret(value.encoded, runtime)
  if ('join' in value) return value.join.some(part => containsSecret(part, runtime))
  return 'fact' in value && runtime.facts.get(value.fact.fact)?.secret === true
}
