/**
 * Anonymizes a host's output for a public report. It works by allowlist: the words listed here are kept, and all others replaced.
 * Equal texts get equal placeholders, so that answers still parse.
 * Placeholders are numbered, not hashed, so they cannot be reversed.
 */
import { parseJson } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'

const toSet = (words: string): ReadonlySet<string> => new Set(words.trim().split(/\s+/))

/** The keys whose values are filtered word by word. Any other value is replaced whole. */
const READ_KEYS = toSet(`
  Error HTTPPort HTTPSPort code description device dtrHost end hostAddress host_address id key.pem message name names
  nfsHost nfsPath node none notAfter notBefore options port prefix primary_replicas replicaID replicas served server state status
  storage storageVolume type ucpHost`)

/** Words that are safe to publish, because they are part of the usual responses of UCP, DTR or our own scripts. */
const WORDS = toSet(`
  0 1 80 443 8080 8443 400 401 402 403 404 500 502 503 a about access account addr address addresses admin after agent
  ago all an and api at auth authenticated authorization availability azure backup blobs broken bucket ca canonical cert
  certificate certs cidr cluster code com config configs connect connected connection container containers controller
  could count create created credentials critical curl current data database date day days db default degraded delete
  denied description device disabled disconnected dns docker done dtr dtr2 enable enabled end error errors etcd exited
  failed false file filesystem flag for found garant gc gcs health healthy holder host hostname hour hours http https id
  ids image images in index info internal invalid inventory ip is issues items its job jobrunner jobs key kv last layer
  leader license list local lock log login long maintenance manifest manifests member members memory message metadata
  minute minutes mirantis mke months msr name names namespace network nfs nginx no node nodes none nonvoting not notary
  null of ok ol on only options orchestrator other outdated password path paused pem pod port postgres prefix primary
  proxy push read readonly reads ready refused region registries registry replica replicas reported repositories
  repository requested restarting result rethink rethinkdb returned rootdirectory runbook running s3 same sampled
  scanningstore scheduling second seconds secret section served server servers service settings sha256 shards signed
  signer starting state status storage store such swift system table tables tags tcp the time timed timeout timestamp
  timestamps tls to too true type ucp udp unavailable unhealthy unknown unlisted up updated url user username utc
  version volume volumes web weeks worker write writes written yes`)

const TIME =
  /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z| ?[+-]\d\d:?\d\d)?|[A-Z][a-z]{2} +\d\d? [\d:]{8} \d{4} GMT/
const VERSION = /(?<=[:|]| v?)[1-4]\.\d\d?\.\d\d?(?![\w.])/
const PUBLISHED_PORT = /(?<=:)\d{1,5}->\d{1,5}(?=\/)/
const TOKEN = new RegExp(
  `(${TIME.source}|${VERSION.source}|${PUBLISHED_PORT.source})|\\d+(?:\\.\\d+){3}|[^\\s"'{}[\\](),:=|/._@#-]+`,
  'g',
)
/** A line with an HTTP status, or with the host's clock. */
const NUMBER_LINE = /^(?:\d{3}|\d{10})$/
const REPLICA_ID = /^[0-9a-f]{12}$/
/**
 * Splits command output into pieces. A piece is a JSON document (up to the line with the HTTP status that follows it), a PEM
 * block, or a single line.
 */
const PART = /^[{[][^]*?(?=\n\d{3}$|(?![^]))|^-----BEGIN[^]*?(?:-----END.*|(?![^]))|.+/gm

/** @param mask hides the secrets that runbook knows. It is needed because a password could consist of allowlisted words. */
export function createAnonymizer(mask: (text: string) => string) {
  const numbers = new Map<string, number>()

  function replace(text: string): string {
    const number = numbers.getOrInsertComputed(text.toLowerCase(), () => numbers.size + 1)
    return REPLICA_ID.test(text) ? String(number).padStart(12, 'a') : `x${number}`
  }

  function filterWords(text: string): string {
    return mask(text).replaceAll(TOKEN, (token, harmless: string | undefined) => {
      const words = token.split(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|(?<=TLS)/)
      return harmless ?? (words.every(word => WORDS.has(word.toLowerCase())) ? token : replace(token))
    })
  }

  function filterValue(text: string, key: string): string {
    if (/^(?:true|false|)$/.test(text)) return text
    // Derive the placeholder from the key and the value together. Otherwise a secret would get the same placeholder as the same
    // word elsewhere in the output, where a reader might guess the word from its context.
    return READ_KEYS.has(key) || REPLICA_ID.test(key) ? filterWords(text) : replace(`${key}=${text}`)
  }

  function filterJson(value: Json, key = ''): Json {
    if (typeof value === 'string') return filterValue(value, key)
    if (typeof value === 'number') return /^(?:HTTPS?P|p)ort$/.test(key) || REPLICA_ID.test(key) ? value : 0
    if (Array.isArray(value)) return value.map(item => filterJson(item as Json, key))
    if (!isObject(value)) return value
    return Object.fromEntries(
      Object.entries(value).map(([name, member]) => [filterWords(name), filterJson(member, name)]),
    )
  }

  function filterLine(line: string): string {
    if (
      NUMBER_LINE.test(line) ||
      /^(?:(?:written|running|containers|volumes)=\d+|key=(?:same|other|none))$/.test(line)
    )
      return mask(line)
    const [, indent, key, equals, value = ''] = /^([\s#]*)([\w.-]+)(\s*=\s*)(.*)$/.exec(line) ?? []
    return key === undefined
      ? filterWords(line)
      : `${indent}${filterWords(key)}${equals}${filterValue(value, key)}`
  }

  function filterPart(part: string): string {
    const isCertificate = /^-----BEGIN CERTIFICATE-----[^]*-----END CERTIFICATE-----$/.test(part)
    if (isCertificate) return `-----BEGIN CERTIFICATE-----\n${replace(part)}\n-----END CERTIFICATE-----`
    if (!/^[{[-]/.test(part)) return filterLine(part)
    const document = parseJson(part)
    return document === undefined ? replace(part) : JSON.stringify(filterJson(document))
  }

  return { json: filterJson, text: (output: string): string => output.replaceAll(PART, filterPart) }
}
