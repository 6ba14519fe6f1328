import { exits } from '../../adapters/terminal/exit.ts'
import { insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import { factKey } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/preview.ts'
import { computeQuorumMargins } from '../../plan/quorum.ts'
import { quote } from '../../plan/quote.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'
import { findApplicableRecoveryRecipes } from '../../procedures/recover/recipes.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { degradeStatusRowIfExpiringSoon } from '../../views/expiry.ts'
import { getOverallState, type OverdueDrill, type StatusReport } from '../../views/status.ts'
import type { Connection } from '../survey/restorable.ts'
import type { Survey } from '../survey/survey.ts'
import { suggestNextCommands } from './nextCommands.ts'
import { reportSupportDates } from './support.ts'

/** Returns the exit code of `runbook status`. A healthy cluster gives 0, even if it differs from the playbook. */
export function statusExitCode(report: StatusReport): number {
  const state = getOverallState(report)
  if (state === 'ok') return exits.ok
  if (state === 'lost') return exits.lost
  return Object.keys(report.unreachable).length > 0 ? exits.unreachable : exits.unsteady
}

export function listExpectedStatusQueries(topology: Topology): readonly FactRef[] {
  return products
    .filter(product => product.wanted(topology))
    .flatMap(product => product.listExpectedStatusQueries?.(topology) ?? [])
}

/** Adds to a survey the facts that only `status` reads. */
export async function readStatusFacts(
  topology: Topology,
  { facts: planned, unreachable, firstRound }: Survey,
  { world, sessions }: Connection,
): Promise<Pick<Survey, 'facts' | 'unreachable'>> {
  const wanted = products.filter(product => product.wanted(topology))
  const refs = wanted.flatMap(product => product.listStatusQueries?.(topology, planned) ?? [])
  const neededKeys = new Set(refs.map(factKey))
  const prefetched = [...(firstRound?.facts ?? [])].filter(([key]) => neededKeys.has(key))
  const more = await readFactsFromHosts(
    refs.filter(ref => !unreachable.has(ref.host) && !firstRound?.completed.has(factKey(ref))),
    world,
    sessions,
  )
  return {
    facts: new Map([...planned, ...prefetched, ...more.facts]),
    unreachable: new Map([...unreachable, ...more.unreachable]),
  }
}

export function buildStatusReport(
  topology: Topology,
  { plan, facts: planned, unreachable }: Survey,
  { facts, unreachable: allUnreachable }: Pick<Survey, 'facts' | 'unreachable'>,
  file: string,
  nowMs: number,
  overdue: readonly OverdueDrill[] = [],
): StatusReport {
  const wanted = products.filter(product => product.wanted(topology))
  const steps = new Map(plan.steps.map(step => [step.id, step]))
  // When choosing which recovery procedures to suggest, assume that the unreachable hosts are permanently lost.
  const lost = [...unreachable.keys()].sort()
  const recipes = findApplicableRecoveryRecipes({ topology, facts, lost }).map(({ name }) => name)
  const health = wanted.flatMap(product => product.health?.(topology, facts) ?? [])
  const support = reportSupportDates(topology, health, nowMs)
  const report = {
    name: topology.name,
    at: new Date(nowMs).toISOString(),
    health: health.map(product =>
      product.recipe === undefined
        ? product
        : { ...product, recipe: insertPlaybookPath(product.recipe, file) },
    ),
    rows: [
      ...wanted
        .flatMap(product => product.status(topology, facts))
        .map(row => degradeStatusRowIfExpiringSoon(row, nowMs)),
      ...support.rows,
    ],
    quorums: computeQuorumMargins(plan.quorums, facts),
    drift: forecastPlan(plan, planned).flatMap(({ step: id, will, changedBy, because }) => {
      const step = steps.get(id)
      // Drift means that a host differs from the playbook. So leave out the steps that run every time, and those that run
      // only because another step changes something.
      const isAsWanted = will === 'hold' || changedBy !== undefined || because !== undefined
      return isAsWanted || step === undefined || step.opaque ? [] : [{ step: id, title: step.title, will }]
    }),
    findings: [...wanted.flatMap(product => product.findings(topology, facts)), ...support.findings].map(
      ({ code, severity, message, help, host }) => ({
        code,
        severity,
        message,
        ...(help !== undefined && { help: insertPlaybookPath(help, file) }),
        ...(host !== undefined && { host }),
      }),
    ),
    unreachable: Object.fromEntries(
      [...allUnreachable].map(([host, error]) => [host, sanitizeOutput(error.message)]),
    ),
    ...(recipes.length > 0 && { recipes }),
    ...(overdue.length > 0 && { overdue }),
  }
  return { ...report, next: suggestNextCommands(report, quote(file)) }
}
