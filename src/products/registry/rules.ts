import { type Finding, createFinding } from '../../findings/finding.ts'
import { stripIpv6Brackets } from '../../plan/ip.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { suggestNfsUrl } from '../storage/rules.ts'
import { parseNfsUrl } from '../storage/target.ts'
import { listContainerRuleFindings } from './containerRules.ts'
import { checkMirrorLogin } from './mirrorRules.ts'
import { checkTokenServerSpec } from './tokenRules.ts'

export function checkRegistrySpec(topology: Topology): readonly Finding[] {
  const { registry } = topology
  if (registry === undefined) return []
  return [
    ...checkStorage(topology, registry),
    ...checkExternalUrl(topology, registry),
    ...listContainerRuleFindings(topology, registry),
    ...checkTokenServerSpec(registry),
    ...checkMirrorLogin(registry),
    ...checkTls(topology, registry),
    ...checkLogin(registry),
  ]
}

function checkTls({ copy }: Topology, { certificates }: RegistrySpec): readonly Finding[] {
  if (certificates !== undefined) return []
  const message = 'the registry uses plain HTTP, so passwords and images can be read and changed in transit'
  const help =
    "add 'certificates' under 'registry'; `runbook new certificate --playbook FILE` writes a self-signed one. If a proxy in front of the registry terminates TLS, accept RB1004"
  const finding = createFinding('RB1004', ['registry'], message, help)
  // A warning is enough on the spare hosts of a recovery drill, because only those hosts use their registry.
  return [copy?.disposable ? { ...finding, severity: 'warning' } : finding]
}

function checkLogin({ users, tokenServer, mirrorOf }: RegistrySpec): readonly Finding[] {
  if ((users ?? tokenServer ?? mirrorOf) !== undefined) return []
  const message = 'anybody who reaches the registry may pull, replace and delete every image'
  const help =
    "add under 'registry': users: { ci: env:CI_PASSWORD }. If the network keeps others out, accept RB1005"
  return [createFinding('RB1005', ['registry'], message, help)]
}

function checkStorage({ storage, dtr }: Topology, { hosts, mirrorOf }: RegistrySpec): readonly Finding[] {
  if (dtr !== undefined) {
    const message = 'DTR and this registry would keep their images in one place'
    return [
      createFinding('RB1002', ['registry'], message, 'move DTR or the registry to a playbook of its own'),
    ]
  }
  const path = ['storage', 'kind']
  if (storage.kind === 'local' && hosts.length > 1 && mirrorOf === undefined) {
    const message = `${hosts.length} registry hosts would each store their own images: most pulls would fail`
    return [createFinding('RB1001', path, message, "write 'storage' with kind path, nfs, s3 or swift")]
  }
  if (storage.kind === 'azure' || storage.kind === 'gcs') {
    const message = `the open-source registry can be set up with a file system, S3 or Swift, but not with ${storage.kind}`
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
