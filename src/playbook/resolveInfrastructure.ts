import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { DtrFrontendSpec, LoadBalancerSection, Playbook, StorageSection } from './schema.gen.ts'
import type { Frontend, LoadBalancerSpec, StorageSpec } from './topology.ts'
import { resolveVirtualAddress } from './virtualAddress.ts'

/** Applies defaults to the storage section. Reports S3 credentials of which only one key is given. */
export function resolveStorage(
  section: StorageSection,
  createFinding: ReturnType<typeof createFindingFactory>,
  findings: Finding[],
): StorageSpec {
  switch (section.kind) {
    case 'local':
    case 'path':
    case 'nfs':
      return section
    case 's3': {
      const { accessKey, secretKey } = section
      if ((accessKey === undefined) !== (secretKey === undefined)) {
        const [has, lacks] = accessKey === undefined ? ['secretKey', 'accessKey'] : ['accessKey', 'secretKey']
        findings.push(
          createFinding(
            'RB0505',
            ['storage', has],
            `'${has}' without '${lacks}'`,
            `add '${lacks}', or delete both to use the instance's role`,
          ),
        )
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

export function resolveBalancer(section: LoadBalancerSection, hosts: Playbook['hosts']): LoadBalancerSpec {
  const address =
    section.kind === 'external' || section.address === undefined
      ? undefined
      : resolveVirtualAddress(section.address, section.hosts, hosts)
  // '*' binds IPv4 only, so an IPv6 address needs '::'.
  const wildcardBind = address?.ip.includes(':') ? '::' : '*'
  const frontends = {
    ...(section.ucp !== undefined && { ucp: resolveFrontend(section.ucp, wildcardBind) }),
    ...(section.dtr !== undefined && { dtr: resolveFrontend(section.dtr, wildcardBind) }),
    ...(section.registry !== undefined && { registry: resolveFrontend(section.registry, wildcardBind) }),
  }
  if (section.kind !== 'external') {
    return { kind: section.kind, hosts: section.hosts, ...(address && { address }), ...frontends }
  }
  return {
    kind: 'external',
    host: section.host,
    add: section.add,
    remove: section.remove,
    list: section.list,
    ...frontends,
  }
}

function resolveFrontend(frontend: DtrFrontendSpec, defaultBind: string): Frontend {
  const { name, port = 443, bind = defaultBind, servedBy } = frontend
  return { bind, name, port, ...(servedBy && { servedBy }) }
}
