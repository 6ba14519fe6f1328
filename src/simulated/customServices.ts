/**
 * Simulates a custom service (from `services:` in the playbook). A member counts as healthy while its systemd units are running,
 * provided that enough other members are running too.
 */
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { SERVICE_PROBE_SCRIPT_NAME, CLIENT_SCRIPT_NAME } from '../products/customServices/facts.ts'
import { HAND_OVER_SCRIPT_NAME } from '../products/customServices/handOver.ts'
import type { Simulator } from '../simulator/simulation.ts'
import { getServiceKeys } from './state/customServices.ts'
import {
  hasMembershipCommands,
  listMemberAddresses,
  listRunningHosts,
  listServingHosts,
  parseCluster,
} from './state/serviceCluster.ts'

export const customServicesSimulator: Simulator = (line, host, simulation) => {
  const { name: script = '', args = [] } = parseScriptCall(line) ?? {}
  if (![SERVICE_PROBE_SCRIPT_NAME, HAND_OVER_SCRIPT_NAME, CLIENT_SCRIPT_NAME].includes(script))
    return undefined
  const [, key, service = '', json = ''] = args
  const cluster = parseCluster(service, json)
  const serving = listServingHosts(simulation, cluster)
  if (script === CLIENT_SCRIPT_NAME) {
    const [keys, wanted = ''] = [getServiceKeys(simulation, service), line.env['KEY']]
    if (!serving.includes(host)) return exit(1)
    if (key === 'write') keys.push(wanted)
    return key === 'find' && !keys.includes(wanted) ? exit(3, 'absent\n') : exit(0)
  }
  const lastLeader = simulation.shared[`leader of ${service}`]
  const leader = serving.find(name => name === lastLeader) ?? serving[0]
  if (script === HAND_OVER_SCRIPT_NAME) {
    if (leader !== host) return exit(0)
    const successor = serving.find(name => name !== host)
    if (successor === undefined) return exit(1, '', `no other member of ${service} can lead\n`)
    simulation.shared[`leader of ${service}`] = successor
    return exit(0)
  }
  const states = cluster.units.map(unit => getOsState(simulation, host).services[unit])
  if (!states.every(state => state?.active))
    return exit(0, states.includes(undefined) ? 'absent\n' : 'stopped\n')
  if (key === 'members.list') {
    const members = listMemberAddresses(simulation, cluster)
    const listed = hasMembershipCommands(cluster) ? members : listRunningHosts(simulation, cluster, members)
    return exit(0, `${listed.join('\n')}\nrunning 0\n`)
  }
  const passes = key === 'leader' ? leader === host : serving.includes(host)
  return exit(0, `\nrunning ${passes ? 0 : 1}\n`)
}
