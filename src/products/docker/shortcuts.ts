import { getProperty } from '../../os/text.ts'
import type { Shortcut } from '../../plan/shortcut.ts'
import { containersPath, formatImage, formatContainerNames } from './containerListing.ts'
import {
  createEngineApiShortcut,
  filterParameter,
  requireJsonArray,
  getNestedField,
  requireStringField,
} from './engineApi.ts'

/**
 * Faster replacements for `docker` commands, which call the Engine API directly.
 * Each replacement imitates the command's output, but just the part that runbook parses.
 */

export function listContainersViaApi(namePrefix: string): Shortcut {
  return createEngineApiShortcut([containersPath(namePrefix)], containers =>
    requireJsonArray(containers).map(
      container =>
        `${formatContainerNames(container)}|${formatImage(container)}|${requireStringField(container, 'Status')}`,
    ),
  )
}

export function inspectContainerViaApi(name: string): Shortcut {
  return createEngineApiShortcut([`/containers/${encodeURIComponent(name)}/json`], container => [
    JSON.stringify({
      state: requireStringField(container, 'State.Status'),
      image: requireStringField(container, 'Config.Image'),
      labels: getNestedField(container, 'Config.Labels'),
    }),
  ])
}

export function inspectVolumeViaApi(name: string): Shortcut {
  return createEngineApiShortcut([`/volumes/${encodeURIComponent(name)}`], volume => [JSON.stringify(volume)])
}

export function listNetworksViaApi(namePrefix: string): Shortcut {
  return createEngineApiShortcut([`/networks?${filterParameter({ name: [namePrefix] })}`], networks =>
    requireJsonArray(networks).map(network => requireStringField(network, 'Name')),
  )
}

export const swarmStateShortcut = createEngineApiShortcut(['/info'], info =>
  requireStringField(info, 'Swarm.LocalNodeState') === ''
    ? undefined
    : [JSON.stringify(getProperty(info, 'Swarm'))],
)

/** Replaces `docker node ls`. Unlike the CLI, leaves states in lower case, because the parser lowercases them anyway. */
export const nodeListShortcut = createEngineApiShortcut(['/nodes'], nodes =>
  requireJsonArray(nodes).map(node =>
    JSON.stringify({
      ID: requireStringField(node, 'ID'),
      Hostname: requireStringField(node, 'Description.Hostname', ''),
      Status: requireStringField(node, 'Status.State'),
      Availability: requireStringField(node, 'Spec.Availability'),
      ManagerStatus:
        getNestedField(node, 'ManagerStatus.Leader') === true
          ? 'Leader'
          : requireStringField(node, 'ManagerStatus.Reachability', ''),
    }),
  ),
)

const MEMBER_COLUMNS = [
  ...['ID', 'Description.Hostname', 'Spec.Role'],
  ...['Status.Addr', 'ManagerStatus.Addr', 'Description.Platform.OS'],
]

export const membersShortcut = createEngineApiShortcut(['/nodes'], nodes => {
  const lines = requireJsonArray(nodes).map(node =>
    MEMBER_COLUMNS.map(path => requireStringField(node, path, '')).join('|'),
  )
  return lines.length === 0 ? undefined : [...lines, 'end']
})

export const ownLabelsShortcut = createEngineApiShortcut(['/info', '/nodes'], (info, nodes) => {
  const ownNode = requireJsonArray(nodes).find(
    node => requireStringField(node, 'ID') === requireStringField(info, 'Swarm.NodeID'),
  )
  return ownNode === undefined ? undefined : [JSON.stringify(getNestedField(ownNode, 'Spec.Labels') ?? null)]
})

export const serviceNamesShortcut = createEngineApiShortcut(['/services'], services =>
  requireJsonArray(services).map(service => requireStringField(service, 'Spec.Name')),
)

/**
 * A faster `docker node ps`, which calls the Engine API. It prints service names for UCP's tasks, and service ids for all others.
 * The API's response is large, so the CLI is still used when this query is polled on its own.
 */
export function listTasksViaApi(nodeId: string): Shortcut {
  const paths = [
    `/nodes/${encodeURIComponent(nodeId)}`,
    `/tasks?${filterParameter({ node: [nodeId] })}`,
    `/services?${filterParameter({ name: ['ucp-'] })}`,
  ]
  const shortcut = createEngineApiShortcut(paths, (_nodeMustExist, tasks, ucpServices) =>
    requireJsonArray(tasks).map(task => {
      const serviceId = requireStringField(task, 'ServiceID')
      const service = requireJsonArray(ucpServices).find(other => getProperty(other, 'ID') === serviceId)
      const state = requireStringField(task, 'Status.State').replace(/^./, letter => letter.toUpperCase())
      const nameOrId = requireStringField(service, 'Spec.Name', serviceId)
      return `${nameOrId}|${state}`
    }),
  )
  return { ...shortcut, minQueriesPerBatch: 2 }
}

export function readJoinTokenViaApi(role: string): Shortcut {
  return createEngineApiShortcut(['/swarm'], swarm => [
    requireStringField(swarm, role === 'manager' ? 'JoinTokens.Manager' : 'JoinTokens.Worker'),
  ])
}

export function configsPath(prefix: string): string {
  return `/configs?${filterParameter({ name: [prefix] })}`
}

export function listConfigNamesViaApi(namePrefix: string): Shortcut {
  return createEngineApiShortcut([configsPath(namePrefix)], configs =>
    requireJsonArray(configs).map(config => requireStringField(config, 'Spec.Name')),
  )
}
