import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { INVENTORY_FORMAT, SAMPLE_TAGS, TEST_REPOSITORY } from '../products/inventory/script.ts'
import type { Simulator, Simulation } from '../simulator/simulation.ts'
import { isAdminLogin } from './dtr/api.ts'
import { dtrCanReachUcp } from './dtr/trust.ts'
import {
  findRunningReplicaIdOnPort,
  getBlobStoreId,
  getSimulatedDtr,
  simulateDtrHealthCheck,
} from './state/dtr.ts'
import { resolveStorageName, simulateRegistryHttpStatus, getLoadedRegistryConfig } from './state/registry.ts'
import { getSimulatedStore, listSimulatedImages } from './state/storage.ts'

type TagLines = readonly (readonly [tag: string, line: string])[]
/** A registry's tags, or the HTTP status if listing the tags failed. The status is 0 if the registry did not respond. */
type TagsOrHttpError = TagLines | number

const END_OF_FULL_LIST = 'end'
const END_OF_SAMPLE = 'sampled'

/**
 * Simulates the scripts that list and pull a registry's tags, and the script that reads the file in which
 * runbook records lost images.
 */
export const inventorySimulator: Simulator = (line, host, simulation) => {
  const { name, args = [] } = parseScriptCall(line) ?? {}
  if (name === 'runbook-loss-note')
    return exit(0, simulation.hosts[host]?.files[args[0] ?? '']?.content ?? '')
  if (name !== 'runbook-inventory') return undefined
  const [catalog, url = '', , , , extent, repository, file] = args
  const port = Number(url.slice(url.lastIndexOf(':') + 1))
  const tagsOrHttpError =
    catalog === 'dtr'
      ? listDtrTags(simulation, host, port, line.stdin ?? '')
      : listStoredTags(simulation, host, port)
  const isWanted = ([tag]: TagLines[number]) => extent !== 'repository' || tag.startsWith(`${repository}:`)
  const lines =
    typeof tagsOrHttpError === 'number'
      ? [`unlisted ${String(tagsOrHttpError).padStart(3, '0')}`]
      : formatTagInventory(tagsOrHttpError.filter(isWanted), extent === 'sample')
  const text = [INVENTORY_FORMAT, ...lines, ''].join('\n')
  if (!file) return exit(0, text)
  Object.assign(simulation.hosts[host]?.files ?? {}, { [file]: { content: text, mode: '0600' } })
  return exit(0)
}

function formatTagInventory(tagLines: TagLines, isSample: boolean): readonly string[] {
  const lines = tagLines
    .filter(([tag]) => !new RegExp(TEST_REPOSITORY).test(tag.slice(0, tag.lastIndexOf(':'))))
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([, line]) => line)
  if (!isSample || lines.length === 0) return [...lines, END_OF_FULL_LIST]
  const stride = Math.ceil(lines.length / SAMPLE_TAGS)
  const evenSampleFromLastTag = lines.toReversed().filter((_, i) => i % stride === 0)
  return [...evenSampleFromLastTag, END_OF_SAMPLE]
}

function listDtrTags(simulation: Simulation, host: string, port: number, login: string): TagsOrHttpError {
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

function listStoredTags(simulation: Simulation, host: string, port: number): TagsOrHttpError {
  const status = simulateRegistryHttpStatus(simulation, host, port)
  if (status !== 200 && status !== 401) return status
  const config = getLoadedRegistryConfig(simulation, host) ?? ''
  const store = getSimulatedStore(simulation, resolveStorageName(simulation, host, config))
  return listSimulatedImages(store).map(([tag, digest]) => [tag, `ok ${tag} ${digest}`])
}
