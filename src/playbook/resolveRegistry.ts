import type { Pin } from './resolveProducts.ts'
import { resolveCertificates, unique } from './resolveProducts.ts'
import type { MirroredRegistry, Playbook, TokenServer } from './schema.gen.ts'
import type { LoadBalancerSpec, RegistrySpec, TokenServerSpec } from './topology.ts'

/** Resolves the `registry` section, including the external URL. */
export function resolveRegistry(
  { registry, hosts }: Playbook,
  balancer: LoadBalancerSpec | undefined,
  pinFile: Pin,
): RegistrySpec | undefined {
  if (registry === undefined) return undefined
  const { certificates, users, tokenServer, mirrorOf, image, redirect, foreignLayers, port = 5000 } = registry
  const [first = ''] = registry.hosts
  const front = balancer?.registry ?? { name: hosts[first]?.address ?? first, port }
  const scheme = certificates === undefined ? 'http' : 'https'
  const isDefaultPort = front.port === (certificates === undefined ? 80 : 443)
  return {
    hosts: unique(registry.hosts),
    version: registry.version,
    secret: { secret: registry.secret },
    port,
    externalUrl:
      registry.externalUrl?.replace(/\/$/, '') ??
      `${scheme}://${front.name.includes(':') ? `[${front.name}]` : front.name}${isDefaultPort ? '' : `:${front.port}`}`,
    ...(registry.externalUrl !== undefined && { isUrlStated: true }),
    ...(certificates !== undefined && {
      certificates: resolveCertificates(certificates, ['registry', 'certificates'], pinFile),
    }),
    ...(users !== undefined && {
      users: Object.fromEntries(
        Object.keys(users)
          .sort()
          .map(name => [name, { secret: users[name] ?? '' }]),
      ),
    }),
    ...(tokenServer !== undefined && { tokenServer: resolveTokenServer(tokenServer, pinFile) }),
    uid: registry.uid ?? 5000,
    ...(mirrorOf !== undefined && { mirrorOf: resolveMirror(mirrorOf) }),
    ...(image !== undefined && { image }),
    ...(redirect !== undefined && { redirect }),
    ...(foreignLayers !== undefined && { foreignLayers }),
  }
}

function resolveTokenServer(
  { rootCertBundle, jwks, username, password, ...settings }: TokenServer,
  pinFile: Pin,
): TokenServerSpec {
  const path = ['registry', 'tokenServer']
  return {
    ...settings,
    ...(rootCertBundle !== undefined && {
      rootCertBundle: pinFile(rootCertBundle, 'certificate', [...path, 'rootCertBundle']),
    }),
    ...(jwks !== undefined && { jwks: pinFile(jwks, 'public key', [...path, 'jwks']) }),
    account: { username, password: { secret: password } },
  }
}

function resolveMirror(mirror: MirroredRegistry): NonNullable<RegistrySpec['mirrorOf']> {
  const { url, username, password } = mirror
  const testImage = mirror.testImage ?? (/\.docker\.io\/?$/.test(url) ? 'library/hello-world' : undefined)
  return {
    url: url.replace(/\/$/, ''),
    ...(testImage !== undefined && { testImage }),
    ...(username !== undefined &&
      password !== undefined && { login: { username, password: { secret: password } } }),
  }
}
