// Safety checks for restoring a backup onto a second cluster (the copy). They refuse a copy that shares hosts, addresses or
// storage with the original cluster. The checks never contact the original's hosts.
import { lockableHosts } from '../../compile/usedHosts.ts'
import { listStorageMarkerQueries } from '../../diagnosis/registry.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import { isSameNetwork } from '../../plan/ip.ts'
import type { HostName, StoreAddress } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listAllowedAddresses, toBareAddress } from '../../products/copy/addresses.ts'
import { copyHostQuery } from '../../products/copy/facts.ts'
import type { ClusterAddress, DataPlace, Original } from '../../playbook/copy.ts'
import { doFoldersOverlap, listDataPlaces, wouldOverwrite } from './dataPlaces.ts'

/**
 * How much of a backup is restored onto the second cluster. 'part' means a single volume or service, which is restored into a
 * running cluster without any of the registry's settings.
 */
export type CopyExtent = 'whole' | 'part'

const HELP_BY_SECTION: { readonly [section: string]: string } = {
  storage:
    'give the copy another NFS server, its own bucket with its own keys, or `storage: { kind: local }`',
  steps: 'give the copy its own share, mount this one with `options: ro`, or leave the step out',
  stacks: "set the volume's server or name by a variable, and give the copy another value",
  copy: 'remove this address. To let hosts pull images from it, list it under `copy.downloadsFrom`',
  backup: 'give the copy its own place for backups, or write `backup: null`',
}

function reportShared(path: readonly string[], message: string): Finding {
  const help = HELP_BY_SECTION[path[0] ?? ''] ?? `give the copy its own '${path.join('.')}'`
  return createFinding('RB0944', path, message, help)
}

function covers(addressOrRange: string, address: string): boolean {
  const [base = '', bits] = addressOrRange.split('/')
  return bits === undefined ? base === address : isSameNetwork(base, address, Number(bits))
}

function checkAddresses(
  copy: Topology,
  original: Original,
  extent: CopyExtent,
  listAliases: (address: ClusterAddress, isOwn: boolean) => readonly string[] = () => [],
): readonly Finding[] {
  const guarded = listAllowedAddresses(copy).filter(({ path }) => extent === 'whole' || path[0] === 'hosts')
  return guarded.flatMap(own => {
    const isCovered = (address: string) =>
      [own.address, ...listAliases(own, true)].some(one => covers(one, address))
    // The two clusters may use the same object store server. `checkPlaces` verifies that their buckets differ.
    const twin = original.addresses
      .filter(other => !(own.isObjectStore && other.isObjectStore))
      .find(other => [other.address, ...listAliases(other, false)].some(isCovered))
    if (!twin) return []
    const describe = ({ path, address }: ClusterAddress): string => `'${path.join('.')}' (${address})`
    return reportShared(
      own.path,
      `${describe(own)} of ${copy.name} leads to ${describe(twin)} of ${original.name}`,
    )
  })
}

function locateStore(store: StoreAddress, { hosts }: Topology): string {
  if ('s3' in store) return `${toBareAddress(store.s3.endpoint)}/${store.s3.bucket}/${store.s3.prefix}`
  return 'host' in store ? `${hosts[store.host]?.address}:${store.path}` : store.directory
}

function describeWhatMustDiffer(topology: Topology) {
  const { name, backup, loadBalancer: balancer } = topology
  return {
    name,
    'backup.to': backup && locateStore(backup.store, topology),
    'backup.restic.repository': backup?.restic?.repository,
    'backup.images.snapshot': backup?.images?.kind === 'snapshot' ? backup.images.restore : undefined,
    'loadBalancer.add': balancer?.kind === 'external' ? balancer.add : undefined,
  }
}

/**
 * Refuses to let the copy and the original cluster keep data in the same share or bucket.
 * Other shares that both clusters can write to are refused too, but `accept:` can allow those.
 */
function checkPlaces(
  { name }: Topology,
  places: readonly DataPlace[],
  original: Original,
  listAliases: (server: string) => readonly string[] = () => [],
): readonly Finding[] {
  const listNames = ({ server }: DataPlace) => [server, ...listAliases(server)]
  const findings = places.flatMap((own): Finding | [] => {
    const onSameServer = original.places.filter(other =>
      listNames(other).some(one => listNames(own).includes(one)),
    )
    const shared = onSameServer.filter(other => doFoldersOverlap(own, other))
    const place = `${own.server}:${own.folder}`
    if (shared.some(other => wouldOverwrite(own, other))) {
      const verb = own.path[0] === 'storage' ? 'hold' : 'mount'
      return reportShared(
        own.path,
        `${own.subject} of ${name} would ${verb} the live data of ${original.name} (${place})`,
      )
    }
    if (own.secret !== undefined && onSameServer.some(({ secret }) => secret === own.secret))
      return reportShared(own.path, `${own.subject} of ${name} has the key to the bucket of ${original.name}`)
    if (shared.length === 0) return []
    const message = `${own.subject} lets ${name} write to ${place}, which ${original.name} uses too`
    return createFinding('RB0942', own.path, message, HELP_BY_SECTION[own.path[0] ?? ''])
  })
  return [...new Map(findings.map(finding => [finding.message, finding])).values()]
}

/**
 * Reports names, addresses and storage locations that the playbook of a cluster's copy shares with the original's playbook.
 * The caller must have made the backup folders in both playbooks absolute paths.
 */
export function checkPlaybooksAreApart(
  copy: Topology,
  original: Topology,
  described: Original,
  extent: CopyExtent,
): readonly Finding[] {
  const ofOriginal = new Map(Object.entries(describeWhatMustDiffer(original)))
  const shared = Object.entries(describeWhatMustDiffer(copy))
    .filter(
      ([key, value]) =>
        value !== undefined && canonicalJson(value) === canonicalJson(ofOriginal.get(key) ?? null),
    )
    .filter(([key]) => extent === 'whole' || key === 'name')
  return [
    ...shared.map(([key]) =>
      reportShared(key.split('.'), `${copy.name} has the same '${key}' as ${original.name}`),
    ),
    ...(extent === 'whole' ? checkPlaces(copy, listDataPlaces(copy), described) : []),
    ...checkAddresses(copy, described, extent),
  ]
}

const buildHostQuery = (topology: Topology, host: HostName) =>
  copyHostQuery(topology, host, listDataPlaces(topology))

export function listCopyQueries(topology: Topology) {
  return [
    ...lockableHosts(topology).map(host => buildHostQuery(topology, host)),
    ...listStorageMarkerQueries(topology),
  ]
}

export const readCopyHost = (topology: Topology, facts: Facts, host: HostName) =>
  lookUpAnswer(buildHostQuery(topology, host), facts)

/** Returns the IP addresses to which the given host name resolves on the hosts of the cluster's copy. */
export function resolveOnHosts(topology: Topology, facts: Facts, name: string): readonly string[] {
  const lines = lockableHosts(topology).flatMap(host => readCopyHost(topology, facts, host)?.name ?? [])
  return lines.filter(line => line.startsWith(`${name} `)).map(line => line.slice(name.length + 1))
}

/**
 * Detects overlaps between a cluster's copy and the original cluster that the two playbooks do not show, such as one machine with
 * two names. It uses what the copy's hosts report, such as their interface addresses and DNS lookups.
 * @param volumes the volumes to restore; undefined if the whole backup is restored
 */
export function checkHostsAreApart(
  topology: Topology,
  facts: Facts,
  volumes?: readonly string[],
): readonly Finding[] {
  const { original } = topology
  const extent = volumes ? 'part' : 'whole'
  if (!original || isBeforeFirstQuery(facts)) return []
  const ofHosts = lockableHosts(topology).flatMap(host => {
    const answer = readCopyHost(topology, facts, host)
    const help = 'this check needs root, the program `ip`, and Docker either answering or stopped'
    if (!answer)
      return createFinding('RB0944', ['hosts', host], `cannot tell which cluster ${host} belongs to`, help)
    const hasOriginalManager = original.addresses.some(({ address }) => answer.peer.includes(address))
    if (!answer.cluster.includes(original.name) && !hasOriginalManager) return []
    return reportShared(['hosts', host], `${host} is a host of ${original.name}`)
  })
  const ofAddresses = checkAddresses(
    topology,
    original,
    extent,
    ({ address, path: [section, host = ''] }, isOwn) => {
      const interfaces = isOwn && section === 'hosts' ? readCopyHost(topology, facts, host)?.address : []
      return [...resolveOnHosts(topology, facts, address), ...(interfaces ?? [])]
    },
  )
  const places = listDataPlaces(topology, facts).filter(
    ({ localFolder = '' }) => !volumes || volumes.includes(localFolder),
  )
  const ofPlaces = checkPlaces(topology, places, original, name => resolveOnHosts(topology, facts, name))
  const [user] = listStorageMarkerQueries(topology).flatMap(query => lookUpAnswer(query, facts)?.others ?? [])
  if (user === undefined || extent === 'part') return [...ofHosts, ...ofAddresses, ...ofPlaces]
  const help = 'give the copy its own storage. A copy of the images must leave out the files .runbook-*'
  const ofStorage = createFinding(
    'RB0944',
    ['storage'],
    `the storage of ${topology.name} is in use by ${user}`,
    help,
  )
  return [...ofHosts, ...ofAddresses, ...ofPlaces, ofStorage]
}

export function checkPlaybookIsDisposable({ name, copy, services }: Topology): readonly Finding[] {
  const refuse = (key: string, message: string, help: string) => [
    createFinding('RB0945', [key], message, help),
  ]
  if (copy?.disposable !== true)
    return refuse(
      'copy',
      `${name} does not declare its hosts disposable`,
      'if a drill may wipe them, write `copy: { disposable: true }`',
    )
  if (!services) return []
  const help = 'leave the services out of the spare playbook; `runbook backup trial FILE` verifies their data'
  return refuse('services', `a drill cannot wipe the declared services of ${name}`, help)
}

const MAX_NAMED_HOLDINGS = 4

export function checkHostsAreDisposable(topology: Topology, facts: Facts): readonly Finding[] {
  const hosts = lockableHosts(topology)
  const ownAddresses = hosts.flatMap(host => [
    topology.hosts[host]?.address,
    ...(readCopyHost(topology, facts, host)?.address ?? []),
  ])
  return hosts.flatMap(host => {
    const { cluster = [], claim = [], peer = [], holds = [] } = readCopyHost(topology, facts, host) ?? {}
    const foreign = [
      ...[...cluster, ...claim]
        .filter(name => name !== topology.name)
        .map(name => `runbook's files of cluster ${name}`),
      ...peer
        .filter(address => !ownAddresses.includes(address))
        .map(address => `a swarm manager at ${address}`),
      ...holds,
    ]
    if (foreign.length === 0) return []
    const message = `${host} is not empty, and no drill of ${topology.name} created these: ${foreign.slice(0, MAX_NAMED_HOLDINGS).join(', ')}`
    return createFinding(
      'RB0945',
      ['hosts', host],
      message,
      'remove them from the host if nobody needs them, or name another host',
    )
  })
}
