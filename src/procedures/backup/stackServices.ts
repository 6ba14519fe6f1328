// Finds the services that a swarm does not restart after their host's engine was stopped, and plans how runbook restarts them.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { type Facts, lookUpAnswer, factQuery } from '../../plan/fact.ts'
import type { FactRef, HostName, Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getSwarmField } from '../../products/docker/engineState.ts'
import { buildStackUpdateOp } from '../../products/stacks/changes.ts'
import { reviveScript } from '../../products/stacks/scripts.ts'
import { tasksQuery } from '../../products/stacks/tasks.ts'
import { buildWaitStep } from '../../products/stacks/wait.ts'
import { workloadsFact } from '../../products/maintenance/nodeOutage.ts'

export function listEngineStopQueries(topology: Topology): readonly FactRef[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  const ofStacks = (topology.stacks ?? []).flatMap(({ name }) => managers.map(host => tasksQuery(name, host)))
  return [...ofStacks, ...managers.map(host => factQuery(workloadsFact, host))]
}

/**
 * Lists the stacks' services that have a task on this manager.
 * A service counts as pinned to the manager if it has a volume, or a placement constraint on anything other than `node.role`.
 */
export function listServicesOnManager(facts: Facts, host: HostName) {
  const workloads = lookUpAnswer(factQuery(workloadsFact, host), facts) ?? []
  return workloads
    .filter(({ stack, hosts }) => stack !== '' && hosts.includes(host))
    .map(({ name, hasVolume, placement }) => {
      const constraints = placement.TaskTemplate.Placement?.Constraints ?? []
      return { name, isPinned: hasVolume || constraints.some(one => !one.startsWith('node.role')) }
    })
}

interface EngineStop {
  readonly findings: readonly Finding[]
  /** The operations that restart the tasks which Swarm does not restart by itself, once the manager is back. */
  readonly revivals: readonly Op[]
  /** The steps that wait for the stopped services to return. Services that were not ready before the stop are left out. */
  readonly waits: readonly Step[]
}

export function planEngineStop(topology: Topology, facts: Facts, manager: HostName): EngineStop {
  const node = getSwarmField(facts, manager, 'nodeId') ?? ''
  const onManager = listServicesOnManager(facts, manager).map(({ name }) => name)
  const stacks = (topology.stacks ?? []).map(spec => {
    const answer = lookUpAnswer(tasksQuery(spec.name, manager), facts)
    const services = Object.entries(answer?.services ?? {})
    const fragile = services
      .filter(([, { fragileOn }]) => fragileOn?.includes(node))
      // Do not restart a service that is in the middle of a rollout.
      // The restart is a service update, which would resume the rollout.
      .map(([name, { older = 0 }]) => ({ name, isRevived: older === 0 }))
    const isStopped = (name: string): boolean =>
      onManager.includes(`${spec.name}_${name}`) || fragile.some(service => service.name === name)
    const awaited = services.filter(([name, { ready }]) => ready && isStopped(name)).map(([name]) => name)
    return { spec, fragile, awaited, isUnanswered: answer === undefined && node !== '' }
  })
  return {
    findings: stacks.flatMap(({ spec, fragile, isUnanswered }) => {
      const warn = (risk: string, help: string) =>
        createFinding('RB1322', ['stacks', spec.name], `${risk} after the engine on ${manager} stops`, help)
      if (isUnanswered)
        return warn(
          `could not tell whether the services of stack ${spec.name} will restart`,
          'check the services afterwards with `runbook status FILE`',
        )
      return fragile.map(({ name, isRevived }) => {
        const help = isRevived
          ? "runbook restarts the service's stopped tasks. With `restart_policy: { condition: any }`, the swarm does so itself"
          : "the service's update is not finished, so its tasks on that host stay down: finish the release or roll it back first"
        return warn(`the swarm might not restart service ${name} of stack ${spec.name}`, help)
      })
    }),
    revivals: stacks.flatMap(({ spec, fragile }) => {
      const names = fragile.filter(({ isRevived }) => isRevived).map(({ name }) => `${spec.name}_${name}`)
      if (names.length === 0) return []
      const query = tasksQuery(spec.name, manager)
      return buildStackUpdateOp(query, { change: 'revive', names }, { script: reviveScript })
    }),
    waits: stacks.flatMap(({ spec, awaited }) => {
      if (awaited.length === 0) return []
      const step = buildWaitStep(spec, tasksQuery(spec.name, manager, awaited))
      return { ...step, id: `backup.services@${manager}:${spec.name}`, section: 'Backup' }
    }),
  }
}
