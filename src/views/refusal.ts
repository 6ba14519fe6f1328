import { computeQuorumMargins } from '../plan/quorum.ts'
import { sanitizeOutput } from './clean.ts'
import { type FindingEntry, listFindings } from './findings.ts'
import type { PlanReport } from './planReport.ts'

export type RefusedPlan = Pick<PlanReport, 'findings'> & Partial<Pick<PlanReport, 'plan' | 'facts'>>

/** Builds the error message and help text for a plan that safety rules have refused. */
export function describeRefusal(report: RefusedPlan): readonly [message: string, help: string] {
  const errors = listFindings({ findings: report.findings }, true).filter(
    ({ severity }) => severity === 'error',
  )
  const codes = [...new Set(errors.map(({ code }) => code))]
  const rules = codes.length === 1 ? 'a safety rule' : `${codes.length} safety rules`
  const lines = [`${rules} refused the plan: ${codes.join(', ')}`]
  for (const { code, message, where, help } of errors) {
    lines.push(sanitizeOutput(`error[${code}] ${message}${where === '' ? '' : ` (${where})`}`))
    if (help !== undefined) lines.push(`  = help: ${sanitizeOutput(help)}`)
  }
  const next = findNextCommand(errors, report)
  const help = `this plan was not run; \`runbook explain ${codes[0]}\` has the details`
  return [lines.join('\n'), next === undefined ? help : `${help}\nnext: ${next}`]
}

/**
 * Returns the command to suggest after a refused plan. Users run it without reading, so we only ever suggest a backup, and never
 * a destructive option such as `--prune`. We suggest nothing while a member is down, as the backup might be refused too.
 */
function findNextCommand(errors: readonly FindingEntry[], { plan, facts }: RefusedPlan): string | undefined {
  if (!plan || !facts) return undefined
  const commands = errors.map(({ help = '' }) => /^run `(runbook backup create [^`]+)`, then/.exec(help)?.[1])
  if (commands.includes(undefined)) return undefined
  const margins = Object.values(computeQuorumMargins(plan.quorums, facts))
  return margins.every(({ up, members }) => up === members) ? commands[0] : undefined
}
