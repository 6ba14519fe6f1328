import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listRisks } from '../../findings/finding.ts'
import type { StoredFinding } from '../../plan/finding.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { pluralize } from '../../views/layout.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { RunArgs } from './planRequest.ts'
import { tryLoadPlaybookOfRun } from '../runs/outdated.ts'
import type { StartedRun } from '../runs/runFolder.ts'

/**
 * Some commands carry on despite a risky problem instead of refusing to run. Once such a command has succeeded, this function
 * prints the remaining risks and returns the "at risk" exit code. Team mode parses the output lines that begin with `risk`.
 * @param work the name of the completed work, such as 'the restore'
 */
export function reportRisks(code: number, work: string, findings: readonly StoredFinding[], io: Io): number {
  const risks = listRisks(findings)
  if (code !== exits.ok || risks.length === 0) return code
  io.err(
    `AT RISK: ${work} is complete, but ${pluralize(risks.length, 'risk')} ${risks.length === 1 ? 'remains' : 'remain'}\n`,
  )
  for (const { code, message, help } of risks) {
    io.err(`risk[${code}] ${sanitizeOutput(message)}\n`)
    if (help !== undefined) io.err(`  = help: ${sanitizeOutput(help)}\n`)
  }
  return exits.atRisk
}

/**
 * Runs a command, and afterwards prints the risks that its plans have warned about.
 * Prints nothing within `runbook repair`, which reports the risks itself.
 */
export async function reportingRisks<Args extends RunArgs>(
  work: string,
  args: Args,
  io: Io,
  command: (args: Args, io: Io) => Promise<number>,
): Promise<number> {
  let findings: readonly StoredFinding[] = []
  const onPlan = (report: PlanReport): void => {
    findings = [...findings, ...report.findings.map(({ finding }) => finding)]
    args.onPlan?.(report)
  }
  const onRisks = (risks: readonly StoredFinding[]): void => void (findings = [...findings, ...risks])
  const code = await command({ ...args, onPlan, onRisks }, io)
  return args.dryRun || args.nesting?.isStage ? code : reportRisks(code, work, findings, io)
}

/** Prints the risks that remain after an existing run has finished. They come from the run's saved data and its playbook. */
export async function reportRisksOfRun(code: number, work: string, run: StartedRun, io: Io): Promise<number> {
  if (code !== exits.ok) return code
  const playbook = await tryLoadPlaybookOfRun(run, io)
  return reportRisks(code, work, [...(playbook?.findings ?? []), ...(run.origin.risks ?? [])], io)
}
