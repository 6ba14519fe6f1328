import { type Fact, isFact } from '../plan/fact.ts'
import { estimateStepDuration } from '../plan/pace.ts'
import { showCheck, showCommand, showCommandToType, showOp } from '../plan/show.ts'
import { cannotBeUndone } from '../plan/reversible.ts'
import { rateRisk } from '../plan/risk.ts'
import type { Check, Step, Value } from '../plan/step.ts'
import * as overview from './overview.ts'
import { summarizeChanges } from './impact.ts'
import { formatApproxDuration, pluralize } from './layout.ts'
import { chooseFence, escapeMarkdown, renderInlineCode } from './markdownText.ts'
import { renderMarkdownTable } from './markup.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import type { PlanReport } from './planReport.ts'
import { withSequentialNumbers } from './outline.ts'
import { getStepNumber } from './stepLookup.ts'

/** Definitions of the host queries, by name. Each provides the command with which an operator checks a step by hand. */
export type FactDefinitions = ReadonlyMap<
  string,
  Pick<Fact, 'probe' | 'about' | 'secret' | 'picks' | 'emptyIfSays'>
>

/** Renders the plan as a Markdown checklist for manual execution, with preconditions, commands and checks per step. */
export function renderPrintableRunbook(rawReport: PlanReport, facts: FactDefinitions): string {
  const report = withSequentialNumbers(escapeReportForDisplay(rawReport))
  const pending = overview.listPendingSteps(report)
  const summary = summarizeChanges(report)
  const hosts = Object.values(report.plan.hosts)
  return [
    `# ${escapeMarkdown(report.plan.name)}: printable runbook`,
    ...(summary === '' ? [] : [`**${escapeMarkdown(summary)}**`]),
    '',
    `Plan \`${report.digest}\`. ${escapeMarkdown(overview.describePlanSource(report))}. ${pluralize(pending.length, 'step')}.`,
    '',
    'Do the steps in this order, one at a time. Skip a step whose "Done when" checks already pass. Stop if a check fails.',
    'Replace `secret://…` by that secret, and `fact://…` by the output of the named query on that host.',
    'On each host where you are root, first type `mkdir -p -m 700 /var/lib/runbook`: steps keep their records there.',
    '',
    '## Hosts',
    '',
    ...renderMarkdownTable(
      ['host', 'address', 'user', 'roles'],
      hosts.map(({ name, address, port, user, roles }) =>
        [name, port === 22 ? address : `${address}:${port}`, user, roles.join(', ')].map(escapeMarkdown),
      ),
    ),
    ...pending.flatMap(step => renderManualStep(report, step, facts)),
    '',
  ].join('\n')
}

/** Returns the checks that an operator can run by hand before and after a step. runbook's internal checks are left out. */
export function getManualChecks({ goal, requires }: Step): Pick<Step, 'goal' | 'requires'> {
  const isKnown = ({ fact }: Check): boolean => !isFact(fact, 'step.decided')
  return { goal: goal.every(isKnown) ? goal : [], requires: requires.filter(isKnown) }
}

function renderManualStep(report: PlanReport, step: Step, facts: FactDefinitions): readonly string[] {
  const needed = overview.describeRunCondition(report, step).replace(/^(only|pending|rescue:) /, '')
  const { goal, requires } = getManualChecks(step)
  return [
    '',
    `## ${getStepNumber(report, step.id)}. ${escapeMarkdown(step.title)}`,
    '',
    `On **${escapeMarkdown(step.host)}**, ${formatApproxDuration(estimateStepDuration(step, report.paces).p50Seconds)}, risk: ${rateRisk(step, report.describer)}${cannotBeUndone(step) || (step.risk !== 'none' && step.undo === undefined) ? ', cannot be undone' : ''}. ${renderInlineCode(step.id)}`,
    ...(step.needs.length === 0
      ? []
      : [`After ${overview.formatStepDependencies(report, step, '`', escapeMarkdown)}.`]),
    ...(needed === ''
      ? []
      : [
          `Needed ${escapeMarkdown(needed)}${goal.length === 0 ? '' : ': run its "Done when" checks first'}.`,
        ]),
    ...renderChecklist('Begin only when', requires, facts),
    ...(step.run.length === 0 ? [] : ['', 'Type:', '']),
    ...step.run.flatMap(op => {
      const on = 'await' in op || 'ask' in op ? step.host : (op.on ?? step.host)
      const shown = 'exec' in op ? showCommandToType(op.exec) : showOp(op)
      const instruction = 'write' in op ? `${shown}, content:\n${formatFileContent(op.content)}` : shown
      return [`- [ ] on ${escapeMarkdown(on)}`, '', ...renderIndentedCode(instruction), '']
    }),
    ...renderChecklist('Done when', goal, facts),
  ]
}

function formatFileContent(value: Value): string {
  return showCommand({ argv: [], stdin: value }).replace(/^ ?<<< /, '')
}

function renderChecklist(title: string, items: readonly Check[], facts: FactDefinitions): readonly string[] {
  if (items.length === 0) return []
  return [
    '',
    `${title}:`,
    '',
    ...items.flatMap(check => {
      const probe = facts.get(check.fact)?.probe(check.args)
      const command = probe === undefined ? `(unknown host query ${check.fact})` : showCommand(probe)
      return [
        `- [ ] ${renderInlineCode(showCheck(check))}; check on ${escapeMarkdown(check.host)} with:`,
        '',
        ...renderIndentedCode(command),
        '',
      ]
    }),
  ]
}

function renderIndentedCode(body: string): readonly string[] {
  const ticks = chooseFence(body)
  return [`${ticks}sh`, ...body.split('\n'), ticks].map(line => `  ${line}`)
}
