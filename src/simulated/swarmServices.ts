// Simulates the queries that list all services and tasks of a swarm, regardless of their stack.
import { exitWithLines } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { BROKEN_MARK, BROKEN_WARNING } from '../products/maintenance/nodeOutage.ts'
import type { Simulator } from '../simulator/simulation.ts'
import { rejectUnlessEngineIsUp } from './docker/errors.ts'
import { rejectUnlessActiveManager } from './docker/swarm.ts'
import { getVersion } from './serviceRequests.ts'
import { listTasks } from './stackTasks.ts'
import { findNodeOfHost, findSwarmOfHost, isNodeUp } from './state/docker.ts'

const NOTE = '/var/lib/runbook/outage'

export const swarmServicesSimulator: Simulator = (line, host, simulation) => {
  const { name } = parseScriptCall(line) ?? {}
  const { files = {} } = simulation.hosts[host] ?? {}
  const readNote = () => (files[NOTE]?.content ?? '').split('\n').filter(Boolean)
  if (name === 'runbook-swarm-note-broken') {
    files[NOTE] = { content: line.stdin ?? '', mode: '0644' }
    const broken = readNote()
      .filter(one => one.startsWith(BROKEN_MARK))
      .map(one => one.slice(BROKEN_MARK.length))
    return exitWithLines(broken.map(service => `warning[RB1253] service ${service} ${BROKEN_WARNING}`))
  }
  if (name !== 'runbook-swarm-services' && name !== 'runbook-swarm-node-tasks') return undefined
  const engineError = rejectUnlessEngineIsUp(simulation, host)
  if (engineError) return engineError
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  const services = Object.values(swarm?.stacks ?? {}).flatMap(stack => Object.values(stack.services))
  const tasks = swarm ? services.flatMap(service => listTasks(service, swarm, simulation)) : []
  if (name === 'runbook-swarm-node-tasks') {
    const nodeId = findNodeOfHost(simulation, host)?.id
    const running = tasks.filter(({ NodeID, Status }) => NodeID === nodeId && Status.State === 'running')
    const lines = running.map(({ ID, ServiceID, Spec }) => `${ID} ${ServiceID} ${Spec.ContainerSpec.Image}`)
    return exitWithLines([...readNote(), ...lines])
  }
  const apiServices = services.map(service => ({
    ID: service.spec.Name,
    Spec: service.spec,
    Version: getVersion(service),
    UpdateStatus: { State: service.update },
  }))
  const apiNodes = Object.entries(swarm?.nodes ?? {}).map(([ID, node]) => ({
    ID,
    Spec: { Role: node.role, Availability: node.availability, Labels: node.labels },
    Status: { State: isNodeUp(simulation, node) ? 'ready' : 'down' },
    Description: { Hostname: node.hostname },
  }))
  const answers = [apiServices, tasks, apiNodes].map(answer => JSON.stringify(answer))
  return (
    rejectUnlessActiveManager(host, simulation) ?? exitWithLines([...answers, line.env['NODE_TASKS'] ?? ''])
  )
}
