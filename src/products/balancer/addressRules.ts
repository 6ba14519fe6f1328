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
    const message = `'${address.ip}${address.bits === undefined ? '' : `/${address.bits}`}' is no IP address`
    return [createFinding('RB0631', path, message, 'write one such as 192.0.2.10 or 192.0.2.10/24')]
  }
  const owner = Object.values(hosts).find(host => isSameIp(host.address, address.ip))
  const findings: Finding[] = []
  if (owner) {
    const message = `${address.ip} is the address of '${owner.name}' itself`
    findings.push(createFinding('RB0631', path, message, "choose a free address in the balancers' network"))
  }
  if (address.members.length === 1) {
    const message = `'${address.members[0]?.host ?? ''}' is the only balancer: if it fails, no other host takes over ${address.ip}`
    findings.push(createFinding('RB0632', path, message, "name a second host under 'hosts'"))
  }
  for (const { product, bind } of listFrontends(spec)) {
    if (bindIncludes(bind, address.ip)) continue
    const message = `the balancers listen for '${product}' on ${bind} and not on the shared address ${address.ip}`
    const help = `delete 'bind', or write ${address.ip}`
    findings.push(createFinding('RB0633', ['loadBalancer', product, 'bind'], message, help))
  }
  return findings
}
