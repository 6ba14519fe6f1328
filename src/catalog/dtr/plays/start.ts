import type { Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { askReplica } from '../questions.ts'
import { startScript } from '../scripts.ts'
import { type Making, replicaGoal } from './converge.ts'
import { lane, section } from './ready.ts'

/** A replica whose containers are there and stopped is started: its data is on that host. */
export function start(
  making: Making,
  replica: ReplicaSpec,
  needs: readonly StepId[],
  /** Of several that are started together, the last one answers for all: before a majority runs none of them is well. */
  together: readonly ReplicaSpec[] = [replica],
): Step {
  const step = startContainers(replica, needs)
  return together.length === 0 ? step : { ...step, goal: together.flatMap(one => replicaGoal(making, one)) }
}

/** Starts the containers of a replica, without waiting for its health. */
export function startContainers(replica: Pick<ReplicaSpec, 'id' | 'host'>, needs: readonly StepId[]): Step {
  return {
    id: `dtr.start@${replica.host}`,
    kind: 'dtr.start',
    title: `Start replica ${replica.id} on ${replica.host}`,
    section,
    host: replica.host,
    needs,
    requires: [],
    during: [],
    run: [
      { exec: { argv: ['sh', '-c', startScript, 'runbook-dtr-start', replica.id] }, timeoutSeconds: 300 },
    ],
    goal: [{ ...askReplica(replica), is: { [replica.id]: { running: true } } }],
    withinSeconds: 600,
    risk: 'none',
    inDoubt: 'repeat',
    lane,
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}
