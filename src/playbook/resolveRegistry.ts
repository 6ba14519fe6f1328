import type { MirroredRegistry, Playbook, TokenServer } from './generated/schema.gen.ts'
import { type HashLocalFile, buildCertificateSpec, unique } from './resolveProducts.ts'
import type { LoadBalancerSpec, RegistrySpec, TokenServerSpec } from './topology.ts'
import { formatBaseUrl } from './urls.ts'

export function resolveRegistry(
  { registry, hosts }: Playbook,
  balancer: LoadBalancerSpec | undefined,
  hashLocalFile: HashLocalFile,
): RegistrySpec | undefined {
  if (registry === undefined) return undefined
  const { certificates, users, tokenServer, mirrorOf, image, redirect, foreignLayers, port = 5000 } = registry
  const [first = ''] = registry.hosts
  const endpoint = balancer?.registry ?? { name: hosts[first]?.address ?? first, port }
  const scheme = certificates === undefined ? 'http' : 'https'
  return {
    hosts: unique(registry.hosts),
    version: registry.version,
    secret: { secret: registry.secret },
    port,
    externalUrl:
      registry.externalUrl?.replace(/\/$/, '') ?? formatBaseUrl(scheme, endpoint.name, endpoint.port),
    ...(registry.externalUrl !== undefined && { isUrlStated: true }),
    ...(certificates !== undefined && {
      certificates: buildCertificateSpec(certificates, ['registry', 'certificates'], hashLocalFile),
    }),
    ...(users !== undefined && {
      users: Object.fromEntries(
        Object.keys(users)
          .sort()
          .map(name => [name, { secret: users[name] ?? '' }]),
      ),
    }),
    ...(tokenServer !== undefined && { tokenServer: buildTokenServerSpec(tokenServer, hashLocalFile) }),
    uid: registry.uid ?? 5000,
    ...(mirrorOf !== undefined && { mirrorOf: buildRegistryMirrorSpec(mirrorOf) }),
    ...(image !== undefined && { image }),
    ...(redirect !== undefined && { redirect }),
    ...(registry.moveImages === true && { moveImages: true }),
    ...(foreignLayers !== undefined && { foreignLayers }),
  }
}

function buildTokenServerSpec(
  { rootCertBundle, jwks, username, password, ...settings }: TokenServer,
  hashLocalFile: HashLocalFile,
): TokenServerSpec {
  const path = ['registry', 'tokenServer']
  return {
    ...settings,
    ...(rootCertBundle !== undefined && {
      rootCertBundle: hashLocalFile(rootCertBundle, 'certificate', [...path, 'rootCertBundle']),
    }),
    ...(jwks !== undefined && { jwks: hashLocalFile(jwks, 'public key', [...path, 'jwks']) }),
    account: { username, password: { secret: password } },
  }
}

function buildRegistryMirrorSpec(mirror: MirroredRegistry): NonNullable<RegistrySpec['mirrorOf']> {
  const { url, username, password } = mirror
  const testImage = mirror.testImage ?? (/\.docker\.io\/?$/.test(url) ? 'library/hello-world' : undefined)
  return {
    url: url.replace(/\/$/, ''),
    ...(testImage !== undefined && { testImage }),
    ...(username !== undefined && { login: { username, password: { secret: password } } }),
  }
}
