import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { parseIpv4 } from '../../plan/ip.ts'

export const externalUrlPages: readonly RulePage[] = [
  {
    code: 'RB0604',
    severity: 'error',
    title: "DTR's external URL uses a different port than the load balancer",
    why: 'At the end of its installation DTR contacts itself at its external URL. If nothing answers on that port, the installation never ends.',
    fix: 'Make the port in `dtr.externalUrl` and `loadBalancer.dtr.port` match.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/issues/1928'],
  },
  {
    code: 'RB0605',
    severity: 'warning',
    title: "DTR's external URL uses a different host name than the load balancer",
    why: "The TLS certificate is issued for the host name in the external URL. Clients that connect with the load balancer's name get a certificate error.",
    fix: 'Use one name. If both names lead to the balancer and the certificate has both, accept the finding.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/issues/4646'],
  },
  {
    code: 'RB0606',
    severity: 'error',
    title: 'The external URL uses a different port than the DTR replica',
    why: "Without a load balancer, `dtr.externalUrl` points directly to the DTR replica, so it must use that replica's port. Otherwise the installation hangs.",
    fix: "Make the port in `dtr.externalUrl` and the replica's `httpsPort` match.",
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/issues/1928',
      'https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/install.md',
    ],
  },
  {
    code: 'RB0610',
    severity: 'warning',
    title: "DTR's external URL has an IP address instead of a DNS name",
    why: "`dtr.externalUrl` should use a DNS name, which can later be moved to another host. DTR's HSTS headers also work only with DNS names.",
    fix: 'Use a fully qualified name.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/install.md'],
  },
]

const createFinding = createFindingFactory(externalUrlPages)

/** Checks that DTR's external URL matches the name and port of the balancer, or of the replica if there is no balancer. */
export function checkExternalUrl({ dtr, loadBalancer, hosts }: Topology): readonly Finding[] {
  if (dtr === undefined) return []
  const path = ['dtr', 'externalUrl']
  const [, name = '', portText] = /^https:\/\/([^:/]+)(?::(\d+))?$/.exec(dtr.externalUrl) ?? []
  const port = Number(portText ?? 443)
  const findings: Finding[] = []
  if (parseIpv4(name) !== undefined) {
    const message = `${dtr.externalUrl} is an address, not a name`
    findings.push(createFinding('RB0610', path, message, 'use a fully qualified name'))
  }
  const frontend = loadBalancer?.dtr
  if (frontend !== undefined) {
    if (frontend.name.toLowerCase() !== name.toLowerCase()) {
      const message = `the external URL says ${name}, the balancer ${frontend.name}`
      findings.push(createFinding('RB0605', path, message, 'use one name for both'))
    } else if (frontend.port !== port) {
      const message = `the external URL leads to port ${port}, the balancer listens on ${frontend.port}`
      const help = `write https://${name}${frontend.port === 443 ? '' : `:${frontend.port}`}`
      findings.push(createFinding('RB0604', path, message, help))
    }
    return findings
  }
  const targetReplica =
    dtr.replicas.find(({ host }) => host === name || hosts[host]?.address === name) ??
    (dtr.replicas.length === 1 ? dtr.replicas[0] : undefined)
  if (targetReplica !== undefined && targetReplica.httpsPort !== port) {
    const message = `the external URL leads to port ${port}, the replica on '${targetReplica.host}' listens on ${targetReplica.httpsPort}`
    findings.push(createFinding('RB0606', path, message, `write https://${name}:${targetReplica.httpsPort}`))
  }
  return findings
}
