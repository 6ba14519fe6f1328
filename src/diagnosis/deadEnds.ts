import { matchesSubset } from '../plan/check.ts'
import type { Facts } from '../plan/fact.ts'
import type { Check } from '../plan/step.ts'
import { diagnoseHost, getHalt } from './hosts.ts'

/** Returns why no wait brings a node to the swarm state that a check expects. */
export function findSwarmDeadEnd({ host, is }: Check, facts: Facts): string | undefined {
  const help = '`runbook status` names the next command'
  if (getHalt(facts, host) === 'locked') return `${host} stays locked until it gets the swarm's key; ${help}`
  return matchesSubset({ quorum: true }, is) && diagnoseHost(facts, host).is === 'givenUp'
    ? `the swarm has gone on without ${host}, which has to join it again; ${help}`
    : undefined
}
