import { hash, createHmac } from 'node:crypto'

export interface KnownHost {
  readonly marker?: 'revoked' | 'cert-authority'
  /** Comma-separated host patterns, or one hashed host name. */
  readonly names: string
  readonly type: string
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
  return text.split('\n').flatMap((lineText, index) => {
    const words = lineText.trim().split(/\s+/)
    if (words[0] === '' || words[0]?.startsWith('#') === true) return []
    const hasMarker = words[0]?.startsWith('@') === true
    const marker = hasMarker ? words.shift()?.slice(1) : undefined
    const [names, type, key] = words
    if (names === undefined || key === undefined) return []
    if (parseSshKeyType(Buffer.from(key, 'base64')) !== type) return []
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
  return port === 22 ? host : `[${host}]:${port}`
}

export function verifyHostKey(
  knownHosts: readonly KnownHost[],
  address: string,
  port: number,
  key: Uint8Array,
): HostKeyVerdict {
  const base64Key = Buffer.from(key).toString('base64')
  const lines = findKnownHostLines(knownHosts, address, port)
  const revoked = lines.filter(line => line.marker === 'revoked' && line.key === base64Key)
  if (revoked.length > 0) return { ok: false, why: 'revoked', expected: revoked }
  const unmarked = lines.filter(line => line.marker === undefined)
  if (unmarked.some(line => line.key === base64Key)) return { ok: true }
  if (unmarked.length > 0) return { ok: false, why: 'changed', expected: unmarked }
  // For a non-standard port, OpenSSH falls back to the host's known_hosts entries for port 22, and so do we. Unlike OpenSSH, we
  // also honour a revocation there, so that `accept-new` cannot trust a revoked key.
  const onDefaultPort = port === 22 ? undefined : verifyHostKey(knownHosts, address, 22, key)
  if (onDefaultPort?.ok === true || onDefaultPort?.why === 'revoked') return onDefaultPort
  const authority = lines.filter(line => line.marker === 'cert-authority')
  if (authority.length > 0) return { ok: false, why: 'authority', expected: authority }
  return { ok: false, why: 'unknown' }
}

/**
 * Returns the algorithms of the host's keys in known_hosts.
 * The client requests these algorithms, so that a server with several keys presents one that is already known.
 */
export function listKnownHostKeyAlgorithms(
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
  return `SHA256:${hash('sha256', key, 'base64').replace(/=+$/, '')}`
}

/** Returns the type of a key in SSH wire format, such as 'ssh-ed25519', or '' if the key is invalid. */
export function parseSshKeyType(wireKey: Uint8Array): string {
  const [prefixBytes, maxNameLength] = [4, 64]
  if (wireKey.length < prefixBytes) return ''
  const key = Buffer.from(wireKey)
  const nameLength = key.readUInt32BE()
  const nameEnd = prefixBytes + nameLength
  return nameLength > maxNameLength || key.length < nameEnd
    ? ''
    : key.toString('latin1', prefixBytes, nameEnd)
}

export function formatKnownHostsLine(address: string, port: number, key: Uint8Array): string {
  return `${knownHostsName(address, port)} ${parseSshKeyType(key)} ${Buffer.from(key).toString('base64')}\n`
}

function matchesHostPatterns(patterns: string, hostName: string): boolean {
  const isHashed = patterns.startsWith('|1|')
  if (isHashed) {
    const [, , salt = '', hash = ''] = patterns.split('|')
    return createHmac('sha1', Buffer.from(salt, 'base64')).update(hostName).digest('base64') === hash
  }
  // Fast path for the common case of a single host name without wildcards.
  if (!/[*?!,]/.test(patterns))
    return patterns.length === hostName.length && patterns.toLowerCase() === hostName
  let hasMatched = false
  for (const pattern of patterns.toLowerCase().split(',')) {
    const negated = pattern.startsWith('!')
    if (!matchesWildcard(negated ? pattern.slice(1) : pattern, hostName)) continue
    if (negated) return false
    hasMatched = true
  }
  return hasMatched
}

/** Matches shell-style wildcards without a regular expression, which an untrusted pattern could make very slow. */
export function matchesWildcard(pattern: string, text: string): boolean {
  let patternIndex = 0
  let textIndex = 0
  let lastStarIndex = -1
  let starMatchEnd = 0
  while (textIndex < text.length) {
    if (pattern[patternIndex] === '*') {
      lastStarIndex = patternIndex++
      starMatchEnd = textIndex
    } else if (pattern[patternIndex] === '?' || pattern[patternIndex] === text[textIndex]) {
      patternIndex++
      textIndex++
    } else if (lastStarIndex >= 0) {
      patternIndex = lastStarIndex + 1
      textIndex = ++starMatchEnd
    } else return false
  }
  while (pattern[patternIndex] === '*') patternIndex++
  return patternIndex === pattern.length
}
