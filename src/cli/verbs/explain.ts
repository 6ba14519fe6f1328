import { join } from 'node:path'
import { products } from '../../catalog/index.ts'
import type { Fact } from '../../plan/fact.ts'
import type { RulePage } from '../../plan/finding.ts'
import type { KindPage } from '../../plan/kind.ts'
import { showCheck, showCommand, showOp } from '../../plan/show.ts'
import type { Step } from '../../plan/step.ts'
import { findClosestMatch } from '../../plan/nearest.ts'
import { loadPlaybook } from '../../playbook/read.ts'
import { pluralize, wrapText, wrapCommand } from '../../views/layout.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import { codePages, factPages, kindPages } from '../explainPages.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { findExamplesFolder } from '../../workflow/terminal/package.ts'
import { surveyOffline } from '../../workflow/reach/survey.ts'

/** Prints the documentation of a finding code, a step kind or a fact. */
export function explain(args: { readonly what: string }, io: Io): number {
  const { columns } = io.outPaint
  const page = codePages.find(candidate => candidate.code === args.what.toUpperCase())
  const kind = kindPages.find(candidate => candidate.kind === args.what)
  const fact = factPages.find(candidate => candidate.name === args.what)
  // A step kind and a fact can have the same name, so print all matches.
  const found = [
    ...(page === undefined ? [] : [renderCodePage(page, columns)]),
    ...(kind === undefined ? [] : [renderStepKindPage(kind, columns)]),
    ...(fact === undefined ? [] : [renderFactPage(fact, columns)]),
  ]
  if (found.length === 0) throw createUnknownTopicError(args.what)
  io.out(found.join('\n'))
  return exits.ok
}

function renderCodePage(page: RulePage, width: number): string {
  const { code, title, severity, why, fix, sources } = page
  return `${code} (${severity}): ${title}\n\n${wrapParagraphs(why, width)}\n\nWhat to do: ${wrapParagraphs(fix, width, 12)}\n\n${renderAcceptHelp(page, width)}\n${renderSources(sources)}`
}

/** Explains whether the finding can be accepted, with a YAML snippet to copy. */
function renderAcceptHelp({ code, severity, acceptable }: RulePage, width: number): string {
  if (severity === 'note') return wrapParagraphs('It is a note: there is nothing to accept.', width)
  if (acceptable !== true) return wrapParagraphs('It cannot be accepted.', width)
  const how = 'If this is intended, accept the finding in the playbook, with your reason:'
  return `${wrapParagraphs(how, width)}\n\naccept:\n  - code: ${code}\n    reason: why it is right here`
}

/** Lists the sources one per line, unwrapped so that URLs stay clickable. */
function renderSources(sources: readonly string[] = []): string {
  return sources.length === 0 ? '' : `\nSources\n${sources.map(source => `  ${source}\n`).join('')}`
}

function renderStepKindPage({ kind, title, when, does, care, sources }: KindPage, width: number): string {
  const page = [`${kind}: ${title}`, `When: ${when}`, does, `Care: ${care}`].map(words =>
    wrapParagraphs(words, width),
  )
  const planned = planExampleSteps().filter(step => step.kind === kind)
  const example = planned.slice(0, 1).map(step => renderExampleStep(step, planned.length, width))
  return `${[...page, ...example].join('\n\n')}\n${renderSources(sources)}`
}

/** Renders an example step with its conditions and commands. */
function renderExampleStep(step: Step, times: number, width: number): string {
  const list = (name: string, lines: readonly string[]): string =>
    lines.length === 0 ? '' : `\n${name}\n${lines.map(line => `  ${line}\n`).join('')}`
  const risks = {
    none: 'interrupts nobody',
    interrupts: 'interrupts those it serves',
    irreversible: 'cannot be taken back',
  }
  return [
    `As planned for playbooks/dtr-ha.yml on bare hosts, ${pluralize(times, 'time')}; this is the first:\n`,
    `${step.id}: ${step.title} (section ${step.section})\n`,
    `Risk: ${risks[step.risk]}. In doubt about how it ended: ${step.inDoubt === 'ask' ? 'a person must look' : 'it is safe to repeat'}.\n`,
    `Takes about ${step.takes.p50Seconds} s, ${step.takes.p90Seconds} s when slow.\n`,
    list('Only where', step.requires.map(showCheck)),
    list(
      'Runs',
      step.run.flatMap(op => wrapCommand(showOp(op), width - 2)),
    ),
    list('Done when', [...step.goal.map(showCheck), `(within ${step.withinSeconds} s)`]),
    list('Undone by', step.undo?.run.flatMap(op => wrapCommand(showOp(op), width - 2)) ?? ['nothing']),
  ]
    .join('')
    .trimEnd()
}

function renderFactPage(fact: Fact, width: number): string {
  return `${fact.name}: a question put to a host${fact.secret ? '; its answer is secret' : ''}\n\n${wrapParagraphs(fact.about, width)}\n\nAsked by\n${renderProbeCommand(fact, width)}`
}

/** Renders the command that gathers a fact, or a placeholder if the command needs arguments. */
function renderProbeCommand(fact: Fact, width: number): string {
  try {
    return wrapCommand(showCommand(fact.probe(undefined)), width - 2)
      .map(line => `  ${line}\n`)
      .join('')
  } catch {
    return '  a command that depends on what is asked for\n'
  }
}

function wrapParagraphs(content: string, width: number, indent = 0): string {
  return content
    .split('\n')
    .flatMap((line, i) => wrapText(' '.repeat(i === 0 ? indent : 0) + line, width))
    .join('\n')
    .trimStart()
}

function planExampleSteps(): readonly Step[] {
  const { topology, digest } = loadPlaybook(join(findExamplesFolder(), 'dtr-ha.yml'))
  return topology === undefined || digest === undefined
    ? []
    : surveyOffline(topology, digest, products).plan.steps
}

function createUnknownTopicError(what: string): Quit {
  const near = findClosestMatch(what, [
    ...kindPages.map(page => page.kind),
    ...factPages.map(fact => fact.name),
    ...codePages.map(page => page.code),
  ])
  return new Quit(
    'usage',
    `nothing is called '${what}'`,
    near === undefined
      ? 'a code like RB0101, a kind of step like dtr.join, or a fact like docker.node'
      : `did you mean '${near}'?`,
  )
}
