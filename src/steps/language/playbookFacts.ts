import { noMasking, getProperty } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import { lookUpAnswer, type Fact, type Facts, factKey } from '../../plan/fact.ts'
import { showCommand } from '../../plan/show.ts'
import type { Command, FactRef, HostName, Json } from '../../plan/step.ts'
import { READ_OUTPUT_SCRIPT_NAME, RUN_ENV, MAX_FACT_CHARS } from '../../plan/wrapped.ts'
import type { FactSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  FailedFactError,
  invalidKeys,
  invalidValue,
  StepError,
  UndecidedError,
  type KeyPath,
} from '../errors.ts'
import { buildReadOnlyArgv } from './commandLine.ts'
import { type Data, describeType, LATER_FACT, DeferredValue } from './data.ts'
import { createLanguageWithFacts, getUntypedLanguage } from './expression.ts'
import { type FactValues, HostScopes } from './hostScopes.ts'
import { parseWithLargeIntegers } from './largeIntegers.ts'
import { createValueReader, type ValueReader } from './reader.ts'
import { queryForItem } from './registered.ts'
import { listStartTimeFormats } from '../../plan/startTime.ts'
import { findFileOfFact } from '../entries.ts'
import { buildScopeForFactsOfFile } from './fileScope.ts'

const MAX_ERROR_CHARS = 200
/**
 * Size limit for command output that supplies the items of a `forEach`. It is higher than the normal limit, because this output
 * is not shown to the people who review the plan.
 */
const MAX_LIST_CHARS = 2_000_000

type FactResult = { readonly value: Json } | { readonly exit: number; readonly why: string }

function buildFactCommand(args: Json | undefined): Command {
  const argv = getProperty(args, 'argv')
  if (!Array.isArray(argv)) throw new Error("internal error: a 'facts' command has no argv")
  return { argv: argv as readonly string[], ...(argv[3] === READ_OUTPUT_SCRIPT_NAME && { env: RUN_ENV }) }
}

function didNotFinish({ code, timedOut }: Exit): boolean {
  return code === undefined || timedOut === true || code === 124
}

/** The output of a command under `facts:`. The playbook's author promises that the command is read-only. */
export const playbookFact: Fact<FactResult> = {
  name: 'step.answer',
  subject: (_, host) => `the output of a 'facts' command on ${host}`,
  about:
    'The output of a command under `facts`, args {argv, format}: {value}; {exit, why} if it failed or its output does not match `format`.',
  scope: 'cluster',
  probe: buildFactCommand,
  parse(result, args, masked = noMasking) {
    const { code, stdout, stderr } = result
    if (code === undefined || didNotFinish(result)) return undefined
    if (code !== 0) {
      const output = [stderr, stdout].map(text => text.trim()).find(text => text !== '') ?? 'no output'
      const last = masked(output.split('\n').at(-1) ?? '').slice(0, MAX_ERROR_CHARS)
      return { exit: code, why: `ended with ${code}: ${last}` }
    }
    const maxChars = getProperty(args, 'isList') ? MAX_LIST_CHARS : MAX_FACT_CHARS
    if (stdout.length > maxChars)
      return { exit: 0, why: `printed ${stdout.length} characters; the limit is ${maxChars}` }
    // Reject a command's output if it contains a secret, because the output is stored in the plan file.
    if (masked(stdout) !== stdout)
      return {
        exit: 0,
        why: "printed a secret: the output of this command would be stored in the plan. To keep it out, add 'secret: true' to the command's entry under 'facts:'",
      }
    const format = getProperty(args, 'format')
    if (format === 'lines') {
      const lines = stdout.split('\n').map(line => line.trimEnd())
      return { value: lines.filter(line => line !== '') }
    }
    if (format !== 'json') return { value: stdout.trim() }
    try {
      // A plan stores plain JSON, in which an integer beyond 2^53 would be rounded. So such an integer becomes a string.
      return { value: parseWithLargeIntegers(stdout, String) as Json }
    } catch {
      return { exit: 0, why: 'printed no JSON' }
    }
  },
}

export const secretPlaybookFact: Fact<{ readonly value: string }> = {
  name: 'step.secretAnswer',
  secret: true,
  subject: (_, host) => `the output of a secret 'facts' command on ${host}`,
  about: 'The output of a command under `facts` that has `secret: true`, args {argv}: {value}. Never stored.',
  scope: 'cluster',
  picks: { value: 'cat' },
  probe: buildFactCommand,
  parse: result => (result.code === 0 && !didNotFinish(result) ? { value: result.stdout.trim() } : undefined),
}

export function getFactCelTypes({ facts = {} }: Topology): { readonly [name: string]: string } {
  const types = { text: 'string', lines: 'list<string>', json: 'dyn' }
  const ofPlaybook = Object.entries(facts).filter(([, { prefix }]) => prefix === undefined)
  return Object.fromEntries(
    ofPlaybook.map(([name, { secret, format, madeOf }]) => [
      name,
      madeOf ? 'dyn' : secret ? 'Secret' : types[format],
    ]),
  )
}

export const locateFact = (name: string, spec: FactSpec | undefined): KeyPath => spec?.path ?? ['facts', name]

export type FactQueries = ReadonlyMap<string, ReadonlyMap<HostName, FactRef | StepError>>

const queryCache = new WeakMap<Topology, FactQueries>()

/** For each entry of the playbook's `facts:` and each host, returns the query to run, or the error from building it. */
export function listFactQueries(topology: Topology): FactQueries {
  return queryCache.getOrInsertComputed(topology, () => {
    const { facts = {}, ...withoutFacts } = topology
    // The commands of playbook facts are built before any host is queried, so they cannot use other facts.
    const scopes = new HostScopes(withoutFacts, new Map())
    const { vars = {}, hostVars = {} } = topology
    const language = createLanguageWithFacts(getFactCelTypes(topology), vars, ...Object.values(hostVars))
    return new Map(
      Object.entries(facts).map(([name, spec]) => {
        const queryByHost = new Map<HostName, FactRef | StepError>()
        if (spec.madeOf === 'outputs') return [name, queryByHost] as const
        const file = findFileOfFact(topology.steps ?? [], spec.prefix)
        for (const host of file?.spec.hosts ?? Object.keys(topology.hosts)) {
          const targetHost = spec.host ?? host
          if (!Object.hasOwn(topology.hosts, targetHost)) continue
          const createReader = (): ValueReader =>
            file
              ? createValueReader(getUntypedLanguage(), buildScopeForFactsOfFile(file, scopes.of(targetHost)))
              : createValueReader(language, scopes.of(targetHost))
          queryByHost.set(
            host,
            queryByHost.get(targetHost) ?? buildFactQuery(name, spec, targetHost, createReader),
          )
        }
        return [name, queryByHost] as const
      }),
    )
  })
}

function buildFactQuery(
  name: string,
  spec: FactSpec,
  host: HostName,
  reader: () => ValueReader,
): FactRef | StepError {
  const path = locateFact(name, spec)
  try {
    const words = buildReadOnlyArgv(spec, { read: reader() }, []) as readonly string[]
    const { secret, format, after, default: defaultValue } = spec
    if (secret) return { fact: secretPlaybookFact.name, host, args: { argv: words } }
    if (after === undefined && listStartTimeFormats(JSON.stringify(words)).length > 0)
      throw invalidValue(
        [],
        "this command runs during planning, before the run's start time is known",
        "add 'after' to the fact, so that it runs after a step",
      )
    if (after === undefined) return { fact: playbookFact.name, host, args: { argv: words, format } }
    const args = { name, argv: words, format, ...(defaultValue !== undefined && { default: defaultValue }) }
    return { fact: LATER_FACT, host, args }
  } catch (error) {
    if (error instanceof UndecidedError) {
      const message = "a fact's command cannot use 'machine'"
      return new StepError('RB0904', path, message, 'detect the system in the command itself', path)
    }
    if (!(error instanceof StepError)) throw error
    const where = error.variablePath ?? [...path, ...error.path]
    return new StepError(error.code, where, error.message, error.help, where)
  }
}

/** Returns the fact queries needed for planning. Secret facts and facts with `after` are read at run time instead. */
export function listPlanTimeFactQueries(topology: Topology, hosts: readonly HostName[]): readonly FactRef[] {
  if (topology.facts === undefined) return []
  return [...listFactQueries(topology).values()].flatMap(queryByHost =>
    hosts
      .map(host => queryByHost.get(host))
      .filter(isPlanTimeQuery)
      .filter(query => getKeptAnswer(query, topology) === undefined),
  )
}

/**
 * Returns a fact's value from the start of the run that is being resumed with an edited playbook.
 * Querying again would be wrong, because finished steps may have changed the value.
 */
export const getKeptAnswer = (query: FactRef, { continues }: Topology) =>
  continues?.answers[factKey(query)] as FactResult | undefined

export function isPlanTimeQuery(query: FactRef | StepError | undefined): query is FactRef {
  return query !== undefined && !(query instanceof StepError) && query.fact === playbookFact.name
}

/** Returns the results of the playbook's `facts:` commands on a host. A failed command is reported only if a step uses its result. */
export function resolveHostFacts(topology: Topology, host: HostName, facts: Facts): FactValues {
  if (topology.facts === undefined) return {}
  const values: { [name: string]: Data } = {}
  const failed = new Map<string, Error>()
  for (const [name, queryByHost] of listFactQueries(topology)) {
    const { madeOf, after } = topology.facts[name] ?? {}
    if (madeOf) {
      failed.set(
        name,
        tooEarlyErrors.getOrInsertComputed(queryByHost, () => createTooEarlyError(name, after)),
      )
      continue
    }
    const query = queryByHost.get(host)
    // Skip a `facts:` entry that names an unknown host to run on. Validation reports that error elsewhere.
    if (query === undefined) continue
    const value = query instanceof StepError ? query : resolveFactValue(name, query, topology, facts)
    if (value instanceof Error) failed.set(name, value)
    else values[name] = value
  }
  return { facts: values, failedFacts: failed }
}

/** Caches the errors for facts that are used too early. Errors are expensive to create, so all hosts share them. */
const tooEarlyErrors = new WeakMap<object, StepError>()

function createTooEarlyError(fullName: string, step = ''): StepError {
  const message = `'facts.${fullName.split(':').at(-1)}' is known only after '${step}'`
  return new StepError('RB0921', [], message, `use it in a step after '${step}'`)
}

/** Returns the output that a command inside a `forEach` loop saved with `register` for one iteration, as seen from `host`. */
export function resolveOutputOfItem(
  topology: Topology,
  name: string,
  host: HostName,
  items: readonly string[],
): Data | Error {
  const query = listFactQueries(topology).get(name)?.get(host) ?? createTooEarlyError(name)
  return query instanceof StepError
    ? query
    : resolveFactValue(name, queryForItem(query, items), topology, new Map())
}

function resolveFactValue(name: string, query: FactRef, topology: Topology, facts: Facts): Data | Error {
  const spec = topology.facts?.[name]
  const [defaultValue, path] = [spec?.default, locateFact(name, spec)]
  if (query.fact === secretPlaybookFact.name)
    return new DeferredValue(`facts.${name}`, { fact: query, pick: 'value' })
  if (query.fact === LATER_FACT)
    return new DeferredValue(`facts.${name}`, { fact: query, pick: `facts.${name}` })
  const answer = getKeptAnswer(query, topology) ?? lookUpAnswer<FactResult>(query, facts) ?? undefined
  if (answer === undefined)
    return new UndecidedError(`'facts.${name}' must be read from ${query.host}`, query)
  if ('value' in answer) return answer.value
  if (answer.exit !== 0 && defaultValue !== undefined) return defaultValue
  const message = `'${showCommand(buildFactCommand(query.args))}' ${answer.why.replace(/^(ended with \d+|printed[^:]*)/, `$1 on ${query.host}`)}`
  if (answer.exit === 0) return new StepError('RB0920', [], message, undefined, path)
  const help = "give the fact a 'default', or fix the command"
  return new FailedFactError('RB0920', [], message, help, path)
}

export function validatePlaybookFactDefinitions(topology: Topology): readonly StepError[] {
  const commandErrors = [...listFactQueries(topology).values()].flatMap(
    queryByHost => [...queryByHost.values()].find(query => query instanceof StepError) ?? [],
  )
  return [
    ...commandErrors,
    ...Object.entries(topology.facts ?? {}).flatMap(([name, spec]) => validateFactSpec(name, spec)),
  ]
}

function validateFactSpec(name: string, spec: FactSpec): readonly StepError[] {
  const { secret, format, after, default: defaultValue } = spec
  const path = locateFact(name, spec)
  if (after !== undefined && format === 'lines') {
    const help = "delete 'format': a condition or a loop can use lines(facts.NAME)"
    return [
      invalidKeys(
        [...path, 'format'],
        `'${name}' is known only after '${after}', so it cannot have 'format: lines'`,
        help,
      ),
    ]
  }
  if (secret && (defaultValue !== undefined || format !== 'text')) {
    const key = defaultValue === undefined ? 'format' : 'default'
    const help = 'a secret fact is always a string, read just before use'
    return [invalidKeys([...path, key], `a secret fact cannot have '${key}'`, help)]
  }
  if (defaultValue === undefined || format === 'json') return []
  const isText = (value: Json): boolean => typeof value === 'string'
  const matchesFormat =
    format === 'text' ? isText(defaultValue) : Array.isArray(defaultValue) && defaultValue.every(isText)
  if (matchesFormat) return []
  const wanted = format === 'text' ? 'a text' : 'a list of texts'
  const message = `the default of '${name}' is ${describeType(defaultValue)}, but must be ${wanted}`
  return [invalidValue([...path, 'default'], message, format === 'text' ? 'put it in quotes' : 'as in []')]
}
