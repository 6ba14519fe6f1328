import { formatJsonValue, objectOrEmpty } from '../../os/text.ts'
import { checkHolds, isObject, matchesSubset } from '../../plan/check.ts'
import { factKey, type Facts, isFact } from '../../plan/fact.ts'
import type { StepDescriber } from '../../plan/kind.ts'
import { inferHandlerVerb, PENDING_MARKERS_FACT, stripHandlerBookkeeping } from '../../plan/markers.ts'
import type { FactName } from '../../plan/names.gen.ts'
import type { Check, Command, Json, Step } from '../../plan/step.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import { withoutRegister } from '../../plan/wrapped.ts'
import { readHandOverCommand } from '../../products/customServices/handOver.ts'
import { isNodeOutageOp, outageFact } from '../../products/maintenance/nodeOutage.ts'
import { upgradesFact } from '../../steps/kinds/availableUpgrades.ts'
import { commandFact } from '../../steps/kinds/command.ts'
import { downloadSourceFact } from '../../steps/kinds/downloadSource.ts'
import { versionsFact } from '../../steps/kinds/upgrade.ts'
import { VALIDATE_SCRIPT_NAME } from '../../steps/kinds/validatedWrite.ts'
import { conditionFact } from '../../steps/language/runtimeCondition.ts'
import { describeKnownCheck, describePackageUpgrades } from './describeChecks.ts'
import { listUserDrainCommands } from './drain.ts'
import { isOneShot } from '../../steps/kinds/oneShot.ts'
import { isRestart } from '../../steps/kinds/restart.ts'

type LabelledCommands = ReturnType<StepDescriber['playbookCommands']>

export function listPlaybookStepCommands(step: Step): LabelledCommands {
  if (!step.run.some(op => 'exec' in op) && !step.goal.some(({ fact }) => fact === commandFact.name))
    return []
  const leaderHandOvers = step.run.flatMap(op => readHandOverCommand(op) ?? [])
  const actionCommands = listOpsWithoutClusterSafeguards(step).flatMap(op => ('exec' in op ? [op.exec] : []))
  const goalCommands = step.goal.flatMap(({ fact, args }) =>
    fact === commandFact.name && isObject(args) ? [{ argv: args['argv'] as readonly string[] }] : [],
  )
  const labelAs = (label: string, all: readonly Command[]) => all.map(command => ({ label, command }))
  return [
    ...labelAs('if it is the leader, first hands over with', leaderHandOvers),
    ...labelAs('validated by', listUserValidateCommands(step, actionCommands)),
    ...labelAs('$', listUserWrittenCommands(step, actionCommands).map(withoutRegister)),
    ...labelAs('checked by', goalCommands),
  ]
}

/**
 * Returns just the user's part of a step, for display in the plan. Leaves out the operations that runbook added to protect the
 * cluster. In a `command` step, those begin at the first wait after the user's command.
 */
function listOpsWithoutClusterSafeguards({ kind, run }: Step): Step['run'] {
  const ops = run.filter(op => readHandOverCommand(op) === undefined && !isNodeOutageOp(op))
  if (kind !== 'step.command') return ops
  const userCommandIndex = ops.findIndex(op => 'exec' in op)
  const waitForMembersIndex = ops.findIndex((op, i) => i > userCommandIndex && 'await' in op)
  return waitForMembersIndex < 0 ? ops : ops.slice(0, waitForMembersIndex)
}

/**
 * Picks the commands that the user wrote, and leaves out runbook's helper scripts.
 * A user's command can look like a helper script, so a `command` step with no other candidate returns all its commands.
 */
function listUserWrittenCommands(step: Step, commands: readonly Command[]): readonly Command[] {
  if (step.kind === 'steps.drain') return listUserDrainCommands(step)
  if (step.kind !== 'step.command') return []
  const userCommands = commands.filter(command => !looksLikeInternalScript(command))
  const userCommandOnlyLooksInternal = userCommands.length === 0
  if (userCommandOnlyLooksInternal) return commands
  return isTriggeredByChange(step) ? userCommands.map(unwrapHandlerCommand) : userCommands
}

const looksLikeInternalScript = (command: Command): boolean => stripHandlerBookkeeping(command) === undefined

const unwrapHandlerCommand = (command: Command): Command => stripHandlerBookkeeping(command) ?? command

function isTriggeredByChange({ goal }: Step): boolean {
  return goal.some(({ fact }) => fact === PENDING_MARKERS_FACT)
}

/** Scripts are called as `sh -c TEXT NAME ARG…`. */
const getScriptText = ({ argv }: Command) => argv[2]
const getScriptName = ({ argv }: Command) => argv[3]

function listUserValidateCommands({ kind }: Step, commands: readonly Command[]): readonly Command[] {
  const supportsValidate = kind !== 'step.command'
  if (!supportsValidate) return []
  return commands.flatMap((command, i) =>
    getScriptName(command) === VALIDATE_SCRIPT_NAME ? extractValidator(command, commands.slice(i + 1)) : [],
  )
}

/**
 * Extracts the user's `validate` command from a dry run of a file edit. The dry run has as many arguments as the real edit, plus
 * the user's command at the end.
 */
function extractValidator(dryRunWithValidator: Command, laterCommands: readonly Command[]): Command {
  const realEdit = laterCommands.find(edit => getScriptText(edit) === getScriptText(dryRunWithValidator))
  const wrapperArgv = realEdit?.argv ?? ['sh', '-c', 'TEXT', 'NAME', 'FILE']
  return { argv: dryRunWithValidator.argv.slice(wrapperArgv.length) }
}

/** The types of checks that are omitted when the plan describes a step. They are internal, or the plan shows them elsewhere. */
const UNDESCRIBED_FACTS = [
  PENDING_MARKERS_FACT,
  'step.decided',
  'step.sharedAdditions',
  'step.droppedAdditions',
  versionsFact.name,
  upgradesFact.name,
  conditionFact.name,
  commandFact.name,
  outageFact.name,
  downloadSourceFact.name,
]
const PATH_FACTS: readonly FactName[] = ['step.path', 'step.file', 'step.same', 'step.line']
const CONTENT_FIELDS = ['sha256', 'same', 'content']

/** Describes what a step still has to change on its host, as in 'user ann: shell sh -> bash'. */
export function describeGoal(step: Step, facts: Facts, diffedPaths: ReadonlySet<string>): readonly string[] {
  if (step.kind === 'step.command' || step.kind === 'step.pause' || step.kind === 'steps.drain') return []
  const checks = step.goal.filter(({ fact }) => !UNDESCRIBED_FACTS.includes(fact))
  const unmet = checks.filter(check => !checkHolds(check, facts))
  const upgrades = describePackageUpgrades(step)
  const resourcesByState = new Map<string, Set<string>>()
  for (const check of unmet.length + upgrades.length > 0 || isTriggeredByChange(step) ? unmet : checks) {
    const isShownAsDiff = isFact(check.fact, ...PATH_FACTS) && diffedPaths.has(getResourceName(check))
    const state = describeWantedState(check, facts.get(factKey(check)), isShownAsDiff)
    if (state === '') continue
    const key = `${getResourceType(check)}\0${state}`
    resourcesByState.set(key, (resourcesByState.get(key) ?? new Set()).add(getResourceName(check)))
  }
  return [
    ...describeTriggeredAction(step, checks),
    ...[...resourcesByState].map(([key, names]) => {
      const [noun = '', state = ''] = key.split('\0')
      return `${`${noun} ${[...names].join(', ')}`.trim()}: ${state}`
    }),
    ...upgrades,
    ...(step.kind === 'step.download' ? listUrls(step).map(url => `from ${hideUrlPasswords(url)}`) : []),
  ]
}

function describeTriggeredAction(step: Step, [service]: readonly Check[]): readonly string[] {
  if (step.kind !== 'step.service') return []
  if (service !== undefined)
    return isTriggeredByChange(step) ? [`service ${getResourceName(service)}: ${inferHandlerVerb(step)}`] : []
  // A plain restart and a one-shot unit have no check that names the unit, so take the name from the script's last argument.
  const op = step.run.find(isOneShot) ?? step.run.find(isRestart)
  const unit = op && 'exec' in op ? op.exec.argv.at(-1) : undefined
  const action = step.run.some(isOneShot) ? 'runs to completion' : inferHandlerVerb(step)
  return typeof unit === 'string' ? [`service ${unit}: ${action}`] : []
}

function listUrls({ run }: Step): readonly string[] {
  const args = run.flatMap(op => ('exec' in op ? op.exec.argv : [])).filter(arg => typeof arg === 'string')
  return [...new Set(args.filter(arg => /^\w+:\/\/\S+$/.test(arg)))]
}

const NAMING_ARGUMENTS = ['name', 'path', 'url', 'port']

function getResourceType({ fact }: Check): string {
  return isFact(fact, ...PATH_FACTS) ? '' : fact.replace(/^\w+\./, '')
}

function findArgumentThatNamesResource({ args }: Check): string | undefined {
  return NAMING_ARGUMENTS.find(name => isObject(args) && typeof args[name] === 'string')
}

function getResourceName(check: Check): string {
  const name = findArgumentThatNamesResource(check)
  return name !== undefined && isObject(check.args) ? formatValue(check.args[name] ?? '') : ''
}

/** Describes the state that a check wants. Returns '' if the file's diff already shows the change. */
function describeWantedState(check: Check, actual: Json | undefined, isShownAsDiff: boolean): string {
  const { is: wanted } = check
  if (wanted === null) return 'removed'
  const specialDescription = isShownAsDiff ? undefined : describeKnownCheck(check, actual)
  if (specialDescription !== undefined) return specialDescription
  const changedFields = isObject(wanted) ? listChangedFields(wanted, actual, isShownAsDiff) : []
  if (isShownAsDiff) return changedFields.join(', ')
  // The service is in the wanted state now, but an earlier step will stop or start it. Show the whole wanted state.
  if (isFact(check.fact, 'os.service') && changedFields.length === 0 && isObject(wanted))
    return listChangedFields(wanted, undefined, false).join(', ')
  return [...describeOptions(check), ...changedFields].join(', ') || 'present'
}

function describeOptions(check: Check): readonly string[] {
  const hiddenNames = [findArgumentThatNamesResource(check), 'content', 'ifMissing']
  const options = Object.entries(objectOrEmpty(check.args)).filter(([name]) => !hiddenNames.includes(name))
  return options.map(([name, value]) => {
    const lineAlreadyStartsWithName = name === getResourceType(check)
    return lineAlreadyStartsWithName ? formatValue(value) : `${name} ${formatValue(value)}`
  })
}

function listChangedFields(
  wanted: { readonly [name: string]: Json },
  actual: Json | undefined,
  isShownAsDiff: boolean,
): readonly string[] {
  // For a mount, describe only its fstab entry (`boot`). The active mount (`now`) would repeat the same values.
  if (isObject(wanted['boot']) && isObject(wanted['now']))
    return listChangedFields(wanted['boot'], undefined, isShownAsDiff)
  return Object.entries(wanted).flatMap(([name, value]) => {
    const current = isObject(actual) ? actual[name] : undefined
    if (matchesSubset(value, current)) return []
    if (CONTENT_FIELDS.includes(name))
      return isShownAsDiff ? [] : [current === undefined ? 'new content' : 'other content']
    if (name === 'kind') return value === 'file' && current === undefined ? [] : [formatValue(value)]
    if (name === 'mode' && value === '0644' && current === undefined) return []
    const before = current === undefined || typeof current === 'object' ? '' : `${formatValue(current)} -> `
    return [`${name} ${before}${formatValue(value)}`]
  })
}

function formatValue(value: Json): string {
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (Array.isArray(value)) return value.map(formatValue).join(' ') || 'none'
  if (!isObject(value)) return formatJsonValue(value)
  return Object.entries(value)
    .map(([name, member]) => (member === true ? name : `${name}=${formatValue(member)}`))
    .join(' ')
}
