// Swarm deletes a task's anonymous volumes when it replaces the task. This file finds plans that would lose data in that way.
import { refuseOnlyApply } from '../../../compile/accept.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { findCopy, listAnonymousVolumesWithData } from '../../../diagnosis/volumes.ts'
import type { Finding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { listVolumes } from '../../../products/volumes/declared.ts'
import { nameMount } from '../../../products/volumes/folders.ts'
import { type AnonymousData, warnOfAnonymousData } from '../../backup/anonymousVolumes.ts'
import { observeStacks, pickStackManager } from '../stacks/observation.ts'
import { listPlannedNodes } from '../stacks/placement.ts'

/**
 * Reports each task that has data in an anonymous volume.
 * This is an error if the plan replaces the task, and otherwise a warning.
 */
export function checkAnonymousData(topology: Topology, facts: Facts): readonly Finding[] {
  return listAnonymousVolumesWithData(topology, facts).map(data => {
    if (!wouldLoseData(topology, facts, data)) return warnOfAnonymousData(data)
    const finding = warnOfAnonymousData(data, 'This plan replaces that task')
    return refuseOnlyApply(topology, { ...finding, severity: 'error' })
  })
}

function wouldLoseData(topology: Topology, facts: Facts, { service, path, host }: AnonymousData): boolean {
  const services = observeStacks(topology, facts).flatMap(stack => stack.services)
  const { declaredSpec, difference } = services.find(one => one.declaredSpec.Name === service) ?? {}
  if (!declaredSpec) return false
  const nodes = listPlannedNodes(topology, facts, pickStackManager(topology, facts))
  const { closed } = nodes?.find(({ name }) => name === host) ?? {}
  const isEmptied = closed === 'is drained' || closed === 'is removed'
  const isUpgraded =
    topology.docker.install &&
    !topology.only?.stacks &&
    findOutdatedEngineHosts(topology, facts).includes(host)
  if (isEmptied || isUpgraded) return true
  if (!difference?.changes.length || difference.restarts === false) return false
  const mount = declaredSpec.TaskTemplate.ContainerSpec.Mounts?.find(({ Target }) => Target === path)
  if (!mount || (mount.Type === 'volume' && !mount.Source)) return true
  // The service now mounts a named volume or a folder at this path, so assume that the user has moved the data there.
  // If we can inspect that volume, make sure that it contains files.
  const volume = listVolumes(topology).find(({ name, isTracked }) => isTracked && name === nameMount(mount))
  return volume !== undefined && !findCopy(topology, facts, volume, host)?.isFilled
}
