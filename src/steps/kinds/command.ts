import { listStepCommands, commandText } from '../../plan/effects.ts'
import type { Exit, Fact } from '../../plan/fact.ts'
import { clearNotesOp, noNotePendingCheck, clearNotesOnSuccess } from '../../plan/owed.ts'
import { findAccessedPaths, runsUnknownCode } from '../../plan/commandPaths.ts'
import type { Check, Command, Json, Op, Touches, Value } from '../../plan/step.ts'
import type { CommandLine, CommandSpec, LookSpec } from '../../playbook/steps.ts'
import { runAsUser, acceptExitCodes } from '../../plan/wrapped.ts'
import { noMasking, isObject, getProperty } from '../../catalog/os/text.ts'
import type { StepKind, StepDraft, HostContext } from '../stepKind.ts'
import { invalidKeys, invalidValue, type StepError } from '../errors.ts'
import { readAccountName, readPath, existsFact } from './paths.ts'
import { rebootNeededFact } from './reboot.ts'
import { commandShellCheck } from './shellChecks.ts'
import { upgradesFact, versionsFact } from './upgrade.ts'

/** Longer output is truncated, because it is shown in plans and reports. */
const MAX_OUTPUT_CHARS = 2_000

/**
 * Runs a check command from the playbook and reports its exit code, plus its trimmed output if the check expects one.
 * The command is trusted to be read-only.
 */
export const commandFact: Fact = {
  name: 'step.command',
  subject: (_, host) => `what the goal's command says on ${host}`,
  about:
    "How the playbook's own read-only command ends, args {argv, env?, output?}: {exit}, and {exit, output} if an output is expected.",
  scope: 'cluster',
  probe(args) {
    const argv = getProperty(args, 'argv')
    const env = getProperty(args, 'env')
    if (!Array.isArray(argv)) throw new Error('a look needs the argument argv')
    return {
      argv: argv as readonly string[],
      ...(isObject(env) && { env: env as unknown as { readonly [name: string]: Value } }),
    }
  },
  parse(result: Exit, args, masked = noMasking) {
    if (result.code === undefined || result.timedOut || result.code === 124) return undefined
    const wanted = getProperty(args, 'output')
    const actual = result.stdout.trim()
    // Output that equals the expected output is already public in the playbook, so it needs no masking.
    const output = actual === wanted ? actual : masked(actual).slice(0, MAX_OUTPUT_CHARS)
    return { exit: result.code, ...(wanted !== undefined && { output }) }
  },
  shellCheck: commandShellCheck,
}

/** Without `goal`, `creates`, `unless` or `onChange`, the command runs on every apply. */
function draftCommandStep(spec: CommandSpec, context: HostContext, at: StepError['path']): StepDraft {
  const { host, read, due } = context
  const env = Object.fromEntries(
    Object.entries(spec.env ?? {}).map(([name, words]) => [name, read.value(words, [...at, 'env', name])]),
  )
  const invalidName = Object.keys(env).find(
    name => !/^[A-Za-z_][A-Za-z0-9_]*$/.test(name) || name.startsWith('rb_'),
  )
  if (invalidName !== undefined) {
    const help = "letters, digits and _, and not beginning with 'rb_'"
    throw invalidValue(
      [...at, 'env', invalidName],
      `'${invalidName}' cannot be a variable of the environment`,
      help,
    )
  }
  const user = spec.user === undefined ? undefined : readAccountName(read, spec.user, [...at, 'user'])
  const goal: Check[] = []
  if (spec.goal !== undefined) goal.push(buildCommandCheck(spec.goal, env, context, [...at, 'goal'], user))
  if (spec.unless !== undefined)
    goal.push(buildCommandCheck(spec.unless, env, context, [...at, 'unless'], user))
  if (spec.creates !== undefined) {
    const here = [...at, 'creates']
    goal.push({
      fact: existsFact.name,
      host,
      args: { path: readPath(read, spec.creates, here) },
      is: true,
    })
  }
  const stdin = spec.stdin === undefined ? undefined : read.value(spec.stdin, [...at, 'stdin'])
  const { argv, ...line } = buildCommand(spec, env, context, at, user)
  const exec: Command = {
    argv: spec.exits === undefined ? argv : acceptExitCodes(argv, spec.exits),
    ...line,
    ...(stdin !== undefined && { stdin }),
  }
  const { timeoutSeconds } = spec
  const undo = spec.undo && buildCommand(spec.undo, env, context, [...at, 'undo'], user)
  const takes = { p50Seconds: Math.min(5, timeoutSeconds), p90Seconds: Math.min(60, timeoutSeconds) }
  if (due !== undefined) {
    const settled = due.on.map(noteHost => noNotePendingCheck(noteHost, due.step))
    const runAndClearNotes = (command: Command): readonly Op[] => [
      { exec: clearNotesOnSuccess(command, due.step), timeoutSeconds },
      ...due.on.filter(noteHost => noteHost !== host).map(noteHost => clearNotesOp(noteHost, due.step)),
    ]
    return {
      goal: [...goal, ...settled],
      run: runAndClearNotes(exec),
      withinSeconds: 10,
      takes,
      undo: { goal: settled, run: runAndClearNotes(undo ?? exec), withinSeconds: 10 },
    }
  }
  return {
    goal,
    run: [{ exec, timeoutSeconds }],
    withinSeconds: 10,
    takes,
    ...(goal.length === 0 && { opaque: true, inDoubt: 'ask' }),
    ...(undo && { undo: { goal: [], run: [{ exec: undo, timeoutSeconds }], withinSeconds: 0 } }),
  }
}

const UPGRADE_COMMAND = /\b(?:upgrade|autoremove)\b|\b(?:yum|dnf)\b.*\bupdate\b/

/** Returns undefined (may change anything) for a script or custom program, whose effects cannot be read from the command line. */
function inferSideEffectsOfCommands(draft: StepDraft): Touches | undefined {
  const unanalyzedCommands = listStepCommands(draft).filter(
    ({ argv }) => findAccessedPaths(argv) === undefined,
  )
  if (unanalyzedCommands.length === 0) return { commands: true }
  if (unanalyzedCommands.some(({ argv }) => runsUnknownCode(argv))) return undefined
  const upgradesPackages = unanalyzedCommands.some(complexCommand =>
    UPGRADE_COMMAND.test(commandText(complexCommand)),
  )
  return {
    commands: true,
    programs: { spare: [] },
    facts: [
      rebootNeededFact.name,
      ...(upgradesPackages ? ['os.package', upgradesFact.name, versionsFact.name] : []),
    ],
  }
}

/** Returns a check that the command exits with 0 and, if `output` is given, prints that output. */
export function buildCommandCheck(
  check: LookSpec,
  env: { readonly [name: string]: Value },
  context: HostContext,
  at: StepError['path'],
  user?: string,
): Check {
  const output =
    check.output === undefined ? undefined : context.read.text(check.output, [...at, 'output']).trim()
  const { argv } = buildCommand(check, {}, context, at, user)
  return {
    fact: commandFact.name,
    host: context.host,
    args: {
      argv: argv as readonly string[],
      ...(Object.keys(env).length > 0 && { env: env as unknown as Json }),
      ...(output !== undefined && { output }),
    },
    is: { exit: 0, ...(output !== undefined && { output }) },
  }
}

/** Builds a command from `argv` or `shell`, optionally run as another user. @throws StepError */
export function buildCommand(
  line: CommandLine,
  env: { readonly [name: string]: Value },
  { read }: Pick<HostContext, 'read'>,
  at: StepError['path'],
  user?: string,
): Command {
  if ((line.argv === undefined) === (line.shell === undefined))
    throw invalidKeys(
      at,
      "a command is either 'argv' or 'shell'",
      'argv: one word an item, nothing is interpreted; shell: a text for sh',
    )
  const argv =
    line.argv === undefined
      ? ['sh', '-c', read.text(line.shell ?? '', [...at, 'shell'])]
      : read.values(line.argv, [...at, 'argv'])
  if (argv.length === 0 || argv[0] === '')
    throw invalidKeys([...at, 'argv'], "'argv' needs at least the name of a program")
  return {
    argv: user === undefined ? argv : runAsUser(argv, user),
    ...(Object.keys(env).length > 0 && { env }),
  }
}

export const commandKind: StepKind<CommandSpec> = {
  title: 'Run a command',
  does: 'Runs a command on the host. The command is skipped if the check under `goal:` passes, or if the path under `creates:` exists. Without these keys, it runs on every apply. With `onChange`, it runs only after one of the named steps has changed something.',
  care: 'The effect is up to you: `risk:` says whether it interrupts or is irreversible, `undo:` how to undo it. Without either, a command that visibly deletes data (`rm /srv/data`, `userdel`, `mkfs`) is irreversible.',
  facts: [commandFact],
  draft: draftCommandStep,
  touches: inferSideEffectsOfCommands,
}
