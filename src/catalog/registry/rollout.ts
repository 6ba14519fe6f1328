import { holds } from '../../plan/check.ts'
import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { isInService } from '../loadBalancer/bracket.ts'
import { askHaproxy } from '../loadBalancer/facts.ts'
import { type BalancerOps, balancerOps, NO_OPS, type PoolState } from '../loadBalancer/rolling.ts'
import { registryConfig } from './config.ts'
import { askMember, schemeOf } from './facts.ts'
import { type Endpoint, registryPools } from './front.ts'
import { nfsMount, outdatedExport } from './mount.ts'
import { askRunning, storageLocation } from './running.ts'
import { isRestartFinished, memberChecks } from './wanted.ts'

/**
 * In the order in which members are handled, so that no working member is stopped while another one is out of service.
 * - done: as the playbook says, and in service.
 * - out: serves no clients: new, stopped, drained, or left in the middle of a restart.
 * - serving: in service, and has to be restarted for a change.
 * - unknown: could not be asked.
 */
const STATES = ['done', 'out', 'serving', 'unknown'] as const

export interface MemberState {
  readonly host: HostName
  readonly state: (typeof STATES)[number]
  /** Absent: the playbook's port and scheme. */
  readonly oldEndpoint?: Endpoint
  /** Absent: the playbook's storage. */
  readonly oldStorage?: string
  readonly hasOldSecret: boolean
}

/** The members in the order of a rolling change. */
export function rolloutOrder(topology: Topology, spec: RegistrySpec, facts: Facts): readonly MemberState[] {
  return spec.hosts
    .map(host => memberState(topology, spec, facts, host))
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state))
}

function memberState(topology: Topology, spec: RegistrySpec, facts: Facts, host: HostName): MemberState {
  const seen = answerTo(askMember(spec, host), facts)
  if (seen === undefined) {
    const port = haproxies(topology, facts).find(Boolean)?.endpoints?.['registry']?.[host]?.port ?? spec.port
    const oldEndpoint = { port, scheme: schemeOf(spec) }
    return { host, state: 'unknown', hasOldSecret: false, ...(port !== spec.port && { oldEndpoint }) }
  }
  const running = answerTo(askRunning(spec, host), facts)
  const isElsewhere = !!running && (running.port !== spec.port || running.scheme !== schemeOf(spec))
  const oldExport = outdatedExport(topology, facts, host)
  const oldStorage =
    running && running.storage !== wantedStorage(topology, spec)
      ? running.storage
      : oldExport === nfsMount(topology, host)?.source
        ? undefined
        : oldExport
  const allHold = (checks: readonly Check[]): boolean => checks.every(check => holds(check, facts))
  const isServing =
    (seen?.serves === true || isElsewhere) &&
    allHold([isRestartFinished(host), ...isInService(topology, facts, host, ['registry'])])
  const isDone = oldExport === undefined && allHold(memberChecks(topology, spec, host))
  return {
    host,
    state: isServing ? (isDone ? 'done' : 'serving') : 'out',
    hasOldSecret: running?.sameSecret === false,
    ...(isElsewhere && { oldEndpoint: { port: running.port, scheme: running.scheme } }),
    ...(oldStorage !== undefined && { oldStorage }),
  }
}

export function wantedStorage(topology: Topology, spec: RegistrySpec): string {
  const config = registryConfig(topology, spec)
  const parts = typeof config === 'object' && 'join' in config ? config.join : [config]
  return storageLocation(parts.filter(part => typeof part === 'string').join(''))
}

function haproxies({ loadBalancer }: Topology, facts: Facts) {
  const hosts = loadBalancer?.kind === 'haproxy' ? loadBalancer.hosts : []
  return hosts.map(on => answerTo(askHaproxy(on), facts))
}

/** True if requests of one client must not be spread over this member and a member that is as the playbook says. */
export function isIncompatible(spec: RegistrySpec, member: MemberState): boolean {
  const { hasOldSecret, oldStorage, oldEndpoint } = member
  return (
    hasOldSecret || oldStorage !== undefined || (oldEndpoint?.scheme ?? schemeOf(spec)) !== schemeOf(spec)
  )
}

/** True if a member is out of service because it is outdated, or because its restart broke off. */
export function isChangeUnfinished(topology: Topology, facts: Facts): boolean {
  const { registry: spec } = topology
  if (!spec) return false
  return rolloutOrder(topology, spec, facts).some(
    member =>
      member.state === 'out' &&
      (isIncompatible(spec, member) || !!answerTo(isRestartFinished(member.host), facts)),
  )
}

/**
 * The balancers' part in the restart of one member. Later members keep their old port until their turn. Those that are incompatible, or that
 * are switched off and will come back outdated, lose their clients as soon as a changed member serves.
 * @param order from `rolloutOrder`; empty where all members are known to be alike
 */
export function balancerOpsFor(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
  host: HostName,
): BalancerOps {
  const seen = haproxies(topology, facts).map(haproxy => haproxy?.servers['registry'] ?? {})
  const isNew = ({ host: name }: MemberState): boolean =>
    !answerTo(askMember(spec, name), facts) && seen.every(servers => servers[name] === undefined)
  const isOff = ({ host: name, state }: MemberState): boolean =>
    state === 'unknown' &&
    seen.some(servers => servers[name] === 'down') &&
    seen.every(servers => servers[name] !== 'up')
  const isChange = order.some(member => member.state === 'serving')
  /** The pool when the first `count` members have had their turn. */
  const poolAfter = (count: number): PoolState | undefined => {
    const waiting = order.slice(count)
    const endpoints = new Map(waiting.flatMap(one => (one.oldEndpoint ? [[one.host, one.oldEndpoint]] : [])))
    const [pool] = registryPools(topology, endpoints)
    const absent = waiting.filter(one => one.state === 'out' && isNew(one)).map(one => one.host)
    const isSwitched = order.slice(0, count).some(({ state }) => state !== 'done')
    const drained = waiting.filter(one => isIncompatible(spec, one) || (isChange && isOff(one)))
    return (
      pool && {
        pool: { ...pool, servers: pool.servers.filter(server => !absent.includes(server.host)) },
        drained: isSwitched ? drained.map(one => one.host) : [],
      }
    )
  }
  const turn = order.findIndex(member => member.host === host)
  const [before, after] = [poolAfter(Math.max(turn, 0)), poolAfter(turn + 1)]
  return before && after ? balancerOps(topology, facts, { host, before, after }) : NO_OPS
}

/** Checks that another member carries the clients while `host` is restarted. Empty where no other member can. */
export function isCovered(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
  host: HostName,
): readonly Check[] {
  const turn = order.findIndex(member => member.host === host)
  const previous = order[turn - 1]
  const other = previous ?? order.slice(turn + 1).find(({ state }) => state === 'done' || state === 'serving')
  if (other === undefined) return []
  const isAtOldPort = previous === undefined && other.oldEndpoint !== undefined
  return [
    ...(isAtOldPort ? [] : [{ ...askMember(spec, other.host), is: { serves: true } }]),
    ...isInService(topology, facts, other.host, ['registry']),
  ]
}
