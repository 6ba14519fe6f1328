import { lockableHosts } from '../../compile/usedHosts.ts'
import type { Finding } from '../../findings/finding.ts'
import type { Code } from '../../findings/registry.ts'
import { createScriptProbe } from '../../os/scriptCall.ts'
import { objectOrEmpty, getProperty } from '../../os/text.ts'
import { lookUpAnswer, factQuery, type Fact, type Facts, type TypedQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { storageMarkersQuery } from '../storage/facts.ts'
import { toDirectlyAccessibleStorage } from '../storage/target.ts'
import { belongsScript } from './scripts.ts'
import { readBalancerServerStates, listServersInBalancers } from '../balancer/facts.ts'

/**
 * Returns the query that lists the marker files in the shared storage. Each registry host writes one such file.
 * The list is empty if hosts cannot read the storage directly.
 */
export function listStorageMarkerFileQueries(topology: Topology) {
  const target = toDirectlyAccessibleStorage(topology.storage)
  const [host] = topology.registry?.hosts ?? []
  return target === undefined || host === undefined ? [] : [storageMarkersQuery(topology, target, host)]
}

/** Returns the hosts that left a marker file in the registry's shared storage but are no longer in `registry.hosts`. */
export function findFormerRegistryHosts(topology: Topology, facts: Facts): readonly HostName[] {
  return listStorageMarkerFileQueries(topology)
    .flatMap(query => Object.keys(objectOrEmpty(getProperty(lookUpAnswer(query, facts), 'marks'))))
    .filter(host => !topology.registry?.hosts.includes(host))
    .sort()
}

/**
 * Returns queries that ask each former registry host whether the registry is still installed. The host's marker file in the
 * shared storage does not prove that, since the file remains even if the host's disk is wiped.
 */
export function listFormerRegistryQueries(topology: Topology, facts: Facts): readonly TypedQuery<boolean>[] {
  return findFormerRegistryHosts(topology, facts)
    .filter(host => Object.hasOwn(topology.hosts, host))
    .map(host => hasPlaybookRegistryQuery(topology, host))
}

/** Reports an error for each former registry host, since it might still accept pushes during a garbage collection. */
export function reportHostsBlockingGarbageCollection(topology: Topology, facts: Facts): readonly Finding[] {
  const findings = findFormerRegistryHosts(topology, facts)
    .filter(host => lookUpAnswer(hasPlaybookRegistryQuery(topology, host), facts) !== false)
    .map(host => reportFormerRegistryHost(topology, host, 'RB1052', 'error'))
  return [...findings, ...reportUnreadableStorageMarkers(topology, facts)]
}

function reportUnreadableStorageMarkers(topology: Topology, facts: Facts): readonly Finding[] {
  // An unreadable S3 bucket is no error here, because runbook cannot detect former registry hosts in S3 anyway.
  if (topology.storage.kind === 's3') return []
  return listStorageMarkerFileQueries(topology).flatMap(query => {
    const listing = lookUpAnswer(query, facts)
    if (listing !== undefined && listing?.unreadable === undefined) return []
    const { host } = query
    const message = `runbook cannot tell whether a former registry host still accepts pushes, because ${host} could not read the hosts' test files in the storage: ${listing?.unreadable ?? 'no answer'}`
    const help = `check the storage on ${host} with runbook status FILE, then run runbook collect FILE again`
    return [{ code: 'RB1052', severity: 'error' as const, path: ['storage'], host, message, help }]
  })
}

/** Reports the hosts removed from `registry.hosts` whose registry this run does not stop. */
export function reportFormerRegistryHostsLeftRunning(topology: Topology, facts: Facts): readonly Finding[] {
  const hasRegistry = (host: HostName) => lookUpAnswer(hasPlaybookRegistryQuery(topology, host), facts)
  const isStopped = (host: HostName): boolean =>
    listHostsToRemoveRegistryFrom(topology, facts).includes(host) && hasRegistry(host) !== undefined
  const isUpInBalancer = (host: HostName): boolean =>
    readBalancerServerStates(topology.loadBalancer, facts).some(
      state => state?.servers['registry']?.[host] === 'up',
    )
  return listFormerMembers(topology, facts)
    .filter(host => !isStopped(host) && hasRegistry(host) !== false)
    .map(host => {
      const isKnownToServe = hasRegistry(host) === true || (!topology.hosts[host] && isUpInBalancer(host))
      return reportFormerRegistryHost(topology, host, 'RB1054', isKnownToServe ? 'error' : 'warning')
    })
}

/**
 * Lists the former registry hosts, which are recognized by a marker file in the storage or by an entry in a load balancer.
 * Hosts that the user has declared lost are left out.
 */
function listFormerMembers(topology: Topology, facts: Facts): readonly HostName[] {
  const inBalancers = listServersInBalancers(topology, facts, 'registry').filter(
    host => topology.hosts[host] && !topology.registry?.hosts.includes(host),
  )
  return [...new Set([...findFormerRegistryHosts(topology, facts), ...inBalancers])].filter(
    host => !topology.givenUp?.some(({ name }) => name === host),
  )
}

function reportFormerRegistryHost(
  topology: Topology,
  host: HostName,
  code: Code,
  severity: Finding['severity'],
): Finding {
  const addHostAdvice = topology.hosts[host] === undefined ? `put ${host} back under 'hosts', then ` : ''
  return {
    code,
    severity,
    path: ['registry', 'hosts'],
    message: `'${host}' is no longer a registry host in the playbook, but its registry may still accept pushes`,
    help: `${addHostAdvice}run runbook apply FILE to stop the registry on the removed host. If that host no longer exists, delete its test file .runbook-${topology.name}.${host} from the storage`,
  }
}

/**
 * Lists the hosts from which to remove the registry. By default, these are the hosts that are known to have run it.
 * With `--prune`, they are all hosts outside `registry.hosts`.
 */
export function listHostsToRemoveRegistryFrom(topology: Topology, facts: Facts): readonly HostName[] {
  const others = lockableHosts(topology).filter(host => !topology.registry?.hosts.includes(host))
  if (topology.prune) return others
  // Leave former registry hosts alone during commands such as a repair or a restore, which must not depend on those hosts.
  if (topology.toleratesRisks) return []
  return listFormerMembers(topology, facts).filter(host => others.includes(host))
}

export const belongsFact: Fact<boolean> = {
  name: 'registry.belongs',
  about: 'Whether a host has a registry that runbook has set up for the playbook args {name}: true or false.',
  scope: 'host',
  probe: createScriptProbe(belongsScript, 'runbook-registry-belongs', ['name']),
  parse: ({ code, stdout }) => (code === 0 && /^(yes|no)\n$/.test(stdout) ? stdout === 'yes\n' : undefined),
}

export function hasPlaybookRegistryQuery({ name }: Topology, host: HostName): TypedQuery<boolean> {
  return factQuery(belongsFact, host, { name })
}

/**
 * Lists the dead registry hosts that `--prune` removes from the load balancers.
 * A host counts as dead if the playbook no longer mentions it, and every load balancer reports it as down.
 */
export function listDeadRegistryHostsToPrune(topology: Topology, facts: Facts): readonly HostName[] {
  const balancers = readBalancerServerStates(topology.loadBalancer, facts).filter(state => !!state)
  const isDown = (host: HostName) => balancers.every(({ servers }) => servers['registry']?.[host] === 'down')
  const listed = topology.prune ? listServersInBalancers(topology, facts, 'registry') : []
  return listed.filter(host => !topology.hosts[host] && isDown(host))
}
