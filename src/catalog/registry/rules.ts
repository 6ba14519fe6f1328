import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { applyAcceptances } from '../accept.ts'
import { suggestNfsUrl } from '../storage/rules.ts'
import { parseNfsUrl } from '../storage/target.ts'
import { containerPages, containerRules } from './containerRules.ts'
import { mirrorPages, mirrorRules } from './mirrorRules.ts'
import { tokenPages, tokenRules } from './tokenRules.ts'

export const registryRulePages: readonly RulePage[] = [
  {
    code: 'RB1001',
    severity: 'error',
    title: 'Several registries without shared storage',
    why: 'Members do not copy images to each other. With a disk each, a push is seen by one of them, and most pulls fail.',
    fix: 'Write `storage:` with a path on a shared file system, nfs, s3 or swift.',
    sources: ['https://distribution.github.io/distribution/about/deploying/'],
  },
  {
    code: 'RB1002',
    severity: 'error',
    title: 'DTR and the open registry in one playbook',
    why: 'Both would keep their images in the same `storage:`, and the garbage collection of each deletes what only the other one knows.',
    fix: 'Give the open registry a playbook of its own.',
  },
  {
    code: 'RB1003',
    severity: 'error',
    title: 'The registry cannot use this storage',
    why: "Debian's docker-registry is built with the drivers for file systems, S3 and Swift only, and runbook sets up no others in a container.",
    fix: 'Use nfs, s3, swift, or a path on a shared file system.',
    sources: ['https://sources.debian.org/src/docker-registry/'],
  },
  {
    code: 'RB1004',
    severity: 'warning',
    title: 'The registry has no certificate',
    why: 'It then speaks plain HTTP: passwords and images can be read and changed on their way, and engines refuse it unless it is among their `insecure-registries`.',
    fix: 'Give it `certificates`. If something in front of it speaks TLS, accept the finding.',
    acceptable: true,
    sources: ['https://distribution.github.io/distribution/about/insecure/'],
  },
  {
    code: 'RB1005',
    severity: 'warning',
    title: 'Anybody may push to the registry',
    why: 'Without users, whoever reaches the port may replace and delete images.',
    fix: 'Add `users` or a `tokenServer`. If the network keeps others out, accept the finding.',
    acceptable: true,
  },
  {
    code: 'RB1006',
    severity: 'error',
    title: 'The external URL does not lead to the balancer',
    why: 'Clients use the name and port of the URL. If the balancer has others, they miss it, or see a certificate for another name.',
    fix: 'Make `registry.externalUrl` and `loadBalancer.registry` match, or delete the URL: it then follows the balancer.',
    acceptable: true,
  },
  {
    code: 'RB1007',
    severity: 'error',
    title: 'Not a valid NFS URL',
    why: 'The export is mounted on every host of the registry, and its server and path are taken from the URL.',
    fix: 'Write it as nfs://host/export/path.',
  },
  {
    code: 'RB1008',
    severity: 'warning',
    title: 'Mirrors share their storage',
    why: 'Each member notes in the storage which copies it has to delete, and overwrites the notes of the others: copies that nobody notes stay for good.',
    fix: 'Delete `storage:`, so that each member keeps copies of its own.',
    acceptable: true,
    sources: ['https://github.com/distribution/distribution/issues/3251'],
  },
  ...containerPages,
  ...tokenPages,
  ...mirrorPages,
]

const find = createFindingFactory(registryRulePages)

/** Checks the open registry's settings in the playbook, without contacting hosts. */
export function registryRules(topology: Topology): readonly Finding[] {
  const { registry } = topology
  if (registry === undefined) return []
  return applyAcceptances(topology, registryRulePages, [
    ...checkStorage(topology, registry),
    ...checkExternalUrl(topology, registry),
    ...containerRules(topology, registry),
    ...tokenRules(registry),
    ...mirrorRules(registry),
    ...(registry.certificates === undefined
      ? [find('RB1004', ['registry'], 'the registry speaks plain HTTP', "add 'certificates'")]
      : []),
    ...((registry.users ?? registry.tokenServer ?? registry.mirrorOf) === undefined
      ? [find('RB1005', ['registry'], 'anybody who reaches the registry may push', "add 'users'")]
      : []),
  ])
}

function checkStorage({ storage, dtr }: Topology, { hosts, mirrorOf }: RegistrySpec): readonly Finding[] {
  if (dtr !== undefined)
    return [
      find(
        'RB1002',
        ['registry'],
        'DTR and this registry would keep their images in one place',
        'move one of them to a playbook of its own',
      ),
    ]
  const path = ['storage', 'kind']
  if (mirrorOf !== undefined && hosts.length > 1)
    return storage.kind === 'local'
      ? []
      : [find('RB1008', path, `${hosts.length} mirrors would share one storage`, "delete 'storage'")]
  if (storage.kind === 'local' && hosts.length > 1)
    return [
      find(
        'RB1001',
        path,
        `${hosts.length} registries, each with images of its own: most pulls would fail`,
        "write 'storage' with kind path, nfs, s3 or swift",
      ),
    ]
  if (storage.kind === 'azure' || storage.kind === 'gcs')
    return [
      find(
        'RB1003',
        path,
        `the registry is set up for file systems, S3 and Swift, not for ${storage.kind}`,
        'use nfs, s3 or swift',
      ),
    ]
  if (storage.kind === 'nfs' && parseNfsUrl(storage.url) === undefined)
    return [
      find(
        'RB1007',
        ['storage', 'url'],
        `'${storage.url}' is not nfs://host/export/path`,
        suggestNfsUrl(storage.url),
      ),
    ]
  return []
}

function checkExternalUrl({ loadBalancer }: Topology, { externalUrl }: RegistrySpec): readonly Finding[] {
  const front = loadBalancer?.registry
  if (front === undefined) return []
  const { hostname, port, protocol } = new URL(externalUrl)
  const urlPort = Number(port === '' ? (protocol === 'https:' ? 443 : 80) : port)
  if (front.name.toLowerCase() === hostname.replace(/^\[|\]$/g, '') && front.port === urlPort) return []
  return [
    find(
      'RB1006',
      ['registry', 'externalUrl'],
      `the external URL leads to ${hostname} port ${urlPort}, the balancer is ${front.name} port ${front.port}`,
      "delete 'externalUrl', or write the balancer's name and port",
    ),
  ]
}
