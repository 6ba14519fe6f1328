import { listDataOfNewestBackup } from '../../diagnosis/backupFreshness.ts'
import { judgeDataItem, judgeEndpoint, reachVerdict } from '../../diagnosis/verdict.ts'
import { listDataItems, listEndpoints } from '../../procedures/catalog/endpoints.ts'
import { getMachineState, type MachineReport, type StatusReport } from '../../views/status.ts'
import { type AdviceContext, adviseOnCluster, type ClusterAdvice } from './advice.ts'
import type { StatusContext } from './observeCluster.ts'
import { describeMachines, toReportedFinding } from './machines.ts'
import { readRunState } from './unfinishedRun.ts'
import { isRegistryYetToBeInstalled } from '../../diagnosis/registry.ts'

/**
 * The cluster's health and the advice for it. `runbook status` prints this, and `runbook repair` chooses its next action from it.
 */
export type ClusterAssessment = MachineReport &
  Pick<StatusReport, 'verdict' | 'services' | 'data' | 'advice' | 'run' | 'recipes' | 'refusals'>

export interface AssessOptions {
  /** The id of the calling run. It is about to unlock its hosts, so its locks are ignored. */
  readonly ownRun?: string
  /**
   * True if `runbook repair` has just ended an interrupted run.
   * That run may have left a healthy member out of service, for example drained from a load balancer.
   */
  readonly mayHaveLeftovers?: boolean
}

/** Judges whether clients are served and their data is intact, and chooses the advice. */
export async function assessCluster(
  context: StatusContext,
  options: AssessOptions,
): Promise<ClusterAssessment> {
  const {
    playbook: { topology },
    facts,
    diagnosis,
  } = context
  const machines = describeMachines(context)
  const machineState = getMachineState(machines)
  const services = listEndpoints(topology).map(endpoint =>
    judgeEndpoint(endpoint, facts, diagnosis.endingCertificates),
  )
  const backedUpNames = listDataOfNewestBackup(topology, facts)
  const losses = context.losses.map(loss => loss.data)
  const data = listDataItems(topology).map(dataItem => {
    const isMissingFromBackup = dataItem.isDataPart && backedUpNames?.includes(dataItem.name) === false
    return judgeDataItem(isMissingFromBackup ? { ...dataItem, inBackup: 'no' } : dataItem, facts, losses)
  })
  const isServed = reachVerdict(services, data, 'well') === 'ok'
  // Ignore the backup's row here, because an overdue backup does not make the cluster members unhealthy.
  const ofMembers = { ...machines, rows: machines.rows.filter(({ item }) => item !== 'backup') }
  const isHealthy = isServed && getMachineState(ofMembers) === 'ok'
  // Distinguish a new registry from one whose hosts were all wiped.
  // The wiped registry has left marker files in its shared storage.
  const isNothingInstalled =
    machineState === 'absent' && isRegistryYetToBeInstalled(diagnosis.groups.registry)
  const adviceContext = { ...context, isServed, isHealthy, isNothingInstalled, ...options }
  const runOrClusterAdvice = await adviseOnRunOrCluster(adviceContext, machines, options)
  const isWell = machineState === 'ok' && runOrClusterAdvice.run?.interrupted !== true
  const hostsState = diagnosis.areAllSilent ? 'silent' : isWell ? 'well' : 'unwell'
  const verdict = reachVerdict(services, data, hostsState, context.unchecked.length > 0)
  return { ...machines, ...runOrClusterAdvice, verdict, services, data }
}

/**
 * If a run has locked the hosts, returns advice on that run, since no other change is possible until it ends.
 * Otherwise returns advice on the cluster.
 */
async function adviseOnRunOrCluster(
  context: AdviceContext,
  machines: MachineReport,
  { ownRun }: AssessOptions,
): Promise<Pick<StatusReport, 'advice' | 'run' | 'recipes' | 'refusals'>> {
  const errors = machines.findings.filter(({ severity }) => severity === 'error')
  let adviceOnCluster: Promise<ClusterAdvice> | undefined
  const adviseOnce = () => (adviceOnCluster ??= adviseOnCluster(context, errors))
  const adviseWithoutRun = async () => (await adviseOnce()).advice
  const isLost = getMachineState(machines) === 'lost'
  const run = await readRunState({ ...context, ...context.connection, isLost, adviseWithoutRun }, context.io)
  if (run && run.report.id !== ownRun) return { run: run.report, advice: run.advice }
  const { advice, recipes, refusals } = await adviseOnce()
  const furtherRefusals = refusals.filter(({ code }) => !errors.some(error => error.code === code))
  return {
    advice,
    ...(recipes.length > 0 && { recipes }),
    ...(furtherRefusals.length > 0 && { refusals: furtherRefusals.map(toReportedFinding) }),
  }
}
