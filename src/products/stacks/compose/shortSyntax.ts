// The small languages inside a Compose file: durations, sizes, ports, volumes, commands, image names and env files.
import { refuse } from './refusal.ts'

const NANOSECONDS = { ns: 1, us: 1e3, µs: 1e3, ms: 1e6, s: 1e9, m: 60e9, h: 3600e9 }
const DURATION_PART = /(\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h)/g

export function isDuration(text: string): boolean {
  return new RegExp(`^[-+]?(0|(${DURATION_PART.source})+)$`).test(text)
}

export function toNanoseconds(duration: string | undefined): number | undefined {
  if (duration === undefined) return undefined
  let sum = 0
  for (const [, count, unit] of duration.matchAll(DURATION_PART))
    sum += Math.round(Number(count) * NANOSECONDS[unit as keyof typeof NANOSECONDS])
  return duration.startsWith('-') ? -sum : sum
}

export function parseBytes(size: string): number {
  const [, count, unit = ''] =
    /^(\d+\.?\d*|\.\d+) ?(?:([kmgtp])(?:i?b)?|b)?$/i.exec(size) ?? refuse(`invalid size: '${size}'`)
  return Math.trunc(Number(count) * 1024 ** (unit === '' ? 0 : 'kmgtp'.indexOf(unit.toLowerCase()) + 1))
}

export function parseNanoCpus(cpus: string): number {
  if (!/^[-+]?(\d+\.?\d*|\.\d+)$/.test(cpus)) refuse(`failed to parse ${cpus} as a rational number`)
  return Math.round(Number(cpus) * 1e9)
}

export interface ComposePort {
  readonly mode?: string
  readonly target?: number
  readonly published?: number
  readonly protocol?: string
}

/** Parses `[[address:]published:]target[/protocol]`, where both ports may be ranges. A swarm ignores the address. */
export function parsePorts(text: string): ComposePort[] {
  const parts = text.split(':')
  const [targets = '', protocol = ''] = (parts.pop() ?? '').toLowerCase().split('/')
  const [published = '', address] = [parts.pop(), parts.join(':')]
  if (!/^(|\d+(\.\d+){3}|\[[\da-f:.]+\])$/i.test(address)) refuse(`invalid IP address: ${address}`)
  if (targets === '') refuse(`no port specified: ${text}<empty>`)
  const inner = expandRange(targets) ?? refuse(`invalid containerPort: ${targets}`)
  const outer = published === '' ? [] : (expandRange(published) ?? refuse(`invalid hostPort: ${published}`))
  if (inner.length > 1 && outer.length > 0 && inner.length !== outer.length)
    refuse(`invalid ranges specified for container and host Ports: ${targets} and ${published}`)
  if (!['', 'tcp', 'udp', 'sctp'].includes(protocol)) refuse(`invalid proto: ${protocol}`)
  return Array.from({ length: Math.max(inner.length, outer.length) }, (_, index) => ({
    target: inner[index] ?? inner[0] ?? 0,
    published: outer[index] ?? 0,
    protocol,
  }))
}

/** True if a port in Compose's short syntax is bound to a specific IP address, as in `127.0.0.1:80:80`. */
export function namesOneAddress(port: unknown): port is string {
  const address = typeof port === 'string' ? port.split(':').slice(0, -2).join(':') : ''
  return !['', '0.0.0.0', '[::]'].includes(address)
}

function expandRange(text: string): number[] | undefined {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? []
  const [start, end] = [Number(first), Number(last)]
  return start <= end && end < 65536
    ? Array.from({ length: end - start + 1 }, (_, i) => start + i)
    : undefined
}

export interface ComposeVolume {
  readonly type: string
  readonly source?: string
  readonly target?: string
  readonly read_only?: boolean
  readonly bind?: { readonly propagation?: string }
  readonly volume?: { readonly nocopy?: boolean; readonly subpath?: string }
  readonly tmpfs?: { readonly size?: number }
}

/** Parses `[source:]target[:options]`. A single letter before a colon is a Windows drive. */
export function parseVolume(text: string): ComposeVolume {
  if (text === '') refuse('invalid empty volume spec')
  const parts = text.split(/(?<!(?:^|:)[a-z]):/i)
  if (parts.includes('')) refuse(`invalid spec: ${text}: empty section between colons`)
  if (parts.length > 3) refuse(`invalid spec: ${text}: too many colons`)
  const [source = '', target, flags = ''] = parts
  if (target === undefined) return { type: 'volume', target: source }
  const options = flags.split(',')
  const propagation = options.findLast(option => /^r?(private|shared|slave)$/.test(option))
  return {
    type: /^([./~]|\\\\|[a-z]:)/i.test(source) ? 'bind' : 'volume',
    source,
    target,
    read_only: options.lastIndexOf('ro') > options.lastIndexOf('rw'),
    ...(options.includes('nocopy') && { volume: { nocopy: true } }),
    ...(propagation !== undefined && { bind: { propagation } }),
  }
}

const ESCAPED_OR_QUOTED = /\\[^]|'[^']*'|"(?:[^"\\]|\\[^])*"/g
const SHELL_WORD = String.raw`(?:[^ \t\r\n'"\\]|${ESCAPED_OR_QUOTED.source})+`
const COMMENT_WORD_OR_UNPAIRED = new RegExp(String.raw`#.*|(${SHELL_WORD})|(['"\\])`, 'g')

/** Splits a command into words as a shell would, honouring quotes, backslashes and comments. */
export function splitIntoShellWords(command: string): string[] {
  return [...command.matchAll(COMMENT_WORD_OR_UNPAIRED)].flatMap(([, word, unpairedQuoteOrBackslash]) => {
    if (unpairedQuoteOrBackslash === '\\') refuse('EOF found after escape character')
    if (unpairedQuoteOrBackslash !== undefined) refuse('EOF found when expecting closing quote')
    return word?.replace(ESCAPED_OR_QUOTED, unquote) ?? []
  })
}

function unquote(text: string): string {
  if (text.startsWith("'")) return text.slice(1, -1)
  const withoutQuotes = text.startsWith('"') ? text.slice(1, -1) : text
  return withoutQuotes.replace(/\\(?<escaped>[^])/g, '$<escaped>')
}

const DOMAIN = String.raw`(?:[a-zA-Z\d][a-zA-Z\d.-]*|\[[\da-fA-F:]+\])(?::\d+)?`
const COMPONENT = String.raw`[a-z\d]+(?:(?:[._]|__|-+)[a-z\d]+)*`
const IMAGE = new RegExp(
  String.raw`^((?:${DOMAIN}/)?${COMPONENT}(?:/${COMPONENT})*)(:\w[\w.-]{0,127})?(@\w+:[\da-f]{32,})?$`,
)

/** Writes an image's name as Docker's client sends it: without `docker.io/library/`, and with `latest` if it has no tag or digest. */
export function normalizeImage(image: string): string {
  const reason = IMAGE.test(image.toLowerCase()) ? ': repository name must be lowercase' : ''
  const [, name = '', tag, digest] =
    IMAGE.exec(image) ?? refuse(`"${image}" is not a valid repository/tag: invalid reference format${reason}`)
  const short = name.replace(/^(?:index\.)?docker\.io\//, '').replace(/^library\/(?=[^/]+$)/, '')
  return `${short}${tag ?? (digest === undefined ? ':latest' : '')}${digest ?? ''}`
}

/** Lists the `NAME=value` and `NAME` lines of an env file. Quotes are part of a value. */
export function parseEnvFile(text: string, path: string): string[] {
  return text.split(/\r?\n|\r$/).flatMap((whole, index) => {
    if (Buffer.byteLength(whole) >= 64 * 1024)
      refuse(`invalid env file (${path}): line ${index + 1} is longer than the 64 KiB that Docker reads`)
    const line = whole.trimStart()
    if (line === '' || line.startsWith('#')) return []
    // Unlike Docker's error message, ours does not quote the line, because the line may hold a password.
    if (line.startsWith('=')) refuse(`invalid env file (${path}): no variable name on line ${index + 1}`)
    if (/^[^=]*[ \t]/.test(line))
      refuse(`invalid env file (${path}): variable on line ${index + 1} contains whitespaces`)
    return [line]
  })
}
