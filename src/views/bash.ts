import { factKey } from '../plan/fact.ts'
import { quote } from '../plan/quote.ts'
import { showCheck, showOp } from '../plan/show.ts'
import type { Check, Command, FactRef, Host, Op, Step, Value } from '../plan/step.ts'
import { replaceUnseen, visible, visibleLine } from '../plan/visible.ts'
import { BASH_HEAD } from './bashHead.ts'
import * as overview from './overview.ts'
import { judgedByHand, type Questions } from './paper.ts'
import { seenReport } from './seen.ts'
import type { PlanReport } from './text.ts'

/**
 * Exports the plan as an interactive script that needs only bash and ssh. Secrets come from environment variables. The
 * operator confirms each check by eye. The script writes no journal, so `runbook apply` is preferable.
 */
export function planBash(rawReport: PlanReport, facts: Questions): string {
  const report = seenReport(rawReport)
  const pending = overview.movingSteps(report)
  // Use the unescaped host data, because the script logs in with it.
  const { hosts } = rawReport.plan
  const variables = new Names(pending, hosts, facts)
  return [
    '#!/usr/bin/env bash',
    `# ${oneLine(report.plan.name)}: plan ${report.digest}`,
    `# ${oneLine(overview.levelWords(report))}. Run it in the playbook's folder.`,
    'set -uo pipefail',
    // macOS ships bash 3.2, which lacks associative arrays.
    '[ "${BASH_VERSINFO[0]}" -ge 4 ] || { echo \'this needs bash 4 or later; on a Mac: brew install bash, and run it with that\' >&2; exit 1; }',
    '',
    '# Secrets, by environment variable:',
    ...[...variables.secrets].map(
      ([reference, name]) =>
        `: "\${${name}:?set it to the secret ${visibleLine(reference.replace(/["$`\\}]/g, '')).replaceAll('\\', '')}}"`,
    ),
    '',
    BASH_HEAD,
    '',
    "# host  user@address  port  jump host  how commands become root's",
    ...Object.values(hosts).map(host => hostLine(host, variables)),
    ...[...variables.files].map(([file, { name, sha256 }]) => `pinned ${name} ${exact(file)} ${sha256}`),
    ...pending.flatMap(step => stepLines(report, step, variables, facts)),
    '',
    "echo 'All steps are done.'",
    '',
  ].join('\n')
}

/** Assigns a shell variable to each secret, each file and each value that is looked up at run time. */
class Names {
  readonly secrets = new Map<string, string>()
  readonly files = new Map<string, { readonly name: string; readonly sha256: string }>()
  readonly lates = new Map<string, string>()

  constructor(steps: readonly Step[], hosts: { readonly [name: string]: Host }, facts: Questions) {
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

function hostLine({ name, user, address, port, jump, sudo }: Host, variables: Names): string {
  const root = sudo === 'no' ? 'no' : sudo === 'nopasswd' ? 'nopasswd' : 'password'
  const password = typeof sudo === 'object' ? ` "$${variables.secret(sudo.secret)}"` : ''
  return `host ${quote(name)} ${exact(`${user}@${address}`)} ${port} ${quote(jump ?? '')} ${root}${password}`
}

function stepLines(report: PlanReport, step: Step, variables: Names, facts: Questions): readonly string[] {
  const number = overview.numberOf(report, step)
  const { goal, requires } = judgedByHand(step)
  return [
    '',
    `# ${number}. ${oneLine(step.title)} (${step.id}, risk: ${step.risk})`,
    `step_${number}() {`,
    ...[
      `title ${quote(`${number}. ${step.title}`)}`,
      ...(step.given === undefined ? [] : [`${givenLine(step.given, variables, facts)} || return 0`]),
      ...(goal.length === 0 ? [] : [`if ${and(goal, variables, facts, 'held', 0)}; then return 0; fi`]),
      ...requires.map(
        check => `${ask(check, variables, facts, 'needs', 30)} || stop ${quote(`${step.id} may not begin`)}`,
      ),
      ...(step.risk === 'irreversible' ? [`agree ${quote(`Nothing undoes this: ${step.title}.`)}`] : []),
      ...step.run.flatMap(op => opLines(op, step, variables, facts)),
      ...goal.map(
        check =>
          `${ask(check, variables, facts, 'until', step.withinSeconds)} || stop ${quote(`${step.id} did not reach its goal`)}`,
      ),
    ].map(line => `  ${line}`),
    '}',
    `step_${number}`,
  ]
}

function opLines(op: Op, step: Step, variables: Names, facts: Questions): readonly string[] {
  if ('ask' in op) return [`agree ${quote(visible(op.ask))}`]
  if ('await' in op)
    return op.await.map(
      check =>
        `${ask(check, variables, facts, 'until', op.withinSeconds)} || stop ${quote(`${step.id}: it did not come true in time`)}`,
    )
  // Bash cannot access the backup store or hold large files in variables, so the operator does these by hand.
  if ('store' in op || 'send' in op || 'copy' in op)
    return [`agree ${quote(`By hand, on ${op.on ?? step.host}: ${showOp(op)}.`)}`]
  const on = quote(op.on ?? step.host)
  if ('write' in op)
    return [
      ...lateLines([op.content], variables, facts),
      `input=${word(op.content, variables)}`,
      `put ${on} ${exact(op.write)} ${op.mode} || stop ${quote(`${step.id}: ${visibleLine(op.write)} could not be written`)}`,
    ]
  return [
    ...lateLines(parts(op.exec), variables, facts),
    ...callLines(op.exec, variables),
    `on ${on} ${op.timeoutSeconds} ${exact(op.failsOn ?? '')} || stop ${quote(`${step.id}: a command failed on ${op.on ?? step.host}`)}`,
  ]
}

/** Sets the variables `words`, `vars` and `input`, which the script's `on` and `judge` functions read. */
function callLines(command: Command, variables: Names): readonly string[] {
  const env = Object.entries(command.env ?? {}).map(
    ([name, value]) => `${quote(name)} ${word(value, variables)}`,
  )
  return [
    `words=(${command.argv.map(value => word(value, variables)).join(' ')})`,
    `vars=(${env.join(' ')})`,
    `input=${command.stdin === undefined ? "''" : word(command.stdin, variables)}`,
  ]
}

/** Renders the commands that look up values known only at run time, such as join tokens. */
function lateLines(values: readonly Value[], variables: Names, facts: Questions): readonly string[] {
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
      ...callLines(definition.probe(fact.args), variables),
      `late ${name} ${quote(fact.host)} ${quote(`${fact.fact} ${pick}`)} ${definition.secret === true ? 'secret' : 'open'} ${quote(filter)}`,
    ]
  })
}

function ask(check: Check, variables: Names, facts: Questions, mode: string, seconds: number): string {
  const probe = facts.get(check.fact)?.probe(check.args)
  if (probe === undefined) return `stop ${quote(`no question is called ${check.fact}`)}`
  const assignments = [...lateLines(parts(probe), variables, facts), ...callLines(probe, variables)].join(
    '; ',
  )
  return `{ ${assignments}; judge ${mode} ${quote(check.host)} ${seconds} ${quote(showCheck(check))}; }`
}

/** Prints a fact about the host and asks the operator whether the step's condition holds. */
function givenLine(
  { ask: { fact, host, args }, condition }: NonNullable<Step['given']>,
  variables: Names,
  facts: Questions,
): string {
  const probe = facts.get(fact)?.probe(args)
  const assignments = probe === undefined ? '' : `${callLines(probe, variables).join('; ')}; `
  return `{ ${assignments}judge held ${quote(host)} 0 ${quote(condition)}; }`
}

function and(
  checks: readonly Check[],
  variables: Names,
  facts: Questions,
  mode: string,
  seconds: number,
): string {
  return checks.map(check => ask(check, variables, facts, mode, seconds)).join(' && ')
}

function parts(command: Command): readonly Value[] {
  return [
    ...command.argv,
    ...Object.values(command.env ?? {}),
    ...(command.stdin === undefined ? [] : [command.stdin]),
  ]
}

function word(value: Value, variables: Names): string {
  if (typeof value === 'string') return exact(value)
  if ('secret' in value) return `"$${variables.secret(value.secret)}"`
  if ('fact' in value) return `"$${variables.late(value.fact, value.pick)}"`
  if ('file' in value) return `"$${variables.file(value.file, value.sha256)}"`
  if ('join' in value) return value.join.map(part => word(part, variables)).join('') || "''"
  if ('run' in value) return 'by-hand'
  return `"$(json ${word(value.json, variables)})"`
}

/** Quotes text for bash. Invisible characters become hex escapes, so that a reader sees what the script really does. */
function exact(text: string): string {
  if (visible(text) === text) return quote(text)
  const escaped = replaceUnseen(text.replace(/[\\']/g, '\\$&'), character =>
    [...Buffer.from(character)].map(byte => `\\x${byte.toString(16).padStart(2, '0')}`).join(''),
  )
  return `$'${escaped}'`
}

function oneLine(text: string): string {
  return text.replace(/[\r\n]+/g, ' ')
}
