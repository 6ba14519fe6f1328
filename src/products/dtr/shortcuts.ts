import { getProperty, stringOrEmpty } from '../../os/text.ts'
import type { HttpResponse, Shortcut } from '../../plan/shortcut.ts'
import type { Json } from '../../plan/step.ts'
import {
  containersPath,
  formatCreatedAt,
  formatImage,
  formatContainerNames,
  formatPorts,
  listVolumeNames,
  volumesPath,
} from '../docker/containerListing.ts'
import { createEngineApiShortcut, requireJsonArray, requireStringField } from '../docker/engineApi.ts'

/** Faster HTTP replacements for DTR's query scripts. Each prints the same output as the script that it replaces. */

export const listReplicasShortcut = createEngineApiShortcut(
  [containersPath('dtr-'), volumesPath('dtr-')],
  (containers, volumes) => [
    ...requireJsonArray(containers).map(container =>
      [
        formatContainerNames(container),
        getLabel(container, 'com.docker.dtr.version') || getLabel(container, 'com.docker.compose.project'),
        requireStringField(container, 'Status'),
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

export const portsShortcut = createEngineApiShortcut([containersPath('dtr-nginx-')], containers => [
  ...requireJsonArray(containers).map(
    container => `${formatContainerNames(container)}|${formatImage(container)}|${formatPorts(container)}`,
  ),
  'end',
])

export function imitateNfsOptionsScript(replicaId: string): Shortcut {
  const nfsVolumeNames = [`dtr-registry-nfs-${replicaId}`, `dtr-nfs-registry-${replicaId}`]
  return createEngineApiShortcut([volumesPath('dtr-')], listing => {
    const volumes = requireJsonArray(getProperty(listing, 'Volumes'))
    const [nfsVolume, duplicate] = volumes.filter(volume =>
      nfsVolumeNames.includes(requireStringField(volume, 'Name')),
    )
    if (nfsVolume === undefined) return ['none=1', 'end=1']
    const isAmbiguous = duplicate !== undefined
    if (isAmbiguous) return undefined
    const options = requireStringField(nfsVolume, 'Options.o')
    const device = stringOrEmpty(getProperty(getProperty(nfsVolume, 'Options'), 'device'))
    return [`options=${options}`, `device=${device}`, 'end=1']
  })
}

/** Replaces a query script with HTTP requests to the DTR replica on the same host. The login comes from stdin. */
function buildDtrApiShortcut(
  port: string,
  paths: readonly string[],
  formatStdout: (responses: readonly HttpResponse[]) => string | undefined,
): Shortcut {
  return {
    curl: ['curl', '--insecure', '--config', '-'],
    urls: paths.map(path => `https://127.0.0.1:${port}${path}`),
    minQueriesPerBatch: 2,
    convertResponsesToExit(responses) {
      const stdout = formatStdout(responses)
      return stdout === undefined ? undefined : { code: 0, stdout, stderr: '' }
    },
  }
}

function formatBodiesAndStatuses(responses: readonly HttpResponse[]): string {
  return responses.map(({ body, status }) => `${body}\n${status}\n`).join('')
}

/** Replaces `clusterStatusScript`. The host's time is taken from the `Date` header of DTR's response. */
export function readClusterStatusViaApi(port: string): Shortcut {
  return buildDtrApiShortcut(port, ['/api/v0/meta/cluster_status'], responses => {
    const nowMs = Date.parse(responses[0]?.headers.get('date') ?? '')
    return Number.isNaN(nowMs) ? undefined : `${nowMs / 1000}\n${formatBodiesAndStatuses(responses)}`
  })
}

export const SETTINGS_PATHS = [
  '/api/v0/meta/settings',
  '/api/v0/admin/settings/registry',
  '/api/v0/repositories?pageSize=1',
]

export function settingsShortcut(port: string): Shortcut {
  return buildDtrApiShortcut(port, SETTINGS_PATHS, responses => `${formatBodiesAndStatuses(responses)}end\n`)
}

export function featuresShortcut(port: string): Shortcut {
  return buildDtrApiShortcut(port, ['/api/v0/meta/features'], formatBodiesAndStatuses)
}
