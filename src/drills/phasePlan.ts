import { products } from '../catalog/index.ts'
import { buildFaultSteps, buildUndoStep } from '../catalog/faults/faults.ts'
import { keepAbandonedHostsOff, listAbandonedHosts } from '../catalog/faults/abandonedHosts.ts'
import { productsForRestore } from '../catalog/backup/restoring.ts'
import type { Product } from '../catalog/product.ts'
import { findRecipeByName } from '../catalog/recover/index.ts'
import type { Drill, Phase } from '../plan/drill.ts'
import { listPlanQueries } from '../plan/refs.ts'
import type { HostName, Plan, Step } from '../plan/step.ts'
import type { PhasePlan } from './engine/context.ts'
import { FAULTS_FACT, getObservedFaults } from './engine/watch.ts'
import { readFactsFromHosts } from '../run/observe.ts'
import { monotonicMs, type Sessions, type World } from '../run/world.ts'
import { excludeHosts } from '../workflow/reach/excludeHosts.ts'
import type { ValidPlaybook } from '../workflow/reach/load.ts'
import {
  quitOnStoreError,
  createBackupProducts,
  requireBackupSpec,
  verifySetForRestore,
} from '../workflow/backups.ts'
import { type Survey, surveyHosts } from '../workflow/reach/survey.ts'

/** Returns the products that a recovery recipe plans with. For `apply`, returns all products. */
export function getRecipeProducts(recipe: string, lost: readonly HostName[]) {
  return findRecipeByName(recipe)?.products(lost) ?? products
}

function wrapStepsInPlan({ topology, digest }: ValidPlaybook, name: string, steps: readonly Step[]): Plan {
  return {
    format: 'runbook.plan/1',
    name: `${topology.name}: ${name}`,
    from: { playbook: digest, facts: digest },
    hosts: topology.hosts,
    // A drill takes members down on purpose, so quorum checks must not block its steps.
    quorums: [],
    steps,
  }
}

export function buildUndoFaultsPlan(
  playbook: ValidPlaybook,
  faults: readonly { readonly fault: string; readonly host: HostName }[],
  undoneBy: string,
): Plan {
  const steps = faults.map(({ fault, host }) => buildUndoStep(host, fault, undoneBy))
  return wrapStepsInPlan(playbook, 'undo the faults', steps)
}

/**
 * Builds the plan of a phase. Fault plans do not depend on host state. Recovery plans come from their recipe, as in
 * `runbook recover`.
 * @throws Error if a required host is unreachable or the recipe does not apply
 */
export async function buildPhasePlan(
  playbook: ValidPlaybook,
  drill: Drill,
  drillId: string,
  phase: Phase,
  world: World,
  sessions: Sessions,
): Promise<PhasePlan> {
  const { topology } = playbook
  if (phase.kind === 'fault') {
    const steps = buildFaultSteps(phase.faults, topology, drillId, phase.id)
    const plan = wrapStepsInPlan(playbook, `${drill.name}, ${phase.id}`, steps)
    const faults = steps.map(({ id, host, goal }) => ({
      step: id,
      host,
      fault: getFaultIdFromGoal(goal[0]?.is),
    }))
    return { plan, observed: { facts: new Map(), refs: listPlanQueries(plan) }, faults }
  }
  if (phase.kind === 'backup')
    return surveyAndPlan(
      playbook,
      phase,
      'the backup',
      createBackupProducts(playbook, drillId),
      [],
      world,
      sessions,
    )
  if (phase.kind !== 'recover' && phase.kind !== 'failback')
    throw new Error(`the phase ${phase.id} has no plan`)
  const { recipe, hosts: lost } = phase
  const planRecovery = async (involved: readonly Product[], ignoredCode?: string): Promise<PhasePlan> => {
    const planned = await surveyAndPlan(
      playbook,
      phase,
      `the recipe ${recipe}`,
      involved,
      lost,
      world,
      sessions,
      ignoredCode,
    )
    const faults = await queryActiveFaults(listAbandonedHosts(planned.plan, topology), world, sessions)
    return { ...planned, plan: keepAbandonedHostsOff(planned.plan, topology, faults) }
  }
  const of = getRecipeProducts(recipe, lost)
  if (findRecipeByName(recipe)?.restores !== true) return planRecovery(of)
  // Like `runbook recover`, confirm that the data is lost before reading the whole backup.
  await planRecovery(of, 'RB0866')
  const spec = requireBackupSpec(playbook)
  const store = world.openStore?.(spec.store, sessions)
  if (store === undefined) throw new Error('no backup store is available')
  const ownBackup = (await quitOnStoreError(store.folders())).find(name => name === drillId)
  return planRecovery(
    productsForRestore(await verifySetForRestore({ store, spec, secret: world.secret, playbook }, ownBackup)),
  )
}

async function queryActiveFaults(
  hosts: readonly HostName[],
  world: World,
  sessions: Sessions,
): Promise<readonly { readonly fault: string; readonly host: HostName }[]> {
  const refs = hosts.map(host => ({ fact: FAULTS_FACT, host }))
  const { facts } = await readFactsFromHosts(refs, world, sessions)
  return hosts.flatMap(host =>
    Object.entries(getObservedFaults(facts, host) ?? {}).flatMap(([fault, { state }]) =>
      state === 'undone' ? [] : [{ fault, host }],
    ),
  )
}

/**
 * Findings that can appear for a few seconds after a failure, while hosts still report stale state. For example, a
 * swarm still lists its old leader, or a wiped node still looks alive.
 */
const staleStateCodes = ['RB0862', 'RB0828']
const STALE_STATE_TIMEOUT_MS = 120_000
const RETRY_INTERVAL_MS = 5_000

/**
 * @param ignoredCode a finding that does not block the plan
 * @throws Error if a host is unreachable or a rule reports an error
 */
async function surveyAndPlan(
  { topology, digest }: ValidPlaybook,
  phase: Phase,
  subject: string,
  involved: readonly Product[],
  lost: readonly HostName[],
  world: World,
  sessions: Sessions,
  ignoredCode?: string,
): Promise<PhasePlan> {
  const runSurvey = async (): Promise<Survey> =>
    excludeHosts(await surveyHosts(topology, digest, involved, world, sessions, lost), lost)
  const isSettled = ({ findings }: Survey): boolean =>
    !findings.some(({ code }) => staleStateCodes.includes(code))
  let surveyed = await runSurvey()
  const untilMs = monotonicMs(world.clock) + STALE_STATE_TIMEOUT_MS
  while (!isSettled(surveyed) && monotonicMs(world.clock) < untilMs) {
    await world.clock.sleep(RETRY_INTERVAL_MS)
    surveyed = await runSurvey()
  }
  const unreachable = [...surveyed.unreachable.keys()].filter(host => !lost.includes(host))
  if (unreachable.length > 0)
    throw new Error(
      `${unreachable.join(', ')} cannot be reached; list lost hosts under 'on' of the phase ${phase.id}`,
    )
  const errors = surveyed.findings.filter(
    ({ severity, code }) => severity === 'error' && code !== ignoredCode,
  )
  if (errors.length > 0)
    throw new Error(
      `${subject} is refused: ${errors.map(finding => `${finding.code} ${finding.message}`).join('; ')}`,
    )
  return { plan: surveyed.plan, observed: { facts: surveyed.facts, refs: surveyed.refs }, faults: [] }
}

function getFaultIdFromGoal(expected: unknown): string {
  return typeof expected === 'object' && expected !== null ? (Object.keys(expected)[0] ?? '') : ''
}
