import { noMasking, getProperty } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import { findAccessedPaths, runsUnrecognizedProgram } from '../../plan/commandPaths.ts'
import { listStepCommands, commandText } from '../../plan/effects.ts'
import type { Fact } from '../../plan/fact.ts'
import {
  buildOpToClearPendingHandler,
  markerAbsentCheck,
  clearPendingMarkOnSuccess,
} from '../../plan/markers.ts'
import type { Touches } from '../../plan/sideEffects.ts'
import type { Check, Command, Json, Op, Value } from '../../plan/step.ts'
import { acceptExitCodes, READ_OUTPUT_SCRIPT_NAME, registerOutput, RUN_ENV } from '../../plan/wrapped.ts'
import type { CommandSpec, CheckCommandSpec } from '../../playbook/steps.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { buildCommand, buildReadOnlyArgv } from '../language/commandLine.ts'
import { readInput } from '../language/hostValuesInScripts.ts'
import { readValueMap } from '../language/reader.ts'
import { upgradesFact } from './availableUpgrades.ts'
import { findDisruptionsInCommand } from './disruptions.ts'
import { readAccountName, readPath, existsFact } from './paths.ts'
import { rebootNeededFact } from './reboot.ts'
import { buildGlobsForCommandResult } from './shellChecks.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import { versionsFact } from './upgrade.ts'

/** Longer output is truncated, because it is shown in plans and reports. */
const MAX_OUTPUT_CHARS = 2_000

/** Runs a read-only check command from the playbook. Its output is recorded only if the check expects one. */
export const commandFact: Fact = {
  name: 'step.command',
  subject: (_, host) => `the check command on ${host}`,
  about:
    'The exit code of a read-only command from the playbook, args {argv, env?, output?}: {exit}, and {exit, output} if an output is expected.',
  scope: 'cluster',
  showsOutput: true,
  probe(args) {
    const argv = getProperty(args, 'argv')
    const env = getProperty(args, 'env')
    if (!Array.isArray(argv)) throw new Error('internal error: a check command has no argv')
    return {
      argv: argv as readonly string[],
      ...(isObject(env) && { env: env as unknown as { readonly [name: string]: Value } }),
    }
  },
  parse(result, args, masked = noMasking) {
    if (result.code === undefined || result.timedOut || result.code === 124) return undefined
    const wanted = getProperty(args, 'output')
    const actual = result.stdout.trim()
    // Mask secrets in the output, unless it equals the expected output, which the playbook already shows.
    const output = actual === wanted ? actual : masked(actual).slice(0, MAX_OUTPUT_CHARS)
    return { exit: result.code, ...(wanted !== undefined && { output }) }
  },
  shellCheck: buildGlobsForCommandResult,
}

/** A command step without `goal`, `creates`, `unless` or `onChange` runs on every apply. */
function draftCommandStep(spec: CommandSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read, trigger } = context
  const env = readValueMap(read, spec.env ?? {}, [...keyPath, 'env'])
  const invalidName = Object.keys(env).find(
    name => !/^[A-Za-z_][A-Za-z0-9_]*$/.test(name) || name.startsWith('rb_'),
  )
  if (invalidName !== undefined) {
    const help = "use letters, digits and _, and do not begin with 'rb_'"
    const message = `'${invalidName}' is not a valid environment variable name`
    throw invalidValue([...keyPath, 'env', invalidName], message, help)
  }
  const user = spec.user === undefined ? undefined : readAccountName(read, spec.user, [...keyPath, 'user'])
  const goal: Check[] = []
  if (spec.goal !== undefined)
    goal.push(buildCommandCheck(spec.goal, env, context, [...keyPath, 'goal'], user))
  if (spec.unless !== undefined)
    goal.push(buildCommandCheck(spec.unless, env, context, [...keyPath, 'unless'], user))
  if (spec.creates !== undefined) {
    const path = readPath(read, spec.creates, [...keyPath, 'creates'])
    goal.push({ fact: existsFact.name, host, args: { path }, is: true })
  }
  const stdin =
    spec.stdin === undefined ? undefined : readInput(spec.stdin, spec, read, [...keyPath, 'stdin'])
  const { register } = spec
  const { argv: words, ...line } = buildCommand(
    spec,
    register ? { ...env, ...RUN_ENV } : env,
    context,
    keyPath,
    user,
  )
  const argv = spec.exits === undefined ? words : acceptExitCodes(words, spec.exits)
  const exec: Command = {
    argv: register ? registerOutput(argv, `${register.name}@${context.playbookName}`, register.secret) : argv,
    ...line,
    ...(stdin !== undefined && { stdin }),
  }
  const { timeoutSeconds } = spec
  const undo = spec.undo && buildCommand(spec.undo, env, context, [...keyPath, 'undo'], user)
  if (undo && JSON.stringify(undo).includes(READ_OUTPUT_SCRIPT_NAME)) {
    const message = "a rollback is a separate run, so 'undo' and its 'env' cannot use a registered output"
    throw invalidValue([...keyPath, 'undo'], message, "keep the value in a file, and let 'undo' read that")
  }
  const takes = { p50Seconds: Math.min(5, timeoutSeconds), p90Seconds: Math.min(60, timeoutSeconds) }
  const timingAndDisruptions = { withinSeconds: 10, takes, disruptions: findDisruptionsInCommand(exec) }
  if (trigger !== undefined) {
    const noTriggerPending = trigger.markerHosts.map(markerHost =>
      markerAbsentCheck(markerHost, trigger.markerName),
    )
    const runAndClearMarkers = (command: Command): readonly Op[] => [
      { exec: clearPendingMarkOnSuccess(command, trigger.markerName), timeoutSeconds },
      ...trigger.markerHosts
        .filter(markerHost => markerHost !== host)
        .map(markerHost => buildOpToClearPendingHandler(markerHost, trigger.markerName)),
    ]
    return {
      goal: [...goal, ...noTriggerPending],
      run: runAndClearMarkers(exec),
      ...timingAndDisruptions,
      undo: { goal: noTriggerPending, run: runAndClearMarkers(undo ?? exec), withinSeconds: 10 },
    }
  }
  return {
    goal,
    run: [{ exec, timeoutSeconds }],
    ...timingAndDisruptions,
    ...(goal.length === 0 && { opaque: true, inDoubt: 'ask' }),
    ...(undo && { undo: { goal: [], run: [{ exec: undo, timeoutSeconds }], withinSeconds: 0 } }),
  }
}

const UPGRADE_COMMAND = /\b(?:upgrade|autoremove)\b|\b(?:yum|dnf)\b.*\bupdate\b/
const MAY_CHANGE_ANYTHING = undefined
const MAY_CHANGE_PATHS_IN_COMMANDS: Touches = { commands: true }
const MAY_START_OR_STOP_PROGRAMS: Touches = { programs: { spare: [] } }

function inferSideEffectsOfCommands(draft: StepDraft): Touches | undefined {
  const complexCommands = listStepCommands(draft).filter(({ argv }) => findAccessedPaths(argv) === undefined)
  if (complexCommands.length === 0) return MAY_CHANGE_PATHS_IN_COMMANDS
  if (complexCommands.some(({ argv }) => runsUnrecognizedProgram(argv))) return MAY_CHANGE_ANYTHING
  const upgradesPackages = complexCommands.some(command => UPGRADE_COMMAND.test(commandText(command)))
  const packageFacts = upgradesPackages ? ['os.package', upgradesFact.name, versionsFact.name] : []
  const affectedFacts = [rebootNeededFact.name, ...packageFacts]
  return { ...MAY_CHANGE_PATHS_IN_COMMANDS, ...MAY_START_OR_STOP_PROGRAMS, facts: affectedFacts }
}

export function buildCommandCheck(
  check: CheckCommandSpec,
  env: { readonly [name: string]: Value },
  context: HostContext,
  keyPath: KeyPath,
  user?: string,
): Check {
  const output =
    check.output === undefined ? undefined : context.read.text(check.output, [...keyPath, 'output']).trim()
  const argv = buildReadOnlyArgv(check, context, keyPath, user)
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

export const commandKind: StepKind<CommandSpec> = {
  title: 'Run a command',
  does: 'Runs a command on the host, by default on every apply. To skip it when it is not needed, give it a check under `goal:` or a path under `creates:`. With `onChange`, it runs only after one of the named steps has changed something.',
  care: 'A script stops at its first error, even inside a pipe; `set +e` turns that off. Set `risk:` if the command interrupts a service or is irreversible, and `undo:` to the command that reverts it. Without either key, a command that obviously deletes data (`rm /srv/data`, `userdel`, `mkfs`) counts as irreversible. A command that obviously restarts a service that a cluster depends on (`systemctl restart docker`) runs on one cluster member at a time.',
  facts: [commandFact],
  draft: draftCommandStep,
  touches: inferSideEffectsOfCommands,
}
