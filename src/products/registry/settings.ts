import { getNestedField } from '../docker/engineApi.ts'
import { embedScript } from '../../embed/script.ts'
import type Yaml from 'yaml'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import { isSecretName } from '../../plan/secretNames.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { parseKeyValueLines, objectOrEmpty, stringOrEmpty } from '../../os/text.ts'
import { registryPaths, REGISTRY_UNIT } from './paths.ts'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'

export type RegistrySettings = {
  readonly version: string
  readonly port: number
  readonly uid: number
  readonly tls: boolean
  /** User names from the htpasswd file; null if the registry has none. */
  readonly users: readonly string[] | null
  readonly driver: string
  /** The parameters of the registry's storage driver, without secrets. */
  readonly storage: { readonly [name: string]: Json }
  readonly mirrorOf: { readonly url: string; readonly username: string | null } | null
  /** The URL at which clients reach the registry (its `http.host` setting). */
  readonly externalUrl?: string
  /** True if clients fetch layers directly from the object store. Absent for file system storage. */
  readonly redirect?: boolean
  /** The URL path prefix under which the registry serves its API (`http.prefix`). */
  readonly prefix?: string
  /** The registry's container image. Absent if the registry is installed as a package. */
  readonly image?: string
  readonly tokenServer?: {
    readonly realm: string
    readonly service: string
    readonly issuer: string
    /** True if the registry verifies login tokens with a certificate bundle. `keys` says the same for a JWKS file. */
    readonly certificates: boolean
    readonly keys: boolean
  }
}

const PRINT_SETTINGS = embedScript('products/registry/settings.sh', { registryPaths, REGISTRY_UNIT })

let yaml: Pick<typeof Yaml, 'parse'> | undefined

/** Lazily loads the YAML parser for the registry's config.yml. Must be awaited before the registry's settings are queried. */
export async function loadSettingsReader(): Promise<void> {
  yaml ??= (await import('yaml')).default
}

export const settingsFact: Fact<RegistrySettings> = {
  name: 'registry.settings',
  subject: (_, host) => `the registry's configuration on ${host}`,
  about:
    'How the registry on a host is set up: null if there is none, or {version, port, uid, tls, users, driver, storage, mirrorOf, externalUrl, redirect, prefix, image, tokenServer}, without secrets; the last five appear only if they are set. Used only to generate a playbook from a running registry.',
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', PRINT_SETTINGS, 'runbook-registry-settings'] }),
  parse({ code, stdout }) {
    if (code === 3) return null
    const configStart = stdout.indexOf('\n\n')
    const fields = parseKeyValueLines(stdout.slice(0, configStart))
    const version = /^\d+(\.\d+)*/.exec(fields.get('version')?.replace(/^v/, '') ?? '')?.[0]
    const config = code === 0 && configStart > 0 ? parseConfigYaml(stdout.slice(configStart)) : undefined
    const [driver, parameters] =
      Object.entries(objectAt(config, 'storage')).find(([name]) => !NOT_DRIVERS.includes(name)) ?? []
    if (version === undefined || driver === undefined) return undefined
    const externalUrl = stringAt(config, 'http.host')
    const prefix = stringAt(config, 'http.prefix')
    const upstreamUrl = stringAt(config, 'proxy.remoteurl')
    const image = fields.get('image')
    const token = objectAt(config, 'auth.token')
    return {
      version,
      port: Number(/:(\d+)$/.exec(stringAt(config, 'http.addr'))?.[1] ?? 5000),
      uid: Number(fields.get('uid') ?? 0),
      tls: stringAt(config, 'http.tls.certificate') !== '',
      users: fields.get('users')?.trim().split(' ').filter(Boolean) ?? null,
      driver,
      storage: Object.fromEntries(
        Object.entries(objectOrEmpty(parameters)).filter(([name]) => !isSecretName(name)),
      ),
      mirrorOf:
        upstreamUrl === ''
          ? null
          : { url: upstreamUrl, username: stringAt(config, 'proxy.username') || null },
      ...(externalUrl !== '' && { externalUrl }),
      ...(driver !== 'filesystem' && {
        redirect: getNestedField(config, 'storage.redirect.disable') !== true,
      }),
      ...(!['', '/'].includes(prefix) && { prefix }),
      ...(image !== undefined && { image }),
      ...(stringAt(token, 'realm') !== '' && {
        tokenServer: {
          realm: stringAt(token, 'realm'),
          service: stringAt(token, 'service'),
          issuer: stringAt(token, 'issuer'),
          certificates: stringAt(token, 'rootcertbundle') !== '',
          keys: stringAt(token, 'jwks') !== '',
        },
      }),
    }
  },
}

/** Keys in the `storage` section of the registry's config.yml that are options, not names of storage drivers. */
const NOT_DRIVERS = ['cache', 'delete', 'maintenance', 'redirect', 'tag']

function parseConfigYaml(text: string): Json | undefined {
  if (yaml === undefined)
    throw new Error("internal error: the YAML parser for the registry's config.yml is not loaded yet")
  const { parse } = yaml
  return undefinedOnError(() => parse(text) as Json)
}

const objectAt = (config: Json | undefined, path: string) => objectOrEmpty(getNestedField(config, path))
const stringAt = (config: Json | undefined, path: string) => stringOrEmpty(getNestedField(config, path))

export function registrySettingsQuery(host: HostName): TypedQuery<RegistrySettings> {
  return factQuery(settingsFact, host)
}
