import { createHash } from 'node:crypto'
import { answerTo, type Facts } from '../../../plan/fact.ts'
import { bytesOf, isSameIp } from '../../../plan/ip.ts'
import type { Check, FactRef, HostName, Op, Step } from '../../../plan/step.ts'
import type { AddressSpec, Topology } from '../../../playbook/topology.ts'
import { fileIs, plain, serviceRuns } from '../../os/steps.ts'
import type { Context } from '../../product.ts'
import type { ManagedSpec } from '../pools.ts'
import { checkScript } from './checks.ts'
import { askDelivery, undeliveredPage } from './delivery.ts'
import { askConfig, askHolding, askLeads, askNetwork, askOthers } from './facts.ts'
import { keepalivedConfig, paths, type Place, unitOrder } from './keepalivedConfig.ts'
import { activate, gone, test } from './scripts.ts'

/** A managed balancer with a shared (virtual) IP address. */
export type SharingSpec = ManagedSpec & { readonly address: AddressSpec }

export function shares(spec: Topology['loadBalancer']): spec is SharingSpec {
  return spec !== undefined && spec.kind !== 'external' && spec.address !== undefined
}

export function frontsOf(spec: SharingSpec) {
  return (['ucp', 'dtr', 'registry'] as const).flatMap(product => {
    const front = spec[product]
    return front ? [{ product, ...front }] : []
  })
}

/** Lists the facts needed to plan the shared address. DNS names are resolved on the first balancer only. */
export function questions(spec: SharingSpec): readonly FactRef[] {
  const { address, hosts } = spec
  return [
    ...hosts.flatMap(host => [
      askNetwork(address, host),
      askHolding(address, host),
      askConfig(host),
      askOthers(address, host),
      askDelivery(spec, host),
    ]),
    ...hosts.slice(0, 1).flatMap(host => frontsOf(spec).map(({ name }) => askLeads(address, host, name))),
  ]
}

/** Returns each balancer's interface and IP address as observed, or else from the playbook, with eth0 as the default interface. */
export function placesOf(spec: AddressSpec, facts: Facts): ReadonlyMap<HostName, Place> {
  return new Map(
    spec.members.flatMap(({ host, address }) => {
      const observed = answerTo(askNetwork(spec, host), facts)
      if (observed) return [[host, observed] as const]
      if (bytesOf(address) === undefined) return []
      return [[host, { interface: spec.interface ?? 'eth0', ip: address }] as const]
    }),
  )
}

/** The order in which balancers are updated, chosen so that two never hold the address at once. */
interface Turns {
  readonly hosts: readonly HostName[]
  /** The host that holds the address, or that gets it first. */
  readonly holder: HostName
  /** True if the holder acquires the address in this run. */
  readonly isNew: boolean
  /** Hosts whose keepalived stops before the holder's starts, since their old settings would make them claim the address too. */
  readonly stop: readonly HostName[]
}

/**
 * Orders the balancers: standbys first, so that a failed change affects no client, then the holder, then new hosts, which would claim the
 * address if their peers did not know them yet. If the address or router ID changes, the holder goes first and the others are stopped.
 */
export function turnsOf({ hosts, address }: SharingSpec, facts: Facts): Turns {
  const configOf = (host: HostName) => answerTo(askConfig(host), facts)
  const holds = (host: HostName): boolean =>
    answerTo(askHolding(address, host), facts)?.holds === true || configOf(host)?.holds === true
  const isConfigured = (host: HostName): boolean => !!configOf(host)
  const isIncompatible = (host: HostName): boolean => {
    const current = configOf(host)
    const isSame = current?.routerId === address.routerId && isSameIp(current.ip, address.ip)
    return !!current && !(current.ours && isSame)
  }
  const holder = hosts.find(holds) ?? hosts[0] ?? ''
  const rest = hosts.filter(host => host !== holder)
  const incompatible = hosts.filter(isIncompatible)
  if (incompatible.length > 0)
    return {
      hosts: [holder, ...rest],
      holder,
      isNew: true,
      stop: incompatible.filter(host => host !== holder),
    }
  const isNew = !hosts.some(isConfigured)
  if (isNew) return { hosts: [holder, ...rest], holder, isNew, stop: [] }
  return {
    hosts: [...rest.filter(isConfigured), holder, ...rest.filter(host => !isConfigured(host))],
    holder,
    isNew,
    stop: [],
  }
}

/**
 * Adds the keepalived steps to the balancers' steps and chains them one host at a time. With `--prune`, also removes keepalived from hosts
 * that no longer share the address.
 */
export function withAddress(context: Context, spec: ManagedSpec, steps: readonly Step[]): readonly Step[] {
  const { topology, facts, after } = context
  if (!shares(spec)) return [...steps, ...(topology.prune ? takeAway(sharing(spec.hosts, facts), after) : [])]
  const former = topology.prune ? formerOnes(spec, facts).filter(host => topology.hosts[host]) : []
  const removals = takeAway(former, after)
  const order = turnsOf(spec, facts)
  return [
    ...removals,
    ...steps.map(step => {
      if (step.kind !== 'loadBalancer.configure') return step
      const before = order.hosts[order.hosts.indexOf(step.host) - 1]
      const needs = before === undefined ? removals.slice(-1).map(({ id }) => id) : [shareId(before)]
      return bound(context, spec, { ...step, needs: [...step.needs, ...needs] })
    }),
    ...order.hosts.map(host => share(context, spec, host, order)),
  ]
}

/** Returns hosts that keepalived's configuration still lists as peers but that are no longer balancers in the playbook. */
export function formerOnes({ address, hosts }: SharingSpec, facts: Facts): readonly HostName[] {
  const peers = hosts.flatMap(host => {
    const config = answerTo(askConfig(host), facts)
    return config?.ours ? config.peers : []
  })
  return [...new Set(peers)].filter(name => !address.members.some(({ host }) => host === name)).sort()
}

/** Returns the hosts whose keepalived runbook has configured. The holder is last, so that the address does not move during removal. */
export function sharing(hosts: readonly HostName[], facts: Facts): readonly HostName[] {
  const configuredHosts = hosts.flatMap(host => {
    const config = answerTo(askConfig(host), facts)
    return config?.ours ? [{ host, holds: config.holds }] : []
  })
  return [...configuredHosts].sort((a, b) => Number(a.holds) - Number(b.holds)).map(({ host }) => host)
}

const shareId = (host: HostName): string => `loadBalancer.address@${host}`
const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex')

/**
 * Adapts a balancer's configure step to the shared address. Allows binding the address before the host holds it. If the balancer program is
 * being replaced, stops keepalived meanwhile, so that the address moves to another host.
 */
function bound({ facts }: Context, spec: SharingSpec, step: Step): Step {
  const { host } = step
  const isBound = frontsOf(spec).some(({ bind }) => isSameIp(bind, spec.address.ip))
  const family = spec.address.ip.includes(':') ? 'ipv6' : 'ipv4'
  const text = `net.${family}.ip_nonlocal_bind = 1\n`
  const run = isBound
    ? [
        { write: paths.bind, content: text, mode: '0644' },
        { exec: { argv: ['sysctl', '-q', '-p', paths.bind] }, timeoutSeconds: 30 },
        ...step.run,
      ]
    : step.run
  const goal = isBound ? [...step.goal, fileIs(host, paths.bind, digestOf(text), '0644')] : step.goal
  const movesFirst = step.risk === 'interrupts' && answerTo(askConfig(host), facts)?.ours === true
  const keepalivedOp = (verb: string): Op => ({
    exec: { argv: ['systemctl', verb, 'keepalived'] },
    timeoutSeconds: 60,
  })
  return { ...step, goal, run: movesFirst ? [keepalivedOp('stop'), ...run, keepalivedOp('start')] : run }
}

function share({ topology, facts }: Context, spec: SharingSpec, host: HostName, order: Turns): Step {
  const { address } = spec
  const places = placesOf(address, facts)
  const text = keepalivedConfig(
    topology.name,
    address,
    host,
    places,
    frontsOf(spec).map(({ product }) => product),
  )
  const files = [
    { path: paths.check, text: checkScript(spec.kind), mode: '0755' },
    { path: paths.unit, text: unitOrder(spec.kind), mode: '0644' },
  ]
  const isFirst = order.isNew && host === order.holder
  const args = [
    ...[address.ip, (bytesOf(address.ip) ?? []).join('.'), String(address.routerId)],
    places.get(host)?.interface ?? '',
  ]
  const holdsAddress: Check = { ...askHolding(address, host), is: { holds: true } }
  const isJoining = host !== order.holder && (order.isNew || !answerTo(askConfig(host), facts))
  const triesAddress = isJoining && !topology.accepts?.some(({ code }) => code === undeliveredPage.code)
  return {
    ...plain,
    id: shareId(host),
    kind: 'loadBalancer.address',
    title: `Let ${host} share ${address.ip} with the other balancers`,
    section: 'Load balancer',
    host,
    needs: [`loadBalancer.configure@${host}`],
    run: [
      ...files.map(file => ({ write: file.path, content: file.text, mode: file.mode })),
      { write: paths.candidate, content: text, mode: '0644', replaces: paths.config },
      { exec: { argv: ['sh', '-c', test, 'runbook-keepalived-test', paths.candidate] }, timeoutSeconds: 30 },
      ...(isFirst
        ? order.stop.map(on => ({
            exec: { argv: ['systemctl', 'stop', 'keepalived'] },
            timeoutSeconds: 60,
            on,
          }))
        : []),
      { exec: { argv: ['sh', '-c', activate, 'runbook-address-activate', ...args] }, timeoutSeconds: 120 },
      ...(isFirst ? [{ await: [holdsAddress], withinSeconds: 30 }] : []),
    ],
    goal: [
      fileIs(host, paths.config, digestOf(text), '0644'),
      ...files.map(file => fileIs(host, file.path, digestOf(file.text), file.mode)),
      { fact: 'os.file', host, args: { path: paths.candidate }, is: null },
      serviceRuns(host, 'keepalived'),
      ...(triesAddress ? [{ ...askDelivery(spec, host), is: { isDropped: false } }] : []),
    ],
    withinSeconds: 20,
    takes: { p50Seconds: 10, p90Seconds: 40 },
  }
}

/** Returns steps that remove keepalived's configuration from the hosts, one at a time. */
export function takeAway(hosts: readonly HostName[], needs: readonly string[]): readonly Step[] {
  const idOf = (host: HostName): string => `loadBalancer.addressGone@${host}`
  return hosts.map((host, i) => ({
    ...plain,
    id: idOf(host),
    kind: 'loadBalancer.addressGone',
    title: `Take the shared address away from ${host}`,
    section: 'Load balancer',
    host,
    needs: i === 0 ? needs : [idOf(hosts[i - 1] ?? '')],
    run: [{ exec: { argv: ['sh', '-c', gone, 'runbook-address-gone'] }, timeoutSeconds: 120 }],
    goal: [
      { fact: 'os.file', host, args: { path: paths.config }, is: null },
      { fact: 'os.service', host, args: { name: 'keepalived' }, is: { active: false } },
    ],
    risk: 'irreversible',
    withinSeconds: 10,
    takes: { p50Seconds: 2, p90Seconds: 15 },
  }))
}
