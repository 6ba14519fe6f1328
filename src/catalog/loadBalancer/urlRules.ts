import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { parseIpv4 } from '../cidr.ts'

export const externalUrlPages: readonly RulePage[] = [
  {
    code: 'RB0604',
    severity: 'error',
    title: 'The external URL and the balancer have different ports',
    why: 'At the end of its installation DTR contacts itself at its external URL. If nothing answers on that port, the installation never ends.',
    fix: 'Make the port in `dtr.externalUrl` and `loadBalancer.dtr.port` match.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/issues/1928'],
  },
  {
    code: 'RB0605',
    severity: 'warning',
    title: 'The external URL and the balancer have different names',
    why: "The certificate is made for the name in the URL. Clients that use the balancer's other name get a certificate error.",
    fix: 'Use one name. If both names lead to the balancer and the certificate has both, accept the finding.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/issues/4646'],
  },
  {
    code: 'RB0606',
    severity: 'error',
    title: 'The external URL and the replica have different ports',
    why: "The URL leads directly to the replica, so it must use the replica's port. Otherwise the installation never ends.",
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
    title: 'The external URL has an IP address instead of a name',
    why: 'An address cannot move to another host. Also, DTR sends HSTS, which browsers apply only to names and remember for long.',
    fix: 'Use a fully qualified name.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/install.md'],
  },
]

const find = createFindingFactory(externalUrlPages)

/** Checks that DTR's external URL matches the name and port of the balancer, or of the replica if there is no balancer. */
export function checkExternalUrl({ dtr, loadBalancer, hosts }: Topology): readonly Finding[] {
  if (dtr === undefined) return []
  const path = ['dtr', 'externalUrl']
  const [, name = '', portText] = /^https:\/\/([^:/]+)(?::(\d+))?$/.exec(dtr.externalUrl) ?? []
  const port = Number(portText ?? 443)
  const findings: Finding[] = []
  if (parseIpv4(name) !== undefined)
    findings.push(
      find('RB0610', path, `${dtr.externalUrl} is an address, not a name`, 'use a fully qualified name'),
    )
  const frontend = loadBalancer?.dtr
  if (frontend !== undefined) {
    if (frontend.name.toLowerCase() !== name.toLowerCase()) {
      findings.push(
        find(
          'RB0605',
          path,
          `the external URL says ${name}, the balancer ${frontend.name}`,
          'use one name for both',
        ),
      )
    } else if (frontend.port !== port) {
      findings.push(
        find(
          'RB0604',
          path,
          `the external URL leads to port ${port}, the balancer listens on ${frontend.port}`,
          `write https://${name}${frontend.port === 443 ? '' : `:${frontend.port}`}`,
        ),
      )
    }
    return findings
  }
  const targetReplica =
    dtr.replicas.find(({ host }) => host === name || hosts[host]?.address === name) ??
    (dtr.replicas.length === 1 ? dtr.replicas[0] : undefined)
  if (targetReplica !== undefined && targetReplica.httpsPort !== port) {
    findings.push(
      find(
        'RB0606',
        path,
        `the external URL leads to port ${port}, the replica on '${targetReplica.host}' listens on ${targetReplica.httpsPort}`,
        `write https://${name}:${targetReplica.httpsPort}`,
      ),
    )
  }
  return findings
}
