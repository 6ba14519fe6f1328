import { exit } from '../../os/exit.ts'
import { scriptCommand, parseScriptCall } from '../../os/scriptCall.ts'
import { stringOrEmpty, getProperty } from '../../os/text.ts'
import { type Fact, lookUpAnswer, factQuery } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { CronSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath, StepError } from '../errors.ts'
import { createUncheckedPipesError, withStopAtFirstError } from '../language/stopAtFirstError.ts'
import type { ForecastContext, Caveat } from './caveat.ts'
import { draftFileRemoval, draftWorldReadableFile, readAccountName } from './paths.ts'
import { QUICK_STEP_TIMING, type StepKind, type StepDraft, type HostContext } from './stepKind.ts'

const SHORTHAND = /^@(reboot|yearly|annually|monthly|weekly|daily|midnight|hourly)$/

interface ScheduleField {
  readonly name: string
  readonly min: number
  readonly max: number
  /** Names that cron accepts in place of numbers, such as 'jan'. The first name stands for `min`. */
  readonly names?: readonly string[]
}

/** The five fields of a cron schedule, in order [man 5 crontab]. */
const SCHEDULE_FIELDS: readonly ScheduleField[] = [
  { name: 'minute', min: 0, max: 59 },
  { name: 'hour', min: 0, max: 23 },
  { name: 'day of the month', min: 1, max: 31 },
  {
    name: 'month',
    min: 1,
    max: 12,
    names: ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'],
  },
  { name: 'weekday', min: 0, max: 7, names: ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'] },
]

function parseCronFieldValue(text: string, { min, names = [] }: ScheduleField): number {
  const index = names.indexOf(text.toLowerCase())
  if (index >= 0) return min + index
  return /^\d+$/.test(text) ? Number(text) : Number.NaN
}

/** True if an item of a cron field is a valid number, range or asterisk, with an optional step size after a slash. */
function isValidCronListItem(item: string, field: ScheduleField): boolean {
  const { min, max } = field
  const [, range = '', step] = /^([^/]+)(?:\/(\d+))?$/.exec(item) ?? []
  if (step !== undefined && Number(step) < 1) return false
  if (range === '*') return true
  const [first = Number.NaN, last, ...extraBounds] = range
    .split('-')
    .map(bound => parseCronFieldValue(bound, field))
  // Accept a single number before the slash, as in `5/10`. Some cron versions read it as "every 10, starting at 5".
  if (last === undefined) return first >= min && first <= max
  return extraBounds.length === 0 && min <= first && first <= last && last <= max
}

function validateSchedule(schedule: string, keyPath: KeyPath): void {
  if (SHORTHAND.test(schedule)) return
  const texts = schedule.split(' ')
  if (texts.length !== SCHEDULE_FIELDS.length)
    throw invalidValue(
      keyPath,
      `'${schedule}' is not a cron schedule`,
      "write minute, hour, day, month and weekday, as in '30 3 * * *', or '@daily'",
    )
  for (const [i, field] of SCHEDULE_FIELDS.entries()) {
    const { name, min, max, names } = field
    const text = texts[i] ?? ''
    if (text.split(',').every(item => isValidCronListItem(item, field))) continue
    const orNames = names === undefined ? '' : ` or ${names.join(', ')}`
    throw invalidValue(
      keyPath,
      `the ${name} is '${text}', but must be ${min}-${max}${orNames}`,
      "you can also use '*', a list ('1,5'), an ascending range ('1-5') or a step ('*/5', '1-10/5')",
    )
  }
}

/** Debian's cron ignores the whole crontab file if one command exceeds this length. */
const MAX_COMMAND_BYTES = 998

/** Escapes each unescaped '%', because cron would treat it as the end of the command [man 5 crontab]. */
function escapePercent(command: string): string {
  return command.replaceAll(/\\.|%/g, match => (match === '%' ? String.raw`\%` : match))
}

/** Matches a cron command that could continue after an error, such as `a; b`. Only these commands need to be rewritten. */
export const MAY_GO_ON_AFTER_ERROR = /;|(?<!\|)\|(?!\|).*(?:&&|\|\|)/

function withStopIfNeeded(command: string, read: HostContext['read'], keyPath: KeyPath): string {
  if (!MAY_GO_ON_AFTER_ERROR.test(command)) return command
  const strict = withStopAtFirstError(command, problem =>
    read.report(createUncheckedPipesError(problem, keyPath)),
  )
  if (Buffer.byteLength(escapePercent(strict)) <= MAX_COMMAND_BYTES) return strict
  const message = `the job is too long once runbook adds its error checks: cron reads at most ${MAX_COMMAND_BYTES} bytes`
  const help = "put the job into a script that checks for errors, or begin it with 'set +e;'"
  read.report(new StepError('RB0966', keyPath, message, help))
  return command
}

function draftCronStep(spec: CronSpec, { host, read }: HostContext, keyPath: KeyPath): StepDraft {
  const name = read.text(spec.name, [...keyPath, 'name'])
  if (!/^[A-Za-z0-9_-]+$/.test(name))
    throw invalidValue(
      [...keyPath, 'name'],
      `cron would ignore a file named '${name}'`,
      'use only letters, digits, - and _',
    )
  const path = `/etc/cron.d/${name}`
  if (spec.state === 'absent') return { ...draftFileRemoval([path], host), ...QUICK_STEP_TIMING }
  if (spec.schedule === undefined || spec.command === undefined)
    throw invalidKeys(
      keyPath,
      "cron needs 'schedule' and 'command'",
      "as in schedule: '30 3 * * *', command: /srv/backup",
    )
  const schedule = read
    .text(spec.schedule, [...keyPath, 'schedule'])
    .trim()
    .replaceAll(/\s+/g, ' ')
  validateSchedule(schedule, [...keyPath, 'schedule'])
  const command = read.text(spec.command, [...keyPath, 'command'])
  if (!/^[^\r\n]+$/.test(command))
    throw invalidValue(
      [...keyPath, 'command'],
      'a cron command must be a single line',
      'put longer commands into a script',
    )
  const user = readAccountName(read, spec.user, [...keyPath, 'user'])
  const escaped = escapePercent(withStopIfNeeded(command, read, [...keyPath, 'command']))
  if (Buffer.byteLength(escaped) > MAX_COMMAND_BYTES)
    throw invalidValue(
      [...keyPath, 'command'],
      `the command has ${Buffer.byteLength(escaped)} bytes, and cron reads at most ${MAX_COMMAND_BYTES}`,
      'put the command into a script',
    )
  return { ...draftWorldReadableFile(path, `${schedule} ${user} ${escaped}\n`, host), ...QUICK_STEP_TIMING }
}

const DAEMON_SCRIPT_NAME = 'runbook-step-cron'

/**
 * Prints whether cron is running, stopped or missing. We check `cron.target` because systemd-cron has no daemon process. We also
 * search the process list, to find a cron daemon that was not started by systemd.
 */
const DAEMON_SCRIPT = `for unit in cron crond cron.target; do
  if systemctl is-active --quiet $unit 2>/dev/null; then echo running; exit; fi
done
if ! command -v cron >/dev/null && ! command -v crond >/dev/null; then echo missing
elif grep -qsxE 'crond?' /proc/[0-9]*/comm; then echo running
else echo stopped; fi`

const daemonFact: Fact<string> = {
  name: 'step.cron',
  about:
    "Whether cron runs on the host: 'running', 'stopped' or 'missing'. Used only for warnings and errors.",
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(DAEMON_SCRIPT, DAEMON_SCRIPT_NAME, []),
  parse: ({ code, stdout }) => (code === 0 ? /^(running|stopped|missing)\n$/.exec(stdout)?.[1] : undefined),
}

function checkCronRuns(
  spec: CronSpec,
  { step, facts, listPendingSteps }: ForecastContext,
): readonly Caveat[] {
  const state = lookUpAnswer(factQuery(daemonFact, step.host), facts) ?? 'running'
  const namesCron = ({ args }: Check): boolean => /cron/.test(stringOrEmpty(getProperty(args, 'name')))
  if (spec.state === 'absent' || state === 'running') return []
  if (listPendingSteps().some(({ goal }) => goal.some(namesCron))) return []
  const message = `cron is ${state === 'missing' ? 'not installed' : 'not running'}, so the job will never run`
  const help = 'add steps that install and start it: cron on Debian, cronie and crond on Red Hat'
  return [{ code: 'RB1273', message, help }]
}

export const cronKind: StepKind<CronSpec> = {
  title: 'Run a command on a schedule with cron',
  does: 'Writes a cron job to its own file, /etc/cron.d/NAME, which cron picks up within a minute. The job stops at its first error, unless it begins with `set +e;`. A percent sign in the command needs no escaping: both `%` and `\\%` reach the shell as `%`.',
  care: 'The host needs cron: package cron on Debian, cronie on Red Hat. Commands get a short PATH, /usr/bin:/bin, so call programs by their full path.',
  facts: [daemonFact],
  draft: draftCronStep,
  forecast: checkCronRuns,
  warningFact: daemonFact,
  simulate: line => (parseScriptCall(line)?.name === DAEMON_SCRIPT_NAME ? exit(0, 'running\n') : undefined),
  touches: () => ({ goalPaths: true }),
  deletesData: spec => spec.state === 'absent',
}
