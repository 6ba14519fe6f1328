import { getProperty, stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { filterParameter, requireJsonArray, requireNumberField, requireStringField } from './engineApi.ts'

/** Returns the Engine API path that is equivalent to `docker ps --all --filter name=NAME`. */
export function containersPath(name: string): string {
  return `/containers/json?all=1&${filterParameter({ name: [name] })}`
}

export function volumesPath(name: string): string {
  return `/volumes?${filterParameter({ name: [name] })}`
}

export function listVolumeNames(listing: Json): readonly string[] {
  return requireJsonArray(getProperty(listing, 'Volumes')).map(volume => requireStringField(volume, 'Name'))
}

export function formatContainerNames(container: Json): string {
  return requireJsonArray(getProperty(container, 'Names'))
    .map(name => stringOrEmpty(name).replace(/^\//, ''))
    .join(',')
}

export function formatImage(container: Json): string {
  return requireStringField(container, 'Image') || '<no image>'
}

/** Formats a container's creation time as `docker ps` does on a host whose time zone is UTC. */
export function formatCreatedAt(container: Json): string {
  const created = new Date(requireNumberField(container, 'Created') * 1000).toISOString()
  return `${created.slice(0, 10)} ${created.slice(11, 19)} +0000 UTC`
}

/**
 * Formats a container's published ports in the order of `docker ps`, but does not merge consecutive ports into ranges.
 * Source: container.go in the docker CLI's formatter package.
 */
export function formatPorts(container: Json): string {
  return requireJsonArray(getProperty(container, 'Ports') ?? null)
    .filter(port => requireStringField(port, 'IP', '') !== '')
    .map(port => ({
      address: requireStringField(port, 'IP'),
      hostPort: requireNumberField(port, 'PublicPort'),
      containerPort: requireNumberField(port, 'PrivatePort'),
      protocol: requireStringField(port, 'Type'),
    }))
    .sort(
      (a, b) =>
        Number(a.hostPort !== a.containerPort) - Number(b.hostPort !== b.containerPort) ||
        Number(a.address > b.address) - Number(a.address < b.address) ||
        a.hostPort - b.hostPort,
    )
    .map(
      ({ address, hostPort, containerPort, protocol }) =>
        `${address}:${hostPort}->${containerPort}/${protocol}`,
    )
    .join(', ')
}

/** Lists the published TCP ports in the Ports column of `docker ps`, ordered by the port inside the container. */
export function listPublishedPorts(
  column: string,
): readonly { readonly host: number; readonly inner: number }[] {
  return [...column.matchAll(/(?:^|[ :|])(\d+)->(\d+)\/tcp/g)]
    .map(([, host, inner]) => ({ host: Number(host), inner: Number(inner) }))
    .sort((a, b) => a.inner - b.inner)
}
