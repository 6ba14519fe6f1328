import type { Value } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec, StorageSpec, Topology } from '../../playbook/topology.ts'
import { buildAwsS3Endpoint, isBuiltInRegion } from '../storage/awsRegions.ts'
import { loadedCopyPath, registryPaths } from './paths.ts'

type Secret = { readonly secret: string }

/**
 * Renders the registry's config.yml. The layer cache is off, since it would serve layers that were deleted through another host.
 * If the registry runs in a container, secrets go into this file, since `docker inspect` would expose environment variables.
 */
export function renderRegistryConfig(
  { name, storage }: Pick<Topology, 'name' | 'storage'>,
  spec: RegistrySpec,
  isReadOnly = false,
): Value {
  const { port, mirrorOf, secret, image } = spec
  const secretLine = (key: string, value: Secret): readonly Value[] =>
    image === undefined ? [] : [`${key}: `, { json: value }, '\n']
  const driver = buildDriver(storage, spec)
  return mergeAdjacentStrings([
    `# Written by runbook for ${name}. Changes made here are replaced by the next apply.
version: 0.1
log:
  fields: { service: registry }
storage:
${renderStorageDriverYaml(driver)}
`,
    ...listDriverSecrets(driver).flatMap(([key, value]) => secretLine(`    ${key}`, value)),
    `${disablesRedirects(storage, spec) ? '  redirect: { disable: true }\n' : ''}  delete: { enabled: true }
  maintenance:
    readonly: { enabled: ${String(isReadOnly)} }
http:
  addr: ':${String(port)}'
${renderTlsAndUrlYaml(spec)}
`,
    ...secretLine('  secret', secret),
    `  draintimeout: 60s
  headers: { X-Content-Type-Options: [nosniff] }
${renderAuthSection(spec)}`,
    ...(mirrorOf === undefined
      ? []
      : [
          `proxy:
  remoteurl: ${mirrorOf.url}
${mirrorOf.login === undefined ? '' : `  username: ${JSON.stringify(mirrorOf.login.username)}\n`}`,
          ...(mirrorOf.login ? secretLine('  password', mirrorOf.login.password) : []),
        ]),
    `${renderManifestSettingsYaml(spec)}health:
  storagedriver: { enabled: true, interval: 10s, threshold: 3 }
`,
  ])
}

export function buildRegistryConfigFile(
  topology: Pick<Topology, 'name' | 'storage'>,
  spec: RegistrySpec,
  isReadOnly = false,
): { readonly path: string; readonly mode: string; readonly content: Value } {
  const holdsSecretsForContainer = spec.image !== undefined
  const mode = holdsSecretsForContainer ? '0600' : '0644'
  return { path: registryPaths.config, mode, content: renderRegistryConfig(topology, spec, isReadOnly) }
}

function mergeAdjacentStrings(parts: readonly Value[]): Value {
  const merged: Value[] = []
  for (const part of parts) {
    const last = merged.at(-1)
    if (typeof part === 'string' && typeof last === 'string') merged.splice(-1, 1, last + part)
    else merged.push(part)
  }
  const [first = ''] = merged
  return merged.length > 1 ? { join: merged } : first
}

/**
 * Renders the registry's TLS settings, and the form of the upload URLs that it sends to clients.
 * Relative URLs are preferred, because they work behind any host name, port or proxy.
 */
function renderTlsAndUrlYaml({ certificates, externalUrl, isUrlStated }: RegistrySpec): string {
  if (certificates === undefined) return isUrlStated ? `  host: ${externalUrl}` : '  relativeurls: true'
  return `  relativeurls: true
  tls: { certificate: ${loadedCopyPath(registryPaths.certificate)}, key: ${loadedCopyPath(registryPaths.key)} }`
}

/**
 * True if the registry serves layers itself, and does not redirect clients to the object store.
 * Redirects are the default only for Amazon S3, since clients often cannot reach other object stores.
 */
function disablesRedirects(storage: StorageSpec, { redirect }: RegistrySpec): boolean {
  if (getStorageFolder(storage) !== undefined) return false
  return !(redirect ?? (storage.kind === 's3' && storage.endpoint === undefined))
}

const WINDOWS_LAYERS = ['https://mcr.microsoft.com/', 'https://go.microsoft.com/']

/** Renders settings that make the registry accept what DTR accepts: foreign layers and, before version 3, schema 1 manifests. */
function renderManifestSettingsYaml({ foreignLayers = WINDOWS_LAYERS, version }: RegistrySpec): string {
  const escapeRegExp = (text: string): string => text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&')
  const patterns = foreignLayers.map(urlPrefix => JSON.stringify(`^${escapeRegExp(urlPrefix)}`))
  return [
    patterns.length === 0 ? '' : `validation:\n  manifests: { urls: { allow: [${patterns.join(', ')}] } }\n`,
    isVersionAtLeast(version, '3') ? '' : 'compatibility:\n  schema1: { enabled: true }\n',
  ].join('')
}

function renderAuthSection({ users, tokenServer }: RegistrySpec): string {
  if (users !== undefined)
    return `auth:\n  htpasswd: { realm: registry, path: ${loadedCopyPath(registryPaths.users)} }\n`
  if (tokenServer === undefined) return ''
  const { realm, service, issuer, rootCertBundle, jwks } = tokenServer
  return `auth:
  token:
    realm: ${JSON.stringify(realm)}
    service: ${JSON.stringify(service)}
    issuer: ${JSON.stringify(issuer)}
${rootCertBundle === undefined ? '' : `    rootcertbundle: ${loadedCopyPath(registryPaths.tokenCertificates)}\n`}${jwks === undefined ? '' : `    jwks: ${loadedCopyPath(registryPaths.tokenKeys)}\n`}`
}

/**
 * Renders the registry's secrets as a systemd EnvironmentFile. Each value is quoted twice: once for systemd, and once for the registry's YAML
 * parser, which would misread values such as `#abc` or `null`.
 */
export function renderSecretsEnvFile({ storage }: Pick<Topology, 'storage'>, spec: RegistrySpec): Value {
  const { secret, mirrorOf } = spec
  const driver = buildDriver(storage, spec)
  const variables: readonly (readonly [string, Secret])[] = [
    ['REGISTRY_HTTP_SECRET', secret],
    ...(mirrorOf?.login ? [['REGISTRY_PROXY_PASSWORD', mirrorOf.login.password] as const] : []),
    ...listDriverSecrets(driver).map(
      ([key, value]) => [`REGISTRY_STORAGE_${driver.name}_${key}`.toUpperCase(), value] as const,
    ),
  ]
  const quoteForRegistrysYamlParser = (value: Secret): Value => ({ json: value })
  const quoteForSystemd = (value: Value): Value => ({ json: value })
  const lines = variables.map(([key, value]) => [
    `${key}=`,
    quoteForSystemd(quoteForRegistrysYamlParser(value)),
    '\n',
  ])
  return { join: lines.flat() }
}

/** Returns the host folder that holds the images, or undefined for an object store. */
export function getStorageFolder(storage: StorageSpec): string | undefined {
  if (storage.kind === 'path') return storage.path
  if (storage.kind === 'nfs') return registryPaths.shared
  return storage.kind === 'local' ? registryPaths.data : undefined
}

interface Driver {
  readonly name: string
  readonly parameters: { readonly [name: string]: string | boolean | Secret | undefined }
}

function buildDriver(storage: StorageSpec, { image }: RegistrySpec): Driver {
  switch (storage.kind) {
    case 'local':
    case 'path':
    case 'nfs':
      return { name: 'filesystem', parameters: { rootdirectory: getStorageFolder(storage) } }
    case 's3':
      return {
        name: 's3',
        parameters: {
          region: storage.region,
          bucket: storage.bucket,
          regionendpoint:
            storage.endpoint ?? (isBuiltInRegion(storage.region) ? undefined : buildAwsS3Endpoint(storage)),
          // Registry 2 uses path-style S3 URLs with any custom endpoint; registry 3 needs this setting [distribution/distribution#4528].
          forcepathstyle: image !== undefined && storage.endpoint !== undefined ? true : undefined,
          rootdirectory: storage.rootDirectory === '' ? undefined : storage.rootDirectory,
          accesskey: storage.accessKey,
          secretkey: storage.secretKey,
          secure: storage.secure,
          skipverify: storage.skipVerify,
          v4auth: storage.v4auth,
        },
      }
    case 'swift':
      return {
        name: 'swift',
        parameters: {
          authurl: storage.authUrl,
          username: storage.username,
          password: storage.password,
          container: storage.container,
          tenant: storage.tenant,
          domain: storage.domain,
          region: storage.region,
        },
      }
    // Playbook validation rejects Azure and GCS for this registry (RB1003), so their parameters do not matter.
    case 'azure':
    case 'gcs':
      return { name: storage.kind, parameters: {} }
  }
}

/** Renders the storage driver's parameters for config.yml, without secrets. Values are written as JSON, which is valid YAML. */
function renderStorageDriverYaml({ name, parameters }: Driver): string {
  const lines = Object.entries(parameters).flatMap(([key, value]) =>
    value === undefined || typeof value === 'object' ? [] : [`    ${key}: ${JSON.stringify(value)}`],
  )
  return [`  ${name}:`, ...lines].join('\n')
}

function listDriverSecrets({ parameters }: Driver): readonly (readonly [string, Secret])[] {
  return Object.entries(parameters).flatMap(([key, value]) =>
    typeof value === 'object' ? [[key, value] as const] : [],
  )
}
