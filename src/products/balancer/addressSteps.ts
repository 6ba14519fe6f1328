import { isAccepted } from '../../compile/accept.ts'
import type { Context } from '../../compile/product.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { fileDigestCheck, stepDefaults, serviceRunningCheck, execOp } from '../../os/steps.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { parseIpBytes, isSameIp } from '../../plan/ip.ts'
import type { Check, FactRef, HostName, Op, Step } from '../../plan/step.ts'
import type { AddressSpec, Topology } from '../../playbook/topology.ts'
import { addressDeliveryQuery } from './addressDelivery.ts'
import {
  checkScriptQuery,
  keepalivedQuery,
  holdsAddressQuery,
  resolvedNameQuery,
  networkQuery,
  networkScanQuery,
} from './addressFacts.ts'
import { activateKeepalivedScript, removeKeepalivedScript, testKeepalivedScript } from './addressScripts.ts'
import { listFormerBalancers } from './formerBalancers.ts'
import { renderKeepalivedCheckScript } from './keepalivedChecks.ts'
import {
  renderKeepalivedConfig,
  keepalivedPaths,
  type NetworkAttachment,
  renderKeepalivedDropIn,
} from './keepalivedConfig.ts'
import type { ManagedSpec, SharedAddressSpec } from './pools.ts'

export function hasSharedAddress(spec: Topology['loadBalancer']): spec is SharedAddressSpec {
  return spec !== undefined && spec.kind !== 'external' && spec.address !== undefined
}

export function listFrontends(spec: SharedAddressSpec) {
  return (['ucp', 'dtr', 'registry'] as const).flatMap(product => {
    const frontend = spec[product]
    return frontend ? [{ product, ...frontend }] : []
  })
}

export function listSharedAddressQueries(spec: SharedAddressSpec): readonly FactRef[] {
  const { address, hosts } = spec
  return [
    ...hosts.flatMap(host => [
      networkQuery(address, host),
      holdsAddressQuery(address, host),
      networkScanQuery(address, host),
      addressDeliveryQuery(spec, host),
    ]),
    ...hosts
      .slice(0, 1)
      .flatMap(host => listFrontends(spec).map(({ name }) => resolvedNameQuery(address, host, name))),
  ]
}

/** Returns each balancer's interface and IP address as observed, or else from the playbook, with eth0 as the default interface. */
export function mapBalancersToNetworkAddresses(
  spec: AddressSpec,
  facts: Facts,
): ReadonlyMap<HostName, NetworkAttachment> {
  const attachments = new Map<HostName, NetworkAttachment>()
  for (const { host, address } of spec.members) {
    const observed = lookUpAnswer(networkQuery(spec, host), facts)
    if (observed) attachments.set(host, observed)
    else if (parseIpBytes(address))
      attachments.set(host, { interface: spec.interface ?? 'eth0', ip: address })
  }
  return attachments
}

/** The order in which load balancers are updated, chosen so that no two of them hold the shared IP address at once. */
interface UpdateOrder {
  readonly hosts: readonly HostName[]
  /** The host that holds the shared IP address, or that will get it first. */
  readonly holder: HostName
  /** True if this run sets up the shared IP address for the first time, or changes its settings. */
  readonly isFresh: boolean
  /** Hosts whose keepalived must stop first, because with their old settings they would claim the shared IP address too. */
  readonly stopFirst: readonly HostName[]
}

/**
 * Returns the order in which to update keepalived on the load balancers:
 * 1. The standby hosts, where a failed update affects no client.
 * 2. The host that holds the shared IP address.
 * 3. New hosts. Started earlier, they would hear nothing from the others, and would claim the address too.
 * If the address or the VRRP router ID changes, keepalived is stopped on the standby hosts, and the holder is updated first.
 */
function planKeepalivedUpdateOrder({ hosts, address }: SharedAddressSpec, facts: Facts): UpdateOrder {
  const keepalivedStateOf = (host: HostName) => lookUpAnswer(keepalivedQuery(host), facts)
  const holdsSharedIp = (host: HostName): boolean =>
    lookUpAnswer(holdsAddressQuery(address, host), facts)?.holds === true ||
    keepalivedStateOf(host)?.holds === true
  const isConfigured = (host: HostName): boolean => !!keepalivedStateOf(host)
  const isIncompatible = (host: HostName): boolean => {
    const current = keepalivedStateOf(host)
    const hasSameIpAndRouterId = current?.routerId === address.routerId && isSameIp(current.ip, address.ip)
    return !!current && !(current.ours && hasSameIpAndRouterId)
  }
  const holder = hosts.find(holdsSharedIp) ?? hosts[0] ?? ''
  const rest = hosts.filter(host => host !== holder)
  if (hosts.some(isIncompatible) || !hosts.some(isConfigured))
    return { hosts: [holder, ...rest], holder, isFresh: true, stopFirst: rest.filter(isIncompatible) }
  const newHosts = rest.filter(host => !isConfigured(host))
  return { hosts: [...rest.filter(isConfigured), holder, ...newHosts], holder, isFresh: false, stopFirst: [] }
}

/**
 * Adds the steps that set up keepalived to the load balancers' own steps, ordered so that one host is changed at a time.
 * With `--prune`, it also adds steps that remove keepalived from hosts that should no longer share the IP address.
 */
export function addSharedAddressSteps(
  context: Context,
  spec: ManagedSpec,
  steps: readonly Step[],
): readonly Step[] {
  const { topology, facts, after } = context
  const former = listFormerBalancers(topology, spec, facts)
    .map(({ host }) => host)
    .filter(host => topology.prune && topology.hosts[host])
  if (!hasSharedAddress(spec)) {
    const current = topology.prune ? listKeepalivedHostsInRemovalOrder([...former, ...spec.hosts], facts) : []
    return [...steps, ...buildRemoveAddressSteps([...new Set([...former, ...current])], after, facts)]
  }
  const removals = buildRemoveAddressSteps(former, after, facts)
  const order = planKeepalivedUpdateOrder(spec, facts)
  return [
    ...removals,
    ...steps.map(step => {
      if (step.kind !== 'loadBalancer.configure') return step
      const before = order.hosts[order.hosts.indexOf(step.host) - 1]
      const needs = before === undefined ? removals.slice(-1).map(({ id }) => id) : [addressStepId(before)]
      return adaptConfigureStepToSharedIp(facts, spec, { ...step, needs: [...step.needs, ...needs] }, order)
    }),
    ...order.hosts.map(host => buildConfigureKeepalivedStep(context, spec, host, order)),
  ]
}

/** Lists the hosts where runbook set up keepalived. The host with the shared IP is last, so that uninstalling causes no failover. */
export function listKeepalivedHostsInRemovalOrder(
  hosts: readonly HostName[],
  facts: Facts,
): readonly HostName[] {
  const configOf = (host: HostName) => lookUpAnswer(keepalivedQuery(host), facts)
  const isConfiguredByRunbook = (host: HostName) => configOf(host)?.ours
  const configured = hosts.filter(isConfiguredByRunbook)
  // keepalived keeps running after its configuration file is deleted. Such a host can still be recognized: other hosts list it as
  // a peer, or it still has runbook's check script.
  const namedAsPeer = configured.flatMap(host => configOf(host)?.peers ?? [])
  const hasTraces = (host: HostName) =>
    namedAsPeer.includes(host) || lookUpAnswer(checkScriptQuery(host), facts)
  const mayRunWithoutConfig = hosts.filter(host => hasTraces(host) && configOf(host) === null)
  const ipHolderLast = (a: HostName, b: HostName) => Number(configOf(a)?.holds) - Number(configOf(b)?.holds)
  return [...mayRunWithoutConfig, ...configured.toSorted(ipHolderLast)]
}

const addressStepId = (host: HostName): string => `loadBalancer.address@${host}`

const systemctlKeepalivedOp = (verb: 'start' | 'stop'): Op => execOp(['systemctl', verb, 'keepalived'], 60)

/**
 * Adapts the step that configures a load balancer to a shared IP address:
 * - Sets `ip_nonlocal_bind`, so that a standby host can listen on the shared address without holding it.
 * - Stops keepalived during a switch between HAProxy and NGINX, so that another host takes over the clients.
 * If the address's holder is updated first, its keepalived keeps running, since no other host is known to be ready.
 */
function adaptConfigureStepToSharedIp(
  facts: Facts,
  spec: SharedAddressSpec,
  step: Step,
  order: UpdateOrder,
): Step {
  const { host } = step
  const bindsSharedIp = listFrontends(spec).some(({ bind }) => isSameIp(bind, spec.address.ip))
  const family = spec.address.ip.includes(':') ? 'ipv6' : 'ipv4'
  const sysctl = `net.${family}.ip_nonlocal_bind = 1\n`
  const allowNonlocalBindOps = [
    { write: keepalivedPaths.bind, content: sysctl, mode: '0644' },
    execOp(['sysctl', '-q', '-p', keepalivedPaths.bind], 30),
  ]
  const run = bindsSharedIp ? [...allowNonlocalBindOps, ...step.run] : step.run
  const goal = bindsSharedIp
    ? [...step.goal, fileDigestCheck(host, keepalivedPaths.bind, sha256Hex(sysctl), '0644')]
    : step.goal
  const lacksStandby = host === order.holder && host === order.hosts[0]
  const mustReleaseAddress =
    step.risk === 'interrupts' && !lacksStandby && lookUpAnswer(keepalivedQuery(host), facts)?.ours === true
  if (!mustReleaseAddress) return { ...step, goal, run }
  return { ...step, goal, run: [systemctlKeepalivedOp('stop'), ...run, systemctlKeepalivedOp('start')] }
}

function buildConfigureKeepalivedStep(
  { topology, facts }: Context,
  spec: SharedAddressSpec,
  host: HostName,
  order: UpdateOrder,
): Step {
  const { address } = spec
  const attachments = mapBalancersToNetworkAddresses(address, facts)
  const products = listFrontends(spec).map(({ product }) => product)
  const text = renderKeepalivedConfig(topology.name, address, host, attachments, products)
  const files = [
    { path: keepalivedPaths.check, text: renderKeepalivedCheckScript(spec.kind), mode: '0755' },
    { path: keepalivedPaths.unit, text: renderKeepalivedDropIn(spec.kind), mode: '0644' },
  ]
  const isFirst = order.isFresh && host === order.holder
  const ipBytes = (parseIpBytes(address.ip) ?? []).join('.')
  const args = [address.ip, ipBytes, String(address.routerId), attachments.get(host)?.interface ?? '']
  const holdsAddress: Check = { ...holdsAddressQuery(address, host), is: { holds: true } }
  const hasConfig = fileDigestCheck(host, keepalivedPaths.config, sha256Hex(text), '0644')
  const keepalived = lookUpAnswer(keepalivedQuery(host), facts)
  // If keepalived could not be queried, its configuration file shows whether it is already set up on this host.
  const isNew =
    keepalived === undefined ? !checkHolds(hasConfig, facts) : order.isFresh || keepalived === null
  const isJoining = host !== order.holder && isNew
  const shouldTestDelivery = isJoining && !isAccepted(topology, 'RB0638')
  return {
    ...stepDefaults,
    id: addressStepId(host),
    kind: 'loadBalancer.address',
    title: `Set up the shared IP address ${address.ip} on ${host}`,
    section: 'Load balancer',
    host,
    needs: [`loadBalancer.configure@${host}`],
    run: [
      ...files.map(file => ({ write: file.path, content: file.text, mode: file.mode })),
      { write: keepalivedPaths.candidate, content: text, mode: '0644', replaces: keepalivedPaths.config },
      scriptOp(testKeepalivedScript, 'runbook-keepalived-test', [keepalivedPaths.candidate], 30),
      ...(isFirst ? order.stopFirst.map(on => ({ ...systemctlKeepalivedOp('stop'), on })) : []),
      scriptOp(activateKeepalivedScript, 'runbook-address-activate', args, 120),
      ...(isFirst ? [{ await: [holdsAddress], withinSeconds: 30 }] : []),
    ],
    goal: [
      hasConfig,
      ...files.map(file => fileDigestCheck(host, file.path, sha256Hex(file.text), file.mode)),
      { fact: 'os.file', host, args: { path: keepalivedPaths.candidate }, is: null },
      serviceRunningCheck(host, 'keepalived'),
      ...(shouldTestDelivery ? [{ ...addressDeliveryQuery(spec, host), is: { isDropped: false } }] : []),
    ],
    withinSeconds: 20,
    takes: { p50Seconds: 10, p90Seconds: 40 },
  }
}

export function buildRemoveAddressSteps(
  hosts: readonly HostName[],
  needs: readonly string[],
  facts: Facts,
): readonly Step[] {
  const idOf = (host: HostName): string => `loadBalancer.addressGone@${host}`
  const stoppedCheck = (host: HostName): Check => {
    const service = { fact: 'os.service', host, args: { name: 'keepalived' } }
    // A reinstalled host has no keepalived service at all, which also counts as stopped.
    return { ...service, is: lookUpAnswer(service, facts) === null ? null : { active: false } }
  }
  // Normally the removal counts as done once keepalived.conf is gone.
  // If somebody has deleted that file by hand, the check script must be gone too.
  const listTelltaleFiles = (host: HostName): readonly string[] =>
    lookUpAnswer(keepalivedQuery(host), facts) === null
      ? [keepalivedPaths.config, keepalivedPaths.check]
      : [keepalivedPaths.config]
  return hosts.map((host, i) => ({
    ...stepDefaults,
    id: idOf(host),
    kind: 'loadBalancer.addressGone',
    title: `Remove the shared IP address from ${host}`,
    section: 'Load balancer',
    host,
    needs: i === 0 ? needs : [idOf(hosts[i - 1] ?? '')],
    run: [scriptOp(removeKeepalivedScript, 'runbook-address-gone', [], 120)],
    goal: [
      ...listTelltaleFiles(host).map(path => ({ fact: 'os.file', host, args: { path }, is: null })),
      stoppedCheck(host),
    ],
    risk: 'irreversible',
    withinSeconds: 10,
    takes: { p50Seconds: 2, p90Seconds: 15 },
  }))
}
