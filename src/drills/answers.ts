import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { localUser } from '../hosts/login/localUser.ts'
import type { AnswerType, Drill, Phase } from '../plan/drill.ts'
import { decodeText } from '../plan/encoding.ts'
import type { Json } from '../plan/step.ts'
import { visible, visibleLine } from '../plan/visible.ts'
import { parseForeign } from '../playbook/yaml.ts'
import { type Answer, Unanswered } from './engine/stage.ts'
import { seconds } from './file/resolve.ts'
import { Quit } from '../workflow/terminal/exit.ts'
import type { Io } from '../workflow/terminal/io.ts'

/** Answers by phase, as somebody wrote them down beforehand: `ID: { by: alice, answer: …, after: 5m }`. */
export type Answers = ReadonlyMap<string, Answer>

/** @throws Quit when the file cannot be read or is no such file */
export function readAnswers(file: string | undefined, io: Io): Answers {
  if (file === undefined) return new Map()
  const wrong = (what: string): Quit =>
    new Quit('invalid', `${file}: ${what}`, 'as in `declare: { by: alice, answer: true, after: 5m }`')
  let text: string
  try {
    text = decodeText(readFileSync(resolve(io.cwd, file)))
  } catch (error) {
    throw wrong((error as Error).message)
  }
  const parsed = parseForeign(text)
  if ('message' in parsed) throw wrong(`line ${parsed.line}: ${parsed.message}`)
  const given = parsed.root?.value
  if (!isObject(given)) throw wrong('it is no map of answers')
  return new Map(
    Object.entries(given).map(([id, one]) => {
      if (!isObject(one)) throw wrong(`the answer to '${id}' is no map`)
      const { by, answer = true, after, ...others } = one
      const [unknown] = Object.keys(others)
      if (unknown !== undefined) throw wrong(`unknown key '${unknown}' in '${id}'`)
      if (typeof by !== 'string' || by === '') throw wrong(`'${id}' does not say who answers ('by')`)
      if (after !== undefined && (typeof after !== 'string' || !/^(\d+[smhd])+$/.test(after)))
        throw wrong(`'after' of '${id}' is a time like 90s or 5m`)
      return [
        id,
        { by, answer: answer as Json, ...(after !== undefined && { afterSeconds: seconds(after) }) },
      ]
    }),
  )
}

/** Phases that a person has a part in. In a tabletop all of them are. */
export function asksPeople(phase: Phase, mode: Drill['mode']): boolean {
  if (mode === 'tabletop') return true
  return (
    phase.kind === 'manual' || phase.kind === 'declare' || (phase.kind === 'detect' && phase.by === 'human')
  )
}

const values: { readonly [type: string]: Json } = { integer: 0, number: 0, string: '', boolean: true }

/** What people are taken to say where a drill is only shown or rehearsed: yes, after as long as the paper allows. */
export function supposedAnswers(drill: Drill): Answers {
  return new Map(
    drill.phases
      .filter(phase => asksPeople(phase, 'rehearse'))
      .map(phase => {
        const answer =
          phase.kind === 'manual'
            ? Object.fromEntries(
                Object.entries(phase.expect).map(([name, type]) => [name, values[type] ?? '']),
              )
            : true
        return [phase.id, { by: 'the plan', answer, afterSeconds: phase.plannedSeconds ?? 60 }]
      }),
  )
}

/**
 * All that would be asked, before anything is done: an answer that is missing in the middle would leave the faults on.
 * @throws Quit 'unanswered' where nobody is there to be asked and the file has no answer
 */
export function requireAnswers(drill: Drill, answers: Answers, io: Io, extra: readonly string[] = []): void {
  const wanted = [...drill.phases.filter(phase => asksPeople(phase, drill.mode)).map(one => one.id), ...extra]
  const missing = wanted.filter(id => !answers.has(id))
  for (const phase of drill.phases) {
    const given = answers.get(phase.id)
    const wrong = given === undefined ? undefined : mismatch(phase, given.answer)
    if (wrong !== undefined) throw new Quit('invalid', `the answer to '${phase.id}' ${wrong}`)
    const helper = given === undefined ? undefined : excluded(drill, given.by)
    if (helper !== undefined) throw new Quit('refused', helper)
  }
  if (missing.length === 0 || io.interactive) return
  throw new Quit(
    'unanswered',
    `nobody is there to answer: ${missing.join(', ')}`,
    'give the answers beforehand, with --answers FILE; nothing was done',
  )
}

/** What a phase is told: from the file, else by whoever sits at the terminal. */
export async function answerTo(phase: Phase, drill: Drill, answers: Answers, io: Io): Promise<Answer> {
  const given = answers.get(phase.id)
  const pretends = drill.mode === 'rehearse'
  if (given !== undefined) return pretends ? given : { by: given.by, answer: given.answer }
  if (!io.interactive) throw new Unanswered(`nobody is there to answer: ${phase.id}`)
  const prompt =
    'prompt' in phase
      ? phase.prompt
      : `${phase.title}: what would you do, who does it, how long does it take?`
  io.err(`\n${visibleLine(phase.title)}\n${visible(prompt)}\n`)
  const by = await whoAnswers(drill, io)
  if (phase.kind === 'declare')
    return { by, answer: (await said('go on? [y/N] ', io)).toLowerCase().startsWith('y') }
  const expected = phase.kind === 'manual' ? Object.entries(phase.expect) : []
  if (expected.length === 0) return { by, answer: await said('what came of it? ', io) }
  const answer: { [name: string]: Json } = {}
  for (const [name, type] of expected) answer[name] = await asked(name, type, io)
  return { by, answer }
}

/** @throws Unanswered when it is taken back, or somebody presses Ctrl-C in place of an answer */
async function said(question: string, io: Io): Promise<string> {
  try {
    return (await io.question(question)).trim()
  } catch (error) {
    throw error instanceof Quit ? new Unanswered(error.message) : error
  }
}

async function whoAnswers(drill: Drill, io: Io): Promise<string> {
  for (;;) {
    const by = (await said('who answers? ', io)) || localUser()
    const helper = excluded(drill, by)
    if (helper === undefined) return by
    io.err(`${helper}\n`)
  }
}

async function asked(name: string, type: AnswerType, io: Io): Promise<Json> {
  for (;;) {
    const text = await said(`${name} (${type})? `, io)
    if (type === 'string') return text
    if (type === 'boolean' && /^(y|yes|true|n|no|false)$/i.test(text)) return /^(y|t)/i.test(text)
    const number = Number(text)
    if (type === 'number' && text !== '' && Number.isFinite(number)) return number
    if (type === 'integer' && text !== '' && Number.isInteger(number)) return number
    io.err(`that is no ${type}\n`)
  }
}

function excluded({ excluded: out }: Drill, by: string): string | undefined {
  return out.includes(by) ? `${by} may not help in this drill (roles.excluded)` : undefined
}

function mismatch(phase: Phase, answer: Json): string | undefined {
  if (phase.kind !== 'manual') return undefined
  const given = isObject(answer) ? answer : {}
  for (const [name, type] of Object.entries(phase.expect)) {
    const value = given[name]
    const fits = type === 'integer' ? Number.isInteger(value) : typeof value === type
    if (!fits) return `should have '${name}' as ${type}`
  }
  return undefined
}

function isObject(value: unknown): value is { readonly [key: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
