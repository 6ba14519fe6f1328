import { listDataOfNewestBackup } from '../../diagnosis/backupFreshness.ts'
import type { RunEvidence } from '../../diagnosis/run.ts'
import { judgeDataItem, judgeEndpoint, reachVerdict } from '../../diagnosis/verdict.ts'
import { listDataItems, listEndpoints } from '../../procedures/catalog/endpoints.ts'
import { getMachineState, type MachineReport, type StatusReport } from '../../views/status.ts'
import { type AdviceContext, adviseOnCluster } from './advice.ts'
import type { StatusContext } from './observeCluster.ts'
import { describeMachines, toReportedFinding } from './machines.ts'
import { readRunState } from './unfinishedRun.ts'
import { isRegistryYetToBeInstalled } from '../../diagnosis/registry.ts'

/** The judgment of one observation. `status` reports it, and `repair` takes its stages from it. */
export type ClusterAssessment = MachineReport &
  Pick<StatusReport, 'verdict' | 'services' | 'data' | 'advice' | 'run' | 'recipes' | 'refusals'>

export interface AssessOptions {
  /** The run that asks. It is about to release its hosts, so its locks are no obstacle. */
  readonly ownRun?: string
}

/** Judges whether clients are served and their data is there, and chooses the ways back. */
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
  const isHealthy = isServed && machineState === 'ok'
  // Members that have all lost their disks are still listed in their storage.
  const isNothingInstalled =
    machineState === 'absent' && isRegistryYetToBeInstalled(diagnosis.groups.registry)
  const adviceContext = { ...context, isServed, isHealthy, isNothingInstalled }
  const runOrClusterAdvice = await adviseOnRunOrCluster(adviceContext, machines, options)
  const isWell = machineState === 'ok' && runOrClusterAdvice.run?.interrupted !== true
  const hostsState = diagnosis.areAllSilent ? 'silent' : isWell ? 'well' : 'unwell'
  const verdict = reachVerdict(services, data, hostsState, context.unchecked.length > 0)
  return { ...machines, ...runOrClusterAdvice, verdict, services, data }
}

/** Advises on the run that holds the hosts, or else on the cluster. While a run holds them, no other change is accepted. */
async function adviseOnRunOrCluster(
  context: AdviceContext,
  machines: MachineReport,
  { ownRun }: AssessOptions,
): Promise<Pick<StatusReport, 'advice' | 'run' | 'recipes' | 'refusals'>> {
  const errors = machines.findings.filter(({ severity }) => severity === 'error')
  const isRecoveryDue = async ({ isDispensable }: RunEvidence): Promise<boolean> => {
    const isDown = listEndpoints(context.playbook.topology).some(
      endpoint => judgeEndpoint(endpoint, context.facts).refused,
    )
    if (isDispensable && isDown) return (await adviseOnCluster(context, errors)).repairs.length > 0
    if (getMachineState(machines) !== 'lost') return false
    return (await adviseOnCluster(context, errors)).repairs.some(({ verb }) => verb === 'recover')
  }
  const adviseWithoutRun = async () => (await adviseOnCluster(context, errors)).advice
  const runContext = { ...context, ...context.connection, isRecoveryDue, adviseWithoutRun }
  const run = await readRunState(runContext, context.io)
  if (run && run.report.id !== ownRun) return { run: run.report, advice: run.advice }
  const { advice, recipes, refusals } = await adviseOnCluster(context, errors)
  const furtherRefusals = refusals.filter(({ code }) => !errors.some(error => error.code === code))
  return {
    advice,
    ...(recipes.length > 0 && { recipes }),
    ...(furtherRefusals.length > 0 && { refusals: furtherRefusals.map(toReportedFinding) }),
  }
}
