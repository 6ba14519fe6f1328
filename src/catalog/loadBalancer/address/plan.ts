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

/** A balancer of ours that has an address to share. */
export type SharingSpec = ManagedSpec & { readonly address: AddressSpec }

export function shares(spec: Topology['loadBalancer']): spec is SharingSpec {
  return spec !== undefined && spec.kind !== 'external' && spec.address !== undefined
}

/** What clients reach by the address. */
export function frontsOf(spec: SharingSpec) {
  return (['ucp', 'dtr', 'registry'] as const).flatMap(product => {
    const front = spec[product]
    return front ? [{ product, ...front }] : []
  })
}

/** What planning wants to know. Where names lead one of them tells. */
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

/** Where each member is: as it was seen, or as the playbook says. keepalived's own default for the interface is eth0. */
export function placesOf(spec: AddressSpec, facts: Facts): ReadonlyMap<HostName, Place> {
  return new Map(
    spec.members.flatMap(({ host, address }) => {
      const seen = answerTo(askNetwork(spec, host), facts)
      if (seen) return [[host, seen] as const]
      if (bytesOf(address) === undefined) return []
      return [[host, { interface: spec.interface ?? 'eth0', ip: address }] as const]
    }),
  )
}

/** Who is changed when, and what keeps two from having the address at once. */
interface Turns {
  readonly hosts: readonly HostName[]
  /** Has the address, or is the first to get it. */
  readonly holder: HostName
  /** It gets the address by its own step. */
  readonly isNew: boolean
  /** They would not hear the new holder and take the address too, so they stop before it starts. */
  readonly stop: readonly HostName[]
}

/**
 * First those that do not have the address, so a change that fails meets no client; then its holder; last who is new, since a newcomer that nobody
 * speaks to would take the address. Only where number or address change the holder is first, and the others rest meanwhile: they would not hear it.
 */
export function turnsOf({ hosts, address }: SharingSpec, facts: Facts): Turns {
  const configOf = (host: HostName) => answerTo(askConfig(host), facts)
  const holds = (host: HostName): boolean =>
    answerTo(askHolding(address, host), facts)?.holds === true || configOf(host)?.holds === true
  const known = (host: HostName): boolean => !!configOf(host)
  const isStrange = (host: HostName): boolean => {
    const seen = configOf(host)
    const isSame = seen?.routerId === address.routerId && isSameIp(seen.ip, address.ip)
    return !!seen && !(seen.ours && isSame)
  }
  const holder = hosts.find(holds) ?? hosts[0] ?? ''
  const rest = hosts.filter(host => host !== holder)
  const strange = hosts.filter(isStrange)
  if (strange.length > 0)
    return { hosts: [holder, ...rest], holder, isNew: true, stop: strange.filter(host => host !== holder) }
  const isNew = !hosts.some(known)
  if (isNew) return { hosts: [holder, ...rest], holder, isNew, stop: [] }
  return {
    hosts: [...rest.filter(known), holder, ...rest.filter(host => !known(host))],
    holder,
    isNew,
    stop: [],
  }
}

/** What sharing needs besides the balancer's own packages, by names that Debian and Red Hat have in common. */
export function packagesBeside(kind: ManagedSpec['kind']): readonly string[] {
  return kind === 'haproxy' ? ['keepalived'] : ['keepalived', 'socat']
}

/**
 * The balancers' own steps, and those by which they share an address: one balancer after another. With `--prune` hosts lose it that are to have
 * it no longer.
 */
export function withAddress(context: Context, spec: ManagedSpec, steps: readonly Step[]): readonly Step[] {
  const { topology, facts, after } = context
  if (!shares(spec)) return [...steps, ...(topology.prune ? takeAway(sharing(spec.hosts, facts), after) : [])]
  const former = topology.prune ? formerOnes(spec, facts).filter(host => topology.hosts[host]) : []
  const leaving = takeAway(former, after)
  const turns = turnsOf(spec, facts)
  return [
    ...leaving,
    ...steps.map(step => {
      if (step.kind !== 'loadBalancer.configure') return step
      const before = turns.hosts[turns.hosts.indexOf(step.host) - 1]
      const needs = before === undefined ? leaving.slice(-1).map(({ id }) => id) : [shareId(before)]
      return bound(context, spec, { ...step, needs: [...step.needs, ...needs] })
    }),
    ...turns.hosts.map(host => share(context, spec, host, turns)),
  ]
}

/** Who has shared the address, as the balancers' own configuration says, and is no balancer any more. */
export function formerOnes({ address, hosts }: SharingSpec, facts: Facts): readonly HostName[] {
  const known = hosts.flatMap(host => {
    const config = answerTo(askConfig(host), facts)
    return config?.ours ? config.peers : []
  })
  return [...new Set(known)].filter(name => !address.members.some(({ host }) => host === name)).sort()
}

/** Hosts whose keepalived runbook has configured, who has the address last: so it does not move from one to the next when it is taken away. */
export function sharing(hosts: readonly HostName[], facts: Facts): readonly HostName[] {
  const ours = hosts.flatMap(host => {
    const config = answerTo(askConfig(host), facts)
    return config?.ours ? [{ host, holds: config.holds }] : []
  })
  return [...ours].sort((a, b) => Number(a.holds) - Number(b.holds)).map(({ host }) => host)
}

const shareId = (host: HostName): string => `loadBalancer.address@${host}`
const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex')

/**
 * A balancer that listens on the shared address alone has to do so before it has it. And where another kind of balancer makes way, the address
 * moves first: keepalived starts again when the new one serves.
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
  const turn = (verb: string): Op => ({
    exec: { argv: ['systemctl', verb, 'keepalived'] },
    timeoutSeconds: 60,
  })
  return { ...step, goal, run: movesFirst ? [turn('stop'), ...run, turn('start')] : run }
}

function share({ topology, facts }: Context, spec: SharingSpec, host: HostName, turns: Turns): Step {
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
  const isFirst = turns.isNew && host === turns.holder
  const words = [
    ...[address.ip, (bytesOf(address.ip) ?? []).join('.'), String(address.routerId)],
    places.get(host)?.interface ?? '',
  ]
  const has: Check = { ...askHolding(address, host), is: { holds: true } }
  const isJoining = host !== turns.holder && (turns.isNew || !answerTo(askConfig(host), facts))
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
      ...files.map(one => ({ write: one.path, content: one.text, mode: one.mode })),
      { write: paths.candidate, content: text, mode: '0644', replaces: paths.config },
      { exec: { argv: ['sh', '-c', test, 'runbook-keepalived-test', paths.candidate] }, timeoutSeconds: 30 },
      ...(isFirst
        ? turns.stop.map(on => ({
            exec: { argv: ['systemctl', 'stop', 'keepalived'] },
            timeoutSeconds: 60,
            on,
          }))
        : []),
      { exec: { argv: ['sh', '-c', activate, 'runbook-address-activate', ...words] }, timeoutSeconds: 120 },
      ...(isFirst ? [{ await: [has], withinSeconds: 30 }] : []),
    ],
    goal: [
      fileIs(host, paths.config, digestOf(text), '0644'),
      ...files.map(one => fileIs(host, one.path, digestOf(one.text), one.mode)),
      { fact: 'os.file', host, args: { path: paths.candidate }, is: null },
      serviceRuns(host, 'keepalived'),
      ...(triesAddress ? [{ ...askDelivery(spec, host), is: { isDropped: false } }] : []),
    ],
    withinSeconds: 20,
    takes: { p50Seconds: 10, p90Seconds: 40 },
  }
}

/** Takes what they share away from hosts, one after another. */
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
