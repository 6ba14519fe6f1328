import type { Finding } from '../../findings/finding.ts'
import { listenerQuery, describeListener } from '../../os/listener.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isWildcardBind } from './bindAddress.ts'
import { balancerQuery, findRunningProgramToReplace } from './facts.ts'
import { STATUS_PORT } from './nginxConfig.ts'
import { type ManagedSpec, listPools } from './pools.ts'
import { balancerPrograms } from './programs.ts'
import { renderBalancerConfig } from './renderConfig.ts'

/** Lists the ports that the balancer binds, each with the playbook key that configures it. */
function listBalancerPorts(topology: Topology, spec: ManagedSpec) {
  const frontendPorts = listPools(topology).map(({ bind, port, product }) => ({
    port,
    path: ['loadBalancer', product],
    bindsAllAddresses: isWildcardBind(bind),
    hasPortKey: port === spec[product]?.port,
  }))
  if (!balancerPrograms[spec.kind].alwaysUsesStatusPort && !spec.address) return frontendPorts
  const statusPort = { port: STATUS_PORT, path: ['loadBalancer'], bindsAllAddresses: true, hasPortKey: false }
  return [...frontendPorts, statusPort]
}

export function listPortListenerQueries(topology: Topology, spec: ManagedSpec): readonly FactRef[] {
  const ports = listBalancerPorts(topology, spec)
  return spec.hosts.flatMap(host => ports.map(({ port }) => listenerQuery(host, port)))
}

export function checkBalancerPortsAreFree(
  topology: Topology,
  spec: ManagedSpec,
  facts: Facts,
): readonly Finding[] {
  const { description } = renderBalancerConfig(topology, spec)
  return spec.hosts.flatMap(host => {
    const running = lookUpAnswer(balancerQuery(spec.kind, host), facts)
    if (running?.description === description) return []
    const managedPrograms: readonly (string | undefined)[] = [
      running ? spec.kind : undefined,
      findRunningProgramToReplace(spec, facts, host),
    ]
    const isMember = listPools(topology).some(({ servers }) => servers.some(server => server.host === host))
    return listBalancerPorts(topology, spec).flatMap(
      ({ port, path, bindsAllAddresses, hasPortKey }): readonly Finding[] => {
        const listener = lookUpAnswer(listenerQuery(host, port), facts)
        if (!listener || listener.unit === spec.kind || managedPrograms.includes(listener.program)) return []
        const stop =
          listener.unit === '' ? `stop ${listener.program}` : `run 'systemctl disable --now ${listener.unit}'`
        const alternative = hasPortKey
          ? `change '${path.join('.')}.port' in the playbook`
          : 'run the load balancer on another host'
        const severity = bindsAllAddresses && !isMember ? 'error' : 'warning'
        const message = `${spec.kind} needs port ${port} on ${host}, but ${describeListener(listener)} listens there`
        const help = `if the other program is not needed, ${stop} on host ${host}. Otherwise ${alternative}`
        return [{ code: 'RB0641', severity, path, host, message, help }]
      },
    )
  })
}
