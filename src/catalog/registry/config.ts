import type { Value } from '../../plan/step.ts'
import { atLeast } from '../../plan/version.ts'
import type { RegistrySpec, StorageSpec, Topology } from '../../playbook/topology.ts'
import { awsEndpoint, isBuiltInRegion } from '../storage/awsRegions.ts'
import { copyOf, paths } from './paths.ts'

type Secret = { readonly secret: string }

/**
 * A whole config.yml, the same on every member. There is no cache of layers on purpose: each member has its own, and would go on
 * answering for a layer that was deleted through another one. In a container it has the secrets, too: variables would be seen by whoever
 * may ask the engine.
 * @param isReadOnly pulls work and pushes are refused
 */
export function registryConfig(
  { name, storage }: Pick<Topology, 'name' | 'storage'>,
  spec: RegistrySpec,
  isReadOnly = false,
): Value {
  const { port, mirrorOf, secret, image } = spec
  const hidden = (key: string, value: Secret): readonly Value[] =>
    image === undefined ? [] : [`${key}: `, { json: value }, '\n']
  const driver = driverOf(storage, spec)
  return joined([
    `# Written by runbook for ${name}. Changes made here are replaced by the next apply.
version: 0.1
log:
  fields: { service: registry }
storage:
${driverLines(driver)}
`,
    ...secretsOf(driver).flatMap(([key, value]) => hidden(`    ${key}`, value)),
    `${disablesRedirects(storage, spec) ? '  redirect: { disable: true }\n' : ''}  delete: { enabled: true }
  maintenance:
    readonly: { enabled: ${String(isReadOnly)} }
http:
  addr: ':${String(port)}'
${frontLines(spec)}
`,
    ...hidden('  secret', secret),
    `  draintimeout: 60s
  headers: { X-Content-Type-Options: [nosniff] }
${loginLines(spec)}`,
    ...(mirrorOf === undefined
      ? []
      : [
          `proxy:
  remoteurl: ${mirrorOf.url}
${mirrorOf.login === undefined ? '' : `  username: ${JSON.stringify(mirrorOf.login.username)}\n`}`,
          ...(mirrorOf.login ? hidden('  password', mirrorOf.login.password) : []),
        ]),
    `${manifestLines(spec)}health:
  storagedriver: { enabled: true, interval: 10s, threshold: 3 }
`,
  ])
}

/** As it lies on a member's disk. */
export function configFile(
  topology: Pick<Topology, 'name' | 'storage'>,
  spec: RegistrySpec,
  isReadOnly = false,
): { readonly path: string; readonly mode: string; readonly content: Value } {
  const mode = spec.image === undefined ? '0644' : '0600'
  return { path: paths.config, mode, content: registryConfig(topology, spec, isReadOnly) }
}

/** Neighbouring texts as one. */
function joined(parts: readonly Value[]): Value {
  const all: Value[] = []
  for (const part of parts) {
    const last = all.at(-1)
    if (typeof part === 'string' && typeof last === 'string') all.splice(-1, 1, last + part)
    else all.push(part)
  }
  const [first = ''] = all
  return all.length > 1 ? { join: all } : first
}

/**
 * TLS, and the URL to which an upload is sent on. A relative URL is right by whichever name, port and scheme the client came, also through a
 * proxy that ends TLS. A member without TLS names the `externalUrl` only if the playbook states it.
 */
function frontLines({ certificates, externalUrl, isUrlStated }: RegistrySpec): string {
  if (certificates === undefined) return isUrlStated ? `  host: ${externalUrl}` : '  relativeurls: true'
  return `  relativeurls: true
  tls: { certificate: ${copyOf(paths.certificate)}, key: ${copyOf(paths.key)} }`
}

/** True if members serve layers themselves. Clients reach Amazon; another object store is often reached by the members only. */
function disablesRedirects(storage: StorageSpec, { redirect }: RegistrySpec): boolean {
  if (folderOf(storage) !== undefined) return false
  return !(redirect ?? (storage.kind === 's3' && storage.endpoint === undefined))
}

const WINDOWS_LAYERS = ['https://mcr.microsoft.com/', 'https://go.microsoft.com/']

/** Accepts the images that DTR accepts, which the registry refuses by default: foreign layers, and schema 1 (removed in version 3). */
function manifestLines({ foreignLayers = WINDOWS_LAYERS, version }: RegistrySpec): string {
  const patterns = foreignLayers.map(prefix =>
    JSON.stringify(`^${prefix.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&')}`),
  )
  return [
    patterns.length === 0 ? '' : `validation:\n  manifests: { urls: { allow: [${patterns.join(', ')}] } }\n`,
    atLeast(version, '3') ? '' : 'compatibility:\n  schema1: { enabled: true }\n',
  ].join('')
}

function loginLines({ users, tokenServer }: RegistrySpec): string {
  if (users !== undefined) return `auth:\n  htpasswd: { realm: registry, path: ${copyOf(paths.users)} }\n`
  if (tokenServer === undefined) return ''
  const { realm, service, issuer, rootCertBundle, jwks } = tokenServer
  return `auth:
  token:
    realm: ${JSON.stringify(realm)}
    service: ${JSON.stringify(service)}
    issuer: ${JSON.stringify(issuer)}
${rootCertBundle === undefined ? '' : `    rootcertbundle: ${copyOf(paths.tokenCertificates)}\n`}${jwks === undefined ? '' : `    jwks: ${copyOf(paths.tokenKeys)}\n`}`
}

/**
 * The secrets of the configuration, as an EnvironmentFile. Each is quoted twice: systemd removes the outer quotes, and the registry parses
 * the rest as YAML, where an unquoted `#abc` is a comment and `null` is no value.
 */
export function registrySecrets({ storage }: Pick<Topology, 'storage'>, spec: RegistrySpec): Value {
  const { secret, mirrorOf } = spec
  const driver = driverOf(storage, spec)
  const all: readonly (readonly [string, Secret])[] = [
    ['REGISTRY_HTTP_SECRET', secret],
    ...(mirrorOf?.login ? [['REGISTRY_PROXY_PASSWORD', mirrorOf.login.password] as const] : []),
    ...secretsOf(driver).map(
      ([key, value]) => [`REGISTRY_STORAGE_${driver.name}_${key}`.toUpperCase(), value] as const,
    ),
  ]
  return {
    join: all.flatMap(([key, value]): readonly Value[] => [`${key}=`, { json: { json: value } }, '\n']),
  }
}

/** The folder of the host that images are in; undefined: they are in an object store. */
export function folderOf(storage: StorageSpec): string | undefined {
  switch (storage.kind) {
    case 'path':
      return storage.path
    case 'nfs':
      return paths.shared
    case 'local':
      return paths.data
    default:
      return undefined
  }
}

interface Driver {
  readonly name: string
  readonly parameters: { readonly [name: string]: string | boolean | Secret | undefined }
}

function driverOf(storage: StorageSpec, { image }: RegistrySpec): Driver {
  switch (storage.kind) {
    case 'local':
    case 'path':
    case 'nfs':
      return { name: 'filesystem', parameters: { rootdirectory: folderOf(storage) } }
    case 's3':
      return {
        name: 's3',
        parameters: {
          region: storage.region,
          bucket: storage.bucket,
          regionendpoint:
            storage.endpoint ?? (isBuiltInRegion(storage.region) ? undefined : awsEndpoint(storage)),
          // 2.x does so by itself where there is an endpoint, 3.x only when told [distribution/distribution#4528].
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
    // Refused by a rule (RB1003): what is planned all the same has no driver.
    case 'azure':
    case 'gcs':
      return { name: storage.kind, parameters: {} }
  }
}

/** Without secrets. A string of JSON is one of YAML. */
function driverLines({ name, parameters }: Driver): string {
  const lines = Object.entries(parameters).flatMap(([key, value]) =>
    value === undefined || typeof value === 'object' ? [] : [`    ${key}: ${JSON.stringify(value)}`],
  )
  return [`  ${name}:`, ...lines].join('\n')
}

function secretsOf({ parameters }: Driver): readonly (readonly [string, Secret])[] {
  return Object.entries(parameters).flatMap(([key, value]) =>
    typeof value === 'object' ? [[key, value] as const] : [],
  )
}
