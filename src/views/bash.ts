import { factKey } from '../plan/fact.ts'
import { quote } from '../plan/quote.ts'
import { showCheck, showOp } from '../plan/show.ts'
import type { Check, Command, FactRef, Host, Op, Step, Value } from '../plan/step.ts'
import { replaceInvisible, escapeForDisplay, escapeToOneLine } from '../plan/visible.ts'
import { BASH_HEAD } from './bashHead.ts'
import * as overview from './overview.ts'
import { getManualChecks, type FactDefinitions } from './printableRunbook.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import type { PlanReport } from './text.ts'

/**
 * Exports the plan as an interactive script that needs only bash and ssh. Secrets come from environment variables. The
 * operator confirms each check by eye. The script writes no journal, so `runbook apply` is preferable.
 */
export function renderPlanBash(rawReport: PlanReport, facts: FactDefinitions): string {
  const report = escapeReportForDisplay(rawReport)
  const pending = overview.listPendingSteps(report)
  // Use the unescaped host data, because the script logs in with it.
  const { hosts } = rawReport.plan
  const variables = new ShellVariables(pending, hosts, facts)
  return [
    '#!/usr/bin/env bash',
    `# ${collapseNewlines(report.plan.name)}: plan ${report.digest}`,
    `# ${collapseNewlines(overview.describePlanSource(report))}. Run it in the playbook's folder.`,
    'set -uo pipefail',
    // macOS ships bash 3.2, which lacks associative arrays.
    '[ "${BASH_VERSINFO[0]}" -ge 4 ] || { echo \'this needs bash 4 or later; on a Mac: brew install bash, and run it with that\' >&2; exit 1; }',
    '',
    '# Secrets, by environment variable:',
    ...[...variables.secrets].map(
      ([reference, name]) =>
        `: "\${${name}:?set it to the secret ${escapeToOneLine(reference.replace(/["$`\\}]/g, '')).replaceAll('\\', '')}}"`,
    ),
    '',
    BASH_HEAD,
    '',
    "# host  user@address  port  jump host  how commands become root's",
    ...Object.values(hosts).map(host => renderHostLine(host, variables)),
    ...[...variables.files].map(
      ([file, { name, sha256 }]) => `pinned ${name} ${quoteForBash(file)} ${sha256}`,
    ),
    ...pending.flatMap(step => renderStepFunction(report, step, variables, facts)),
    '',
    "echo 'All steps are done.'",
    '',
  ].join('\n')
}

/** Assigns a shell variable to each secret, each file and each value that is looked up at run time. */
class ShellVariables {
  readonly secrets = new Map<string, string>()
  readonly files = new Map<string, { readonly name: string; readonly sha256: string }>()
  readonly lates = new Map<string, string>()

  constructor(steps: readonly Step[], hosts: { readonly [name: string]: Host }, facts: FactDefinitions) {
    const visit = (value: unknown): void => {
      if (Array.isArray(value)) {
        value.forEach(visit)
        return
      }
      if (typeof value !== 'object' || value === null) return
      const node = value as { readonly [key: string]: unknown }
      if (typeof node['secret'] === 'string') this.secret(node['secret'])
      if (typeof node['file'] === 'string' && typeof node['sha256'] === 'string')
        this.file(node['file'], node['sha256'])
      if (typeof node['fact'] === 'string' && typeof node['host'] === 'string')
        visit(facts.get(node['fact'])?.probe(node['args'] as Check['is'] | undefined))
      Object.values(node).forEach(visit)
    }
    visit(hosts)
    visit(steps)
  }

  secret(reference: string): string {
    const known = this.secrets.get(reference)
    if (known !== undefined) return known
    const wanted = /^env:([A-Za-z_][A-Za-z0-9_]*)$/.exec(reference)?.[1] ?? `SECRET_${this.secrets.size + 1}`
    this.secrets.set(reference, wanted)
    return wanted
  }

  file(file: string, sha256: string): string {
    const name = this.files.get(file)?.name ?? `file_${this.files.size + 1}`
    this.files.set(file, { name, sha256 })
    return name
  }

  late(ref: FactRef, pick: string): string {
    const key = `${factKey(ref)} ${pick}`
    const name = this.lates.get(key) ?? `late_${this.lates.size + 1}`
    this.lates.set(key, name)
    return name
  }
}

function renderHostLine({ name, user, address, port, jump, sudo }: Host, variables: ShellVariables): string {
  const root = sudo === 'no' ? 'no' : sudo === 'nopasswd' ? 'nopasswd' : 'password'
  const password = typeof sudo === 'object' ? ` "$${variables.secret(sudo.secret)}"` : ''
  return `host ${quote(name)} ${quoteForBash(`${user}@${address}`)} ${port} ${quote(jump ?? '')} ${root}${password}`
}

function renderStepFunction(
  report: PlanReport,
  step: Step,
  variables: ShellVariables,
  facts: FactDefinitions,
): readonly string[] {
  const number = overview.getStepNumber(report, step)
  const { goal, requires } = getManualChecks(step)
  return [
    '',
    `# ${number}. ${collapseNewlines(step.title)} (${step.id}, risk: ${step.risk})`,
    `step_${number}() {`,
    ...[
      `title ${quote(`${number}. ${step.title}`)}`,
      ...(step.given === undefined
        ? []
        : [`${renderConditionPrompt(step.given, variables, facts)} || return 0`]),
      ...(goal.length === 0
        ? []
        : [`if ${renderAllChecks(goal, variables, facts, 'held', 0)}; then return 0; fi`]),
      ...requires.map(
        check =>
          `${renderCheckPrompt(check, variables, facts, 'needs', 30)} || stop ${quote(`${step.id} may not begin`)}`,
      ),
      ...(step.risk === 'irreversible' ? [`agree ${quote(`Nothing undoes this: ${step.title}.`)}`] : []),
      ...step.run.flatMap(op => renderOperation(op, step, variables, facts)),
      ...goal.map(
        check =>
          `${renderCheckPrompt(check, variables, facts, 'until', step.withinSeconds)} || stop ${quote(`${step.id} did not reach its goal`)}`,
      ),
    ].map(line => `  ${line}`),
    '}',
    `step_${number}`,
  ]
}

function renderOperation(
  op: Op,
  step: Step,
  variables: ShellVariables,
  facts: FactDefinitions,
): readonly string[] {
  if ('ask' in op) return [`agree ${quote(escapeForDisplay(op.ask))}`]
  if ('await' in op)
    return op.await.map(
      check =>
        `${renderCheckPrompt(check, variables, facts, 'until', op.withinSeconds)} || stop ${quote(`${step.id}: it did not come true in time`)}`,
    )
  // Bash cannot access the backup store or hold large files in variables, so the operator does these by hand.
  if ('store' in op || 'send' in op || 'copy' in op)
    return [`agree ${quote(`By hand, on ${op.on ?? step.host}: ${showOp(op)}.`)}`]
  const on = quote(op.on ?? step.host)
  if ('write' in op)
    return [
      ...renderRuntimeLookups([op.content], variables, facts),
      `input=${renderBashValue(op.content, variables)}`,
      `put ${on} ${quoteForBash(op.write)} ${op.mode} || stop ${quote(`${step.id}: ${escapeToOneLine(op.write)} could not be written`)}`,
    ]
  return [
    ...renderRuntimeLookups(listCommandValues(op.exec), variables, facts),
    ...renderCommandVariables(op.exec, variables),
    `on ${on} ${op.timeoutSeconds} ${quoteForBash(op.failsOn ?? '')} || stop ${quote(`${step.id}: a command failed on ${op.on ?? step.host}`)}`,
  ]
}

/** Sets the variables `words`, `vars` and `input`, which the script's `on` and `judge` functions read. */
function renderCommandVariables(command: Command, variables: ShellVariables): readonly string[] {
  const env = Object.entries(command.env ?? {}).map(
    ([name, value]) => `${quote(name)} ${renderBashValue(value, variables)}`,
  )
  return [
    `words=(${command.argv.map(value => renderBashValue(value, variables)).join(' ')})`,
    `vars=(${env.join(' ')})`,
    `input=${command.stdin === undefined ? "''" : renderBashValue(command.stdin, variables)}`,
  ]
}

/** Renders the commands that look up values known only at run time, such as join tokens. */
function renderRuntimeLookups(
  values: readonly Value[],
  variables: ShellVariables,
  facts: FactDefinitions,
): readonly string[] {
  const found = new Map<string, { readonly fact: FactRef; readonly pick: string }>()
  const visit = (value: Value): void => {
    if (typeof value === 'string') return
    if ('fact' in value) found.set(variables.late(value.fact, value.pick), value)
    else if ('join' in value) value.join.forEach(visit)
    else if ('json' in value) visit(value.json)
  }
  values.forEach(visit)
  return [...found].flatMap(([name, { fact, pick }]) => {
    const definition = facts.get(fact.fact)
    if (definition === undefined) return [`stop ${quote(`no question is called ${fact.fact}`)}`]
    const filter = definition.picks?.[pick] ?? ''
    return [
      ...renderCommandVariables(definition.probe(fact.args), variables),
      `late ${name} ${quote(fact.host)} ${quote(`${fact.fact} ${pick}`)} ${definition.secret === true ? 'secret' : 'open'} ${quote(filter)}`,
    ]
  })
}

function renderCheckPrompt(
  check: Check,
  variables: ShellVariables,
  facts: FactDefinitions,
  mode: string,
  seconds: number,
): string {
  const probe = facts.get(check.fact)?.probe(check.args)
  if (probe === undefined) return `stop ${quote(`no question is called ${check.fact}`)}`
  const assignments = [
    ...renderRuntimeLookups(listCommandValues(probe), variables, facts),
    ...renderCommandVariables(probe, variables),
  ].join('; ')
  return `{ ${assignments}; judge ${mode} ${quote(check.host)} ${seconds} ${quote(showCheck(check))}; }`
}

/** Prints a fact about the host and asks the operator whether the step's condition holds. */
function renderConditionPrompt(
  { ask: { fact, host, args }, condition }: NonNullable<Step['given']>,
  variables: ShellVariables,
  facts: FactDefinitions,
): string {
  const probe = facts.get(fact)?.probe(args)
  const assignments = probe === undefined ? '' : `${renderCommandVariables(probe, variables).join('; ')}; `
  return `{ ${assignments}judge held ${quote(host)} 0 ${quote(condition)}; }`
}

function renderAllChecks(
  checks: readonly Check[],
  variables: ShellVariables,
  facts: FactDefinitions,
  mode: string,
  seconds: number,
): string {
  return checks.map(check => renderCheckPrompt(check, variables, facts, mode, seconds)).join(' && ')
}

function listCommandValues(command: Command): readonly Value[] {
  return [
    ...command.argv,
    ...Object.values(command.env ?? {}),
    ...(command.stdin === undefined ? [] : [command.stdin]),
  ]
}

function renderBashValue(value: Value, variables: ShellVariables): string {
  if (typeof value === 'string') return quoteForBash(value)
  if ('secret' in value) return `"$${variables.secret(value.secret)}"`
  if ('fact' in value) return `"$${variables.late(value.fact, value.pick)}"`
  if ('file' in value) return `"$${variables.file(value.file, value.sha256)}"`
  if ('join' in value) return value.join.map(part => renderBashValue(part, variables)).join('') || "''"
  if ('run' in value) return 'by-hand'
  return `"$(json ${renderBashValue(value.json, variables)})"`
}

/** Quotes text for bash. Invisible characters become hex escapes, so that a reader sees what the script really does. */
function quoteForBash(text: string): string {
  if (escapeForDisplay(text) === text) return quote(text)
  const escaped = replaceInvisible(text.replace(/[\\']/g, '\\$&'), character =>
    [...Buffer.from(character)].map(byte => `\\x${byte.toString(16).padStart(2, '0')}`).join(''),
  )
  return `$'${escaped}'`
}

function collapseNewlines(text: string): string {
  return text.replace(/[\r\n]+/g, ' ')
}
