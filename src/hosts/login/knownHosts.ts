import { createHash, createHmac } from 'node:crypto'

export interface KnownHost {
  readonly marker?: 'revoked' | 'cert-authority'
  /** Comma-separated host patterns, or one hashed host name. */
  readonly names: string
  readonly type: string
  /** The public key in base64. */
  readonly key: string
  readonly file: string
  readonly line: number
}

/**
 * Result of checking a host key. Reasons for rejection:
 * - `unknown`: known_hosts has no line for the host
 * - `changed`: known_hosts has other keys for the host, listed in `expected`
 * - `revoked`: the key is marked as revoked
 * - `authority`: only a certificate authority is listed, and ssh2 does not support host certificates
 */
export type HostKeyVerdict =
  | { readonly ok: true }
  | { readonly ok: false; readonly why: 'unknown' }
  | {
      readonly ok: false
      readonly why: 'changed' | 'revoked' | 'authority'
      readonly expected: readonly KnownHost[]
    }

/** Parses a known_hosts file. Like OpenSSH, skips invalid lines. */
export function parseKnownHosts(text: string, file: string): KnownHost[] {
  return text.split('\n').flatMap((raw, index) => {
    const words = raw.trim().split(/\s+/)
    if (words[0] === '' || words[0]?.startsWith('#') === true) return []
    const marked = words[0]?.startsWith('@') === true
    const marker = marked ? words.shift()?.slice(1) : undefined
    const [names, type, key] = words
    if (
      names === undefined ||
      type === undefined ||
      key === undefined ||
      keyType(Buffer.from(key, 'base64')) !== type
    )
      return []
    const line = { names, type, key, file, line: index + 1 }
    if (marker === undefined) return [line]
    return marker === 'revoked' || marker === 'cert-authority' ? [{ ...line, marker }] : []
  })
}

export function findKnownHostLines(
  knownHosts: readonly KnownHost[],
  address: string,
  port: number,
): KnownHost[] {
  const name = knownHostsName(address, port)
  return knownHosts.filter(line => matchesHostPatterns(line.names, name))
}

export function knownHostsName(address: string, port: number): string {
  const host = address.toLowerCase()
  return port === 22 ? host : `[${host}]:${String(port)}`
}

/** Checks a host key, given in SSH wire format, against the known_hosts lines. */
export function verifyHostKey(
  knownHosts: readonly KnownHost[],
  address: string,
  port: number,
  key: Uint8Array,
): HostKeyVerdict {
  const text = Buffer.from(key).toString('base64')
  const lines = findKnownHostLines(knownHosts, address, port)
  const revoked = lines.filter(line => line.marker === 'revoked' && line.key === text)
  if (revoked.length > 0) return { ok: false, why: 'revoked', expected: revoked }
  const plain = lines.filter(line => line.marker === undefined)
  if (plain.some(line => line.key === text)) return { ok: true }
  if (plain.length > 0) return { ok: false, why: 'changed', expected: plain }
  // Like OpenSSH, also accept a key that is recorded for the same host on port 22.
  if (port !== 22 && verifyHostKey(knownHosts, address, 22, key).ok) return { ok: true }
  const authority = lines.filter(line => line.marker === 'cert-authority')
  if (authority.length > 0) return { ok: false, why: 'authority', expected: authority }
  return { ok: false, why: 'unknown' }
}

/** Returns the algorithms of the host's recorded keys. Requesting these first makes the server present a known key. */
export function knownKeyAlgorithms(
  knownHosts: readonly KnownHost[],
  address: string,
  port: number,
): string[] {
  const lines = [
    ...findKnownHostLines(knownHosts, address, port),
    ...(port === 22 ? [] : findKnownHostLines(knownHosts, address, 22)),
  ]
  const types = lines.filter(line => line.marker === undefined).map(line => line.type)
  return [...new Set(types)].flatMap(type => (type === 'ssh-rsa' ? ['rsa-sha2-512', 'rsa-sha2-256'] : [type]))
}

export function fingerprint(key: Uint8Array): string {
  return `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`
}

/** Returns the type of a key in SSH wire format, such as 'ssh-ed25519', or '' if the key is invalid. */
export function keyType(key: Uint8Array): string {
  if (key.length < 4) return ''
  const length = Buffer.from(key.buffer, key.byteOffset, 4).readUInt32BE()
  return length > 64 || key.length < 4 + length ? '' : Buffer.from(key).toString('latin1', 4, 4 + length)
}

export function formatKnownHostsLine(address: string, port: number, key: Uint8Array): string {
  return `${knownHostsName(address, port)} ${keyType(key)} ${Buffer.from(key).toString('base64')}\n`
}

function matchesHostPatterns(patterns: string, name: string): boolean {
  if (patterns.startsWith('|1|')) {
    const [, , salt = '', hash = ''] = patterns.split('|')
    return createHmac('sha1', Buffer.from(salt, 'base64')).update(name).digest('base64') === hash
  }
  // Fast path for the common case of a single host name without wildcards.
  if (!/[*?!,]/.test(patterns)) return patterns.length === name.length && patterns.toLowerCase() === name
  let found = false
  for (const pattern of patterns.toLowerCase().split(',')) {
    const negated = pattern.startsWith('!')
    if (!matchesWildcard(negated ? pattern.slice(1) : pattern, name)) continue
    if (negated) return false
    found = true
  }
  return found
}

/**
 * Matches a pattern with `*` and `?` wildcards.
 * Avoids regular expressions, which untrusted patterns could make very slow.
 */
export function matchesWildcard(pattern: string, text: string): boolean {
  let p = 0
  let t = 0
  let star = -1
  let mark = 0
  while (t < text.length) {
    if (p < pattern.length && pattern[p] === '*') {
      star = p++
      mark = t
    } else if (p < pattern.length && (pattern[p] === '?' || pattern[p] === text[t])) {
      p++
      t++
    } else if (star >= 0) {
      p = star + 1
      t = ++mark
    } else return false
  }
  while (pattern[p] === '*') p++
  return p === pattern.length
}
