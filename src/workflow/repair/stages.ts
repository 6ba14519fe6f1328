/** Turns the advice of `status` into the stages of a repair, and decides which of them is next. */
import { isAutomaticRepair, type Repair } from '../../compile/repair.ts'
import type { HostName } from '../../plan/step.ts'
import type { Advice, StatusReport } from '../../views/status.ts'

export interface Stage extends Pick<Advice, 'say' | 'givesUp'> {
  readonly repair: Repair
}

/** Most stages of one repair. The longest known way back has five. */
export const MAX_REPAIR_STAGES = 12

/** Lists the stages that would be accepted now, most urgent first. */
export function listRepairStages(report: StatusReport): readonly Stage[] {
  const automaticRepairs = report.advice.flatMap(({ repair, ...advice }) =>
    repair !== undefined && isAutomaticRepair(repair) ? { ...advice, repair } : [],
  )
  return automaticRepairs.length > 0 ? automaticRepairs : planToCloseInterruptedApply(report)
}

/** Lists the first stage, and the later ones that cost a host or data. Other recipes mostly have nothing left to do by then. */
export function listForeseenStages(report: StatusReport): readonly Stage[] {
  const isCostly = ({ repair, givesUp }: Stage): boolean => repair.verb !== 'recover' || givesUp !== undefined
  return listRepairStages(report).filter((stage, i) => i === 0 || isCostly(stage))
}

/** Abandons an unfinished `apply`, whose rest may change healthy members. */
function planToCloseInterruptedApply({ run, advice }: StatusReport): readonly Stage[] {
  const resumeApply = findAdviceToResumeApply(advice)
  if (!run || !resumeApply) return []
  const hasNoStepsLeft = run.state === 'finished'
  if (hasNoStepsLeft) return [{ say: `let run ${run.id} release its hosts`, repair: resumeApply }]
  const abandonInsteadOfResume = { ...resumeApply, command: { ...resumeApply.command, verb: 'abandon' } }
  const explanation = `abandon run ${run.id}, an apply. Nothing is undone, and the rest of its changes waits for the next apply`
  return [{ say: explanation, repair: abandonInsteadOfResume }]
}

function findAdviceToResumeApply(mostUrgentFirst: readonly Advice[]) {
  const repair = mostUrgentFirst[0]?.repair
  const concernsUnfinishedRun = repair?.verb === 'windUp'
  if (!concernsUnfinishedRun) return undefined
  const { by: interruptedCommand, command: advisedCommand } = repair
  return interruptedCommand === 'apply' && advisedCommand.verb === 'resume' ? repair : undefined
}

/** Identifies a stage together with the state that called for it. If both come again, the stage has changed nothing. */
export function identifyAttempt({ repair }: Stage, { verdict, health, drift, run }: StatusReport): string {
  const states = health.map(product => product.verdict)
  return JSON.stringify([repair, verdict, states, drift.map(({ step }) => step), run?.state])
}

/** Identifies a stage that has failed. A restore may be tried again once it has brought some data back. */
export function identifyFailedStage({ repair }: Stage, { data }: StatusReport): string {
  return JSON.stringify([repair, repair.verb === 'restore' && data.map(({ state }) => state)])
}

/** True if all is well, apart from a backup that is due and from hosts that were given up. */
export function isRepaired(report: StatusReport, givenUpHosts: readonly HostName[]): boolean {
  const { verdict, unreachable, advice, run: unfinishedRun } = report
  if (unfinishedRun || (verdict !== 'ok' && verdict !== 'at risk')) return false
  const silentHosts = Object.keys(unreachable)
  if (silentHosts.length > 0) return silentHosts.every(host => givenUpHosts.includes(host))
  const onlyLacksBackup = advice[0]?.repair?.verb === 'backup create'
  return verdict === 'ok' || onlyLacksBackup
}

/** False if the cluster is unwell and no command helps, which may pass: members elect a leader, or start their tasks. */
export function isSettled(report: StatusReport): boolean {
  const { verdict, unreachable, next, services } = report
  if (services.some(({ client }) => client === 'fails')) return listRepairStages(report).length > 0
  return verdict === 'ok' || next.length > 0 || Object.keys(unreachable).length > 0
}
