import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { getProperty, stringOrEmpty, requireStringArg } from '../../os/text.ts'
import { listStepCommands, commandText } from '../../plan/effects.ts'
import { type Facts, lookUpAnswer, factQuery } from '../../plan/fact.ts'
import { isSameIp } from '../../plan/ip.ts'
import type { Step, HostName, FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isAddressInNetwork } from '../../products/firewall/rules.ts'
import { findZone, zonesQuery } from '../../products/firewall/zones.ts'
import { listPublishedPorts } from '../../products/stacks/allServices.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'
import { type ForecastContext, type Caveat, isPending } from '../../steps/kinds/caveat.ts'
import { type FirewallState, firewallFact } from '../../steps/kinds/firewall.ts'
import { type RemainingRulesArgs, remainingRulesFact, coversPort } from '../../steps/kinds/remainingRules.ts'
import {
  adviseAllowingVrrp,
  findNonDefaultFirewalldZone,
  formatFirewallAction,
  doesFirewallRuleZoneCoverClient,
  mergePortRanges,
} from '../apply/os/closedPorts.ts'
import { listNeededPorts, type NeededPorts } from '../apply/os/neededPorts.ts'
import { expandSteps } from './expand.ts'
import type { ExpandedEntry } from './expansion.ts'

/**
 * Warns about `firewall` steps that have no effect, because the host's firewall is off and no step enables it. If such a step
 * limits who may connect (`from`), the warning becomes an error.
 */
export function findInactiveFirewalls(expanded: readonly ExpandedEntry[], facts: Facts): readonly Finding[] {
  const enabled = new Set(
    expanded.flatMap(({ steps }) => steps.filter(enablesFirewall).map(({ host }) => host)),
  )
  const withoutEffect = expanded
    .flatMap(({ path, steps }) => steps.map(step => ({ path, step })))
    .filter(({ step }) => !enabled.has(step.host) && isFirewallOff(step, facts))
  return [...Map.groupBy(withoutEffect, ({ step }) => step.host)].map(([host, onHost]) => {
    const limited = onHost.find(({ step }) => listLimitedRules(step).length > 0)
    if (limited === undefined) {
      const message = `no firewall is active on ${host}, so all its ports are reachable`
      const help = "install ufw or firewalld, and write 'enable: true'"
      return createFinding('RB0923', onHost[0]?.path ?? [], message, help, host)
    }
    const ports = listLimitedRules(limited.step).map(({ port }) => port)
    const message = `no firewall is active on ${host}, so every address can reach ${ports.join(', ')} despite 'from'`
    const help =
      'install ufw or firewalld, and add a step with the ports that all may reach: firewall: { enable: true, ports: ["${{ host.port }}"] }'
    return createFinding('RB1602', limited.path, message, help, host)
  })
}

function isFirewallOff({ goal }: Step, facts: Facts): boolean {
  return goal.some(
    check => check.fact === firewallFact.name && lookUpAnswer<FirewallState>(check, facts)?.active === false,
  )
}

function enablesFirewall(step: Step): boolean {
  const [check] = step.goal
  const startsNftables =
    step.kind === 'step.service' &&
    getProperty(check?.is, 'active') === true &&
    /^nftables(\.service)?$/.test(stringOrEmpty(getProperty(check?.args, 'name')))
  return startsNftables || findRestriction(step)?.isEnabling === true
}

const listLimitedRules = (step: Step) => listRules([step]).filter(({ isOpen, from }) => isOpen && from !== '')

/** True if the step adds a firewall rule whose source address (`from`) is exactly the address of one of these hosts. */
export function admitsHost(
  step: Step,
  hosts: readonly HostName[],
  topology: Pick<Topology, 'hosts'>,
): boolean {
  const addresses = hosts.map(host => topology.hosts[host]?.address ?? '')
  return listLimitedRules(step).some(({ from }) => addresses.some(address => isSameIp(address, from)))
}

function listPortsOfStacks(topology: Topology, host: HostName): readonly string[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (![...managers, ...workers].includes(host)) return []
  return (topology.stacks ?? [])
    .flatMap(stack => readDeclaredStack(topology, stack).services)
    .flatMap(({ spec }) => listPublishedPorts(spec))
    .filter(({ isOnHost }) => !isOnHost)
    .map(({ port }) => port)
}

/**
 * Reports a firewall rule that Docker would bypass. Such a rule limits who may connect (`from`), but Docker publishes the port to
 * everyone. Ports that the playbook's stacks will publish count too.
 */
export function checkPublishedPorts(topology: Topology, { step, facts }: ForecastContext): readonly Caveat[] {
  const rules = listLimitedRules(step)
  const restriction = rules.length > 0 && findRestriction(step)
  if (!restriction) return []
  const answer = lookUpAnswer(queryPortsBlockedAfter(restriction, topology, step.host), facts)
  const published = [...(answer?.published ?? []), ...listPortsOfStacks(topology, step.host)]
  const startOf = (range: string): string => range.replace(/-\d+/, '')
  const overlaps = (a: string, b: string): boolean => coversPort(a, startOf(b)) || coversPort(b, startOf(a))
  const open = rules.map(({ port }) => port).filter(port => published.some(other => overlaps(port, other)))
  if (open.length === 0) return []
  const message = `Docker publishes ${open.join(', ')} to every address, so 'from' has no effect`
  const help =
    'publish it on one address only, or not at all; or filter it in the chain DOCKER-USER, and accept RB1603'
  return [{ code: 'RB1603', message, help }]
}

/** Describes how a step makes a host's firewall stricter, for example by enabling the firewall or by deleting rules. */
interface FirewallRestriction {
  readonly isEnabling: boolean
  readonly ruleChange: Omit<RemainingRulesArgs, 'needed'>
}

function findRestriction(step: Step): FirewallRestriction | undefined {
  const enable = (backend: string) => ({ isEnabling: true, ruleChange: { backend, from: '', without: [] } })
  const [check] = step.goal
  const read = (name: string): string => stringOrEmpty(getProperty(check?.args, name))
  if (step.kind === 'step.command') {
    const text = listStepCommands(step).map(commandText).join('\n')
    return /\bufw\s+(?:(?:--force|-f)\s+)?enable\b/.test(text) ? enable('ufw') : undefined
  }
  if (check === undefined) return undefined
  const isActivating = getProperty(check.is, 'active') === true
  if (step.kind === 'step.service')
    return isActivating && /^firewalld(\.service)?$/.test(read('name')) ? enable('firewalld') : undefined
  if (check.fact !== firewallFact.name) return undefined
  if (isActivating) return enable(read('backend'))
  const isDeleting = getProperty(check.is, 'rule') === false
  const without = isDeleting ? listRules([step]).map(({ port }) => port) : []
  const [from, zone] = [read('from'), read('zone')]
  // Opening a port for some addresses (`from`) also counts as a restriction. The user expects the port to be closed to everyone
  // else, which may not be true on a Docker host.
  if (!isDeleting && from === '') return undefined
  const ruleChange = { backend: read('backend'), from, without, ...(zone !== '' && { zone }) }
  return { isEnabling: false, ruleChange }
}

function listRules(steps: readonly Step[]) {
  return steps
    .flatMap(({ goal }) => goal.filter(({ fact }) => fact === firewallFact.name))
    .map(({ args, is }) => ({
      port: requireStringArg(args, 'port'),
      from: stringOrEmpty(getProperty(args, 'from')),
      zone: stringOrEmpty(getProperty(args, 'zone')) || undefined,
      isOpen: getProperty(is, 'open') === true,
    }))
}

const neededPortsCache = new WeakMap<Topology, ReadonlyMap<HostName, readonly NeededPorts[]>>()

function listPortsNeededOn(topology: Topology, host: HostName): readonly NeededPorts[] {
  const groupByHost = () => Map.groupBy(listNeededPorts(topology), need => need.host)
  return neededPortsCache.getOrInsertComputed(topology, groupByHost).get(host) ?? []
}

function queryPortsBlockedAfter({ ruleChange }: FirewallRestriction, topology: Topology, host: HostName) {
  const neededPorts = listPortsNeededOn(topology, host).flatMap(({ ports }) => ports)
  return factQuery(remainingRulesFact, host, { ...ruleChange, needed: [...new Set(neededPorts)] })
}

export function listFirewallQueries(topology: Topology): readonly FactRef[] {
  return expandSteps(topology, new Map()).selectedEntries.flatMap(({ steps }) =>
    steps.flatMap(step => {
      const restriction = findRestriction(step)
      return [
        ...(restriction ? [queryPortsBlockedAfter(restriction, topology, step.host)] : []),
        ...(step.kind === 'step.firewall' ? [zonesQuery(step.host)] : []),
      ]
    }),
  )
}

/**
 * A `firewall` step without `zone` opens its ports in the firewalld zone of the default route. Reports an error if connections to
 * the host's address arrive in a different zone.
 */
export function checkFirewalldZone(topology: Topology, context: ForecastContext): readonly Caveat[] {
  const { step, facts } = context
  const rules = listRules([step]).filter(({ isOpen, zone }) => isOpen && zone === undefined)
  const zones = rules.length > 0 && lookUpAnswer(zonesQuery(step.host), facts)
  if (!zones) return []
  const address = topology.hosts[step.host]?.address ?? step.host
  const zone = findZone(zones, address, rules[0]?.from.split('/')[0])
  if (zone === zones.routeZone) return []
  const message = `this step opens ${rules.map(({ port }) => port).join(', ')} in firewalld's zone ${zones.routeZone}, the zone of the default route, but connections to ${address} arrive in zone ${zone}`
  const help = `write 'zone: ${zone}' beside 'ports', or 'zone: ${zones.routeZone}' if that is meant. A step with 'state: absent' removes what an earlier run has opened there`
  return [{ code: 'RB1400', message, help }]
}

/** Forecasts a host's firewall after the plan: which needed ports it blocks, and whether Docker's published ports bypass it. */
export function forecastFirewall(topology: Topology, context: ForecastContext): readonly Caveat[] {
  const { step, facts, listPendingSteps } = context
  const restriction = findRestriction(step)
  if (!restriction || !isPending(context)) return []
  const { host } = step
  const { isEnabling, ruleChange } = restriction
  // This answer may be missing, because ports that depend on the host's state were unknown when we sent the queries.
  const answer = lookUpAnswer(queryPortsBlockedAfter(restriction, topology, host), facts)
  const rules = listRules(listPendingSteps()).filter(({ isOpen }) => isOpen)
  const addressOf = (peer: HostName | undefined) => topology.hosts[peer ?? '']?.address
  // `peer` is undefined for a port that clients use. Clients can connect through any firewalld zone, so every zone matches.
  const reaches = (peer: HostName | undefined, zone: string | undefined): boolean =>
    peer === undefined || doesFirewallRuleZoneCoverClient(topology, facts, host, addressOf(peer), zone)
  const isAffected = (peer: HostName | undefined, port: string): boolean =>
    isEnabling
      ? answer?.active !== true
      : answer?.active !== false &&
        reaches(peer, ruleChange.zone) &&
        ruleChange.without.some(range => coversPort(range, port))
  const isOpenedTo = (peer: HostName | undefined, port: string): boolean =>
    rules.some(
      rule =>
        coversPort(rule.port, port) &&
        reaches(peer, rule.zone) &&
        (rule.from === '' || isAddressInNetwork(addressOf(peer), rule.from) !== false),
    )
  const backend =
    [ruleChange.backend, answer?.backend].find(name => name === 'firewalld' || name === 'nftables') ?? 'ufw'
  const blocked = listPortsNeededOn(topology, host).flatMap((need): readonly Caveat[] => {
    const ports = mergePortRanges(
      need.ports.filter(
        port =>
          isAffected(need.from, port) &&
          answer?.blocked.includes(port) !== false &&
          !isOpenedTo(need.from, port),
      ),
    )
    if (ports.length === 0) return []
    const message = `after this step the firewall blocks ${ports.join(', ')}, which cuts off ${need.use}. Existing connections stay open, so this may show only at the next restart`
    const zone =
      need.from === undefined
        ? ruleChange.zone
        : findNonDefaultFirewalldZone(topology, facts, host, addressOf(need.from))
    const help = ports.includes('vrrp')
      ? adviseAllowingVrrp(backend, zone)
      : `add an earlier step (to allow only one network, add 'from: NETWORK'): ${formatFirewallAction(ports, zone)}`
    return [{ code: 'RB1230', message, help }]
  })
  if (answer?.docker !== true && !topology.docker.hosts.includes(host)) return blocked
  const message = 'the firewall does not block ports that Docker publishes for containers'
  const help = 'publish them on one address only, or filter them in the chain DOCKER-USER'
  return [...blocked, { code: 'RB1277', message, help }]
}
