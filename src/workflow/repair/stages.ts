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
 * Lists the stages to show the user before the repair begins.
 * Later recovery procedures usually turn out to be unnecessary, so they are listed only if they declare a host lost.
 */
export function listForeseenStages(assessment: ClusterAssessment): readonly Stage[] {
  const isCostly = ({ repair, givesUp }: Stage): boolean => repair.verb !== 'recover' || givesUp !== undefined
  return listRepairStages(assessment).filter((stage, i) => i === 0 || isCostly(stage))
}

/** Returns a key for detecting loops. It repeats if the same repair stage comes up while the cluster's state is unchanged. */
export function identifyAttempt(
  { repair }: Stage,
  { verdict, health, drift, run }: ClusterAssessment,
): string {
  const states = health.map(product => product.verdict)
  return JSON.stringify([repair, verdict, states, drift.map(({ step }) => step), run?.state])
}

/**
 * Returns the key under which a failed stage is remembered, so that it is not retried.
 * A restore gets a new key whenever it has brought back some data, which allows a retry.
 */
export function identifyFailedStage({ repair }: Stage, { data }: ClusterAssessment): string {
  return JSON.stringify([repair, repair.verb === 'restore' && data.map(({ state }) => state)])
}

/** True if the cluster needs no more repair. An overdue backup does not count, nor does a host that was declared lost. */
export function isRepaired(assessment: ClusterAssessment, givenUpHosts: readonly HostName[]): boolean {
  const { verdict, unreachable, advice, run: unfinishedRun } = assessment
  if (unfinishedRun || (verdict !== 'ok' && verdict !== 'at risk')) return false
  const silentHosts = Object.keys(unreachable)
  if (silentHosts.length > 0) return silentHosts.every(host => givenUpHosts.includes(host))
  const onlyLacksBackup = advice[0]?.repair?.verb === 'backup create'
  return verdict === 'ok' || onlyLacksBackup
}

/**
 * False if it is worth waiting for the cluster to heal by itself, for example while it elects a leader or starts tasks.
 * We assume so when the cluster is unhealthy and no command would help.
 */
export function isSettled(assessment: ClusterAssessment): boolean {
  const { verdict, unreachable, advice, services } = assessment
  if (services.some(({ client }) => client === 'fails')) return listRepairStages(assessment).length > 0
  return verdict === 'ok' || advice.some(({ next }) => next.length > 0) || Object.keys(unreachable).length > 0
}
