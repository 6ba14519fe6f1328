// Reports the ways in which a restored copy of a cluster might still reach the original cluster, and what will not work on the
// copy because it is isolated from the original.
import { lockableHosts } from '../../compile/usedHosts.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Original } from '../../playbook/copy.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listAllowedAddresses, listBarredAddresses, toBareAddress } from '../../products/copy/addresses.ts'
import { getRegistryName } from '../../products/stacks/images.ts'
import { observeStacks } from '../apply/stacks/observation.ts'
import { readCopyHost, resolveOnHosts } from './findings.ts'

export function warnOfReplacedClients({ name, replacedClients = [] }: Topology): readonly Finding[] {
  return replacedClients.map(({ stack, original, host, request }): Finding => {
    const outcome = request === undefined ? 'it is skipped' : `its request is sent to ${name} instead`
    const message = `the test client of stack ${stack} would reach ${original} at ${host}, so ${outcome}`
    const help = `give the stack its own 'client' in the playbook of ${name}, such as http://127.0.0.1:PORT/`
    const finding = createFinding('RB0941', ['stacks', stack, 'client'], message, help)
    return request === undefined ? finding : { ...finding, severity: 'note' }
  })
}

export function checkNoStepsAreShared({ name, original }: Topology): readonly Finding[] {
  if (!original?.inheritedSteps.length) return []
  const steps = original.inheritedSteps.map(step => `'${step}'`).join(', ')
  const message = `${name} inherits steps from ${original.name}, which may change the data of ${original.name}: ${steps}`
  const help = `write \`steps: null\`, or the copy's custom steps, in the playbook of ${name}. If they are safe on a copy, accept RB0942 there`
  return [createFinding('RB0942', ['steps'], message, help)]
}

export function checkCutOff(topology: Topology, facts: Facts): readonly Finding[] {
  const { original } = topology
  if (!original) return []
  return [
    ...warnOfBarredRegistries(topology, facts),
    ...checkNamesResolve(topology, facts, original),
    ...checkIpv6AddressesAreKnown(topology, facts, original),
  ]
}

function warnOfBarredRegistries(topology: Topology, facts: Facts): readonly Finding[] {
  const services = observeStacks(topology, facts).flatMap(stack => stack.services)
  const registries = services.map(({ image }) => toBareAddress(getRegistryName(image)))
  const barred = listBarredAddresses(topology).filter(address => registries.includes(address))
  return barred.map(address =>
    createFinding(
      'RB0946',
      ['stacks'],
      `the stacks cannot pull from ${address}`,
      `list that registry under 'copy.downloadsFrom'`,
    ),
  )
}

function checkNamesResolve(topology: Topology, facts: Facts, original: Original): readonly Finding[] {
  const report = (names: readonly string[], consequence: string): readonly Finding[] => {
    const findUnresolved = (host: string) =>
      readCopyHost(topology, facts, host)?.unresolved.filter(name => names.includes(name)) ?? []
    const hosts = lockableHosts(topology).filter(host => findUnresolved(host).length > 0)
    if (hosts.length === 0) return []
    const unresolved = [...new Set(hosts.flatMap(findUnresolved))].join(', ')
    const message = `${hosts.join(', ')} cannot resolve ${unresolved}, so ${consequence}`
    const help = "add the names to the DNS or to /etc/hosts of the copy's hosts, or write addresses"
    return [createFinding('RB0943', ['hosts'], message, help)]
  }
  const allowed = listAllowedAddresses(topology).map(({ address }) => address)
  return [
    ...report(
      listBarredAddresses(topology),
      `no firewall rule stops the hosts from reaching ${original.name} by these names`,
    ),
    ...report(allowed, "the copy's containers cannot reach these names").map((finding): Finding => ({
      ...finding,
      severity: 'warning',
    })),
  ]
}

/**
 * Reports hosts of the copy that might reach the original cluster over IPv6. runbook never contacts the original's hosts, so it
 * knows their IPv6 addresses only from the playbook or from DNS.
 */
function checkIpv6AddressesAreKnown(
  topology: Topology,
  facts: Facts,
  original: Original,
): readonly Finding[] {
  const hasIpv6 = (addresses: readonly string[] = []) => addresses.some(address => address.includes(':'))
  const hosts = lockableHosts(topology).filter(host => hasIpv6(readCopyHost(topology, facts, host)?.address))
  const unknown = original.addresses
    .filter(({ path }) => path[0] === 'hosts')
    .filter(({ address }) => !hasIpv6([address, ...resolveOnHosts(topology, facts, address)]))
  if (hosts.length === 0 || unknown.length === 0) return []
  const names = unknown.map(({ path }) => path[1]).join(', ')
  const message = `${hosts.join(', ')} may reach ${original.name} by IPv6, since its playbook gives no IPv6 address of ${names}`
  const help =
    "containers are isolated in any case. To isolate the hosts, use names with AAAA records in the original's playbook, or switch IPv6 off on the copy. If your firewall separates the two, accept RB0943 in the copy's playbook"
  return [createFinding('RB0943', ['hosts'], message, help)]
}
