/**
 * Reads settings, such as versions and ports, from the running services. For repairs and backups, these live values take
 * precedence over both the playbook and the settings that runbook stored on the hosts.
 */
import { getProperty } from '../os/text.ts'
import { type Facts, lookUpAnswer, factKey } from '../plan/fact.ts'
import type { FactRef, HostName, Json } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { dtrReplicaQuery } from '../products/dtr/queries.ts'
import { registryMemberQuery } from '../products/registry/facts.ts'
import { sharedMountQuery, toNfsUrl } from '../products/registry/mount.ts'
import { registryPaths } from '../products/registry/paths.ts'
import { hasOldScheme, listRegistryHostsInRestartOrder } from '../products/registry/rollout.ts'
import { getUcpVersion } from './ucpNodes.ts'
import { cacheByPair } from '../plan/cached.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import { pickPrimaryManager } from './primaryManager.ts'
import { ucpSpecAtVersion } from '../products/ucp/upgradePath.ts'
import { ucpNodeQuery } from '../products/ucp/facts.ts'
import { findLostStorage } from './lostStorage.ts'

export function listRunningValueQueries({ ucp, dtr }: Topology): readonly FactRef[] {
  return [...(ucp?.managers.map(ucpNodeQuery) ?? []), ...(dtr?.replicas.map(dtrReplicaQuery) ?? [])]
}

/** Lists the different versions of UCP's managers, and of DTR's running replicas. */
export function listRunningVersions({ ucp, dtr }: Topology, facts: Facts) {
  const ofManagers = (ucp?.managers ?? []).flatMap(host => getUcpVersion(host, facts) ?? [])
  const replicas = (dtr?.replicas ?? []).flatMap(
    one => lookUpAnswer(dtrReplicaQuery(one), facts)?.[one.id] ?? [],
  )
  const ofReplicas = replicas.filter(({ running }) => running).map(({ version }) => version)
  return { ucp: [...new Set(ofManagers)], dtr: [...new Set(ofReplicas)] }
}

/**
 * Keeps a repair or backup from making changes that are reserved for `runbook apply`.
 * These changes are finishing a UCP upgrade, and moving the images to a new storage.
 */
export const withoutWaitingChanges = cacheByPair((topology: Topology, facts: Facts): Topology => {
  const { ucp, dtr, registry } = topology
  const version = ucp && getUcpVersion(pickPrimaryManager(ucp, facts), facts)
  const withoutMove = <Spec extends { readonly moveImages?: true }>({ moveImages: _, ...spec }: Spec) => spec
  const running = {
    ...(ucp && version && version !== ucp.version && { ucp: ucpSpecAtVersion(ucp, version) }),
    ...(dtr?.moveImages && { dtr: withoutMove(dtr) }),
    ...(registry?.moveImages && { registry: withoutMove(registry) }),
  }
  return Object.keys(running).length === 0 ? topology : { ...topology, ...running }
})

/**
 * Returns a copy of the query results in which every installed Docker Engine appears to have the playbook's version.
 * A plan made from this copy does not upgrade any engine, and is not refused because an engine has the wrong version.
 */
export const withEnginesAsWanted = cacheByPair((topology: Topology, facts: Facts): Facts => {
  const outdated = topology.docker.hosts.flatMap(host => {
    const query = engineQuery(topology, host)
    const engine = lookUpAnswer(query, facts)
    if (!engine || engine.asWanted) return []
    return [[factKey(query), { ...engine, asWanted: true, version: topology.docker.version }] as const]
  })
  return outdated.length === 0 ? facts : new Map([...facts, ...outdated])
})

/** Finds the DTR replicas that listen on a different HTTPS port than configured. Returns a map from host to actual port. */
export function findOtherReplicaPorts({ dtr }: Topology, facts: Facts): ReadonlyMap<HostName, number> {
  const ports = (dtr?.replicas ?? []).flatMap(replica => {
    const port = lookUpAnswer(dtrReplicaQuery(replica), facts)?.[replica.id]?.httpsPort
    return port === undefined || port === replica.httpsPort ? [] : [[replica.host, port] as const]
  })
  return new Map(ports)
}

/**
 * Lists the queries that check the open-source registry with its last applied port and version.
 * The playbook's own queries are not enough, because the user may have edited the port or version since.
 */
export function listClashQueries({ registry }: Topology): readonly FactRef[] {
  return registry?.hosts.map(host => registryMemberQuery(registry, host)) ?? []
}

/**
 * Lists the playbook keys, such as 'registry.secret', that were edited in a way that is incompatible with the running registry.
 * A new registry host with the edited settings could not serve alongside the existing hosts.
 */
export function listEditsThatBlockNewRegistryHosts(topology: Topology, facts: Facts): readonly string[] {
  const { registry } = topology
  if (!registry) return []
  const members = listRegistryHostsInRestartOrder(topology, registry, facts)
  // An edit that is already being rolled out blocks nothing, because a repair updates the remaining hosts too.
  const isEditAlreadyRollingOut = members.some(({ state }) => state === 'done')
  if (isEditAlreadyRollingOut || findLostStorage(topology, facts)) return []
  const serving = members.filter(({ state }) => state === 'serving')
  return [
    ...(serving.some(({ oldStorage }) => oldStorage !== undefined) ? ['storage'] : []),
    ...(serving.some(({ hasOldSecret }) => hasOldSecret) ? ['registry.secret'] : []),
    ...(serving.some(({ oldEndpoint }) => oldEndpoint && oldEndpoint.port !== registry.port)
      ? ['registry.port']
      : []),
    ...(serving.some(member => hasOldScheme(registry, member)) ? ['registry.certificates'] : []),
  ]
}

/**
 * Lists the queries that find the NFS export which the registry still uses after the user has changed `storage` in the playbook.
 */
export function listQueriesForFormerNfsExport(topology: Topology, facts: Facts): readonly FactRef[] {
  const { registry } = topology
  const members = registry ? listRegistryHostsInRestartOrder(topology, registry, facts) : []
  const inService = members.filter(({ state }) => state === 'serving' || state === 'done')
  const areAllOnFormerExport = inService.every(({ oldStorage = '' }) => isNfsLocation(oldStorage))
  return areAllOnFormerExport && !findLostStorage(topology, facts)
    ? inService.map(({ host }) => sharedMountQuery(host))
    : []
}

function isNfsLocation(storage: string): boolean {
  const isServerAndPath = /^\S+:\//.test(storage)
  const isConfigLineOfMountPoint = storage === `rootdirectory "${registryPaths.shared}"`
  return isServerAndPath || isConfigLineOfMountPoint
}

/** Returns the old NFS export that all serving members still mount, in the form of a playbook's `storage` section. */
export function findNfsStorageStillInUse(topology: Topology, facts: Facts): object | undefined {
  const mounts = listQueriesForFormerNfsExport(topology, facts).map(query => lookUpAnswer(query, facts))
  const sources = new Set(mounts.map(mount => getProperty(getActiveMount(mount), 'source')))
  const [source] = sources
  if (sources.size !== 1 || typeof source !== 'string') return undefined
  const options = getProperty(getMountAtBoot(mounts[0]), 'options')
  return { kind: 'nfs', url: toNfsUrl(source), options }
}

const getActiveMount = (answer: Json | undefined) => getProperty(answer, 'now')
const getMountAtBoot = (answer: Json | undefined) => getProperty(answer, 'boot')
