import { getProperty } from '../../os/text.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import type { HostName, Value } from '../../plan/step.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'
import { loadedCopyPath, registryPaths } from './paths.ts'

/** The settings of a running registry host that clients, load balancers and the other registry hosts depend on. */
export type RunningSettings = {
  readonly port: number
  readonly scheme: 'http' | 'https'
  /** True if the registry on this host signs upload URLs with the playbook's secret. */
  readonly sameSecret: boolean
  /** The folder, bucket or container with the images, as formatted by `parseStorageLocation`. */
  readonly storage: string
}

export const LOCATION_KEYS = 'bucket|container|rootdirectory'

/** Script that prints the running registry's port, TLS and storage settings, and whether it uses the secret on stdin. Exit 3: not running. */
export const runningScript = `config=${loadedCopyPath(registryPaths.config)}
[ ! -d ${registryPaths.running} ] || [ -x ${registryPaths.running} ] || exit 1
[ -e "$config" ] || exit 3
if grep -qsFx -f - "$config" ${loadedCopyPath(registryPaths.secrets)}; then echo secret=same; else echo secret=other; fi
grep -E '^(  (addr|tls)|    (${LOCATION_KEYS})): ' "$config"`

export const runningFact: Fact<RunningSettings> = {
  name: 'registry.running',
  subject: (_, host) => `the running registry on ${host}`,
  about:
    'The settings with which the registry on a host was started, args {secret}: {port, scheme, sameSecret, storage}. Null unless a registry that runbook set up is running.',
  scope: 'host',
  probe: args => ({
    argv: ['sh', '-c', runningScript, 'runbook-registry-running'],
    stdin: renderGrepPatternsToFindHttpSecret((getProperty(args, 'secret') ?? '') as Value),
  }),
  parse({ code, stdout }) {
    if (code === 3) return null
    const port = /^ {2}addr: '.*:(\d+)'$/m.exec(stdout)?.[1]
    if (code !== 0 || port === undefined) return undefined
    return {
      port: Number(port),
      scheme: /^ {2}tls: /m.test(stdout) ? 'https' : 'http',
      sameSecret: stdout.startsWith('secret=same\n'),
      storage: parseStorageLocation(stdout),
    }
  },
}

/** Returns grep patterns for all the ways in which the registry's HTTP secret may be written in a host's configuration files. */
function renderGrepPatternsToFindHttpSecret(secret: Value): Value {
  const quoteAsJson = (value: Value): Value => ({ json: value })
  const quotedForYamlThenSystemd = quoteAsJson(quoteAsJson(secret))
  const envFileLine = ['REGISTRY_HTTP_SECRET=', quotedForYamlThenSystemd, '\n']
  const legacyEnvFileLine = ['REGISTRY_HTTP_SECRET=', quoteAsJson(secret), '\n']
  const configYmlLine = ['  secret: ', quoteAsJson(secret), '\n']
  return { join: [...envFileLine, ...legacyEnvFileLine, ...configYmlLine] }
}

/** Extracts the folder or bucket of the images from a registry configuration. Ignores the endpoint, since one store may have several URLs. */
export function parseStorageLocation(config: string): string {
  const locationLine = new RegExp(`^ {4}(${LOCATION_KEYS}): "(.*?)/*"$`, 'gm')
  return [...config.matchAll(locationLine)].map(([, key = '', value = '']) => `${key} "${value}"`).join(', ')
}

export function runningQuery({ secret }: RegistrySpec, host: HostName): TypedQuery<RunningSettings> {
  return factQuery(runningFact, host, { secret: { ...secret } })
}

/** Queries the port and URL scheme of a running registry. Ignore `sameSecret` in the result, as no secret is compared. */
export function endpointQuery(host: HostName): TypedQuery<RunningSettings> {
  return factQuery(runningFact, host)
}
