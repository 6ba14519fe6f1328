import { createFinding, type Finding } from '../../../findings/finding.ts'
import { machineQuery, fileFact, packageFact, serviceFact } from '../../../os/facts.ts'
import { sha256Hex } from '../../../plan/canonical.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { configAuthorQuery } from '../../../products/balancer/configAuthor.ts'
import { balancerQuery, haproxyQuery } from '../../../products/balancer/facts.ts'
import {
  findLineRejectedByHaproxy,
  findOutdatedPackagedHaproxy,
} from '../../../products/balancer/haproxyReleases.ts'
import { nginxFact } from '../../../products/balancer/nginx.ts'
import { type ManagedSpec, MIGRATED_POOL, listPools } from '../../../products/balancer/pools.ts'
import { checkBalancerPortsAreFree } from '../../../products/balancer/ports.ts'
import type { ServerStates } from '../../../products/balancer/program.ts'
import type { ProgramName } from '../../../products/balancer/programs.ts'
import { renderBalancerConfig } from '../../../products/balancer/renderConfig.ts'
import { checkSharedAddress } from './addressFindings.ts'

type StateCheck = (topology: Topology, spec: ManagedSpec, facts: Facts) => readonly Finding[]

const CHECKS_BY_PROGRAM: Readonly<Record<ProgramName, readonly StateCheck[]>> = {
  haproxy: [checkHaproxyVersion, checkHaproxyCrashLoops, checkDrainedServers],
  nginx: [],
}

export function checkBalancerState(topology: Topology, facts: Facts): readonly Finding[] {
  const spec = topology.loadBalancer
  if (spec === undefined || spec.kind === 'external') return []
  return [
    ...checkHandEditedConfigs(topology, spec, facts),
    ...checkBalancerPortsAreFree(topology, spec, facts),
    ...checkSharedAddress(topology, spec, facts),
    ...CHECKS_BY_PROGRAM[spec.kind].flatMap(check => check(topology, spec, facts)),
    ...checkRegistryKeepsClients(topology, spec, facts),
  ]
}

/**
 * Reports load balancer configuration that `runbook apply` would overwrite. A file that runbook did not write is an error,
 * because it may serve other sites. A manual edit of runbook's own file is a warning.
 */
function checkHandEditedConfigs(topology: Topology, spec: ManagedSpec, facts: Facts): readonly Finding[] {
  const { service: unit, config, description, text } = renderBalancerConfig(topology, spec)
  const otherWays =
    "move the configuration that you still need to another load balancer, or set 'loadBalancer.kind: external' to manage this load balancer yourself"
  return spec.hosts.flatMap((host): readonly Finding[] => {
    const fileState = lookUpAnswer(factQuery(fileFact, host, { path: config }), facts)
    if (!fileState) return []
    const loaded = lookUpAnswer(balancerQuery(spec.kind, host), facts)
    const author = lookUpAnswer(configAuthorQuery(host, config), facts)
    const runsUnknownConfig =
      loaded === null && lookUpAnswer(factQuery(serviceFact, host, { name: unit }), facts)?.active === true
    if (author === undefined ? runsUnknownConfig : author === 'foreign') {
      const message = `${unit} on ${host} has a configuration that runbook has not written, and all of ${config} would be replaced`
      const help = `${otherWays}. To replace it, add: accept: [{ code: RB0873, reason: WHY }]. The old file is then kept beside the new one`
      return [createFinding('RB0873', ['loadBalancer'], message, help, host)]
    }
    const isEdited = loaded?.description === description && fileState.sha256 !== sha256Hex(text)
    if (!isEdited) return []
    const message = `${config} on ${host} was changed by hand, and apply will overwrite the change`
    const help = `the edited file is kept as ${config}.kept-CHECKSUM. If you still need its lines, ${otherWays}`
    return [{ ...createFinding('RB0873', ['loadBalancer'], message, help, host), severity: 'warning' }]
  })
}

/** Reports an outdated HAProxy while planning. Otherwise it would only fail the configuration test, late in the run. */
function checkHaproxyVersion(topology: Topology, spec: ManagedSpec, facts: Facts): readonly Finding[] {
  const { text } = renderBalancerConfig(topology, spec)
  return spec.hosts.flatMap((host): readonly Finding[] => {
    const installed = lookUpAnswer(factQuery(packageFact, host, { name: 'haproxy' }), facts)
    const machine = lookUpAnswer(machineQuery(host), facts)
    const release =
      installed === null
        ? machine && findOutdatedPackagedHaproxy(machine.distribution, machine.release)
        : installed?.version
    if (!release || findLineRejectedByHaproxy(text, release) === undefined) return []
    const origin = installed === null ? `the distribution of ${host} provides` : `${host} has`
    const message = `${origin} HAProxy ${release}; the configuration needs 1.8 or later`
    const help =
      "install a newer HAProxy on the load balancer host, or use NGINX by setting 'loadBalancer.kind: nginx' in the playbook"
    return [createFinding('RB0816', ['loadBalancer'], message, help, host)]
  })
}

function checkHaproxyCrashLoops(_topology: Topology, spec: ManagedSpec, facts: Facts): readonly Finding[] {
  return spec.hosts.flatMap((host): readonly Finding[] => {
    const restarts = lookUpAnswer(haproxyQuery(host), facts)?.restarts
    if (restarts === undefined) return []
    const message = `HAProxy on ${host} keeps crashing: systemd has restarted it ${restarts} times`
    const help = `see why with 'journalctl -u haproxy' on ${host}`
    return [createFinding('RB0642', ['loadBalancer'], message, help, host)]
  })
}

function checkRegistryKeepsClients(topology: Topology, spec: ManagedSpec, facts: Facts): readonly Finding[] {
  return spec.hosts.flatMap((host): readonly Finding[] => {
    const haproxyPools = lookUpAnswer(haproxyQuery(host), facts)?.servers ?? {}
    const nginxPools = lookUpAnswer(factQuery(nginxFact, host), facts)?.upstreams ?? {}
    const migratedHosts = nginxPools[MIGRATED_POOL] ?? Object.keys(haproxyPools[MIGRATED_POOL] ?? {}).sort()
    if (migratedHosts.length > 0 && !spec.dtr?.servedBy) {
      const message = `clients were migrated from DTR to the open-source registry on ${migratedHosts.join(', ')}. This playbook would make load balancer ${host} send them back to DTR, which does not have the images pushed since then`
      const help =
        'to stay on the open-source registry, add the `loadBalancer.dtr.servedBy` setting that `runbook migrate` printed. To return to DTR, run `runbook migrate back FILE --to NEW`'
      return [createFinding('RB1061', ['loadBalancer', 'dtr'], message, help, host)]
    }
    const replicas = nginxPools['dtr_https'] ?? listDtrHostsUpInBalancer(haproxyPools)
    if (topology.dtr || replicas.length === 0) return []
    const message = `load balancer ${host} routes clients to a registry on ${replicas.join(', ')} that is not in the playbook: apply would cut these clients off`
    const help =
      'to keep DTR reachable, restore the `dtr:` section; otherwise accept RB0876 (`runbook explain accept` shows how)'
    return [createFinding('RB0876', ['loadBalancer'], message, help, host)]
  })
}

function checkDrainedServers(topology: Topology, spec: ManagedSpec, facts: Facts): readonly Finding[] {
  return spec.hosts.flatMap((host): readonly Finding[] => {
    const servers = lookUpAnswer(haproxyQuery(host), facts)?.servers
    if (!servers) return []
    const drained = listPools(topology).flatMap(pool =>
      pool.servers
        .map(server => ({ name: `${pool.name}/${server.host}`, state: servers[pool.name]?.[server.host] }))
        .filter(({ state }) => state === 'drain' || state === 'maint')
        .map(({ name, state }) => `${name} (${state})`),
    )
    if (drained.length === 0) return []
    const message = `these servers are drained in the load balancer on ${host}: ${drained.join(', ')}`
    const help =
      '`runbook apply` re-enables every drained server, so do not run it while these hosts are under maintenance'
    return [createFinding('RB0875', ['loadBalancer'], message, help, host)]
  })
}

function listDtrHostsUpInBalancer(servers: ServerStates): readonly string[] {
  const dtrPools = Object.entries(servers).filter(([poolName]) => poolName.startsWith('dtr_'))
  const hostStates = dtrPools.flatMap(([, stateByHost]) => Object.entries(stateByHost))
  const upHosts = hostStates.filter(([, state]) => state === 'up').map(([host]) => host)
  return [...new Set(upHosts)].sort()
}
