import type { StepPlanner } from '../../../compile/product.ts'
import { listSpareHosts } from '../../../compile/usedHosts.ts'
import { listNodeHosts, readVolumeUses } from '../../../diagnosis/volumes.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { FactRef, Step } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { stackStepDefaults } from '../../../products/stacks/wait.ts'
import { getHostRecordOwner, isBackedUp, listTrackedVolumes } from '../../../products/volumes/declared.ts'
import { volumeCopiesQuery, strayServicesQuery, volumeUsageQuery } from '../../../products/volumes/facts.ts'
import { buildRecordOp } from '../../../products/volumes/ops.ts'
import { pickStackManager } from '../stacks/observation.ts'
import { buildPinStepBeforeDeployments, buildPinStepAfterDeployments, withPins } from './pins.ts'
import { forecastVolumes } from './placement.ts'

/**
 * Lists the queries that find out which host has each volume.
 * With `--only STACK`, the workers are not queried, and a volume is assumed to be where its service's tasks run.
 */
export function listVolumeQueries(topology: Topology, facts: Facts = new Map()): readonly FactRef[] {
  const manager = pickStackManager(topology, facts)
  const volumes = listTrackedVolumes(topology)
  // A recovery plan may exclude all managers, so there may be no manager to query.
  if (volumes.length === 0 || manager === '') return []
  const usage = readVolumeUses(topology, facts)
  // Also query the nodes that were removed from the playbook, since they keep their tasks and volumes until `--prune`.
  // Without a swarm to name those nodes, query all hosts that have no role.
  const hostsWithTasksOrValuedData = volumes.flatMap(({ name, decision: backupPolicy }) => {
    const { home: hostRecord, runsOn = [] } = usage?.volumes[name] ?? {}
    return hostRecord && isBackedUp(backupPolicy) ? [hostRecord.host, ...runsOn] : runsOn
  })
  const hasNoSwarmToAsk = usage === null
  const possibleVolumeHosts = [
    ...listNodeHosts(topology),
    ...(hasNoSwarmToAsk ? listSpareHosts(topology) : []),
    ...hostsWithTasksOrValuedData.filter(host => Object.hasOwn(topology.hosts, host)),
  ]
  const asksOnlyManagers = topology.only?.stacks !== undefined
  const hostsToAsk = asksOnlyManagers ? [] : [...new Set(possibleVolumeHosts)]
  return [volumeUsageQuery(topology, manager), ...hostsToAsk.map(host => volumeCopiesQuery(topology, host))]
}

/**
 * Plans the final check that each service runs on the node that has its data.
 * If the playbook accepts the loss of a volume, also deletes the saved location of that volume.
 */
export const convergeVolumes: StepPlanner = ({ topology, facts, after }) => {
  const forecasts = forecastVolumes(topology, facts)
  const host = pickStackManager(topology, facts)
  const common = { ...stackStepDefaults, host, takes: { p50Seconds: 1, p90Seconds: 5 } }
  const givenUp = forecasts.flatMap(({ located, isGivenUp }) => (isGivenUp ? located.volume.name : []))
  const volumeHosts = forecasts.flatMap(({ located, staysOn }) =>
    staysOn ? [[located.volume.name, staysOn] as const] : [],
  )
  const withoutRecords = Object.fromEntries(givenUp.map(name => [name, { home: null }]))
  const forget: Step = {
    ...common,
    id: `volume.forget@${host}`,
    kind: 'volume.forget',
    title: `Continue without the data of volume ${givenUp.join(', ')}`,
    run: [buildRecordOp(host, givenUp.map(name => `${name}\n`).join(''))],
    goal: [{ ...volumeUsageQuery(topology, host), is: { volumes: withoutRecords } }],
  }
  const onVolumeHosts = { ...strayServicesQuery(topology, host, Object.fromEntries(volumeHosts)), is: [] }
  const check: Step = {
    ...common,
    id: `volume.check@${host}`,
    kind: 'volume.check',
    title: 'Check that each service runs on the node with its data',
    run: [{ await: [onVolumeHosts], withinSeconds: 30 }],
    goal: [onVolumeHosts],
  }
  return chainSteps(after, [
    ...(givenUp.length > 0 ? [forget] : []),
    ...(volumeHosts.length > 0 ? [check] : []),
    ...buildPinStepAfterDeployments(topology, facts),
  ])
}

export function withVolumeNodePinsBeforeDeploy(planDeployments: StepPlanner): StepPlanner {
  return context => {
    const pinSteps = chainSteps(context.after, buildPinStepBeforeDeployments(context.topology, context.facts))
    const after = pinSteps.length > 0 ? pinSteps.map(({ id }) => id) : context.after
    return [...pinSteps, ...planDeployments({ ...context, after })]
  }
}

/**
 * Makes each deployment keep services pinned to their volumes' nodes, and record which node has each volume.
 * Existing volumes are recorded before the deployment can move a service. New volumes are recorded at the end.
 */
export function withRecordOfVolumes(planDeployments: StepPlanner): StepPlanner {
  return context => {
    const { topology, facts } = context
    const forecasts = forecastVolumes(topology, facts)
    const isDue =
      forecasts.some(({ located }) => !located.record) && !forecasts.some(({ isGivenUp }) => isGivenUp)
    // Record the location of unused volumes again. `docker stack rm` may have deleted that record, but it keeps the volume.
    const unused = forecasts.filter(
      ({ located, staysOn }) => staysOn && !located.record && located.runsOn.length === 0,
    )
    const unusedLines = unused.map(
      ({ located: { volume }, staysOn }) => `${volume.name} ${getHostRecordOwner(volume)} ${staysOn}\n`,
    )
    return planDeployments({ ...context, topology: withPins(topology, facts) }).map(step => {
      // A `stack.wait` step that has an `undo` finishes an interrupted deployment. So it must record the volumes' locations too.
      if (!isDue || !['stack.deploy', 'stack.wait'].includes(step.kind) || !step.undo) return step
      const record = buildRecordOp(step.host, {
        fact: volumeUsageQuery(topology, step.host),
        pick: 'unrecorded',
      })
      const before = [record]
      if (unused.length > 0) before.push(buildRecordOp(step.host, unusedLines.join('')))
      // Record the locations while the release is in progress, that is, after the step's first operation and before its last.
      const run = step.run.toSpliced(-1, 0, record)
      return { ...step, run: step.kind === 'stack.deploy' ? run.toSpliced(1, 0, ...before) : run }
    })
  }
}
