import { type Finding, createFinding } from '../../findings/finding.ts'
import { parseIpv4 } from '../../plan/ip.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Checks that DTR's external URL matches the name and port of the balancer, or of the replica if there is no balancer. */
export function checkExternalUrl({ dtr, loadBalancer, hosts }: Topology): readonly Finding[] {
  if (dtr === undefined) return []
  const path = ['dtr', 'externalUrl']
  const [, name = '', portText] = /^https:\/\/([^:/]+)(?::(\d+))?$/.exec(dtr.externalUrl) ?? []
  const port = Number(portText ?? 443)
  const findings: Finding[] = []
  if (parseIpv4(name) !== undefined) {
    const message = `${dtr.externalUrl} is an IP address, not a DNS name`
    findings.push(createFinding('RB0610', path, message, 'use a fully qualified name'))
  }
  const frontend = loadBalancer?.dtr
  if (frontend !== undefined) {
    if (frontend.name.toLowerCase() !== name.toLowerCase()) {
      const message = `the external URL has the name ${name}, but the load balancer has ${frontend.name}`
      findings.push(createFinding('RB0605', path, message, 'use one name for both'))
    } else if (frontend.port !== port) {
      const message = `the external URL has port ${port}, but the load balancer listens on ${frontend.port}`
      const help = `write https://${name}${frontend.port === 443 ? '' : `:${frontend.port}`}`
      findings.push(createFinding('RB0604', path, message, help))
    }
    return findings
  }
  const targetReplica =
    dtr.replicas.find(({ host }) => host === name || hosts[host]?.address === name) ??
    (dtr.replicas.length === 1 ? dtr.replicas[0] : undefined)
  if (targetReplica !== undefined && targetReplica.httpsPort !== port) {
    const message = `the external URL has port ${port}, but the replica on '${targetReplica.host}' listens on ${targetReplica.httpsPort}`
    findings.push(createFinding('RB0606', path, message, `write https://${name}:${targetReplica.httpsPort}`))
  }
  return findings
}
