import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { INVENTORY_FORMAT, SAMPLE_TAGS, TEST_REPOSITORY } from '../products/inventory/script.ts'
import { registryPaths } from '../products/registry/paths.ts'
import type { Simulator, Simulation } from '../simulator/simulation.ts'
import { isAdminLogin } from './dtr/api.ts'
import { dtrCanReachUcp } from './dtr/trust.ts'
import {
  findRunningReplicaIdOnPort,
  getBlobStoreId,
  getSimulatedDtr,
  simulateDtrHealthCheck,
} from './state/dtr.ts'
import { getFilesLoadedByRegistry, resolveStorageName, simulateRegistryHttpStatus } from './state/registry.ts'
import { getSimulatedStore, listSimulatedImages } from './state/storage.ts'

/** The lines of an inventory by tag, or the HTTP status with which the registry refuses to list them. */
type Listing = readonly (readonly [tag: string, line: string])[] | number

/** Simulates the scripts that list and pull the tags of a registry, and that read the note of a loss. */
export const inventorySimulator: Simulator = (line, host, simulation) => {
  const { name, args = [] } = parseScriptCall(line) ?? {}
  if (name === 'runbook-loss-note')
    return exit(0, simulation.hosts[host]?.files[args[0] ?? '']?.content ?? '')
  if (name !== 'runbook-inventory') return undefined
  const [catalog, url = '', , , , extent, repository, file] = args
  const port = Number(url.slice(url.lastIndexOf(':') + 1))
  const listing =
    catalog === 'dtr'
      ? listDtrTags(simulation, host, port, line.stdin ?? '')
      : listStoredTags(simulation, host, port)
  const isWanted = (tag: string): boolean => extent !== 'repository' || tag.startsWith(`${repository}:`)
  const wanted = typeof listing === 'number' ? listing : listing.filter(([tag]) => isWanted(tag))
  const text = [INVENTORY_FORMAT, ...formatListing(wanted, extent === 'sample'), ''].join('\n')
  if (!file) return exit(0, text)
  Object.assign(simulation.hosts[host]?.files ?? {}, { [file]: { content: text, mode: '0600' } })
  return exit(0)
}

function formatListing(listing: Listing, isSample: boolean): readonly string[] {
  if (typeof listing === 'number') return [`unlisted ${String(listing).padStart(3, '0')}`]
  const lines = listing
    .filter(([tag]) => !new RegExp(TEST_REPOSITORY).test(tag.slice(0, tag.lastIndexOf(':'))))
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([, line]) => line)
  if (!isSample || lines.length === 0) return [...lines, 'end']
  const step = Math.ceil(lines.length / SAMPLE_TAGS)
  return [...lines.toReversed().filter((_, i) => i % step === 0), 'sampled']
}

function listDtrTags(simulation: Simulation, host: string, port: number, login: string): Listing {
  const dtr = getSimulatedDtr(simulation)
  const id = findRunningReplicaIdOnPort(simulation, host, port)
  const ping = simulateDtrHealthCheck(simulation, host, port)
  if (!dtr || id === undefined || !ping) return 0
  if (ping.code !== 200 || !dtrCanReachUcp(simulation, host)) return 500
  if (!isAdminLogin(simulation, login)) return 401
  const store = getBlobStoreId(simulation, dtr, id)
  return Object.entries(dtr.tags).map(([tag, { digest, stores }]) => [
    tag,
    stores.includes(store) ? `ok ${tag} ${digest}` : `broken ${tag} ${digest} layer 404`,
  ])
}

function listStoredTags(simulation: Simulation, host: string, port: number): Listing {
  const status = simulateRegistryHttpStatus(simulation, host, port)
  if (status !== 200 && status !== 401) return status
  const config = getFilesLoadedByRegistry(simulation, host)?.[registryPaths.config] ?? ''
  const store = getSimulatedStore(simulation, resolveStorageName(simulation, host, config))
  return listSimulatedImages(store).map(([tag, digest]) => [tag, `ok ${tag} ${digest}`])
}
