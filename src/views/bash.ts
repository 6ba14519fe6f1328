import { visitNestedObjects } from '../plan/collections.ts'
import { factKey } from '../plan/fact.ts'
import { formatModeForHost } from '../plan/fileMode.ts'
import { allowsSkip, type Question } from '../plan/questions.ts'
import { quote } from '../plan/quote.ts'
import { rateRisk } from '../plan/risk.ts'
import { showCheck, showOp } from '../plan/show.ts'
import type { Check, Command, FactRef, Host, Op, Step, Value } from '../plan/step.ts'
import { listCommandValues } from '../plan/unknowns.ts'
import { replaceInvisibleCharsAndCiLogCommands, escapeForDisplay, escapeToOneLine } from '../plan/visible.ts'
import { BASH_HEAD, CONFIRM_FUNCTION } from './bashHead.ts'
import * as overview from './overview.ts'
import type { PlanReport } from './planReport.ts'
import { getManualChecks, type FactDefinitions } from './printableRunbook.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { withSequentialNumbers } from './outline.ts'
import { getStepNumber } from './stepLookup.ts'

/** Exports the plan as a standalone bash script, which runs the steps over ssh and asks the operator to confirm each check. */
export function renderPlanBash(rawReport: PlanReport, facts: FactDefinitions): string {
  const report = withSequentialNumbers(escapeReportForDisplay(rawReport))
  const pending = overview.listPendingSteps(report)
  // The exported script connects to these hosts, so take them from the original report, which is not escaped for display.
  const { hosts } = rawReport.plan
  const script = new ScriptScope(pending, hosts, facts)
  return [
    '#!/usr/bin/env bash',
    `# ${collapseNewlines(report.plan.name)}: plan ${report.digest}`,
    `# ${collapseNewlines(overview.describePlanSource(report))}. Run it in the playbook's folder.`,
    'set -uo pipefail',
    // macOS ships bash 3.2, which lacks associative arrays.
    '[ "${BASH_VERSINFO[0]}" -ge 4 ] || { echo \'this needs bash 4 or later; on a Mac: brew install bash, and run it with that\' >&2; exit 1; }',
    '',
    '# Secrets, by environment variable:',
    ...[...script.secrets].map(
      ([reference, name]) =>
        `: "\${${name}:?set it to the secret ${escapeToOneLine(reference.replace(/["$`\\}]/g, '')).replaceAll('\\', '')}}"`,
    ),
    '',
    BASH_HEAD,
    ...(pending.some(step => step.run.some(isConfirmation)) ? [CONFIRM_FUNCTION] : []),
    '',
    '# host  user@address  port  jump host  sudo mode',
    ...Object.values(hosts).map(host => renderHostLine(host, script)),
    ...[...script.files].map(([file, { name, sha256 }]) => `pinned ${name} ${quoteForBash(file)} ${sha256}`),
    ...(pending.some(({ cleanup }) => cleanup) ? [NO_CLEANUP_WARNING] : []),
    ...pending.flatMap(step => renderStepFunction(report, step, script)),
    '',
    "echo 'All steps are done.'",
    '',
  ].join('\n')
}

const NO_CLEANUP_WARNING =
  "echo 'If this script stops, it does not run the steps under rescue and always: do them by hand.' >&2"

const isConfirmation = (op: Op): op is Question => 'ask' in op && allowsSkip(op.answer)

/** The variables of an exported bash script: one for each secret, each file and each value looked up at run time. */
class ScriptScope {
  readonly secrets = new Map<string, string>()
  readonly files = new Map<string, { readonly name: string; readonly sha256: string }>()
  readonly runtimeValues = new Map<string, string>()
  readonly facts: FactDefinitions

  constructor(steps: readonly Step[], hosts: { readonly [name: string]: Host }, facts: FactDefinitions) {
    this.facts = facts
    const declareVariables = (value: object): void => {
      const node = value as { readonly [key: string]: unknown }
      if (typeof node['secret'] === 'string') this.secret(node['secret'])
      if (typeof node['file'] === 'string' && typeof node['sha256'] === 'string')
        this.file(node['file'], node['sha256'])
      if (typeof node['fact'] !== 'string' || typeof node['host'] !== 'string') return
      const probe = facts.get(node['fact'])?.probe(node['args'] as FactRef['args'])
      visitNestedObjects(probe, declareVariables)
    }
    visitNestedObjects([hosts, steps], declareVariables)
  }

  secret(reference: string): string {
    const envName = /^env:([A-Za-z_][A-Za-z0-9_]*)$/.exec(reference)?.[1]
    return this.secrets.getOrInsertComputed(reference, () => envName ?? `SECRET_${this.secrets.size + 1}`)
  }

  file(file: string, sha256: string): string {
    const name = this.files.get(file)?.name ?? `file_${this.files.size + 1}`
    this.files.set(file, { name, sha256 })
    return name
  }

  runtimeValue(ref: FactRef, pick: string): string {
    const key = `${factKey(ref)} ${pick}`
    return this.runtimeValues.getOrInsertComputed(key, () => `late_${this.runtimeValues.size + 1}`)
  }
}

function renderHostLine({ name, user, address, port, jump, sudo }: Host, script: ScriptScope): string {
  const sudoMode = typeof sudo === 'object' ? `password "$${script.secret(sudo.secret)}"` : sudo
  return `host ${quote(name)} ${quoteForBash(`${user}@${address}`)} ${port} ${quote(jump ?? '')} ${sudoMode}`
}

function renderStepFunction(report: PlanReport, step: Step, script: ScriptScope): readonly string[] {
  const number = getStepNumber(report, step.id)
  const { goal, requires } = getManualChecks(step)
  const askOnce = (check: Check): string => renderManualCheck(check, ASK_ONCE, script)
  const body = [
    `title ${quote(`${number}. ${step.title}`)}`,
    ...(step.given === undefined ? [] : [`${renderAskingIfStepApplies(step.given, script)} || return 0`]),
    ...(goal.length === 0 ? [] : [`if ${goal.map(askOnce).join(' && ')}; then return 0; fi`]),
    // Ask for confirmation before checking the preconditions, because they could change while we wait for the operator.
    ...step.run
      .filter(isConfirmation)
      .map(({ ask }) => `confirm ${quote(escapeForDisplay(ask))} || return 0`),
    ...requires.map(check =>
      orStop(
        renderManualCheck(check, ASK_FOR_PRECONDITION, script),
        `a precondition of ${step.id} is not met`,
      ),
    ),
    ...(step.risk === 'irreversible' ? [`agree ${quote(`This cannot be undone: ${step.title}.`)}`] : []),
    ...step.run.filter((op): boolean => !isConfirmation(op)).flatMap(op => renderOperation(op, step, script)),
    ...goal.map(check =>
      orStop(
        renderManualCheck(check, askUntilTrue(step), script),
        `${step.id} ran, but its result is not as planned`,
      ),
    ),
  ]
  return [
    '',
    `# ${number}. ${collapseNewlines(step.title)} (${step.id}, risk: ${rateRisk(step, report.describer)})`,
    `step_${number}() {`,
    ...body.map(line => `  ${line}`),
    '}',
    step.cleanup?.part === 'rescue'
      ? `# step_${number} is a rescue step: call it by hand after a failure`
      : `step_${number}`,
  ]
}

const renderAbort = (message: string): string => `stop ${quote(message)}`
const orStop = (command: string, message: string): string => `${command} || ${renderAbort(message)}`

function renderOperation(op: Op, step: Step, script: ScriptScope): readonly string[] {
  if ('ask' in op) return [`agree ${quote(escapeForDisplay(op.ask))}`]
  if ('isTimed' in op) return [`sleep ${quote(String(op.withinSeconds))}`]
  if ('await' in op) {
    const questions = op.await.map(check => renderManualCheck(check, askUntilTrue(op), script))
    const conditions = op.anyOne ? [questions.join(' || ')] : questions
    return conditions.map(condition => orStop(condition, `${step.id}: timed out waiting for a condition`))
  }
  // Bash cannot reach the backup store or hold large files in variables, so the operator does such transfers by hand.
  if ('store' in op || 'send' in op || 'relay' in op || 'copy' in op)
    return [`agree ${quote(`By hand, on ${op.on ?? step.host}: ${showOp(op)}.`)}`]
  if ('request' in op) return [`agree ${quote(`By hand: ${showOp(op)}.`)}`]
  const on = quote(op.on ?? step.host)
  if ('write' in op)
    return [
      ...renderRuntimeLookups([op.content], script),
      `input=${renderValueAsBashWord(op.content, script)}`,
      `put ${on} ${quoteForBash(op.write)} ${formatModeForHost(op)} || stop ${quote(`${step.id}: ${escapeToOneLine(op.write)} could not be written`)}`,
    ]
  return [
    ...renderRuntimeLookups(listCommandValues(op.exec), script),
    ...renderCommandAsBashVariables(op.exec, script),
    `on ${on} ${op.timeoutSeconds} ${quoteForBash(op.failsOn ?? '')} || stop ${quote(`${step.id}: a command failed on ${op.on ?? step.host}`)}`,
  ]
}

function renderCommandAsBashVariables(command: Command, script: ScriptScope): readonly string[] {
  const env = Object.entries(command.env ?? {}).map(
    ([name, value]) => `${quote(name)} ${renderValueAsBashWord(value, script)}`,
  )
  return [
    `words=(${command.argv.map(value => renderValueAsBashWord(value, script)).join(' ')})`,
    `vars=(${env.join(' ')})`,
    `input=${command.stdin === undefined ? "''" : renderValueAsBashWord(command.stdin, script)}`,
  ]
}

function renderRuntimeLookups(values: readonly Value[], script: ScriptScope): readonly string[] {
  const lookups = new Map<string, { readonly fact: FactRef; readonly pick: string }>()
  const visit = (value: Value): void => {
    if (typeof value === 'string') return
    if ('fact' in value) lookups.set(script.runtimeValue(value.fact, value.pick), value)
    else if ('join' in value) value.join.forEach(visit)
    else if ('json' in value) visit(value.json)
  }
  values.forEach(visit)
  return [...lookups].flatMap(([name, { fact, pick }]) => {
    const definition = script.facts.get(fact.fact)
    if (definition === undefined) return [renderAbort(`unknown host query ${fact.fact}`)]
    const filter = definition.picks?.[pick] ?? ''
    const emptyIfSays = definition.emptyIfSays === undefined ? '' : ` ${quote(definition.emptyIfSays)}`
    return [
      ...renderCommandAsBashVariables(definition.probe(fact.args), script),
      `late ${name} ${quote(fact.host)} ${quote(`${fact.fact} ${pick}`)} ${definition.secret === true ? 'secret' : 'open'} ${quote(filter)}${emptyIfSays}`,
    ]
  })
}

/** Arguments for the `judge` function of the exported bash script. They control whether and how long it retries a check. */
type Polling = { readonly mode: 'held' | 'needs' | 'until'; readonly seconds: number }

const ASK_ONCE: Polling = { mode: 'held', seconds: 0 }
const ASK_FOR_PRECONDITION: Polling = { mode: 'needs', seconds: 30 }
const askUntilTrue = (wait: Pick<Step, 'withinSeconds'>): Polling => ({
  mode: 'until',
  seconds: wait.withinSeconds,
})

function renderOperatorPrompt(claim: string, host: string, polling: Polling, setup: readonly string[]) {
  const showOutputAndAskIfTrue = `judge ${polling.mode} ${quote(host)} ${polling.seconds} ${quote(claim)}`
  return `{ ${[...setup, showOutputAndAskIfTrue].join('; ')}; }`
}

function renderManualCheck(check: Check, polling: Polling, script: ScriptScope): string {
  const probeCommand = script.facts.get(check.fact)?.probe(check.args)
  if (probeCommand === undefined) return renderAbort(`unknown fact ${check.fact}`)
  const probeSetup = [
    ...renderRuntimeLookups(listCommandValues(probeCommand), script),
    ...renderCommandAsBashVariables(probeCommand, script),
  ]
  return renderOperatorPrompt(showCheck(check), check.host, polling, probeSetup)
}

function renderAskingIfStepApplies(when: NonNullable<Step['given']>, script: ScriptScope): string {
  const { condition, ask: evidence } = when
  const command = script.facts.get(evidence.fact)?.probe(evidence.args)
  const commandToShowOperator = command === undefined ? [] : renderCommandAsBashVariables(command, script)
  return renderOperatorPrompt(condition, evidence.host, ASK_ONCE, commandToShowOperator)
}

const READ_EVIDENCE = `"$(read -r -p 'The evidence and who did it (by), as JSON: ' said </dev/tty; printf %s "$said")"`
const RUN_ID_AND_OPERATOR_OF_MANUAL_RUN = 'by-hand'

function renderValueAsBashWord(value: Value, script: ScriptScope): string {
  if (typeof value === 'string') return quoteForBash(value)
  if ('secret' in value) return `"$${script.secret(value.secret)}"`
  if ('fact' in value) return `"$${script.runtimeValue(value.fact, value.pick)}"`
  if ('file' in value) return `"$${script.file(value.file, value.sha256)}"`
  if ('join' in value) return value.join.map(part => renderValueAsBashWord(part, script)).join('') || "''"
  if ('run' in value) return value.run === 'answer' ? READ_EVIDENCE : RUN_ID_AND_OPERATOR_OF_MANUAL_RUN
  if ('encoded' in value) return `"$(as_${value.as} ${renderValueAsBashWord(value.encoded, script)})"`
  return `"$(json ${renderValueAsBashWord(value.json, script)})"`
}

/** Quotes text for bash. Invisible characters become hex escapes, so that a reader sees what the script really does. */
function quoteForBash(text: string): string {
  if (escapeForDisplay(text) === text) return quote(text)
  const escaped = replaceInvisibleCharsAndCiLogCommands(text.replace(/[\\']/g, '\\$&'), character =>
    [...Buffer.from(character)].map(byte => `\\x${byte.toString(16).padStart(2, '0')}`).join(''),
  )
  return `$'${escaped}'`
}

function collapseNewlines(text: string): string {
  return text.replace(/[\r\n]+/g, ' ')
}
