import { products } from '../catalog/index.ts'
import { faultSteps, undoStep } from '../catalog/faults/faults.ts'
import { givingUp, leftBehind } from '../catalog/faults/givenUp.ts'
import { restoreProducts } from '../catalog/backup/restoring.ts'
import type { Product } from '../catalog/product.ts'
import { recipeNamed } from '../catalog/recover/index.ts'
import type { Drill, Phase } from '../plan/drill.ts'
import { asked } from '../plan/refs.ts'
import type { HostName, Plan, Step } from '../plan/step.ts'
import type { PhasePlan } from './engine/stage.ts'
import { FAULTS, faultsSeen } from './engine/watch.ts'
import { observe } from '../run/observe.ts'
import { passedMs, type Sessions, type World } from '../run/world.ts'
import { leaveOut } from '../workflow/reach/leaveOut.ts'
import type { ValidPlaybook } from '../workflow/reach/load.ts'
import { orQuit, productsForSet, specOf, verifiedSet } from '../workflow/backups.ts'
import { type Survey, survey } from '../workflow/reach/survey.ts'

/** Returns the products that a recovery recipe plans with. For `apply`, returns all products. */
export function productsOf(recipe: string, lost: readonly HostName[]) {
  return recipeNamed(recipe)?.products(lost) ?? products
}

function planWith({ topology, digest }: ValidPlaybook, name: string, steps: readonly Step[]): Plan {
  return {
    format: 'runbook.plan/1',
    name: `${topology.name}: ${name}`,
    from: { playbook: digest, facts: digest },
    hosts: topology.hosts,
    // Faults take members down on purpose, so no quorum check may block them.
    quorums: [],
    steps,
  }
}

export function undoPlanOf(
  playbook: ValidPlaybook,
  faults: readonly { readonly fault: string; readonly host: HostName }[],
  by: string,
): Plan {
  const steps = faults.map(({ fault, host }) => undoStep(host, fault, by))
  return planWith(playbook, 'undo the faults', steps)
}

/**
 * Builds the plan of a phase. Fault plans do not depend on host state. Recovery plans come from their recipe, as in
 * `runbook recover`.
 * @throws Error if a required host is unreachable or the recipe does not apply
 */
export async function phasePlan(
  playbook: ValidPlaybook,
  drill: Drill,
  drillId: string,
  phase: Phase,
  world: World,
  sessions: Sessions,
): Promise<PhasePlan> {
  const { topology } = playbook
  if (phase.kind === 'fault') {
    const steps = faultSteps(phase.faults, topology, drillId, phase.id)
    const plan = planWith(playbook, `${drill.name}, ${phase.id}`, steps)
    const faults = steps.map(({ id, host, goal }) => ({ step: id, host, fault: faultOf(goal[0]?.is) }))
    return { plan, observed: { facts: new Map(), refs: asked(plan) }, faults }
  }
  if (phase.kind === 'backup')
    return planFor(playbook, phase, 'the backup', productsForSet(playbook, drillId), [], world, sessions)
  if (phase.kind !== 'recover' && phase.kind !== 'failback')
    throw new Error(`the phase ${phase.id} has no plan`)
  const { recipe, hosts: lost } = phase
  const planRecovery = async (involved: readonly Product[], ignoredCode?: string): Promise<PhasePlan> => {
    const planned = await planFor(
      playbook,
      phase,
      `the recipe ${recipe}`,
      involved,
      lost,
      world,
      sessions,
      ignoredCode,
    )
    const faults = await faultsOn(leftBehind(planned.plan, topology), world, sessions)
    return { ...planned, plan: givingUp(planned.plan, topology, faults) }
  }
  const of = productsOf(recipe, lost)
  if (recipeNamed(recipe)?.restores !== true) return planRecovery(of)
  // Like `runbook recover`, confirm that the data is lost before reading the whole backup.
  await planRecovery(of, 'RB0866')
  const spec = specOf(playbook)
  const store = world.openStore?.(spec.store, sessions)
  if (store === undefined) throw new Error('no backup store is available')
  const ownBackup = (await orQuit(store.folders())).find(name => name === drillId)
  return planRecovery(
    restoreProducts(await verifiedSet({ store, spec, secret: world.secret, playbook }, ownBackup)),
  )
}

async function faultsOn(
  hosts: readonly HostName[],
  world: World,
  sessions: Sessions,
): Promise<readonly { readonly fault: string; readonly host: HostName }[]> {
  const refs = hosts.map(host => ({ fact: FAULTS, host }))
  const { facts } = await observe(refs, world, sessions)
  return hosts.flatMap(host =>
    Object.entries(faultsSeen(facts, host) ?? {}).flatMap(([fault, { state }]) =>
      state === 'undone' ? [] : [{ fault, host }],
    ),
  )
}

/**
 * Findings that can appear for a few seconds after a failure, while hosts still report stale state. For example, a
 * swarm still lists its old leader, or a wiped node still looks alive.
 */
const ofBefore = ['RB0862', 'RB0828']
const showsWithinMs = 120_000
const lookAgainMs = 5_000

/**
 * @param ignoredCode a finding that does not block the plan
 * @throws Error if a host is unreachable or a rule reports an error
 */
async function planFor(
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
    leaveOut(await survey(topology, digest, involved, world, sessions, lost), lost)
  const isSettled = ({ findings }: Survey): boolean => !findings.some(({ code }) => ofBefore.includes(code))
  let surveyed = await runSurvey()
  const untilMs = passedMs(world.clock) + showsWithinMs
  while (!isSettled(surveyed) && passedMs(world.clock) < untilMs) {
    await world.clock.sleep(lookAgainMs)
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

function faultOf(expected: unknown): string {
  return typeof expected === 'object' && expected !== null ? (Object.keys(expected)[0] ?? '') : ''
}
