import type { HttpResponse, Shortcut } from '../../plan/shortcut.ts'
import type { Json } from '../../plan/step.ts'
import {
  containersPath,
  formatCreatedAt,
  formatImage,
  formatNames,
  formatPorts,
  listVolumeNames,
  volumesPath,
} from '../docker/containerListing.ts'
import { engineShortcut, itemsOf, textAt } from '../docker/engineApi.ts'
import { getProperty, stringOrEmpty } from '../os/text.ts'

/** Faster HTTP replacements for DTR's query scripts. Each prints the same output as the script that it replaces. */

export const listReplicasShortcut = engineShortcut(
  [containersPath('dtr-'), volumesPath('dtr-')],
  (containers, volumes) => [
    ...itemsOf(containers).map(container =>
      [
        formatNames(container),
        getLabel(container, 'com.docker.dtr.version') || getLabel(container, 'com.docker.compose.project'),
        textAt(container, 'Status'),
        formatCreatedAt(container),
        formatPorts(container),
      ].join('|'),
    ),
    ...['volumes', ...listVolumeNames(volumes), 'end'],
  ],
)

function getLabel(container: Json, name: string): string {
  return stringOrEmpty(getProperty(getProperty(container, 'Labels'), name))
}

export const portsShortcut = engineShortcut([containersPath('dtr-nginx-')], containers => [
  ...itemsOf(containers).map(
    container => `${formatNames(container)}|${formatImage(container)}|${formatPorts(container)}`,
  ),
  'end',
])

export function mountShortcut(id: string): Shortcut {
  const names = [`dtr-registry-nfs-${id}`, `dtr-nfs-registry-${id}`]
  return engineShortcut([volumesPath('dtr-')], listing => {
    const [volume, another] = itemsOf(getProperty(listing, 'Volumes')).filter(entry =>
      names.includes(textAt(entry, 'Name')),
    )
    if (volume === undefined) return ['none=1', 'end=1']
    return another === undefined ? [`options=${textAt(volume, 'Options.o')}`, 'end=1'] : undefined
  })
}

/**
 * Builds a replacement for a query script from HTTP requests to the local replica.
 * The login comes from stdin, as a curl config.
 */
function replicaShortcut(
  port: string,
  paths: readonly string[],
  print: (responses: readonly HttpResponse[]) => string | undefined,
): Shortcut {
  return {
    curl: ['curl', '--insecure', '--config', '-'],
    urls: paths.map(path => `https://127.0.0.1:${port}${path}`),
    onlyIfShared: true,
    toExit(responses) {
      const stdout = print(responses)
      return stdout === undefined ? undefined : { code: 0, stdout, stderr: '' }
    },
  }
}

function printWithStatus(responses: readonly HttpResponse[]): string {
  return responses.map(({ body, status }) => `${body}\n${status}\n`).join('')
}

/** The replica runs on the queried host, so the `Date` header gives that host's time. */
export function clusterStatusShortcut(port: string): Shortcut {
  return replicaShortcut(port, ['/api/v0/meta/cluster_status'], responses => {
    const nowMs = Date.parse(responses[0]?.headers.get('date') ?? '')
    return Number.isNaN(nowMs) ? undefined : `${nowMs / 1000}\n${printWithStatus(responses)}`
  })
}

export function settingsShortcut(port: string): Shortcut {
  const paths = [
    '/api/v0/meta/settings',
    '/api/v0/admin/settings/registry',
    '/api/v0/repositories?pageSize=1',
  ]
  return replicaShortcut(port, paths, responses => `${printWithStatus(responses)}end\n`)
}

export function featuresShortcut(port: string): Shortcut {
  return replicaShortcut(port, ['/api/v0/meta/features'], printWithStatus)
}
