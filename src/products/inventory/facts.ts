import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, stringOrEmpty } from '../../os/text.ts'
import {
  factQuery,
  lookUpAnswer,
  type Fact,
  type Facts,
  type TypedQuery,
  isBeforeFirstQuery,
} from '../../plan/fact.ts'
import type { Command, HostName, Json } from '../../plan/step.ts'
import type { RegistrySpec, ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { asDtrTopology, type DtrTopology, dtrPingQuery } from '../dtr/queries.ts'
import { getStorageFolder } from '../registry/config.ts'
import {
  buildCurlLoginFromArgs,
  buildTestLoginQueryArgs,
  getUrlScheme,
  registryMemberQuery,
} from '../registry/facts.ts'
import { runningQuery } from '../registry/running.ts'
import { type Inventory, parseInventory, type InventoryFailure, parsePullSample } from './inventory.ts'
import { inventoryScript } from './script.ts'

/** A registry host, with the address and login for querying the registry on that same host. */
export interface RegistryAccess {
  readonly host: HostName
  readonly args: { readonly [name: string]: Json }
}

export function accessDtrReplica({ dtr, ucp }: DtrTopology, replica: ReplicaSpec): RegistryAccess {
  const { host, httpsPort } = replica
  const login = { username: ucp.adminUsername, password: { ...ucp.adminPassword } }
  const name = new URL(dtr.externalUrl).host
  return { host, args: { catalog: 'dtr', url: `https://127.0.0.1:${httpsPort}`, name, ...login } }
}

export function accessRegistryMember(spec: RegistrySpec, host: HostName, facts: Facts): RegistryAccess {
  const { scheme = getUrlScheme(spec), port = spec.port } =
    lookUpAnswer(runningQuery(spec, host), facts) ?? {}
  const url = `${scheme}://127.0.0.1:${port}`
  return { host, args: { catalog: 'v2', url, ...buildTestLoginQueryArgs(spec) } }
}

/**
 * Lists the hosts through which runbook can query the registry, except for hosts that are known to be down. The list is empty for
 * a pull-through mirror, which has no images of its own.
 */
export function listRegistryAccesses(topology: Topology, facts: Facts): readonly RegistryAccess[] {
  const [dtrTopology, { registry }] = [asDtrTopology(topology), topology]
  const areHostsUnread = isBeforeFirstQuery(facts)
  if (dtrTopology)
    return dtrTopology.dtr.replicas
      .filter(replica => areHostsUnread || lookUpAnswer(dtrPingQuery(replica), facts)?.healthy === true)
      .map(replica => accessDtrReplica(dtrTopology, replica))
  if (!registry || registry.mirrorOf) return []
  const mayServe = (host: HostName): boolean =>
    areHostsUnread || lookUpAnswer(registryMemberQuery(registry, host), facts)?.serves === true
  return registry.hosts.filter(mayServe).map(host => accessRegistryMember(registry, host, facts))
}

/**
 * Returns the storage folder and its owner if a backup can verify image layers there, which is faster than requesting each layer.
 * This applies only to the open-source registry with restic. restic uploads just the new data, so the requests would take most of
 * the backup's time. restic also verifies everything that it restores.
 */
export function findStorageArgs({ backup, registry, dtr, storage }: Topology) {
  const folder = getStorageFolder(storage)
  return backup?.restic && registry && !dtr && folder ? { folder, uid: String(registry.uid) } : undefined
}

export function buildImageInventoryCommand(
  args: Json | undefined,
  whichTags: 'all' | 'sample' | 'page',
  outputFile?: string,
): Command {
  const getArg = (name: string): string => stringOrEmpty(getProperty(args, name))
  const registryAccess = ['catalog', 'url', 'name', 'realm', 'service'].map(getArg)
  const singleRepository = getArg('repository')
  const whatToList = singleRepository ? ['repository', singleRepository] : [whichTags, getArg('after')]
  const layerFolderAndOwner = getArg('folder') ? [getArg('folder'), getArg('uid')] : []
  const hasOptionalArgs = outputFile !== undefined || layerFolderAndOwner.length > 0
  const optionalArgs = hasOptionalArgs ? [outputFile ?? '', ...layerFolderAndOwner] : []
  const scriptArgs = [...registryAccess, ...whatToList, ...optionalArgs]
  const listAndVerifyTags = scriptCommand(inventoryScript, 'runbook-inventory', scriptArgs)
  return { ...listAndVerifyTags, stdin: buildCurlLoginFromArgs(args) }
}

const sampleFact: Fact<Inventory | InventoryFailure> = {
  name: 'inventory.sample',
  about:
    'Test-pulls a few of your own tags from the registry on this host, args {catalog, url, name, username, password, realm, service}: {tags: [{tag, digest, fault}], isWhole}, or {unlisted: why, isDenied}. A test pull reads the manifests and the first byte of every layer.',
  scope: 'cluster',
  volatile: true,
  probe: args => buildImageInventoryCommand(args, 'sample'),
  parse: ({ code, stdout }) => (code === 0 ? parsePullSample(stdout) : undefined),
}

const pageFact: Fact<Inventory | InventoryFailure> = {
  name: 'inventory.page',
  about:
    'Like inventory.sample, but for a page of a few thousand tags, starting after the repository in args {after}. A result with {more: repository} has a next page. With args {repository}, checks only that repository. With args {folder, uid}, checks most layers directly in that storage.',
  scope: 'cluster',
  volatile: true,
  timeoutSeconds: 3600,
  probe: args => buildImageInventoryCommand(args, 'page'),
  parse: ({ code, stdout }) => (code === 0 ? parseInventory(stdout) : undefined),
}

export const inventoryFacts: readonly Fact[] = [sampleFact, pageFact]

export function inventoryPageQuery({ host, args }: RegistryAccess, after: string) {
  return factQuery(pageFact, host, { ...args, after })
}

type SampleQuery = TypedQuery<Inventory | InventoryFailure>

/** Returns a query that test-pulls a few of the users' images. The list is empty if no host serves the registry. */
export function listImageSampleQueries(topology: Topology, facts: Facts): readonly SampleQuery[] {
  return listRegistryAccesses(topology, facts)
    .slice(0, 1)
    .map(({ host, args }) => factQuery(sampleFact, host, args))
}

/** Returns the result of test-pulling a few of the users' images, or undefined if that test has not run. */
export function findImageSample(topology: Topology, facts: Facts): Inventory | InventoryFailure | undefined {
  const [query] = listImageSampleQueries(topology, facts)
  return (query && lookUpAnswer(query, facts)) ?? undefined
}

/**
 * Returns a query for each registry host that test-pulls a few images.
 * This is for plans that must choose their queries before they know which hosts are up.
 */
export function listImageSampleQueriesOfAllHosts(topology: Topology): readonly SampleQuery[] {
  const noFactsYet: Facts = new Map()
  return listRegistryAccesses(topology, noFactsYet).map(({ host, args }) => factQuery(sampleFact, host, args))
}
