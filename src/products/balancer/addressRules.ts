import { type Finding, createFinding } from '../../findings/finding.ts'
import { parseIpBytes, isSameIp } from '../../plan/ip.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listFrontends, hasSharedAddress } from './addressSteps.ts'
import { bindIncludes } from './bindAddress.ts'

export function listAddressRuleFindings({ hosts, loadBalancer: spec }: Topology): readonly Finding[] {
  if (!hasSharedAddress(spec)) return []
  const { address } = spec
  const path = ['loadBalancer', 'address']
  const bytes = parseIpBytes(address.ip)
  if (bytes === undefined || (address.bits ?? 0) > bytes.length * 8) {
    const message = `'${address.ip}${address.bits === undefined ? '' : `/${address.bits}`}' is not an IP address`
    return [createFinding('RB0631', path, message, 'write an address such as 192.0.2.10 or 192.0.2.10/24')]
  }
  const owner = Object.values(hosts).find(host => isSameIp(host.address, address.ip))
  const findings: Finding[] = []
  if (owner) {
    const message = `${address.ip} is already the address of host '${owner.name}'`
    findings.push(
      createFinding('RB0631', path, message, "choose a free address in the load balancers' network"),
    )
  }
  if (address.members.length === 1) {
    const message = `'${address.members[0]?.host ?? ''}' is the only load balancer: if it fails, no other host takes over ${address.ip}`
    findings.push(createFinding('RB0632', path, message, "name a second host under 'hosts'"))
  }
  for (const { product, bind } of listFrontends(spec)) {
    if (bindIncludes(bind, address.ip)) continue
    const message = `the load balancers listen for '${product}' on ${bind}, not on the shared IP address ${address.ip}`
    const help = `delete 'bind', or set it to ${address.ip}`
    findings.push(createFinding('RB0633', ['loadBalancer', product, 'bind'], message, help))
  }
  return findings
}
