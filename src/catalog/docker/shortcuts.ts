import type { Shortcut } from '../../plan/shortcut.ts'
import { getProperty } from '../os/text.ts'
import { containersPath, formatImage, formatNames } from './containerListing.ts'
import { engineShortcut, filterParameter, itemsOf, memberAt, textAt } from './engineApi.ts'

/** Engine API calls that replace slow `docker` commands. Each prints only the part of the output that runbook parses. */

export const versionShortcut = engineShortcut(['/version'], version => [
  JSON.stringify({ Server: { Version: textAt(version, 'Version') } }),
])

export function listContainersViaApi(namePrefix: string): Shortcut {
  return engineShortcut([containersPath(namePrefix)], containers =>
    itemsOf(containers).map(
      container => `${formatNames(container)}|${formatImage(container)}|${textAt(container, 'Status')}`,
    ),
  )
}

export function inspectContainerViaApi(name: string): Shortcut {
  return engineShortcut([`/containers/${encodeURIComponent(name)}/json`], container => [
    JSON.stringify({
      state: textAt(container, 'State.Status'),
      image: textAt(container, 'Config.Image'),
      labels: memberAt(container, 'Config.Labels'),
    }),
  ])
}

export function inspectVolumeViaApi(name: string): Shortcut {
  return engineShortcut([`/volumes/${encodeURIComponent(name)}`], volume => [JSON.stringify(volume)])
}

export function listNetworksViaApi(namePrefix: string): Shortcut {
  return engineShortcut([`/networks?${filterParameter({ name: [namePrefix] })}`], networks =>
    itemsOf(networks).map(network => textAt(network, 'Name')),
  )
}

export const swarmStateShortcut = engineShortcut(['/info'], info =>
  textAt(info, 'Swarm.LocalNodeState') === '' ? undefined : [JSON.stringify(getProperty(info, 'Swarm'))],
)

/** Replaces `docker node ls`. Unlike the CLI, leaves states in lower case, because the parser lowercases them anyway. */
export const nodeListShortcut = engineShortcut(['/nodes'], nodes =>
  itemsOf(nodes).map(node =>
    JSON.stringify({
      ID: textAt(node, 'ID'),
      Hostname: textAt(node, 'Description.Hostname', ''),
      Status: textAt(node, 'Status.State'),
      Availability: textAt(node, 'Spec.Availability'),
      ManagerStatus:
        memberAt(node, 'ManagerStatus.Leader') === true
          ? 'Leader'
          : textAt(node, 'ManagerStatus.Reachability', ''),
    }),
  ),
)

const MEMBER_COLUMNS = [
  ...['ID', 'Description.Hostname', 'Spec.Role'],
  ...['Status.Addr', 'ManagerStatus.Addr', 'Description.Platform.OS'],
]

export const membersShortcut = engineShortcut(['/nodes'], nodes => {
  const lines = itemsOf(nodes).map(node => MEMBER_COLUMNS.map(path => textAt(node, path, '')).join('|'))
  return lines.length === 0 ? undefined : [...lines, 'end']
})

export const ownLabelsShortcut = engineShortcut(['/info', '/nodes'], (info, nodes) => {
  const ownNode = itemsOf(nodes).find(node => textAt(node, 'ID') === textAt(info, 'Swarm.NodeID'))
  return ownNode === undefined ? undefined : [JSON.stringify(memberAt(ownNode, 'Spec.Labels') ?? null)]
})

export function readJoinTokenViaApi(role: string): Shortcut {
  return engineShortcut(['/swarm'], swarm => [
    textAt(swarm, role === 'manager' ? 'JoinTokens.Manager' : 'JoinTokens.Worker'),
  ])
}

/** Returns the Engine API path that lists the swarm configs whose names begin with `prefix`, with their content. */
export function configsPath(prefix: string): string {
  return `/configs?${filterParameter({ name: [prefix] })}`
}

export function listConfigNamesViaApi(namePrefix: string): Shortcut {
  return engineShortcut([configsPath(namePrefix)], configs =>
    itemsOf(configs).map(config => textAt(config, 'Spec.Name')),
  )
}
