import type {
  DtrFrontendSpec,
  LoadBalancerSection,
  Playbook,
  StorageSection,
} from './generated/schema.gen.ts'
import type { ReportFinding } from './problem.ts'
import type { Frontend, LoadBalancerSpec, StorageSpec } from './topology.ts'
import { buildVirtualIpSpec } from './virtualAddress.ts'

/** Applies defaults to the storage section. Reports an S3 access key without a secret key, or the reverse. */
export function resolveStorage(section: StorageSection, report: ReportFinding): StorageSpec {
  switch (section.kind) {
    case 'local':
    case 'path':
    case 'nfs':
      return section
    case 's3': {
      const { accessKey, secretKey } = section
      if ((accessKey === undefined) !== (secretKey === undefined)) {
        const [has, lacks] = accessKey === undefined ? ['secretKey', 'accessKey'] : ['accessKey', 'secretKey']
        const help = `add '${lacks}', or delete both to use the instance's role`
        report('RB0505', ['storage', has], `'${has}' without '${lacks}'`, help)
      }
      return {
        kind: 's3',
        bucket: section.bucket,
        region: section.region,
        ...(section.endpoint !== undefined && { endpoint: section.endpoint }),
        rootDirectory: section.rootDirectory ?? '',
        ...(accessKey !== undefined && { accessKey: { secret: accessKey } }),
        ...(secretKey !== undefined && { secretKey: { secret: secretKey } }),
        secure: section.secure ?? true,
        skipVerify: section.skipVerify ?? false,
        v4auth: section.v4auth ?? true,
      }
    }
    case 'azure':
      return {
        ...section,
        accountKey: { secret: section.accountKey },
        realm: section.realm ?? 'core.windows.net',
      }
    case 'gcs':
      return { ...section, keyFile: { secret: section.keyFile }, rootDirectory: section.rootDirectory ?? '' }
    case 'swift':
      return { ...section, password: { secret: section.password } }
  }
}

export function buildLoadBalancerSpec(
  section: LoadBalancerSection,
  hosts: Playbook['hosts'],
): LoadBalancerSpec {
  const address =
    section.kind === 'external' || section.address === undefined
      ? undefined
      : buildVirtualIpSpec(section.address, section.hosts, hosts)
  // Listen on `::` if the virtual IP is IPv6, because the load balancer's default wildcard covers only IPv4.
  const wildcardBind = address?.ip.includes(':') ? '::' : '*'
  const resolveFrontend = (
    frontend: DtrFrontendSpec,
    fallbackPort: number,
    ...prioritized: readonly (DtrFrontendSpec | undefined)[]
  ): Frontend => {
    const { name, bind = wildcardBind, servedBy } = frontend
    const sharesAddress = (other: DtrFrontendSpec): boolean =>
      section.kind === 'external' ? other.name === name : (other.bind ?? wildcardBind) === bind
    const isHttpsTaken = prioritized.some(
      other => other && (other.port ?? 443) === 443 && sharesAddress(other),
    )
    const port = frontend.port ?? (isHttpsTaken ? fallbackPort : 443)
    return { bind, name, port, ...(servedBy && { servedBy }) }
  }
  // If a registry and UCP both want port 443 on one address, UCP moves to 8443. The registry keeps 443, because any other port
  // would become part of every image name.
  const { ucp, dtr, registry } = section
  const frontends = {
    ...(ucp !== undefined && { ucp: resolveFrontend(ucp, 8443, dtr, registry) }),
    ...(dtr !== undefined && { dtr: resolveFrontend(dtr, 443) }),
    ...(registry !== undefined && { registry: resolveFrontend(registry, 5000, dtr) }),
  }
  if (section.kind !== 'external')
    return { kind: section.kind, hosts: section.hosts, ...(address && { address }), ...frontends }
  const { host, add, remove, list } = section
  return { kind: 'external', host, add, remove, list, ...frontends }
}
