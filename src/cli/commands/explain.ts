import { join } from 'node:path'
import { exitMeanings, type ExitName, exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findOrUnpackExamplesFolder } from '../../adapters/terminal/package.ts'
import type { RuleDoc } from '../../findings/registry.ts'
import { cacheByText } from '../../plan/cached.ts'
import type { Fact } from '../../plan/fact.ts'
import type { KindDoc } from '../../plan/kind.ts'
import { findClosestMatch } from '../../plan/nearest.ts'
import { rateRisk } from '../../plan/risk.ts'
import { stepDescriber } from '../../procedures/catalog/describeStep.ts'
import { showCheck, showCommand, showOp } from '../../plan/show.ts'
import type { Step } from '../../plan/step.ts'
import { loadPlaybook } from '../../playbook/read.ts'
import { products } from '../../procedures/catalog/products.ts'
import { pluralize, wrapText, wrapCommand } from '../../views/layout.ts'
import { compilePlanOffline } from '../../workflow/observe/observation.ts'
import { listKeyPaths, renderKeyDocs } from './explainKeys.ts'
import { SECRET_TOPICS, SECRETS_PAGE } from './explainSecrets.ts'
import { codeDocs, factDocs, kindDocs } from './explainDocs.ts'
import { describeFinding } from '../../findings/doc.ts'

export function explain(args: { readonly what: string }, io: Io): number {
  const { columns } = io.outStyle
  const codeDoc = codeDocs.find(candidate => candidate.code === args.what.toUpperCase())
  const stepKindDoc = kindDocs.find(candidate => candidate.kind === args.what)
  const factDoc = factDocs.find(candidate => candidate.name === args.what)
  // Print every matching help text, because different kinds of topic can have the same name.
  const renderedPages: string[] = []
  if (codeDoc) renderedPages.push(renderCodeDoc(codeDoc, columns))
  if (stepKindDoc) renderedPages.push(renderStepKindDoc(stepKindDoc, columns))
  if (SECRET_TOPICS.includes(args.what)) renderedPages.push(SECRETS_PAGE)
  if (factDoc) renderedPages.push(renderFactDoc(factDoc, columns))
  renderedPages.push(...renderExitCodes(args.what, columns), ...renderKeyDocs(args.what, columns))
  if (renderedPages.length === 0)
    throw new CommandError('usage', `there is no help page for '${args.what}'`, suggestTopic(args.what))
  io.out(renderedPages.join('\n'))
  return exits.ok
}

function renderExitCodes(topic: string, width: number): readonly string[] {
  const wantsAll = ['exit', 'exit-code', 'exit-codes'].includes(topic)
  const wantedExits = Object.entries(exits).filter(([, code]) => wantsAll || topic === String(code))
  if (wantedExits.length === 0) return []
  const sentences = wantedExits.map(([name, code]) => `exit code ${code}: ${exitMeanings[name as ExitName]}`)
  const lines = sentences.flatMap(sentence => wrapText(sentence, width, '  '))
  return [`${lines.join('\n')}\n`]
}

function renderCodeDoc(doc: RuleDoc, width: number): string {
  const { code, title, severity, fix, sources } = doc
  return `${code} (${severity}): ${title}\n\n${wrapParagraphs(describeFinding(doc), width)}\n\nWhat to do: ${wrapParagraphs(fix, width, 12)}\n\n${renderHowToAcceptFinding(doc, width)}\n${renderList('Sources', sources)}`
}

function renderHowToAcceptFinding(doc: RuleDoc, width: number): string {
  const { code, severity, acceptable, acceptablePer } = doc
  if (severity === 'note' && !acceptable)
    return wrapParagraphs('This finding is only a note, so it needs no `accept` entry.', width)
  if (acceptable !== true) return wrapParagraphs('This finding cannot be waived with `accept`.', width)
  const instruction = 'If this is intended, accept the finding in the playbook, with your reason:'
  const scope = acceptablePer ? `\n    ${acceptablePer}: NAME # or host: NAME; with neither, for all` : ''
  return `${wrapParagraphs(instruction, width)}\n\naccept:\n  - code: ${code}\n    reason: why this is intended${scope}`
}

/** Lists the sources one per line, unwrapped so that URLs stay clickable. */
function renderList(heading: string, lines: readonly string[] = []): string {
  if (lines.length === 0) return ''
  const indented = lines.map(line => `  ${line}\n`)
  return `\n${heading}\n${indented.join('')}`
}

function renderStepKindDoc({ kind, title, when, does, care, sources }: KindDoc, width: number): string {
  const paragraphs = [`${kind}: ${title}`, `When: ${when}`, does, `Care: ${care}`].map(paragraph =>
    wrapParagraphs(paragraph, width),
  )
  const exampleSteps = planExampleSteps('dtr-ha.yml').filter(step => step.kind === kind)
  const example = exampleSteps.slice(0, 1).map(step => renderExampleStep(step, exampleSteps.length, width))
  return `${[...paragraphs, ...example].join('\n\n')}\n${renderList('Sources', sources)}`
}

function renderExampleStep(step: Step, occurrences: number, width: number): string {
  const wrapOps = (ops: Step['run']) => ops.flatMap(op => wrapCommand(showOp(op), width - 2))
  const risks = {
    none: 'no downtime',
    interrupts: 'interrupts its clients',
    irreversible: 'cannot be undone',
  }
  return [
    `Installing playbooks/dtr-ha.yml uses this step ${pluralize(occurrences, 'time')}. The first use:\n`,
    `${step.id}: ${step.title} (section ${step.section})\n`,
    `Risk: ${risks[rateRisk(step, stepDescriber)]}. If its outcome is unknown: ${step.inDoubt === 'ask' ? 'a person must check the host' : 'it is safe to repeat'}.\n`,
    `Takes about ${step.takes.p50Seconds} s, ${step.takes.p90Seconds} s when slow.\n`,
    renderList('Only where', step.requires.map(showCheck)),
    renderList('Runs', wrapOps(step.run)),
    renderList('Done when', [...step.goal.map(showCheck), `(within ${step.withinSeconds} s)`]),
    renderList('Undone by', step.undo === undefined ? ['nothing'] : wrapOps(step.undo.run)),
  ]
    .join('')
    .trimEnd()
}

function renderFactDoc(fact: Fact, width: number): string {
  return `${fact.name}: a question put to a host${fact.secret ? '; its answer is secret' : ''}\n\n${wrapParagraphs(fact.about, width)}\n\nAsked by\n${renderProbeCommand(fact, width)}`
}

function renderProbeCommand(fact: Fact, width: number): string {
  try {
    return wrapCommand(showCommand(fact.probe(undefined)), width - 2)
      .map(line => `  ${line}\n`)
      .join('')
  } catch {
    return '  (the command depends on the arguments of the fact)\n'
  }
}

function wrapParagraphs(content: string, width: number, indent = 0): string {
  return content
    .split('\n')
    .flatMap((line, i) => wrapText(' '.repeat(i === 0 ? indent : 0) + line, width))
    .join('\n')
    .trimStart()
}

const planExampleSteps = cacheByText((file): readonly Step[] => {
  const { topology, digest } = loadPlaybook(join(findOrUnpackExamplesFolder(), file))
  if (topology === undefined || digest === undefined) return []
  return compilePlanOffline(topology, digest, products).plan.steps
})

function suggestTopic(topic: string): string {
  if (/^\d{1,3}$/.test(topic)) return '`runbook explain exit-codes` lists all exit codes'
  const keys = listKeyPaths()
  const longerKeys = keys.filter(key => key.endsWith(`.${topic}`)).slice(0, 8)
  if (longerKeys.length > 0) return `did you mean ${longerKeys.map(key => `'${key}'`).join(' or ')}?`
  const closestMatch = findClosestMatch(topic, [
    ...kindDocs.map(doc => doc.kind),
    ...factDocs.map(fact => fact.name),
    ...codeDocs.map(doc => doc.code),
    ...keys.map(key => key.replace(/^steps\./, '')),
  ])
  return closestMatch === undefined
    ? 'a code like RB0101 or 12, a key like ucp.managers, a kind of step like file or dtr.join, or a fact like docker.node'
    : `did you mean '${closestMatch}'?`
}
