/** `runbook repair` works in stages, such as a recovery or a restore. This file derives them from the diagnosed cluster. */
import { isAutomaticRepair, type Repair } from '../../compile/repair.ts'
import type { HostName } from '../../plan/step.ts'
import type { Advice } from '../../views/status.ts'
import type { ClusterAssessment } from '../status/assess.ts'

export interface Stage extends Pick<Advice, 'say' | 'heading' | 'givesUp'> {
  readonly repair: Repair
}

/** Limit on the number of stages in one repair. The longest known repair has five. */
export const MAX_REPAIR_STAGES = 12

/** Lists the stages that would be accepted now, most urgent first. */
export function listRepairStages(assessment: ClusterAssessment): readonly Stage[] {
  return assessment.advice.flatMap(({ repair, ...advice }) =>
    repair !== undefined && isAutomaticRepair(repair) ? { ...advice, repair } : [],
  )
}

/**
 * Lists the stages to show the user before the repair begins. After the first stage, recovery procedures that declare no host
 * lost are omitted, because they usually have nothing left to do when their turn comes.
 */
export function listForeseenStages(assessment: ClusterAssessment): readonly Stage[] {
  const isCostly = ({ repair, givesUp }: Stage): boolean => repair.verb !== 'recover' || givesUp !== undefined
  return listRepairStages(assessment).filter((stage, i) => i === 0 || isCostly(stage))
}

/** Returns a key made of a repair stage and the cluster's state. If the same key comes up twice, the stage had no effect. */
export function identifyAttempt(
  { repair }: Stage,
  { verdict, health, drift, run }: ClusterAssessment,
): string {
  const states = health.map(product => product.verdict)
  return JSON.stringify([repair, verdict, states, drift.map(({ step }) => step), run?.state])
}

/**
 * Returns the key under which a failed stage is remembered, so that it is not retried.
 * The key of a restore includes the state of the data, so a restore that has brought back some data can be retried.
 */
export function identifyFailedStage({ repair }: Stage, { data }: ClusterAssessment): string {
  return JSON.stringify([repair, repair.verb === 'restore' && data.map(({ state }) => state)])
}

/**
 * True if the cluster needs no more repair. An overdue backup is tolerated, and so are unreachable hosts that were declared lost.
 */
export function isRepaired(assessment: ClusterAssessment, givenUpHosts: readonly HostName[]): boolean {
  const { verdict, unreachable, advice, run: unfinishedRun } = assessment
  if (unfinishedRun || (verdict !== 'ok' && verdict !== 'at risk')) return false
  const silentHosts = Object.keys(unreachable)
  if (silentHosts.length > 0) return silentHosts.every(host => givenUpHosts.includes(host))
  const onlyLacksBackup = advice[0]?.repair?.verb === 'backup create'
  return verdict === 'ok' || onlyLacksBackup
}

/**
 * Returns false if the cluster is unhealthy but no command would help.
 * The caller then waits and checks again, because the members may just be electing a leader or starting their tasks.
 */
export function isSettled(assessment: ClusterAssessment): boolean {
  const { verdict, unreachable, advice, services } = assessment
  if (services.some(({ client }) => client === 'fails')) return listRepairStages(assessment).length > 0
  return verdict === 'ok' || advice.some(({ next }) => next.length > 0) || Object.keys(unreachable).length > 0
}
