/**
 * Simulates the scripts that manage the cluster of a custom service (from `services:` in the playbook). They read the cluster's
 * id, start the cluster when all members are down, and add or remove members.
 */
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { CLUSTER_SCRIPT_PREFIX, getPositionPath } from '../products/customServices/clusterOps.ts'
import {
  IDENTITY_SCRIPT_NAME,
  ID_OF_EMPTY_MEMBER,
  RECORD_CLUSTER_ID_SCRIPT_NAME,
  NOTES_DIR,
} from '../products/customServices/identity.ts'
import type { Simulator, Simulation } from '../simulator/simulation.ts'
import {
  getClusterIdKey,
  getDataLostKey,
  type Cluster,
  listMemberAddresses,
  listServingHosts,
  parseCluster,
  readClusterId,
  readStoredId,
  setMembers,
  getLeftOutKey,
  listAbsentHosts,
} from './state/serviceCluster.ts'

export const serviceClusterSimulator: Simulator = (line, host, simulation) => {
  const { name: script = '', args = [] } = parseScriptCall(line) ?? {}
  if (script === IDENTITY_SCRIPT_NAME || script === RECORD_CLUSTER_ID_SCRIPT_NAME) {
    const [, name = '', json = '', expectedId] = args
    return simulateReadingOrSavingClusterId(simulation, host, parseCluster(name, json), expectedId)
  }
  if (!script.startsWith(CLUSTER_SCRIPT_PREFIX)) return undefined
  const [name = '', , , json = '', , word = '', ...positions] = args
  const cluster = parseCluster(name, json)
  const { files = {}, state = {} } = simulation.hosts[host] ?? {}
  const { address, services } = getOsState(simulation, host)
  const setActive = (active: boolean): void => {
    for (const unit of cluster.units) Object.assign(services[unit] ?? {}, { active })
  }
  switch (script.slice(CLUSTER_SCRIPT_PREFIX.length)) {
    case 'measure': {
      const isHealthy = listServingHosts(simulation, cluster).includes(host)
      const hasData = readStoredId(simulation, host, cluster) !== undefined
      const position = hasData ? JSON.stringify(state['position'] ?? 0) : 'empty'
      files[getPositionPath(name)] = { content: isHealthy ? 'healthy' : position, mode: '0644' }
      setActive(isHealthy)
      break
    }
    case 'found': {
      const numbers = positions.map(position => (position === 'empty' ? -1 : Number(position)))
      if (positions.includes('healthy') || numbers.indexOf(Math.max(...numbers)) + 1 !== Number(word)) break
      setActive(true)
      // A service stores its member list with its data. If no member has data, the new cluster starts
      // with the playbook's members.
      if (Math.max(...numbers) === -1) setMembers(simulation, cluster, cluster.addresses)
      state[`founder of ${name}`] = true
      simulation.shared[getLeftOutKey(name)] = listAbsentHosts(simulation)
      simulation.shared[`leader of ${name}`] = host
      break
    }
    case 'add':
      if (word === '-')
        setMembers(simulation, cluster, [...listMemberAddresses(simulation, cluster), address])
      break
    case 'remove': {
      const remaining = listMemberAddresses(simulation, cluster).filter(member => member !== word)
      setMembers(simulation, cluster, remaining)
    }
  }
  return exit(0)
}

/** @param expectedId omit this to just read the cluster id. If given, the cluster id is verified and saved on the host. */
function simulateReadingOrSavingClusterId(
  simulation: Simulation,
  host: string,
  cluster: Cluster,
  expectedId?: string,
) {
  const { files = {}, state = {} } = simulation.hosts[host] ?? {}
  const id = readClusterId(simulation, host, cluster)
  const path = `${NOTES_DIR}/${cluster.name}`
  const isOnlyReading = expectedId === undefined
  if (isOnlyReading) return exit(0, `${id ?? ID_OF_EMPTY_MEMBER}\n${files[path]?.content ?? ''}`)
  if (id !== Number(expectedId)) return exit(1, '', 'this member belongs to another cluster\n')
  // The file holds the id and the time of saving. Newer clusters have higher ids, so we can use the id as a fake time.
  const savedAtSeconds = id
  files[path] = { content: `${id} ${savedAtSeconds}\n`, mode: '0644' }
  // Store the cluster id and the member list now. The queries that compute them are read-only, and could not store them.
  const units = cluster.units.join(' ')
  Object.assign(state, { [getClusterIdKey(units)]: id, [getDataLostKey(units)]: false })
  simulation.shared[getClusterIdKey(units)] = id
  setMembers(simulation, cluster, listMemberAddresses(simulation, cluster))
  return exit(0)
}
