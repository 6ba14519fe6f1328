import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { finder } from '../plan/finder.ts'
import type { Finding, RulePage } from '../plan/finding.ts'
import type { Topology } from '../playbook/topology.ts'
import { settle } from './accept.ts'
import { isAddress } from './ucp/address.ts'

/** A certificate supplied by the playbook, with the contents of its files. */
interface Named {
  readonly path: readonly string[]
  readonly ca: string
  readonly cert: string
  /** The private key; absent if its secret cannot be read on this machine. */
  readonly key?: string
  /** Host names and IP addresses that the certificate must be valid for. */
  readonly names: readonly string[]
}

/** Readers for a playbook's files and secrets. Each returns undefined if the content is unavailable. */
export interface Texts {
  readonly file: (name: string) => string | undefined
  readonly secret: (reference: string) => string | undefined
}

/** Checks the chain, names, dates and keys of the playbook's certificates. Unreadable files are reported elsewhere. */
export function certificateFindings(topology: Topology, texts: Texts, nowMs: number): readonly Finding[] {
  const findings = named(topology, texts).flatMap(supplied => {
    const [chain, authorities] = [certificatesIn(supplied.cert), certificatesIn(supplied.ca)]
    if (typeof chain === 'string') return [unreadable([...supplied.path, 'cert'], chain)]
    if (typeof authorities === 'string') return [unreadable([...supplied.path, 'ca'], authorities)]
    const [leaf] = chain
    if (leaf === undefined || authorities.length === 0) return []
    return [
      ...keyFindings(supplied, chain, leaf),
      ...chainFindings(supplied.path, chain, authorities),
      ...nameFindings(supplied, leaf),
      ...dateFindings(supplied.path, [...chain, ...authorities], nowMs),
    ]
  })
  return settle(topology, pages, findings)
}

function named({ hosts, ucp, dtr, registry, loadBalancer }: Topology, texts: Texts): readonly Named[] {
  const ucpNames = [
    ...(loadBalancer?.ucp === undefined ? [] : [loadBalancer.ucp.name]),
    // DTR connects to each manager by the manager's own address.
    ...(dtr === undefined ? [] : (ucp?.managers ?? []).map(host => hosts[host]?.address ?? host)),
  ]
  const dtrNames = [
    ...(dtr === undefined ? [] : [nameOf(dtr.externalUrl)]),
    ...(loadBalancer?.dtr === undefined ? [] : [loadBalancer.dtr.name]),
  ]
  const registryNames = [
    ...(registry === undefined ? [] : [nameOf(registry.externalUrl)]),
    ...(loadBalancer?.registry === undefined ? [] : [loadBalancer.registry.name]),
  ]
  return [
    { section: 'ucp', spec: ucp?.certificates, names: ucpNames },
    { section: 'dtr', spec: dtr?.certificates, names: dtrNames },
    { section: 'registry', spec: registry?.certificates, names: registryNames },
  ].flatMap(({ section, spec, names }): readonly Named[] => {
    if (spec === undefined) return []
    const [ca, cert] = [texts.file(spec.ca.file), texts.file(spec.cert.file)]
    const key = texts.secret(spec.key.secret)
    if (ca === undefined || cert === undefined) return []
    const path = [section, 'certificates']
    return [{ path, ca, cert, names: [...new Set(names)], ...(key !== undefined && { key }) }]
  })
}

function nameOf(url: string): string {
  try {
    return new URL(url).hostname.replace(/^\[|\]$/g, '')
  } catch {
    return url
  }
}

/** Parses all certificates in a PEM text. Returns an error message if a certificate is damaged. */
function certificatesIn(pem: string): readonly X509Certificate[] | string {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []
  const certificates: X509Certificate[] = []
  for (const [i, block] of blocks.entries()) {
    try {
      certificates.push(new X509Certificate(block))
    } catch {
      return `certificate ${i + 1} of ${blocks.length} is damaged`
    }
  }
  return certificates
}

function unreadable(path: readonly string[], message: string): Finding {
  return find('RB0215', path, message, 'get a fresh copy of the file from the issuer of the certificate')
}

function keyFindings(
  { path, key }: Named,
  chain: readonly X509Certificate[],
  leaf: X509Certificate,
): readonly Finding[] {
  if (key === undefined) return []
  const at = [...path, 'key']
  let privateKey: KeyObject
  try {
    privateKey = createPrivateKey(key)
  } catch {
    const isEncrypted = /ENCRYPTED/.test(key)
    return [
      find(
        'RB0218',
        at,
        isEncrypted ? 'the key is locked with a passphrase' : 'this is no private key in PEM form',
        isEncrypted ? '`openssl pkey -in KEY -out OPEN_KEY` opens it' : "it should begin with '-----BEGIN'",
      ),
    ]
  }
  if (leaf.checkPrivateKey(privateKey)) return []
  const later = chain.findIndex(certificate => certificate.checkPrivateKey(privateKey))
  return [
    later < 0
      ? find(
          'RB0218',
          at,
          `this is the key of another certificate, not of ${subjectOf(leaf)}`,
          'name the key that the certificate was requested with',
        )
      : find(
          'RB0215',
          [...path, 'cert'],
          `the certificate of this key is number ${later + 1} in the file, and servers show the first as theirs`,
          'put the server certificate first in the file, followed by the certificates that signed it',
        ),
  ]
}

/** Checks that a chain of signatures leads from the server certificate to a certificate authority. */
function chainFindings(
  path: readonly string[],
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): readonly Finding[] {
  const at = [...path, 'cert']
  const [leaf] = chain
  if (leaf !== undefined && !serves(leaf))
    return [
      find(
        'RB0215',
        at,
        `${subjectOf(leaf)} is not for servers, by its extended key usage`,
        'get a certificate with the extended key usage serverAuth',
      ),
    ]
  const visited = new Set<X509Certificate>()
  for (let current = leaf; current !== undefined && !visited.has(current);) {
    const last = current
    visited.add(last)
    if (authorities.some(({ raw }) => raw.equals(last.raw))) return []
    const authority = authorities.find(other => signed(other, last))
    const next = authority ?? chain.find(other => other !== last && signed(other, last))
    const flaw = next && findSignatureFlaw(next, last)
    if (flaw !== undefined)
      return [find('RB0215', at, flaw, 'have it issued again by a certificate authority, with SHA-256')]
    if (authority !== undefined) return []
    if (next === undefined) {
      const sameName = [...chain, ...authorities].some(
        other => other !== last && other.subject === last.issuer,
      )
      return [
        find(
          'RB0215',
          at,
          sameName
            ? `${subjectOf(last)} was signed with another key than that of the ${nameIn(last.issuer)} given here`
            : `${subjectOf(last)} was issued by ${nameIn(last.issuer)}, which is neither behind it nor in 'ca'`,
          sameName
            ? "give the authority's certificate that was in use when this one was issued"
            : "append the intermediate certificates to the file of 'cert', each behind the one that it signed",
        ),
      ]
    }
    current = next
  }
  return []
}

/** Object identifiers, in DER, of signatures with MD5 or SHA-1: RSA with each, and ECDSA with SHA-1. */
const WEAK_SIGNATURES = ['06092a864886f70d010104', '06092a864886f70d010105', '06072a8648ce3d0401']
/** The version field of an X.509 v3 certificate, in DER. */
const VERSION_3 = Buffer.from('a003020102', 'hex')

/** Returns why Go refuses a signature that OpenSSL verifies; undefined if it does not. */
function findSignatureFlaw(issuer: X509Certificate, certificate: X509Certificate): string | undefined {
  // Version, serial number and signature algorithm are a certificate's first fields.
  const head = ({ raw }: X509Certificate): Buffer => raw.subarray(0, 56)
  if (WEAK_SIGNATURES.some(oid => head(certificate).includes(Buffer.from(oid, 'hex'))))
    return `${subjectOf(certificate)} is signed with SHA-1 or MD5, which Docker refuses`
  if (!issuer.ca && head(issuer).includes(VERSION_3))
    return `${subjectOf(certificate)} is signed by ${subjectOf(issuer)}, which is not marked as a certificate authority (CA:TRUE)`
  return undefined
}

const SERVER_AUTH = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0']

function serves(certificate: X509Certificate): boolean {
  const uses = certificate.keyUsage as readonly string[] | undefined
  return uses === undefined || uses.some(use => SERVER_AUTH.includes(use))
}

function signed(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
}

/** Matches a name as Go does, and so every Docker client: never by the common name, and a wildcard only as the whole first label. */
function isIssuedFor(certificate: X509Certificate, name: string): boolean {
  const match = isAddress(name)
    ? certificate.checkIP(name)
    : certificate.checkHost(name.replace(/\.$/, ''), { subject: 'never', partialWildcards: false })
  return match !== undefined
}

function nameFindings({ path, names }: Named, leaf: X509Certificate): readonly Finding[] {
  const missing = names.filter(name => !isIssuedFor(leaf, name))
  if (missing.length === 0) return []
  return [
    find(
      'RB0216',
      [...path, 'cert'],
      leaf.subjectAltName === undefined
        ? `the certificate is not for ${missing.join(', ')}: it has no subject alternative names, and Docker ignores its common name ${subjectOf(leaf)}`
        : `the certificate is not for ${missing.join(', ')}, but for ${leaf.subjectAltName}`,
      'get a certificate that lists these names as subject alternative names',
    ),
  ]
}

function dateFindings(
  path: readonly string[],
  certificates: readonly X509Certificate[],
  nowMs: number,
): readonly Finding[] {
  const invalid = certificates.find(
    ({ validFrom, validTo }) => Date.parse(validTo) < nowMs || Date.parse(validFrom) > nowMs,
  )
  if (invalid === undefined) return []
  const isExpired = Date.parse(invalid.validTo) < nowMs
  return [
    find(
      'RB0217',
      [...path, 'cert'],
      `${subjectOf(invalid)} ${isExpired ? `has been invalid since ${invalid.validTo}` : `is not valid before ${invalid.validFrom}`}`,
      isExpired
        ? 'have a new one issued'
        : 'check the clock of this machine, or wait until the certificate becomes valid',
    ),
  ]
}

function subjectOf(certificate: X509Certificate): string {
  return nameIn(certificate.subject)
}

/** Returns the quoted common name, or the whole distinguished name if it has no common name. */
function nameIn(distinguished: string): string {
  return `'${/^CN=(.+)$/m.exec(distinguished)?.[1] ?? distinguished.replaceAll('\n', ', ')}'`
}

const common = { severity: 'error', acceptable: true } as const
const later =
  'On a cluster where this certificate is in force already, or none is to be installed, it is a warning.'

export const pages: readonly RulePage[] = [
  {
    ...common,
    code: 'RB0215',
    title: 'A certificate chain does not reach its certificate authority',
    why: `Servers send the certificates of \`cert\` in the order of the file, and clients must get from the first one to one of \`ca\`, signature by signature. Without the intermediate certificates, engines refuse with "certificate signed by unknown authority". ${later}`,
    fix: 'In the `cert` file, put the server certificate first, then each intermediate certificate after the one it signed. Put the root certificate into `ca`.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/ucp/admin/configure/use-your-own-tls-certificates.md',
    ],
  },
  {
    ...common,
    code: 'RB0216',
    title: 'A certificate is for other names',
    why: `Clients compare the name that they connect to with the subject alternative names; the common name does not count. The registry's is that of \`dtr.externalUrl\` and of the balancer; UCP's that of the balancer and, where there is a registry, the address of each manager, by which the registry asks it. ${later}`,
    fix: 'Have the certificate issued for all of these names. If something in front of the cluster shows another certificate, accept the finding.',
  },
  {
    ...common,
    code: 'RB0217',
    title: 'A certificate is not valid today',
    why: `Clients reject a certificate that has expired or is not yet valid, and so do UCP and the registry. ${later}`,
    fix: 'Get a new certificate, or correct the clock of this machine.',
  },
  {
    ...common,
    code: 'RB0218',
    title: 'A key does not belong to its certificate',
    why: `A server cannot start if its private key does not match its certificate. \`validate\` checks a key in a file; other keys are checked before the first change. ${later}`,
    fix: 'Name the key that the certificate was requested with, in PEM form and without a passphrase.',
  },
]

const find = finder(pages)
