import type { Check, HostName } from '../../plan/step.ts'

export function buildNodeByNameCheck(manager: HostName, name: HostName, is: Check['is']): Check {
  return { fact: 'docker.node', host: manager, args: { name }, is }
}

export function buildManagerReachableCheck(viaManager: HostName, host: HostName): Check {
  return buildNodeByNameCheck(viaManager, host, {
    role: 'manager',
    state: 'ready',
    reachability: 'reachable',
  })
}

/** Returns the checks that a host is a swarm manager, according to both itself and the primary manager. */
export function buildSwarmManagerChecks(host: HostName, primaryManager: HostName): readonly Check[] {
  return [
    { fact: 'docker.swarm', host, is: { state: 'active', manager: true, quorum: true } },
    buildManagerReachableCheck(primaryManager, host),
  ]
}

export function buildSwarmWorkerChecks(host: HostName, primaryManager: HostName): readonly Check[] {
  return [
    { fact: 'docker.swarm', host, is: { state: 'active', worker: true } },
    buildNodeByNameCheck(primaryManager, host, { role: 'worker', state: 'ready' }),
  ]
}
