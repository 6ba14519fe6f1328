/**
 * Rewrites a user's shell script so that it stops at its first error. This module decides where to insert the checks; the
 * inserted shell code is defined in `plan/strictScript.ts`.
 */
import type { Pipeline, Statement, SyntaxNode } from 'unbash'
import {
  definePipeFunctions,
  encloseInPipeline,
  FAIL_UNTIL_LAST_COMMAND,
  INHERIT_STRICTNESS,
  type SpareDescriptors,
  STRICT_FLAG,
  STRICT_PREFIX,
} from '../../plan/strictScript.ts'
import type { CommandSpec } from '../../playbook/steps.ts'
import { type KeyPath, StepError } from '../errors.ts'
import { getLoadedInterpreter } from './interpreters.ts'

type Insertion = readonly [position: number, text: string]

/**
 * True if the script is a single command, or commands joined by nothing but `&&` and `||`. Such a script already exits with the
 * error of a failing command, so it needs no rewriting.
 */
export const isOneCommandList = (script: string): boolean =>
  !/[;|\n(`]/.test(script.trim().replaceAll('||', ''))

/** Returns the argv that runs a script until its first error. */
export function stopAtFirstError(
  script: string,
  { exits, register }: Pick<CommandSpec, 'exits' | 'register'>,
  reportUncheckedPipes: (problem: string) => void,
): readonly string[] {
  if (isOneCommandList(script) || neverStops(script)) return ['sh', '-c', script]
  const statements = exits || register ? getLoadedInterpreter('unbash').parse(script).commands : []
  const insertions = [
    ...(exits ? requireLastCommandToRun(script, statements) : []),
    ...(register ? letExitCodeBePrinted(script, statements) : []),
    ...checkPipes(script, reportUncheckedPipes),
  ]
  const strict = insertions
    .toSorted(([a], [b]) => a - b)
    .reduceRight((text, [position, added]) => text.slice(0, position) + added + text.slice(position), script)
  return ['sh', STRICT_FLAG, strict]
}

/**
 * Like `stopAtFirstError`, but returns the script's text instead of an argv, for example to run it in a container. Pipes that
 * cannot be checked are ignored by default, because validation reports them separately.
 */
export function withStopAtFirstError(
  script: string,
  reportUncheckedPipes: (problem: string) => void = () => undefined,
): string {
  const [, flag, text = ''] = stopAtFirstError(script, {}, reportUncheckedPipes)
  return flag === STRICT_FLAG ? STRICT_PREFIX + text : text
}

export function createUncheckedPipesError(problem: string, path: KeyPath): StepError {
  const message = `the pipes of this script cannot be checked for errors: ${problem}`
  const help = "correct that, or begin the script with a line 'set +e' and check for errors yourself"
  return new StepError('RB0966', path, message, help)
}

const neverStops = (script: string): boolean =>
  /^\s*set \+e *[;\n]/.test(script) && !/\bset\b.*\s-(?:\w*e|o errexit)/.test(script)

/**
 * Makes a script fail if it stops before its last command, because a step's `exits` codes are meant for that command only.
 * A script that handles errors itself (`exit`, `exec`, `trap` or `$?`) is left unchanged.
 */
function requireLastCommandToRun(script: string, statements: readonly Statement[]): readonly Insertion[] {
  const last = statements.at(-1)
  if (!last || statements.length === 1 || /\b(?:exit|exec|trap)\b|\$\?/.test(script)) return []
  const [guard, endOfGuard] = FAIL_UNTIL_LAST_COMMAND
  return [
    [0, guard],
    [last.pos, endOfGuard],
  ]
}

/** Lets a script that ends with `COMMAND; echo $?` print the exit code even if COMMAND fails, by inserting `set +e`. */
function letExitCodeBePrinted(script: string, statements: readonly Statement[]): readonly Insertion[] {
  const [measured, last] = statements.slice(-2)
  if (!measured || !last || !/^echo "?\$\?"?[\s;]*$/.test(script.slice(last.pos, last.end))) return []
  const isOneCommand = ['Command', 'Pipeline', 'AndOr'].includes(measured.command.type)
  return isOneCommand ? [[measured.pos, 'set +e; ']] : []
}

function checkPipes(script: string, report: (problem: string) => void): readonly Insertion[] {
  const hasPipe = script.replaceAll('||', '').includes('|')
  if (!hasPipe && !/\$\(|`/.test(script)) return []
  const { pipelines, substitutionStarts, problems } = findPlacesToCheck(script)
  const spare = findSpareDescriptors(script)
  const [problem = spare ? undefined : 'the check needs two unused file descriptors from 3 to 9'] = problems
  if (hasPipe && problem !== undefined) report(problem)
  if (!spare || problem !== undefined || pipelines.length + substitutionStarts.length === 0) return []
  return [
    [0, definePipeFunctions(spare)],
    ...substitutionStarts.map(start => [start, INHERIT_STRICTNESS] as const),
    ...pipelines.flatMap(pipeline => enclose(pipeline, spare)),
  ]
}

/**
 * True if the script has turned off error checking (`set +e`) before this point.
 * We read this from the text, because a command substitution cannot query its parent shell's options.
 */
const followsOptOut = (textBefore: string): boolean =>
  [...textBefore.matchAll(/\bset(?: +[-+]\w+)*? +([-+])(?:[a-z]*e|o errexit)/g)].at(-1)?.[1] === '+'

function findPlacesToCheck(script: string) {
  const { forEachChild, parse } = getLoadedInterpreter('unbash')
  const pipelines: Pipeline[] = []
  const substitutionStarts: number[] = []
  const problems: string[] = []
  const visit = (node: SyntaxNode): void => {
    if (node.type === 'Script') {
      const [error] = node.errors ?? []
      if (error) problems.push(`${error.message} in line ${script.slice(0, error.pos).split('\n').length}`)
      if (node.source?.includes('|'))
        problems.push('the script has a backslash and a pipe between backticks; write $(…)')
      if (node.source !== undefined) return
    }
    if (node.type === 'CommandExpansion' && node.script?.source === undefined) {
      const [start = node.end, end = node.end] = [
        node.script?.commands[0]?.pos,
        node.script?.commands.at(-1)?.end,
      ]
      const needsFlag = !isOneCommandList(script.slice(start, end)) && !followsOptOut(script.slice(0, start))
      if (needsFlag) substitutionStarts.push(start)
    }
    // Leave a background pipeline unchanged if the script never calls `wait`. Nothing would see its exit code,
    // and our checks would change the value of `$!`.
    if (node.type === 'Statement' && node.background && !/\bwait\b/.test(script))
      return forEachChild(node.command, visit)
    if (node.type === 'Pipeline' && node.commands.length > 1 && !isCheckedByScript(node, script))
      pipelines.push(node)
    forEachChild(node, visit)
  }
  visit(parse(script))
  return { pipelines, substitutionStarts, problems }
}

/** True if the script reads bash's `PIPESTATUS` right after the pipeline, and so checks the pipeline's exit codes itself. */
const isCheckedByScript = ({ end }: Pipeline, script: string): boolean =>
  /^.*\n?.*\$\{?PIPESTATUS/.test(script.slice(end))

function findSpareDescriptors(script: string): SpareDescriptors | undefined {
  const isUsed = (digit: string): boolean =>
    new RegExp(String.raw`\b${digit}[<>]|(?:[<>]& *|/fd/)${digit}\b`).test(script)
  const [codes, output] = ['8', '7', '6', '5', '4', '9', '3'].filter(digit => !isUsed(digit))
  return codes && output ? [codes, output] : undefined
}

function enclose({ commands, prefixes }: Pipeline, spare: SpareDescriptors): readonly Insertion[] {
  // Keep a leading `time` next to its command when we wrap that command. In dash and BusyBox, `time` is a program, not a keyword.
  const time = prefixes.find(({ type }) => type === 'Time')
  return commands.flatMap(({ pos, end }, i): readonly Insertion[] => {
    const [before, after] = encloseInPipeline(i, commands.length, spare)
    return [
      [i === 0 && time ? time.pos : pos, before],
      [end, after],
    ]
  })
}
