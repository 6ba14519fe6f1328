import type { Notice } from '../adapters/notices/targets.ts'
import { exits } from '../adapters/terminal/exit.ts'
import type { Margin } from '../plan/quorum.ts'
import { readSavedPlan } from '../plan/saved.ts'
import { renderPlanText } from '../views/text.ts'
import { getPlanReport } from '../workflow/plans/planFile.ts'
import { hasOpenQuestion, type ChangeEvent, type ChangeRequest } from './change.ts'
import { nameTarget, type Schedule } from './settings.ts'
import type { ClusterHealth } from './health.ts'
import { escapeToOneLine } from '../plan/visible.ts'

/** Plans in notifications are truncated, because chat services cut off or reject long messages. */
const MAX_PLAN_LINES = 60

export function buildChangeNotice(event: ChangeEvent): Notice {
  const { id: change, request, plan, said: output } = event
  const name = `change ${change} (${nameTarget(request)}, requested by ${request.by})`
  const origin = describeOrigin(request).join('\n')
  const planText = plan === undefined ? '' : renderShortPlan(plan)
  const show = `runbook team show ${change}`
  if (event.kind === 'ended') {
    const { code, isDropped } = event
    const [kind, ending] = describeChangeEnding(code, isDropped, output)
    const body = joinParagraphs(output, origin, planText, show)
    return { id: `${change} ended`, event: kind, subject: `${name} ${ending}`, change, code, body }
  }
  const { digest, voided } = event
  const commands = `${show}\nrunbook team approve ${change} --digest ${digest.slice(0, 12)}`
  const reason =
    voided.length === 0
      ? ''
      : `The hosts or the playbook have changed, so there is a new plan. The approvals of ${voided.join(', ')} no longer count.`
  return {
    id: `${change} plan ${event.round}`,
    event: voided.length === 0 ? 'waits' : 'void',
    subject: `${name} ${voided.length === 0 ? 'is waiting for approval' : 'needs new approvals'}`,
    body: joinParagraphs(reason, output, origin, planText, commands),
    change,
  }
}

function describeChangeEnding(
  code: number,
  isDropped: boolean,
  said: string,
): readonly [Notice['event'], string] {
  if (code === exits.ok) return ['done', 'is applied']
  if (hasOpenQuestion({ code, said })) return ['waits', 'is waiting for an answer']
  return isDropped ? ['dropped', 'ended without being applied'] : ['failed', `failed with exit code ${code}`]
}

export function buildScheduleNotice(
  id: string,
  schedule: Schedule,
  { code, wrong: problems, said: output, health }: ScheduleResult,
): Notice {
  const { name, does: task } = schedule
  const status =
    problems.length === 0 ? 'all is well again' : (health?.headline ?? `${problems.length} to investigate`)
  const list = problems.filter(problem => problem !== health?.headline).map(problem => `- ${problem}`)
  // Prefer the text of `runbook status`. The output of `runbook plan` does not mention an outage, and would give wrong advice.
  const body = joinParagraphs(list.join('\n'), health?.text ?? output)
  return {
    id,
    event: 'schedule',
    subject: `${name} (${task} of ${nameTarget(schedule)}): ${status}`,
    body,
    schedule: name,
    code,
  }
}

export function renderShortPlan(planJson: string): string {
  const planText = renderPlanText(getPlanReport(readSavedPlan(planJson)))
  const lines = planText.trimEnd().split('\n')
  const omittedLines = lines.splice(MAX_PLAN_LINES)
  if (omittedLines.length > 0) lines.push(`... and ${omittedLines.length} more lines`)
  return lines.join('\n')
}

function joinParagraphs(...paragraphs: readonly string[]): string {
  return paragraphs
    .map(paragraph => paragraph.trimEnd())
    .filter(paragraph => paragraph !== '')
    .join('\n\n')
}

export interface ScheduleResult {
  readonly code: number
  /** Problems that the scheduled task found. The team is notified when this list changes between runs. */
  readonly wrong: readonly string[]
  readonly said: string
  /**
   * The result of `runbook status`. A scheduled check for drift from the playbook includes it only if the cluster is unhealthy.
   */
  readonly health?: ClusterHealth
  /** The cluster's state, as found by a scheduled comparison of the hosts with the playbook. Absent if `runbook plan` failed. */
  readonly cluster?: {
    readonly name: string
    readonly groups: { readonly [name: string]: Margin }
    /** The plan as text. Absent if `runbook plan` succeeded and found nothing to change. */
    readonly plan?: string
  }
}

/** Formats the Git commit of a change request and the reason that the requester gave, one per line. */
export function describeOrigin({
  commit,
  reason,
}: Pick<ChangeRequest, 'commit' | 'reason'>): readonly string[] {
  return [
    ...(commit === undefined ? [] : [`commit ${escapeToOneLine(commit.slice(0, 12))}`]),
    ...(reason === undefined ? [] : [`reason: ${escapeToOneLine(reason)}`]),
  ]
}
