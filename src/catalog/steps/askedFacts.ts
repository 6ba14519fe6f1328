import { getOrCompute } from '../../plan/cached.ts'
import { answerTo, type Exit, type Fact, type Facts } from '../../plan/fact.ts'
import { showCommand } from '../../plan/show.ts'
import type { FactRef, HostName, Json } from '../../plan/step.ts'
import type { FactSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { asItIs, member } from '../os/text.ts'
import { commandOf } from './command.ts'
import { type Data, kindOf, LATER_FACT, SecretMark } from './data.ts'
import { languageAsking } from './expression.ts'
import { type FactValues, HostScopes } from './hostScopes.ts'
import { invalidKeys, invalidValue, Mistake, Undecided } from './mistake.ts'
import { readerOf } from './words.ts'

/** Limit on a fact's output, which is stored in the plan and read by reviewers. */
const LONGEST = 100_000
const MOST_SAID = 200

type Answer = { readonly value: Json } | { readonly exit: number; readonly why: string }

function probe(args: Json | undefined): { readonly argv: readonly string[] } {
  const argv = member(args, 'argv')
  if (!Array.isArray(argv)) throw new Error('a question of the playbook needs the argument argv')
  return { argv: argv as readonly string[] }
}

function isLost({ code, timedOut }: Exit): boolean {
  return code === undefined || timedOut === true || code === 124
}

/** The output of a command under `facts:`. The playbook's author promises that the command is read-only. */
export const answerFact: Fact<Answer> = {
  name: 'step.answer',
  subject: (_, host) => `what a command under 'facts' says on ${host}`,
  about:
    "What the playbook's own question prints, args {argv, format}: {value}; {exit, why} if it failed or printed something else than `format` says.",
  scope: 'cluster',
  probe,
  parse(result, args, masked = asItIs) {
    const { code, stdout, stderr } = result
    if (code === undefined || isLost(result)) return undefined
    if (code !== 0) {
      const output = [stderr, stdout].map(text => text.trim()).find(text => text !== '') ?? 'no output'
      const last = masked(output.split('\n').at(-1) ?? '').slice(0, MOST_SAID)
      return { exit: code, why: `ended with ${code}: ${last}` }
    }
    if (stdout.length > LONGEST)
      return { exit: 0, why: `printed ${stdout.length} characters; ${LONGEST} at most` }
    // Reject output that contains a secret, because fact values are stored in plans.
    if (masked(stdout) !== stdout) return { exit: 0, why: "printed a secret: add 'secret: true'" }
    const format = member(args, 'format')
    if (format === 'lines')
      return {
        value: stdout
          .split('\n')
          .map(line => line.trimEnd())
          .filter(line => line !== ''),
      }
    if (format !== 'json') return { value: stdout.trim() }
    try {
      return { value: JSON.parse(stdout) as Json }
    } catch {
      return { exit: 0, why: 'printed no JSON' }
    }
  },
}

/** The output of a command under `facts:` that is marked `secret: true`. */
export const secretAnswerFact: Fact<{ readonly value: string }> = {
  name: 'step.secretAnswer',
  secret: true,
  subject: (_, host) => `what a secret command under 'facts' says on ${host}`,
  about: "What the playbook's own question with `secret: true` prints, args {argv}: {value}. Never stored.",
  scope: 'cluster',
  picks: { value: 'cat' },
  probe,
  parse: result => (result.code === 0 && !isLost(result) ? { value: result.stdout.trim() } : undefined),
}

/** Returns the CEL type of each fact under `facts:`. */
export function factTypes({ facts = {} }: Topology): { readonly [name: string]: string } {
  const types = { text: 'string', lines: 'list<string>', json: 'dyn' }
  return Object.fromEntries(
    Object.entries(facts).map(([name, { secret, format }]) => [name, secret ? 'Secret' : types[format]]),
  )
}

export type Questions = ReadonlyMap<string, ReadonlyMap<HostName, FactRef | Mistake>>

const known = new WeakMap<Topology, Questions>()

/** Returns the query for each playbook fact and host, or the error that prevents the query. */
export function questionsOf(topology: Topology): Questions {
  return getOrCompute(known, topology, () => {
    const { facts = {}, ...withoutFacts } = topology
    // The commands of facts are built before any host has answered, so the scopes have no facts.
    const scopes = new HostScopes(withoutFacts, new Map())
    const language = languageAsking(
      factTypes(topology),
      withoutFacts.vars ?? {},
      ...Object.values(withoutFacts.hostVars ?? {}),
    )
    return new Map(
      Object.entries(facts).map(([name, spec]) => {
        const byHost = new Map<HostName, FactRef | Mistake>()
        for (const host of Object.keys(topology.hosts)) {
          const on = spec.host ?? host
          if (topology.hosts[on] === undefined) continue
          const first = byHost.get(on)
          byHost.set(host, first ?? questionOf(name, spec, on, () => readerOf(language, scopes.of(on))))
        }
        return [name, byHost] as const
      }),
    )
  })
}

function questionOf(
  name: string,
  spec: FactSpec,
  host: HostName,
  reader: () => ReturnType<typeof readerOf>,
): FactRef | Mistake {
  const path = ['facts', name]
  try {
    const { argv } = commandOf(spec, {}, { read: reader() }, [])
    const words = argv as readonly string[]
    const { secret, format, after, default: defaultValue } = spec
    if (secret) return { fact: secretAnswerFact.name, host, args: { argv: words } }
    if (after === undefined) return { fact: answerFact.name, host, args: { argv: words, format } }
    const args = { name, argv: words, format, ...(defaultValue !== undefined && { default: defaultValue }) }
    return { fact: LATER_FACT, host, args }
  } catch (error) {
    if (error instanceof Undecided) {
      const message = 'the command of a fact cannot depend on what the machine is'
      return new Mistake('RB0904', path, message, 'let the command itself find out', path)
    }
    if (!(error instanceof Mistake)) throw error
    const where = error.where ?? [...path, ...error.path]
    return new Mistake(error.code, where, error.message, error.help, where)
  }
}

/** Returns the fact queries needed for planning. Secret facts and facts with `after` are read at run time instead. */
export function askAnswers(topology: Topology, hosts: readonly HostName[]): readonly FactRef[] {
  if (topology.facts === undefined) return []
  return [...questionsOf(topology).values()].flatMap(byHost =>
    hosts.flatMap(host => {
      const ref = byHost.get(host)
      return ref === undefined || ref instanceof Mistake || ref.fact !== answerFact.name ? [] : [ref]
    }),
  )
}

/** Returns the value of `facts` in a host's expressions. A failed fact becomes an error only when a step uses it. */
export function answersOn(topology: Topology, host: HostName, facts: Facts): FactValues {
  if (topology.facts === undefined) return {}
  const values: { [name: string]: Data } = {}
  const failed = new Map<string, Error>()
  for (const [name, byHost] of questionsOf(topology)) {
    const ref = byHost.get(host)
    // An unknown host name is reported by another rule.
    if (ref === undefined) continue
    const value = ref instanceof Mistake ? ref : valueOf(name, ref, topology.facts[name]?.default, facts)
    if (value instanceof Error) failed.set(name, value)
    else values[name] = value
  }
  return { facts: values, failedFacts: failed }
}

function valueOf(name: string, ref: FactRef, defaultValue: Json | undefined, facts: Facts): Data | Error {
  if (ref.fact === secretAnswerFact.name) return new SecretMark(`facts.${name}`, { fact: ref, pick: 'value' })
  if (ref.fact === LATER_FACT) return new SecretMark(`facts.${name}`, { fact: ref, pick: `facts.${name}` })
  const answer = answerTo<Answer>(ref, facts) ?? undefined
  if (answer === undefined) return new Undecided(`'facts.${name}' is told by ${ref.host}`, ref)
  if ('value' in answer) return answer.value
  if (answer.exit !== 0 && defaultValue !== undefined) return defaultValue
  const message = `'${showCommand(probe(ref.args))}' ${answer.why.replace(/^(ended with \d+|printed[^:]*)/, `$1 on ${ref.host}`)}`
  const help =
    answer.exit === 0 ? undefined : "give the fact a 'default', or see to it that the command works"
  return new Mistake('RB0920', [], message, help, ['facts', name])
}

export function factMistakes(topology: Topology): readonly Mistake[] {
  const commandErrors = [...questionsOf(topology).values()].flatMap(
    byHost => [...byHost.values()].find(query => query instanceof Mistake) ?? [],
  )
  return [
    ...commandErrors,
    ...Object.entries(topology.facts ?? {}).flatMap(([name, spec]) => shapeMistakes(name, spec)),
  ]
}

function shapeMistakes(name: string, spec: FactSpec): readonly Mistake[] {
  const { secret, format, after, default: defaultValue } = spec
  const path = ['facts', name]
  if (after !== undefined && format === 'lines')
    return [
      invalidKeys(
        [...path, 'format'],
        `'${name}' is known only after '${after}', and is no list`,
        'delete \'format\': a condition can ask facts.NAME.contains("…")',
      ),
    ]
  if (secret) {
    const key = defaultValue !== undefined ? 'default' : format !== 'text' ? 'format' : undefined
    const message = `a secret fact has no '${key ?? ''}'`
    const help = 'it is read just before use, and is a text'
    return key === undefined ? [] : [invalidKeys([...path, key], message, help)]
  }
  if (defaultValue === undefined || format === 'json') return []
  const isText = (value: Json): boolean => typeof value === 'string'
  const matchesFormat =
    format === 'text' ? isText(defaultValue) : Array.isArray(defaultValue) && defaultValue.every(isText)
  if (matchesFormat) return []
  const wanted = format === 'text' ? 'a text' : 'a list of texts'
  const message = `the default of '${name}' is ${kindOf(defaultValue)}, and ${wanted} is wanted`
  return [invalidValue([...path, 'default'], message, format === 'text' ? 'put it in quotes' : 'as in []')]
}
