import { factQuery, type Fact, type Question } from '../../plan/fact.ts'
import type { HostName, Value } from '../../plan/step.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'
import { getProperty } from '../os/text.ts'
import { loadedCopyPath, registryPaths } from './paths.ts'

/** The settings of a running member that clients, balancers and the other members depend on. */
export type RunningSettings = {
  readonly port: number
  readonly scheme: 'http' | 'https'
  /** True if the member signs uploads with the playbook's secret. */
  readonly sameSecret: boolean
  /** The folder, bucket or container with the images, as formatted by `parseStorageLocation`. */
  readonly storage: string
}

const LOCATION_KEYS = 'bucket|container|rootdirectory'

/** Prints the running registry's port, TLS and storage settings, and whether its secret matches a line on standard input. Exit 3: not running. */
export const runningScript = `config=${loadedCopyPath(registryPaths.config)}
[ ! -d ${registryPaths.running} ] || [ -x ${registryPaths.running} ] || exit 1
[ -e "$config" ] || exit 3
if grep -qsFx -f - "$config" ${loadedCopyPath(registryPaths.secrets)}; then echo secret=same; else echo secret=other; fi
grep -E '^(  (addr|tls)|    (${LOCATION_KEYS})): ' "$config"`

export const runningFact: Fact<RunningSettings> = {
  name: 'registry.running',
  subject: (_, host) => `the running registry on ${host}`,
  about:
    'The settings that the registry on a host has started with, args {secret}: null if none runs that runbook has set up, or {port, scheme, sameSecret, storage}.',
  scope: 'host',
  probe: args => ({
    argv: ['sh', '-c', runningScript, 'runbook-registry-running'],
    stdin: listAcceptedSecretLines(getProperty(args, 'secret') as RegistrySpec['secret']),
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

/**
 * Returns the lines in which the secret may appear: the environment variable in its current and older quoting, and the container's config
 * line.
 */
function listAcceptedSecretLines(secret: RegistrySpec['secret']): Value {
  const quoted = { json: secret }
  return {
    join: [
      ...['REGISTRY_HTTP_SECRET=', { json: quoted }, '\n'],
      ...['REGISTRY_HTTP_SECRET=', quoted, '\n'],
      ...['  secret: ', quoted, '\n'],
    ],
  }
}

/**
 * Extracts the storage location from a configuration, such as 'bucket "images", rootdirectory "a"'. Omits the endpoint, since one store may
 * have several names.
 */
export function parseStorageLocation(config: string): string {
  return [...config.matchAll(new RegExp(`^ {4}(${LOCATION_KEYS}): "(.*?)/*"$`, 'gm'))]
    .map(([, key = '', value = '']) => `${key} "${value}"`)
    .join(', ')
}

export function askRunning({ secret }: RegistrySpec, host: HostName): Question<RunningSettings> {
  return factQuery(runningFact, host, { secret: { ...secret } })
}
