import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseDurationSeconds } from '../plan/duration.ts'
import { CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { localUserName } from '../hosts/login/localUser.ts'
import { isObject } from '../plan/check.ts'
import { getOwn, mapValues } from '../plan/collections.ts'
import { type AnswerType, parseAnswer } from '../plan/answers.ts'
import { type Drill, isRepairPhase, type Phase } from '../plan/drill.ts'
import { decodeText } from '../plan/encoding.ts'
import type { Json } from '../plan/step.ts'
import { escapeForDisplay, escapeToOneLine } from '../plan/visible.ts'
import { parseNonPlaybookYaml } from '../playbook/yaml.ts'
import { type Answer, Unanswered } from './engine/context.ts'
import { doesDrillUseBackups, type ValidDrill } from './load.ts'
import { forecastLosses } from './losses.ts'

/** Answers to a drill's prompts, read from a file instead of being typed. The key is the id of the phase that asks. */
export type Answers = ReadonlyMap<string, Answer>

export type AnswerFlags = { readonly answers?: string; readonly yes?: boolean }

export function readAnswers(file: string | undefined, io: Io): Answers {
  if (file === undefined) return new Map()
  const invalidFile = (problem: string): CommandError =>
    new CommandError(
      'invalid',
      `${file}: ${problem}`,
      'as in `declare: { by: alice, answer: true, after: 5m }`',
    )
  let text: string
  try {
    text = decodeText(readFileSync(resolve(io.cwd, file)), 'it')
  } catch (error) {
    throw invalidFile((error as Error).message)
  }
  const parsed = parseNonPlaybookYaml(text)
  if ('message' in parsed) throw invalidFile(`line ${parsed.line}: ${parsed.message}`)
  const prepared = parsed.root?.value as Json | undefined
  if (!isObject(prepared)) throw invalidFile('expected a map from phase ids to answers')
  return new Map(
    Object.entries(prepared).map(([id, entry]) => {
      if (!isObject(entry)) throw invalidFile(`the answer to '${id}' must be a map`)
      const { by, answer = true, after, ...others } = entry
      const [unknown] = Object.keys(others)
      if (unknown !== undefined) throw invalidFile(`unknown key '${unknown}' in '${id}'`)
      if (typeof by !== 'string' || by === '') throw invalidFile(`'${id}' does not name who answers ('by')`)
      if (after !== undefined && (typeof after !== 'string' || !/^(\d+[smhd])+$/.test(after)))
        throw invalidFile(`'after' of '${id}' must be a duration like 90s or 5m`)
      const delay = after !== undefined && { afterSeconds: parseDurationSeconds(after) }
      return [id, { by, answer, ...delay }]
    }),
  )
}

/**
 * Collects the answers to a drill's prompts, from the answers file and from `--yes`.
 * `--yes` approves the start of a recovery (a `declare` phase), since the drill file already names that recovery.
 * On real hosts, `--yes` cannot stand in for a named approver, and cannot approve a recovery that may lose data.
 */
export function collectAnswers({ drill, playbook }: ValidDrill, flags: AnswerFlags, io: Io): Answers {
  const answers = readAnswers(flags.answers, io)
  if (!flags.yes) return answers
  const user = localUserName()
  const mayLoseData =
    doesDrillUseBackups(drill) ||
    forecastLosses(drill, playbook.topology).length > 0 ||
    drill.phases.some(phase => 'procedure' in phase || isRepairPhase(phase))
  const namesPerson = (role: string): boolean => role !== 'lead' || getOwn(drill.roles, role) !== undefined
  const isDecided = (phase: Phase): boolean => {
    if (phase.kind !== 'declare' || drill.mode === 'tabletop' || drill.excluded.includes(user)) return false
    return drill.mode === 'rehearse' || !(mayLoseData || phase.approve.some(namesPerson))
  }
  const yes = { by: `${user} (--yes)`, answer: true }
  return new Map([...drill.phases.filter(isDecided).map(({ id }) => [id, yes] as const), ...answers])
}

export function needsHumanAnswer(phase: Phase, mode: Drill['mode']): boolean {
  if (mode === 'tabletop') return true
  return (
    phase.kind === 'manual' || phase.kind === 'declare' || (phase.kind === 'detect' && phase.by === 'human')
  )
}

const placeholderValues: { readonly [type in AnswerType]: Json } = {
  integer: 0,
  number: 0,
  string: '',
  boolean: true,
}

/** Builds the operator's answers for a simulated drill. Each answer is "yes" and takes as long as the drill file plans. */
export function buildSimulatedOperatorAnswers(drill: Drill): Answers {
  return new Map(
    drill.phases
      .filter(phase => needsHumanAnswer(phase, 'rehearse'))
      .map(phase => {
        const answer =
          phase.kind === 'manual'
            ? { ...mapValues(phase.expect, type => placeholderValues[type]), ...phase.passesWith }
            : true
        return [phase.id, { by: 'the plan', answer, afterSeconds: phase.plannedSeconds ?? 60 }]
      }),
  )
}

/**
 * Checks that every prompt of a drill can be answered, so that the drill cannot get stuck with faults active.
 * @throws CommandError if the answers file lacks an answer and there is no terminal to ask on
 */
export function requireAnswers(drill: Drill, answers: Answers, io: Io, extra: readonly string[] = []): void {
  const requiredIds = [
    ...drill.phases.filter(phase => needsHumanAnswer(phase, drill.mode)).map(phase => phase.id),
    ...extra,
  ]
  const missing = requiredIds.filter(id => !answers.has(id))
  for (const phase of drill.phases) {
    const prepared = answers.get(phase.id)
    if (prepared === undefined) continue
    const problem = describeAnswerTypeMismatch(phase, prepared.answer)
    if (problem !== undefined) throw new CommandError('invalid', `the answer to '${phase.id}' ${problem}`)
    const exclusionMessage = explainWhyPersonMayNotAnswer(drill, prepared.by)
    if (exclusionMessage !== undefined) throw new CommandError('refused', exclusionMessage)
  }
  if (missing.length === 0 || io.interactive) return
  throw new CommandError(
    'unanswered',
    `the drill needs an answer for ${missing.map(id => `'${id}'`).join(', ')}, but there is no terminal to ask on`,
    'give the answers beforehand, with --answers FILE; nothing was done',
  )
}

export async function getAnswer(phase: Phase, drill: Drill, answers: Answers, io: Io): Promise<Answer> {
  const prepared = answers.get(phase.id)
  const isSimulated = drill.mode === 'rehearse'
  const withoutSimulatedDelay = ({ by, answer }: Answer): Answer => ({ by, answer })
  if (prepared !== undefined) return isSimulated ? prepared : withoutSimulatedDelay(prepared)
  if (!io.interactive)
    throw new Unanswered(`the phase ${phase.id} needs an answer, but the terminal is not interactive`)
  const prompt =
    'prompt' in phase
      ? phase.prompt
      : `${phase.title}: what would you do, who does it, how long does it take?`
  const answer = await promptForAnswer(
    phase,
    `\n${escapeToOneLine(phase.title)}\n${escapeForDisplay(prompt)}\n`,
    io,
  )
  return { by: await promptForName(phase, drill, io), answer }
}

/**
 * Repeats `heading` in every prompt, so that the heading stays visible while the drill keeps printing log lines above the prompt.
 */
async function promptForAnswer(phase: Phase, heading: string, io: Io): Promise<Json> {
  if (phase.kind === 'declare') return /^y/i.test(await promptLine(`${heading}Continue? [y/N] `, io))
  const expected = phase.kind === 'manual' ? Object.entries(phase.expect) : []
  if (expected.length === 0) return promptLine(`${heading}answer: `, io)
  const answer: { [name: string]: Json } = {}
  for (const [name, type] of expected) answer[name] = await promptForValue(`${heading}${name}`, type, io)
  return answer
}

/** @throws Unanswered if the prompt is cancelled, for example with Ctrl-C */
async function promptLine(question: string, io: Io): Promise<string> {
  try {
    return (await io.question(question)).trim()
  } catch (error) {
    throw error instanceof CommandError ? new Unanswered(error.message) : error
  }
}

/**
 * Suggests a default for the prompt "who is answering?". A phase can name a person, or a role such as `operator`. If the phase
 * names nobody, approvals go to the drill's lead and other questions go to its operator.
 */
function proposeAnswerer(phase: Phase, { roles }: Drill): string {
  const named =
    phase.kind === 'declare' ? phase.approve[0] : phase.kind === 'manual' ? phase.assignee : undefined
  if (named !== undefined) return getOwn(roles, named) ?? named
  return roles[phase.kind === 'declare' ? 'lead' : 'operator'] ?? localUserName()
}

async function promptForName(phase: Phase, drill: Drill, io: Io): Promise<string> {
  const proposed = proposeAnswerer(phase, drill)
  for (;;) {
    const name = (await promptLine(`who is answering? [${escapeToOneLine(proposed)}] `, io)) || proposed
    const exclusionMessage = explainWhyPersonMayNotAnswer(drill, name)
    if (exclusionMessage === undefined) return name
    io.err(`${exclusionMessage}\n`)
  }
}

async function promptForValue(label: string, type: AnswerType, io: Io): Promise<Json> {
  for (;;) {
    const text = await promptLine(`${label} (${type})? `, io)
    const value = parseAnswer(text, type)
    if (value !== undefined) return value
    io.err(`enter a value of type ${type}\n`)
  }
}

function explainWhyPersonMayNotAnswer({ excluded: excludedPeople }: Drill, by: string): string | undefined {
  return excludedPeople.includes(by) ? `${by} may not take part in this drill (roles.excluded)` : undefined
}

function describeAnswerTypeMismatch(phase: Phase, answer: Json): string | undefined {
  if (phase.kind !== 'manual') return undefined
  const fields = isObject(answer) ? answer : {}
  for (const [name, type] of Object.entries(phase.expect)) {
    const value = fields[name]
    const hasExpectedType = type === 'integer' ? Number.isInteger(value) : typeof value === type
    if (!hasExpectedType) return `needs a field '${name}' of type ${type}`
  }
  return undefined
}
