import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { stripIpv6Brackets } from '../balancer/pools.ts'
import { suggestNfsUrl } from '../storage/rules.ts'
import { parseNfsUrl } from '../storage/target.ts'
import { containerPages, listContainerRuleFindings } from './containerRules.ts'
import { mirrorPages, checkMirrorLogin } from './mirrorRules.ts'
import { tokenPages, checkTokenServerSpec } from './tokenRules.ts'

export const registryRulePages: readonly RulePage[] = [
  {
    code: 'RB1001',
    severity: 'error',
    title: 'The registry runs on several hosts without shared storage',
    why: 'Registry hosts do not copy images to each other. With a separate disk on each host, a pushed image exists on only one of them, so most pulls fail.',
    fix: 'Write `storage:` with a path on a shared file system, nfs, s3 or swift.',
    sources: ['https://distribution.github.io/distribution/about/deploying/'],
  },
  {
    code: 'RB1002',
    severity: 'error',
    title: 'The playbook has both DTR and the open-source registry',
    why: "A playbook has only one `storage:` section. If DTR and the open-source registry both used it, the garbage collection of each would delete the other's images.",
    fix: 'Give the open registry a playbook of its own.',
  },
  {
    code: 'RB1003',
    severity: 'error',
    title: 'The open-source registry does not support this storage type',
    why: "The open-source registry can store images only in a file system, S3 or Swift, because Debian's docker-registry package has no other drivers. The same limit applies when the registry runs in a container.",
    fix: 'Use nfs, s3, swift, or a path on a shared file system.',
    sources: ['https://sources.debian.org/src/docker-registry/'],
  },
  {
    code: 'RB1004',
    severity: 'warning',
    title: 'The registry has no TLS certificate',
    why: 'Without a TLS certificate, the registry uses plain HTTP, so passwords and images can be read and changed in transit. Docker refuses such a registry unless it is listed in `insecure-registries`.',
    fix: 'Give it `certificates`. If something in front of it speaks TLS, accept the finding.',
    acceptable: true,
    sources: ['https://distribution.github.io/distribution/about/insecure/'],
  },
  {
    code: 'RB1005',
    severity: 'warning',
    title: 'Anybody may push to the registry',
    why: "The playbook sets no `registry.users`, so anyone who can reach the registry's port can replace and delete images.",
    fix: 'Add `users` or a `tokenServer`. If the network keeps others out, accept the finding.',
    acceptable: true,
  },
  {
    code: 'RB1006',
    severity: 'error',
    title: 'The external URL does not point to the load balancer',
    why: 'Clients connect to the host name and port in the external URL. If the load balancer uses a different name or port, clients bypass it or get a certificate error.',
    fix: 'Make `registry.externalUrl` and `loadBalancer.registry` match, or delete the URL: it then follows the balancer.',
    acceptable: true,
  },
  {
    code: 'RB1007',
    severity: 'error',
    title: 'The storage URL is not a valid NFS URL',
    why: 'The NFS URL must contain a server and a path, which runbook uses to mount the export on every registry host.',
    fix: 'Write it as nfs://host/export/path.',
  },
  {
    code: 'RB1008',
    severity: 'warning',
    title: 'Mirrors share their storage',
    why: "Each registry mirror keeps a list in its storage of when cached images expire. Mirrors that share a storage overwrite each other's lists, so some cached images are never deleted.",
    fix: 'Delete `storage:`, so that each member keeps copies of its own.',
    acceptable: true,
    sources: ['https://github.com/distribution/distribution/issues/3251'],
  },
  ...containerPages,
  ...tokenPages,
  ...mirrorPages,
]

const createFinding = createFindingFactory(registryRulePages)

export function checkRegistrySpec(topology: Topology): readonly Finding[] {
  const { registry } = topology
  if (registry === undefined) return []
  return downgradeAcceptedFindings(topology, registryRulePages, [
    ...checkStorage(topology, registry),
    ...checkExternalUrl(topology, registry),
    ...listContainerRuleFindings(topology, registry),
    ...checkTokenServerSpec(registry),
    ...checkMirrorLogin(registry),
    ...(registry.certificates === undefined
      ? [createFinding('RB1004', ['registry'], 'the registry speaks plain HTTP', "add 'certificates'")]
      : []),
    ...((registry.users ?? registry.tokenServer ?? registry.mirrorOf) === undefined
      ? [createFinding('RB1005', ['registry'], 'anybody who reaches the registry may push', "add 'users'")]
      : []),
  ])
}

function checkStorage({ storage, dtr }: Topology, { hosts, mirrorOf }: RegistrySpec): readonly Finding[] {
  if (dtr !== undefined) {
    const message = 'DTR and this registry would keep their images in one place'
    return [createFinding('RB1002', ['registry'], message, 'move one of them to a playbook of its own')]
  }
  const path = ['storage', 'kind']
  if (storage.kind === 'local' && hosts.length > 1 && mirrorOf === undefined) {
    const message = `${hosts.length} registry hosts would each store their own images: most pulls would fail`
    return [createFinding('RB1001', path, message, "write 'storage' with kind path, nfs, s3 or swift")]
  }
  if (storage.kind === 'azure' || storage.kind === 'gcs') {
    const message = `the registry is set up for file systems, S3 and Swift, not for ${storage.kind}`
    return [createFinding('RB1003', path, message, 'use nfs, s3 or swift')]
  }
  if (storage.kind === 'nfs' && parseNfsUrl(storage.url) === undefined) {
    const message = `'${storage.url}' is not nfs://host/export/path`
    return [createFinding('RB1007', ['storage', 'url'], message, suggestNfsUrl(storage.url))]
  }
  if (storage.kind !== 'local' && hosts.length > 1 && mirrorOf !== undefined)
    return [
      createFinding('RB1008', path, `${hosts.length} mirrors would share one storage`, "delete 'storage'"),
    ]
  return []
}

function checkExternalUrl({ loadBalancer }: Topology, { externalUrl }: RegistrySpec): readonly Finding[] {
  const frontend = loadBalancer?.registry
  if (frontend === undefined) return []
  const { hostname, port, protocol } = new URL(externalUrl)
  const defaultPort = protocol === 'https:' ? 443 : 80
  const urlPort = Number(port || defaultPort)
  if (frontend.name.toLowerCase() === stripIpv6Brackets(hostname) && frontend.port === urlPort) return []
  const message = `the external URL points to ${hostname} port ${urlPort}, but the load balancer is at ${frontend.name} port ${frontend.port}`
  const help =
    "delete 'registry.externalUrl' from the playbook, or set it to the load balancer's name and port"
  return [createFinding('RB1006', ['registry', 'externalUrl'], message, help)]
}
