import { products } from '../../catalog/index.ts'
import { fitting } from '../../catalog/recover/index.ts'
import type { Facts } from '../../plan/fact.ts'
import { preview } from '../../plan/preview.ts'
import { margins } from '../../plan/quorum.ts'
import { quote, withFile } from '../../plan/quote.ts'
import type { Topology } from '../../playbook/topology.ts'
import { observe } from '../../run/observe.ts'
import type { Sessions, World } from '../../run/world.ts'
import { clean } from '../../views/clean.ts'
import { endsSoon } from '../../views/endsSoon.ts'
import { overall, type OverdueDrill, type StatusReport } from '../../views/status.ts'
import { nextCommands } from './nextCommands.ts'
import { supportOf } from './support.ts'
import { exits } from '../terminal/exit.ts'
import type { Survey } from '../reach/survey.ts'

/** Returns 0 if healthy (even with drift), 20 for a lost majority, 11 for an unreachable host, otherwise 18. */
export function exitOfStatus(report: StatusReport): number {
  const state = overall(report)
  if (state === 'ok') return exits.ok
  if (state === 'lost') return exits.lost
  return Object.keys(report.unreachable).length > 0 ? exits.unreachable : exits.unsteady
}

/** Gathers the facts that only `status` needs and builds the status report. */
export async function reportOf(
  topology: Topology,
  { plan, facts: planned, unreachable }: Survey,
  file: string,
  world: World,
  sessions: Sessions,
  overdue: readonly OverdueDrill[] = [],
): Promise<StatusReport> {
  const wanted = products.filter(product => product.wanted(topology))
  const refs = wanted.flatMap(product => product.reports?.(topology, planned) ?? [])
  const more = await observe(
    refs.filter(ref => !unreachable.has(ref.host)),
    world,
    sessions,
  )
  const facts: Facts = new Map([...planned, ...more.facts])
  const nowMs = world.clock.now()
  const steps = new Map(plan.steps.map(step => [step.id, step]))
  // Treat unreachable hosts as lost when choosing recovery procedures.
  const lost = [...unreachable.keys()].sort()
  const recipes = fitting({ topology, facts, lost }).map(({ name }) => name)
  const health = wanted.flatMap(product => product.health?.(topology, facts) ?? [])
  const support = supportOf(topology, health, nowMs)
  const report = {
    name: topology.name,
    at: new Date(nowMs).toISOString(),
    health: health.map(product =>
      product.recipe === undefined ? product : { ...product, recipe: withFile(product.recipe, file) },
    ),
    rows: [
      ...wanted.flatMap(product => product.status(topology, facts)).map(row => endsSoon(row, nowMs)),
      ...support.rows,
    ],
    quorums: margins(plan.quorums, facts),
    drift: preview(plan, planned).flatMap(({ step: id, will, changedBy, because }) => {
      const step = steps.get(id)
      // Steps that always run, or that only follow another change, are not drift.
      const isAsWanted = will === 'hold' || changedBy !== undefined || because !== undefined
      return isAsWanted || step === undefined || step.opaque ? [] : [{ step: id, title: step.title, will }]
    }),
    findings: [...wanted.flatMap(product => product.findings(topology, facts)), ...support.findings].map(
      ({ code, severity, message, help, host }) => ({
        code,
        severity,
        message,
        ...(help !== undefined && { help: withFile(help, file) }),
        ...(host !== undefined && { host }),
      }),
    ),
    unreachable: Object.fromEntries(
      [...unreachable, ...more.unreachable].map(([host, error]) => [host, clean(error.message)]),
    ),
    ...(recipes.length > 0 && { recipes }),
    ...(overdue.length > 0 && { overdue }),
  }
  return { ...report, next: nextCommands(report, quote(file)) }
}
