import type { Json } from '../../plan/step.ts'
import { getProperty, stringOrEmpty } from '../os/text.ts'
import { filterParameter, itemsOf, numberAt, textAt } from './engineApi.ts'

/**
 * Engine API paths and formatters that reproduce the output of `docker ps --no-trunc` without starting the docker
 * client [docker/cli: formatter/container.go].
 */

/** Returns the path for `docker ps --all --filter name=NAME`. */
export function containersPath(name: string): string {
  return `/containers/json?all=1&${filterParameter({ name: [name] })}`
}

/** Returns the path for `docker volume ls --filter name=NAME`. */
export function volumesPath(name: string): string {
  return `/volumes?${filterParameter({ name: [name] })}`
}

export function listVolumeNames(listing: Json): readonly string[] {
  return itemsOf(getProperty(listing, 'Volumes')).map(volume => textAt(volume, 'Name'))
}

export function formatNames(container: Json): string {
  return itemsOf(getProperty(container, 'Names'))
    .map(name => stringOrEmpty(name).replace(/^\//, ''))
    .join(',')
}

export function formatImage(container: Json): string {
  return textAt(container, 'Image') || '<no image>'
}

/** Formats a container's creation time as `docker ps` does on a host whose time zone is UTC. */
export function formatCreatedAt(container: Json): string {
  const created = new Date(numberAt(container, 'Created') * 1000).toISOString()
  return `${created.slice(0, 10)} ${created.slice(11, 19)} +0000 UTC`
}

/**
 * Formats published ports in the order of `docker ps`.
 * Unlike `docker ps`, writes no ranges and omits unpublished ports.
 */
export function formatPorts(container: Json): string {
  return itemsOf(getProperty(container, 'Ports') ?? null)
    .filter(port => textAt(port, 'IP', '') !== '')
    .map(port => ({
      address: textAt(port, 'IP'),
      outer: numberAt(port, 'PublicPort'),
      inner: numberAt(port, 'PrivatePort'),
      protocol: textAt(port, 'Type'),
    }))
    .sort(
      (a, b) =>
        Number(a.outer !== a.inner) - Number(b.outer !== b.inner) ||
        Number(a.address > b.address) - Number(a.address < b.address) ||
        a.outer - b.outer,
    )
    .map(({ address, outer, inner, protocol }) => `${address}:${outer}->${inner}/${protocol}`)
    .join(', ')
}
