import type { Context, StepPlanner } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import { takeOutOfBalancers } from '../../../products/balancer/drain.ts'
import { getStorageFolder } from '../../../products/registry/config.ts'
import {
  hasPlaybookRegistryQuery,
  listHostsToRemoveRegistryFrom,
  findFormerRegistryHosts,
  listStorageMarkerFileQueries,
  listDeadRegistryHostsToPrune,
} from '../../../products/registry/formerMembers.ts'
import { loadedCopyPath, registryPaths } from '../../../products/registry/paths.ts'
import { removeScript, registryScriptOp } from '../../../products/registry/scripts.ts'
import { deleteMarkerScript } from '../../../products/storage/scripts.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { listMachinesGivenUp, listRecordHosts, listRecordQueries } from '../../../diagnosis/record.ts'
import { findHostsWithStorageMarker } from '../../../diagnosis/registry.ts'

/** Plans stopping and disabling the registry on all its hosts in parallel. Packages, mounts and images are kept. */
export const removeMembers: StepPlanner = context =>
  (context.topology.registry?.hosts ?? []).map(host => buildRemoveStep(context, host))

/** Stops the registry on hosts that left `registry.hosts`, and deletes their marker files from the storage. */
export const pruneMembers: StepPlanner = context => {
  const { topology, facts } = context
  const folder = getStorageFolder(topology.storage)
  const hostsWithMarker = findFormerRegistryHosts(topology, facts)
  const member = topology.registry?.hosts[0]
  // We may not know which marker files exist, because a new registry host cannot read the storage until it is set up.
  const areMarkersUnread = listStorageMarkerFileQueries(topology).some(
    query => lookUpAnswer(query, facts)?.unreadable !== undefined,
  )
  return listHostsToRemoveRegistryFrom(topology, facts).flatMap(host => {
    const hasRegistry = lookUpAnswer(hasPlaybookRegistryQuery(topology, host), facts)
    const mayHaveMarker = hostsWithMarker.includes(host) || (hasRegistry === true && areMarkersUnread)
    const hasMarker = folder !== undefined && member !== undefined && mayHaveMarker
    // Leave the storage marker file of an unreachable host in place, since its registry may still be running.
    if (hasRegistry === undefined || (hasRegistry !== true && !hasMarker)) return []
    const step = buildRemoveStep(context, host)
    const marker = `${folder ?? ''}/.runbook-${topology.name}.${host}`
    const stop = hasRegistry
      ? {
          run: [...takeOutOfBalancers(topology, facts, host, ['registry']), ...step.run],
          goal: [...step.goal, { ...hasPlaybookRegistryQuery(topology, host), is: false }],
        }
      : { run: [], goal: [] }
    if (!hasMarker) return [{ ...step, ...stop }]
    const deleteMarker = { ...registryScriptOp(deleteMarkerScript, 'unmark', [marker]), on: member }
    const markerIsGone = { fact: 'os.file', host: member, args: { path: marker }, is: null }
    return [{ ...step, run: [...stop.run, deleteMarker], goal: [...stop.goal, markerIsGone] }]
  })
}

/**
 * Returns the queries that show whether a former registry host was declared lost.
 * They are needed only if the storage still has the marker file of a host that is not in the playbook.
 */
export function listGivenUpMemberQueries(topology: Topology, facts: Facts) {
  const marked = findHostsWithStorageMarker(topology, facts) ?? []
  const hasLeftPlaybook = marked.some(host => !Object.hasOwn(topology.hosts, host))
  return hasLeftPlaybook ? listRecordQueries(topology.name, listRecordHosts(topology)) : []
}

/** Deletes the marker files of hosts that were declared lost. These files would block every garbage collection. */
export const forgetGivenUpMembers: StepPlanner = ({ topology, facts, after }) => {
  const { name, givenUp = [], registry, storage } = topology
  const [folder, host] = [getStorageFolder(storage), registry?.hosts[0]]
  if (folder === undefined || host === undefined) return []
  // Also read the list of lost machines that is saved on the hosts.
  // `givenUp` only has machines with a known replacement, so it is incomplete after all hosts were lost and restored.
  const machines = [...givenUp, ...listMachinesGivenUp(topology, facts)]
  const gone = [...machines.map(one => one.name), ...listDeadRegistryHostsToPrune(topology, facts)]
  const isGivenUp = (old: HostName) => gone.includes(old) && !registry?.hosts.includes(old)
  return [...new Set(findHostsWithStorageMarker(topology, facts))].filter(isGivenUp).map(old => {
    const path = `${folder}/.runbook-${name}.${old}`
    return {
      ...stepDefaults,
      id: `registry.forget@${host}:${old}`,
      kind: 'registry.forget',
      title: `Delete the test file of ${old} from the storage`,
      section: 'Registry',
      host,
      needs: after,
      run: [registryScriptOp(deleteMarkerScript, 'unmark', [path])],
      // No "already done" check is needed, because this step is planned only if the marker file exists.
      goal: [],
      withinSeconds: 10,
      takes: { p50Seconds: 1, p90Seconds: 5 },
    }
  })
}

function buildRemoveStep({ topology, after }: Context, host: HostName): Step {
  return {
    ...stepDefaults,
    id: `registry.remove@${host}`,
    kind: 'registry.remove',
    title: `Remove the registry and its configuration on ${host}`,
    section: 'Registry goes',
    host,
    needs: after,
    run: [registryScriptOp(removeScript, 'remove', [topology.name], { timeoutSeconds: 150 })],
    // The registry has stopped once its runtime copy of the configuration is gone, because systemd deletes that copy on stop.
    goal: [registryPaths.unit, loadedCopyPath(registryPaths.config)].map(path => ({
      fact: 'os.file',
      host,
      args: { path },
      is: null,
    })),
    risk: 'irreversible',
    withinSeconds: 10,
    takes: { p50Seconds: 3, p90Seconds: 90 },
  }
}
