import { createHash } from 'node:crypto'
import type { Json } from '../../plan/step.ts'
import { isObject, member, objectOf, type OrRefused, parseJson, textOf } from '../os/text.ts'

/** DTR's settings, as read from its API. */
export type Settings = {
  /** External host name, in lower case and without ':443'. */
  readonly host: string
  readonly storage: Storage
  /** True if the registry has no repositories. */
  readonly empty: boolean
  readonly createOnPush: boolean
  readonly readOnly: boolean
  readonly replicas: {
    readonly [id: string]: {
      readonly node: string
      readonly httpPort: number | null
      readonly httpsPort: number | null
    }
  }
  /** SHA-256 of the web certificate; '' if DTR reports none. */
  readonly certificate: string
  /** SHA-256 of the web certificate's CA; '' if DTR reports none. */
  readonly authority: string
}

/** Result of a settings query: null if nothing listens, undefined if unknown. */
export type SeenSettings = OrRefused<Settings> | null | undefined

/** Storage type (local, path, nfs or an object store) and its non-secret settings. */
export type Storage = { readonly kind: string; readonly [name: string]: Json }

/** Storage settings that are not secret. All other settings are discarded. */
const OPEN = [
  'bucket',
  'region',
  'regionendpoint',
  'rootdirectory',
  'secure',
  'v4auth',
  'skipverify',
  'accountname',
  'container',
  'realm',
  'authurl',
]
const OBJECT_STORES = ['s3', 'azure', 'gcs', 'swift', 'oss']

/** Parses the output of `settingsScript`. Returns undefined if the output is incomplete. */
export function readSettings(stdout: string): OrRefused<Settings> | undefined {
  const lines = stdout.split('\n').filter(line => line !== '')
  if (lines.at(-1) !== 'end') return undefined
  const answers: { readonly code: number; readonly body: Json | undefined }[] = []
  let body: string[] = []
  for (const line of lines.slice(0, -1)) {
    if (!/^\d{3}$/.test(line)) {
      body.push(line)
      continue
    }
    answers.push({ code: Number(line), body: parseJson(body.join('\n')) })
    body = []
  }
  const failure = answers.find(response => response.code !== 200)
  if (failure) return { code: failure.code }
  const [meta, registry, repositories] = answers.map(response => response.body)
  const listed = member(repositories, 'repositories')
  if (!isObject(meta) || !isObject(registry) || !Array.isArray(listed)) return undefined
  return {
    host: plainName(textOf(member(meta, 'dtrHost'))),
    storage: storage(meta, registry),
    empty: listed.length === 0,
    createOnPush: member(meta, 'createRepositoryOnPush') === true,
    readOnly: member(meta, 'readOnlyRegistry') === true,
    replicas: places(member(meta, 'replicaSettings')),
    certificate: fingerprint(textOf(member(meta, 'webTLSCert'))),
    authority: fingerprint(textOf(member(meta, 'webTLSCA'))),
  }
}

/** Normalizes a host name for comparison: 'DTR.example.com:443' becomes 'dtr.example.com'. */
export function plainName(host: string): string {
  return host.toLowerCase().replace(/:443$/, '')
}

function places(replicaSettings: Json | undefined): Settings['replicas'] {
  return Object.fromEntries(
    Object.entries(objectOf(replicaSettings))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([id, entry]) => [
        id,
        {
          node: textOf(member(entry, 'node')),
          httpPort: port(member(entry, 'HTTPPort')),
          httpsPort: port(member(entry, 'HTTPSPort')),
        },
      ]),
  )
}

function port(value: Json | undefined): number | null {
  return typeof value === 'number' ? value : null
}

/** Hashes PEM text with exactly one trailing newline, so that the hash matches that of the file. */
function fingerprint(pem: string): string {
  return pem.trim() === '' ? '' : createHash('sha256').update(`${pem.trim()}\n`).digest('hex')
}

function storage(meta: Json, registry: Json): Storage {
  const section = member(registry, 'storage') ?? member(member(registry, 'config'), 'storage')
  const kind = OBJECT_STORES.find(name => isObject(member(section, name)))
  if (kind !== undefined) {
    const publicSettings = Object.entries(objectOf(member(section, kind))).filter(([name]) =>
      OPEN.includes(name),
    )
    return { kind, ...Object.fromEntries(publicSettings) }
  }
  const nfsHost = textOf(member(meta, 'nfsHost'))
  if (nfsHost !== '')
    return { kind: 'nfs', url: `nfs://${nfsHost}/${textOf(member(meta, 'nfsPath')).replace(/^\//, '')}` }
  const volume = textOf(member(meta, 'storageVolume'))
  return volume.startsWith('/') ? { kind: 'path', path: volume } : { kind: 'local' }
}
