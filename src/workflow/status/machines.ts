import { insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import type { ProductHealth, StatusRow } from '../../compile/product.ts'
import type { Finding } from '../../findings/finding.ts'
import { computeQuorumMargins } from '../../plan/quorum.ts'
import { listWantedProducts } from '../../procedures/catalog/products.ts'
import { SAMPLE_ITEM } from '../../products/inventory/status.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { degradeStatusRowIfExpiringSoon } from '../../views/expiry.ts'
import type { MachineReport, ReportedFinding } from '../../views/status.ts'
import { withLossFindingsFirst } from '../observe/restorable.ts'
import type { DataLossReport } from '../observe/observation.ts'
import type { StatusContext } from './observeCluster.ts'
import { reportSupportDates } from './support.ts'
import { describeLowDisk } from './runningOut.ts'
import { listStatusRows } from '../../procedures/catalog/status.ts'
import { listProductHealth } from '../../procedures/status/health.ts'

export function toReportedFinding({ code, severity, message, help, host }: Finding): ReportedFinding {
  return { code, severity, message, ...(help !== undefined && { help }), ...(host !== undefined && { host }) }
}

/**
 * Maps a playbook key to the row of `runbook status` that checks it. Lists the keys whose applied value the hosts do not store.
 */
const ROW_OF_KEY: { readonly [key: string]: string } = {
  storage: 'storage',
  'ucp.sans': 'UCP certificate',
  'ucp.license': 'UCP licence',
}

/** Reports the state of Docker, UCP, DTR and the other components on each host, as shown by `runbook status --verbose`. */
export function describeMachines(context: StatusContext): MachineReport {
  const { playbook, observation, facts, unreachable } = context
  const { topology, file } = playbook
  const nowMs = context.connection.runtime.clock.now()
  const { groups } = context.diagnosis
  const health = listProductHealth(topology, facts, groups)
  const support = reportSupportDates(topology, health, nowMs)
  // A host is not unhealthy just because a playbook edit has not been applied yet.
  // So show the status rows of the edited keys as ok, and turn errors about the edit into warnings.
  const unmetKeys = playbook.baseline?.unavoidableEditKeys ?? []
  const report: MachineReport = {
    name: topology.name,
    at: new Date(nowMs).toISOString(),
    health,
    rows: [
      ...listStatusRows(topology, facts, groups)
        .map(row =>
          unmetKeys.some(key => row.item === ROW_OF_KEY[key]) ? { ...row, state: 'ok' as const } : row,
        )
        .map(row => degradeStatusRowIfExpiringSoon(row, nowMs)),
      ...describeFormerMachines(context).map(({ host, text }): StatusRow => ({
        item: 'machine',
        host,
        state: 'degraded',
        detail: text,
      })),
      ...(context.diagnosis.lowDisks ?? []).map((disk): StatusRow => ({
        item: 'disk',
        ...(disk.host && { host: disk.host }),
        state: 'degraded',
        detail: describeLowDisk(disk),
      })),
      ...support.rows,
    ],
    quorums: computeQuorumMargins(observation.plan.quorums, facts),
    drift: context.drift,
    findings: [
      ...listFindingsOfProducts(context),
      ...downgradeAcceptedFindings(topology, [...support.findings, ...context.unchecked]),
    ].map(finding =>
      toReportedFinding({
        ...finding,
        ...(finding.severity === 'error' &&
          unmetKeys.includes(finding.path.slice(0, 2).join('.')) && { severity: 'warning' }),
        ...(finding.help !== undefined && { help: insertPlaybookPath(finding.help, file) }),
      }),
    ),
    unreachable: Object.fromEntries(
      [...unreachable].map(([host, error]) => [host, sanitizeOutput(error.message)]),
    ),
  }
  return addLossesToReport(report, context.losses)
}

export function listFindingsOfProducts({ playbook: { topology }, facts }: StatusContext): readonly Finding[] {
  return downgradeAcceptedFindings(
    topology,
    listWantedProducts(topology).flatMap(product => product.findings(topology, facts)),
  )
}

/** Describes the machines that are still running cluster services although they are no longer in the playbook. */
export function describeFormerMachines({ diagnosis: { successions = [], returned = [] } }: StatusContext) {
  return [
    ...returned.map(({ label, units }) => ({
      host: label,
      text: `was declared lost, but is back and runs ${units.join(', ')}`,
    })),
    ...successions
      .filter(({ isWorking }) => isWorking)
      .map(({ label }) => ({ host: label, text: 'a working member that is not in the playbook' })),
  ]
}

/**
 * Adds the errors about lost data to the report.
 * If images are lost, also marks the registry as degraded, since its own health checks would still pass.
 */
function addLossesToReport(report: MachineReport, losses: readonly DataLossReport[]): MachineReport {
  const lossFindings = losses.map(({ finding }) => toReportedFinding(finding))
  const findings = withLossFindingsFirst(report.findings, lossFindings)
  const { finding } = losses.find(({ data }) => data.is === 'lost' && data.part === 'images') ?? {}
  if (!finding) return { ...report, findings }
  const health = report.health.map((product): ProductHealth =>
    ['DTR', 'registry'].includes(product.product) && product.state === 'healthy'
      ? { ...product, state: 'degraded', verdict: ['degraded'] }
      : product,
  )
  const rows = report.rows.map((row): StatusRow =>
    row.item === SAMPLE_ITEM ? { ...row, state: 'degraded', detail: finding.message } : row,
  )
  return { ...report, findings, health, rows }
}
