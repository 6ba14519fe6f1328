/**
 * Adds risks, such as an unreadable backup store, to the status report.
 * They are kept out of the health assessment, so `runbook repair` neither waits for them to clear nor tries to fix them.
 */
import { formatCommand, insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import { listRisks, means } from '../../findings/finding.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Advice, ReportedFinding, StatusReport } from '../../views/status.ts'
import { listFindingsOfProducts, toReportedFinding } from './machines.ts'
import type { StatusContext } from './observeCluster.ts'

export function withRisks(report: StatusReport, context: StatusContext): StatusReport {
  const { playbook, observation, store } = context
  const findings = [
    ...(playbook.findings ?? []),
    ...observation.findings,
    ...listFindingsOfProducts(context),
    ...(store.risk ? [store.risk] : []),
  ]
  const risks = listRisks(findings).map(({ help, ...risk }) =>
    toReportedFinding({
      ...risk,
      severity: 'error',
      ...(help && { help: insertPlaybookPath(help, playbook.file) }),
    }),
  )
  if (risks.length === 0) return report
  const { verdict, state, causes, advice } = report
  const ofRisks = risks.map(({ code, message }) => ({
    problem: sanitizeOutput(`${message} (${code})`),
    hosts: [],
  }))
  // Add no advice on risks if a fault has no known fix. It would hide the final message that says so.
  const isFaultUnadvised = verdict !== 'ok' && advice.length === 0
  const position = advice.findIndex(one => verdict === 'ok' || shouldFollowEdit(one))
  const hasRefusal = findings.some(({ severity, isRisk }) => severity === 'error' && !isRisk)
  // Do not suggest `runbook apply` while a host is unreachable or needs repair, because the command may be refused.
  const needsRepairFirst = Object.keys(report.unreachable).length > 0 || advice.some(one => one.isRepair)
  const riskAdvice = adviseOnRisks(risks, playbook.file, hasRefusal || needsRepairFirst)
  return {
    ...report,
    verdict: verdict === 'ok' ? 'at risk' : verdict,
    state: state === 'ok' ? 'degraded' : state,
    causes: [...causes, ...ofRisks],
    risks,
    advice: isFaultUnadvised
      ? advice
      : advice.toSpliced(position === -1 ? advice.length : position, 0, riskAdvice),
    next: isFaultUnadvised ? report.next : [...new Set([...report.next, ...riskAdvice.next])],
  }
}

/**
 * True if risks should be fixed before following this advice. A risk blocks `plan` and `apply`, and may spoil the next backup.
 */
function shouldFollowEdit({ next }: Advice): boolean {
  return next.some(command => /^runbook (plan|apply|backup create)\b/.test(command))
}

function adviseOnRisks(risks: readonly ReportedFinding[], file: string, mayApplyFail: boolean): Advice {
  if (!mayApplyFail && risks.every(risk => means(risk, 'endsWithApply')))
    return {
      say: 'apply the playbook, which ends this risk',
      next: [formatCommand({ verb: 'plan', file }), formatCommand({ verb: 'apply', file })],
    }
  const fixes = risks.map(({ code, message, help = message }) => sanitizeOutput(`${code}: ${help}`))
  const subject = risks.length === 1 ? 'this risk' : 'these risks'
  const heading = `end ${subject}, or accept ${risks.length === 1 ? 'it' : 'them'} as \`runbook explain CODE\` shows:`
  return { say: [heading, ...new Set(fixes)].join('\n'), next: [] }
}
