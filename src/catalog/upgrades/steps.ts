import { digest } from '../../plan/canonical.ts'
import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { names } from '../backup/facts.ts'
import { type Making, makingOf } from '../backup/plan.ts'
import { createSteps } from '../backup/plays/create.ts'
import { haltedAs, swarmSays } from '../docker/preflight.ts'
import { outdated, upgradeStep } from '../docker/upgrade.ts'
import { atVersion as dtrAt } from '../dtr/hops.ts'
import { makings } from '../dtr/plays/converge.ts'
import { upgrade as upgradeDtr } from '../dtr/plays/upgrade.ts'
import { wantedOf } from '../dtr/questions.ts'
import { founder } from '../ucp/cluster.ts'
import { atVersion as ucpAt } from '../ucp/hops.ts'
import { trustOffSteps } from '../ucp/plays/settings.ts'
import { upgrade as upgradeUcp } from '../ucp/plays/upgrade.ts'
import { after as afterMove, type Climb } from './climb.ts'
import type { Move } from './order.ts'

/** Builds the steps of an interleaved upgrade. Each stage is planned from the facts expected at its start. */
export function climbSteps(
  topology: Topology,
  { moves }: Climb,
  initialFacts: Facts,
  after: readonly StepId[],
): readonly Step[] {
  const steps: Step[] = []
  const needs = (): readonly StepId[] => {
    const last = steps.at(-1)
    return last ? [last.id] : after
  }
  const { ucp } = topology
  if (ucp) steps.push(...trustOffSteps(ucp, founder(ucp, initialFacts), initialFacts, after))
  let facts = initialFacts
  moves.forEach((move, i) => {
    const beside = {
      before: moves.slice(0, i).filter(other => other.part === move.part).length,
      after: moves.slice(i + 1).filter(other => other.part === move.part).length,
    }
    if (move.part === 'engine') {
      for (const step of engines(topology, facts, move, needs())) steps.push(step)
    } else {
      steps.push(...backup(topology, facts, moves.slice(0, i), move, needs()))
      steps.push(...(move.part === 'ucp' ? ucpHop : dtrHop)(topology, facts, move, needs(), beside))
    }
    facts = afterMove(topology, facts, move)
  })
  // A single section makes the plan show the steps in execution order.
  return steps.map(step => ({ ...step, section: 'Upgrade in turns' }))
}

/** Upgrades the engines one host at a time, skipping hosts whose swarm membership is halted. */
function engines(topology: Topology, facts: Facts, { to }: Move, after: readonly StepId[]): readonly Step[] {
  const stop = topology.docker.through?.find(stopover => stopover.version === to)
  let needs = after
  return outdated(topology, facts)
    .filter(host => haltedAs(facts, host) === undefined)
    .flatMap(host => {
      const step = upgradeStep(
        topology,
        facts,
        host,
        needs,
        to === topology.docker.version ? undefined : stop,
      )
      if (step) needs = [step.id]
      return step ?? []
    })
}

type Hop = (
  topology: Topology,
  facts: Facts,
  move: Move,
  needs: readonly StepId[],
  beside: { readonly before: number; readonly after: number },
) => readonly Step[]

const ucpHop: Hop = (topology, facts, { to }, needs, beside) => {
  if (!topology.ucp) return []
  const ucp = ucpAt(topology.ucp, to)
  return upgradeUcp({ ...topology, ucp }, ucp, facts, founder(ucp, facts), needs, beside)
}

const dtrHop: Hop = (topology, facts, { to }, needs, beside) => {
  const wanted = topology.dtr && wantedOf({ ...topology, dtr: dtrAt(topology.dtr, to) })
  if (!wanted) return []
  const making = makings(wanted, facts)
  const present = new Set(making.intent.census.members.map(member => member.id))
  return upgradeDtr(making, needs, present, beside)
}

/** Backs up everything but images before each upgrade, because a backup only restores into its own version. */
function backup(
  topology: Topology,
  facts: Facts,
  done: readonly Move[],
  { part, to }: Move,
  needs: readonly StepId[],
): readonly Step[] {
  const { playbook, ucp, backup: spec } = topology
  if (!playbook || !ucp || !spec) return []
  const images =
    spec.images?.kind === 'copy'
      ? ({
          kind: 'elsewhere',
          where: 'in the storage of the registry, which an upgrade leaves as it is',
        } as const)
      : spec.images
  const known = ucp.managers.flatMap(host => answerTo(ask(names, host), facts) ?? [])
  const cluster = swarmSays(facts, founder(ucp, facts), 'clusterId') ?? ''
  const tag = digest([cluster, ...new Set(known)].sort()).slice(-8)
  const name = `before-${part}-${to}-${tag}`
  const context = makingOf({ ...topology, backup: { ...spec, ...(images && { images }) } }, facts, name)
  if (!context) return []
  const engineWasUpgraded = done.some(move => move.part === 'engine')
  const versions = { ...context.set.versions, ...(engineWasUpgraded && { engine: '' }) }
  const set: Making['set'] = { ...context.set, versions }
  const steps = createSteps({ ...context, set }, { playbook }, needs)
  const uniqueIds = new Map(steps.map(step => [step.id, `${step.id}:${to}`]))
  return steps.map(step => ({
    ...step,
    id: uniqueIds.get(step.id) ?? step.id,
    needs: step.needs.map(id => uniqueIds.get(id) ?? id),
  }))
}
