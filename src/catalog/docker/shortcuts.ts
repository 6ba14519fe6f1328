import type { Shortcut } from '../../plan/shortcut.ts'
import { getProperty } from '../os/text.ts'
import { containersPath, formatImage, formatNames } from './containerListing.ts'
import { engineShortcut, filterParameter, itemsOf, memberAt, textAt } from './engineApi.ts'

/**
 * Engine API replacements for the `docker` commands in facts.ts and swarmFacts.ts.
 * Each prints only the output that is parsed.
 */

export const versionShortcut = engineShortcut(['/version'], version => [
  JSON.stringify({ Server: { Version: textAt(version, 'Version') } }),
])

export function containersShortcut(prefix: string): Shortcut {
  return engineShortcut([containersPath(prefix)], containers =>
    itemsOf(containers).map(
      container => `${formatNames(container)}|${formatImage(container)}|${textAt(container, 'Status')}`,
    ),
  )
}

export function containerShortcut(name: string): Shortcut {
  return engineShortcut([`/containers/${encodeURIComponent(name)}/json`], container => [
    JSON.stringify({
      state: textAt(container, 'State.Status'),
      image: textAt(container, 'Config.Image'),
      labels: memberAt(container, 'Config.Labels'),
    }),
  ])
}

export function volumeShortcut(name: string): Shortcut {
  return engineShortcut([`/volumes/${encodeURIComponent(name)}`], volume => [JSON.stringify(volume)])
}

export function networksShortcut(prefix: string): Shortcut {
  return engineShortcut([`/networks?${filterParameter({ name: [prefix] })}`], networks =>
    itemsOf(networks).map(network => textAt(network, 'Name')),
  )
}

export const swarmStateShortcut = engineShortcut(['/info'], info =>
  textAt(info, 'Swarm.LocalNodeState') === '' ? undefined : [JSON.stringify(getProperty(info, 'Swarm'))],
)

/**
 * Replaces `docker node ls`.
 * States are not capitalized as the client does, since the parser lowercases them [docker/cli: node/formatter.go].
 */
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

/** Answers `docker node inspect self`. */
export const ownLabelsShortcut = engineShortcut(['/info', '/nodes'], (info, nodes) => {
  const own = itemsOf(nodes).find(node => textAt(node, 'ID') === textAt(info, 'Swarm.NodeID'))
  return own === undefined ? undefined : [JSON.stringify(memberAt(own, 'Spec.Labels') ?? null)]
})

export function joinTokenShortcut(role: string): Shortcut {
  return engineShortcut(['/swarm'], swarm => [
    textAt(swarm, role === 'manager' ? 'JoinTokens.Manager' : 'JoinTokens.Worker'),
  ])
}

/** Returns the path that lists the configs whose names begin with `prefix`. The list includes each config's content. */
export function configsPath(prefix: string): string {
  return `/configs?${filterParameter({ name: [prefix] })}`
}

export function configNamesShortcut(prefix: string): Shortcut {
  return engineShortcut([configsPath(prefix)], configs =>
    itemsOf(configs).map(config => textAt(config, 'Spec.Name')),
  )
}
