import { lockableHosts } from '../../compile/usedHosts.ts'
import { fileFact } from '../../os/facts.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { DataPlace } from '../../playbook/copy.ts'
import type { Topology } from '../../playbook/topology.ts'
import { registryPaths } from '../registry/paths.ts'
import { listTrackedVolumes } from '../volumes/declared.ts'
import { isFolder } from '../volumes/folders.ts'
import { listAllowedAddresses } from './addresses.ts'
import { CUT_OFF_UNIT, lookScript } from './scripts.ts'

const KEYS = [
  'address',
  'name',
  'unresolved',
  'cluster',
  'claim',
  'unfinished',
  'peer',
  'holds',
  'lacks',
] as const

type CopyHost = { readonly [key in (typeof KEYS)[number]]: readonly string[] }

export const copyHostFact: Fact<CopyHost> = {
  name: 'copy.host',
  about:
    "Checks whether a host is already in use, before another cluster's backup is restored onto it. Lists the host's IP addresses {address}, the names that resolve to it {name} or do not resolve {unresolved}, the clusters in its records {cluster}, a drill's reservation {claim}, an unfinished restore {unfinished}, its swarm's managers {peer}, data that no drill created {holds}, and missing programs {lacks}.",
  scope: 'host',
  volatile: true,
  probe(args) {
    const { cluster, names, folders } = args as { cluster: string; names: string[]; folders: string[] }
    return scriptCommand(lookScript, 'runbook-copy-look', [cluster, names.join(' '), ...folders])
  },
  parse({ code, stdout }) {
    const lines = stdout.split('\n')
    if (code !== 0 || lines.at(-2) !== 'end') return undefined
    const listValues = (key: string): readonly string[] =>
      lines.filter(line => line.startsWith(`${key} `)).map(line => line.slice(key.length + 1))
    return Object.fromEntries(KEYS.map(key => [key, listValues(key).toSorted()])) as unknown as CopyHost
  },
}

export const cutOffFact: Fact<boolean> = {
  name: 'copy.cutOff',
  about: 'Whether a host of a restored cluster is isolated from the original cluster.',
  scope: 'host',
  probe: () => fileFact.probe({ path: CUT_OFF_UNIT }),
  parse(exit) {
    const file = fileFact.parse(exit, { path: CUT_OFF_UNIT })
    return file === undefined ? undefined : file !== null
  },
}

export const listCutOffQueries = (topology: Topology) =>
  lockableHosts(topology).map(host => factQuery(cutOffFact, host))

/** Lists the host folders that a restore writes data to, apart from Docker's own data folder. */
export function listDataFolders(topology: Topology): readonly string[] {
  const ofVolumes = listTrackedVolumes(topology)
    .map(({ name }) => name)
    .filter(isFolder)
  return topology.registry && topology.storage.kind === 'local'
    ? [...ofVolumes, registryPaths.data]
    : ofVolumes
}

const isHostName = (text: string): boolean => /^[\w.-]+$/.test(text)

export function copyHostQuery(topology: Topology, host: HostName, ownPlaces: readonly DataPlace[]) {
  const addresses = [...listAllowedAddresses(topology), ...(topology.original?.addresses ?? [])]
  const servers = [...ownPlaces, ...(topology.original?.places ?? [])].map(({ server }) => server)
  const names = [...new Set([...addresses.map(({ address }) => address), ...servers.filter(isHostName)])]
  return factQuery(copyHostFact, host, { cluster: topology.name, names, folders: listDataFolders(topology) })
}
