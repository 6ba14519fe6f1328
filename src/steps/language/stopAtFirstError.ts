/** Makes a user's script stop at its first error. `plan/strictScript.ts` has the text that is inserted for that. */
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

/** True for commands that only `&&` and `||` join. They end with their error anyway, so they need no shell of their own. */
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

/** The same for a script that is handed to a shell as text, such as that of a container. A rule reports pipes that stay unchecked. */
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

/** `exits` is about the last command. A script that ends itself, or looks at exit codes, has its own rules. */
function requireLastCommandToRun(script: string, statements: readonly Statement[]): readonly Insertion[] {
  const last = statements.at(-1)
  if (!last || statements.length === 1 || /\b(?:exit|exec|trap)\b|\$\?/.test(script)) return []
  const [guard, endOfGuard] = FAIL_UNTIL_LAST_COMMAND
  return [
    [0, guard],
    [last.pos, endOfGuard],
  ]
}

/** `COMMAND; echo $?` at the end of a script is how a step registers an exit code. */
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
  const [problem = spare ? undefined : 'it leaves no two file descriptors from 3 to 9 free'] = problems
  if (hasPipe && problem !== undefined) report(problem)
  if (!spare || problem !== undefined || pipelines.length + substitutionStarts.length === 0) return []
  return [
    [0, definePipeFunctions(spare)],
    ...substitutionStarts.map(start => [start, INHERIT_STRICTNESS] as const),
    ...pipelines.flatMap(pipeline => enclose(pipeline, spare)),
  ]
}

/** A command substitution cannot see whether its parent has `-e`, so the last `set` above it decides. */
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
        problems.push('it has a backslash and a pipe between backticks; write $(…)')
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
    // Only `wait` can tell how a background job has ended. Without it, `$!` stays the job's last command.
    if (node.type === 'Statement' && node.background && !/\bwait\b/.test(script))
      return forEachChild(node.command, visit)
    if (node.type === 'Pipeline' && node.commands.length > 1 && !isCheckedByScript(node, script))
      pipelines.push(node)
    forEachChild(node, visit)
  }
  visit(parse(script))
  return { pipelines, substitutionStarts, problems }
}

/** Where `sh` is bash, the next command may read the exit codes of a pipeline. */
const isCheckedByScript = ({ end }: Pipeline, script: string): boolean =>
  /^.*\n?.*\$\{?PIPESTATUS/.test(script.slice(end))

function findSpareDescriptors(script: string): SpareDescriptors | undefined {
  const isUsed = (digit: string): boolean =>
    new RegExp(String.raw`\b${digit}[<>]|(?:[<>]& *|/fd/)${digit}\b`).test(script)
  const [codes, output] = ['8', '7', '6', '5', '4', '9', '3'].filter(digit => !isUsed(digit))
  return codes && output ? [codes, output] : undefined
}

function enclose({ commands, prefixes }: Pipeline, spare: SpareDescriptors): readonly Insertion[] {
  // In dash and busybox, `time` is a program, and so a part of the first command.
  const time = prefixes.find(({ type }) => type === 'Time')
  return commands.flatMap(({ pos, end }, i): readonly Insertion[] => {
    const [before, after] = encloseInPipeline(i, commands.length, spare)
    return [
      [i === 0 && time ? time.pos : pos, before],
      [end, after],
    ]
  })
}
