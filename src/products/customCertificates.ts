import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { type Finding, createFinding } from '../findings/finding.ts'
import { joinFirstNames } from '../plan/collections.ts'
import { isIpAddress, stripIpv6Brackets } from '../plan/ip.ts'
import type { Topology } from '../playbook/topology.ts'

interface SuppliedCertificate {
  readonly path: readonly string[]
  readonly ca: string
  readonly cert: string
  /** The certificate's private key; absent if runbook cannot read the secret that holds it. */
  readonly key?: string
  /** Host names and IP addresses that the certificate must be valid for. */
  readonly names: readonly string[]
}

/** Readers for a playbook's files and secrets. Each returns undefined if the content is unavailable. */
export interface ContentReaders {
  readonly file: (name: string) => string | undefined
  readonly secret: (reference: string) => string | undefined
}

/** Checks the chain, names, dates and keys of the playbook's certificates. Unreadable files are reported elsewhere. */
export function checkCertificates(
  topology: Topology,
  readers: ContentReaders,
  nowMs: number,
): readonly Finding[] {
  return listSuppliedCertificates(topology, readers).flatMap(supplied => {
    const chain = parseCertificatesOrError(supplied.cert)
    const authorities = parseCertificatesOrError(supplied.ca)
    if (typeof chain === 'string') return [createDamagedFileFinding([...supplied.path, 'cert'], chain)]
    if (typeof authorities === 'string')
      return [createDamagedFileFinding([...supplied.path, 'ca'], authorities)]
    const [leaf] = chain
    if (leaf === undefined || authorities.length === 0) return []
    return [
      ...checkPrivateKey(supplied, chain, leaf),
      ...checkChain(supplied.path, chain, authorities),
      ...checkHostNames(supplied, leaf),
      ...checkExtraUcpNames(topology, supplied, leaf),
      ...checkValidityDates(supplied.path, [...chain, ...authorities], nowMs),
    ]
  })
}

function listSuppliedCertificates(
  { hosts, ucp, dtr, registry, loadBalancer }: Topology,
  readers: ContentReaders,
): readonly SuppliedCertificate[] {
  const ucpNames = [
    ...(loadBalancer?.ucp === undefined ? [] : [loadBalancer.ucp.name]),
    // UCP's certificate must also cover every manager's address, because DTR connects to the managers directly.
    ...(dtr === undefined ? [] : (ucp?.managers ?? []).map(host => hosts[host]?.address ?? host)),
  ]
  const dtrNames = [
    ...(dtr === undefined ? [] : [hostnameOf(dtr.externalUrl)]),
    ...(loadBalancer?.dtr === undefined ? [] : [loadBalancer.dtr.name]),
  ]
  const registryNames = [
    ...(registry === undefined ? [] : [hostnameOf(registry.externalUrl)]),
    ...(loadBalancer?.registry === undefined ? [] : [loadBalancer.registry.name]),
  ]
  return [
    { section: 'ucp', spec: ucp?.certificates, names: ucpNames },
    { section: 'dtr', spec: dtr?.certificates, names: dtrNames },
    { section: 'registry', spec: registry?.certificates, names: registryNames },
  ].flatMap(({ section, spec, names }): readonly SuppliedCertificate[] => {
    if (spec === undefined) return []
    const [ca, cert] = [readers.file(spec.ca.file), readers.file(spec.cert.file)]
    const key = readers.secret(spec.key.secret)
    if (ca === undefined || cert === undefined) return []
    const path = [section, 'certificates']
    return [{ path, ca, cert, names: [...new Set(names)], ...(key !== undefined && { key }) }]
  })
}

function hostnameOf(url: string): string {
  return URL.canParse(url) ? stripIpv6Brackets(new URL(url).hostname) : url
}

function parseCertificatesOrError(pem: string): readonly X509Certificate[] | string {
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

function createDamagedFileFinding(path: readonly string[], message: string): Finding {
  const help = 'get a fresh copy of the file from the issuer of the certificate'
  return createFinding('RB0215', path, message, help)
}

function checkPrivateKey(
  { path, key }: SuppliedCertificate,
  chain: readonly X509Certificate[],
  leaf: X509Certificate,
): readonly Finding[] {
  if (key === undefined) return []
  const keyProblem = (message: string, help: string) => [
    createFinding('RB0218', [...path, 'key'], message, help),
  ]
  let privateKey: KeyObject
  try {
    privateKey = createPrivateKey(key)
  } catch {
    return /ENCRYPTED/.test(key)
      ? keyProblem(
          'the private key is encrypted with a passphrase',
          'decrypt it with `openssl pkey -in KEY -out OPEN_KEY`',
        )
      : keyProblem('this is not a private key in PEM format', "it should begin with '-----BEGIN'")
  }
  if (leaf.checkPrivateKey(privateKey)) return []
  const ownerIndex = chain.findIndex(certificate => certificate.checkPrivateKey(privateKey))
  if (ownerIndex < 0) {
    const message = `this private key does not belong to the certificate ${formatSubject(leaf)}`
    return keyProblem(message, 'use the key that the certificate was requested with')
  }
  const message = `the key's certificate is number ${ownerIndex + 1} in the file, but servers present the first certificate`
  const help = 'put the server certificate first in the file, followed by the certificates that signed it'
  return [createFinding('RB0215', [...path, 'cert'], message, help)]
}

/** Checks that a chain of signatures leads from the server certificate to a certificate authority. */
function checkChain(
  path: readonly string[],
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): readonly Finding[] {
  const chainProblem = (message: string, help: string) => [
    createFinding('RB0215', [...path, 'cert'], message, help),
  ]
  const [leaf] = chain
  if (leaf !== undefined && !allowsServerAuth(leaf)) {
    const message = `the extended key usage of ${formatSubject(leaf)} does not allow use by a server`
    return chainProblem(message, 'get a certificate with the extended key usage serverAuth')
  }
  const visited = new Set<X509Certificate>()
  for (let current = leaf; current !== undefined && !visited.has(current);) {
    const last = current
    visited.add(last)
    if (authorities.some(({ raw }) => raw.equals(last.raw))) return []
    const authority = authorities.find(other => hasSigned(other, last))
    const next = authority ?? chain.find(other => other !== last && hasSigned(other, last))
    const flaw = next && findSignatureFlaw(next, last)
    if (flaw !== undefined)
      return chainProblem(flaw, 'have it issued again by a certificate authority, with SHA-256')
    if (authority !== undefined) return []
    if (next === undefined) {
      const [subject, issuer] = [formatSubject(last), formatCommonName(last.issuer)]
      return [...chain, ...authorities].some(other => other !== last && other.subject === last.issuer)
        ? chainProblem(
            `the signature of ${subject} does not match the given CA certificate ${issuer}`,
            'use the CA certificate that was current when the signed certificate was issued',
          )
        : chainProblem(
            `the issuer of ${subject}, ${issuer}, is neither next in the file nor in 'ca'`,
            "append the intermediate certificates to the 'cert' file, each after the certificate that it signed",
          )
    }
    current = next
  }
  return []
}

/** The DER-encoded ids of the weak signature algorithms that Docker rejects: RSA with MD5, RSA with SHA-1, ECDSA with SHA-1. */
const WEAK_SIGNATURES = ['06092a864886f70d010104', '06092a864886f70d010105', '06072a8648ce3d0401']
/** The version field of an X.509 v3 certificate, in DER. */
const X509_V3_MARKER = Buffer.from('a003020102', 'hex')
/** The first bytes of a certificate hold its X.509 version and signature algorithm, which Node does not expose. */
const VERSION_AND_ALGORITHM_BYTES = 56

/** Returns why Docker would reject a certificate's signature although OpenSSL accepts it, or undefined if it would not. */
function findSignatureFlaw(issuer: X509Certificate, certificate: X509Certificate): string | undefined {
  const derHeader = ({ raw }: X509Certificate): Buffer => raw.subarray(0, VERSION_AND_ALGORITHM_BYTES)
  if (WEAK_SIGNATURES.some(oid => derHeader(certificate).includes(Buffer.from(oid, 'hex'))))
    return `${formatSubject(certificate)} is signed with SHA-1 or MD5, which Docker refuses`
  if (!issuer.ca && derHeader(issuer).includes(X509_V3_MARKER))
    return `${formatSubject(certificate)} is signed by ${formatSubject(issuer)}, which is not marked as a certificate authority (CA:TRUE)`
  return undefined
}

const SERVER_AUTH = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0']

function allowsServerAuth(certificate: X509Certificate): boolean {
  const uses = certificate.keyUsage as readonly string[] | undefined
  return uses === undefined || uses.some(use => SERVER_AUTH.includes(use))
}

function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
}

/** True if the certificate is valid for the host name by Docker's rules, which ignore the common name and partial wildcards. */
function isIssuedFor(certificate: X509Certificate, name: string): boolean {
  const match = isIpAddress(name)
    ? certificate.checkIP(name)
    : certificate.checkHost(name.replace(/\.$/, ''), { subject: 'never', partialWildcards: false })
  return match !== undefined
}

const MOST_SHOWN_NAMES = 8

function abridgeNames(subjectAltName: string): string {
  return joinFirstNames(subjectAltName.split(', '), MOST_SHOWN_NAMES)
}

function checkHostNames({ path, names }: SuppliedCertificate, leaf: X509Certificate): readonly Finding[] {
  const missing = names.filter(name => !isIssuedFor(leaf, name))
  if (missing.length === 0) return []
  const message =
    leaf.subjectAltName === undefined
      ? `the certificate is not for ${missing.join(', ')}: it has no subject alternative names, and Docker ignores its common name ${formatSubject(leaf)}`
      : `the certificate is not for ${missing.join(', ')}, but for ${abridgeNames(leaf.subjectAltName)}`
  const help = 'get a certificate that lists these names as subject alternative names'
  return [createFinding('RB0216', [...path, 'cert'], message, help)]
}

/**
 * Warns if UCP's certificate does not cover a name in `ucp.sans`. This is not an error, because the problem affects just the
 * clients that use that name, and runbook cannot add names to a certificate that the user supplies.
 */
function checkExtraUcpNames(
  { ucp }: Topology,
  supplied: SuppliedCertificate,
  leaf: X509Certificate,
): readonly Finding[] {
  if (supplied.path[0] !== 'ucp') return []
  const names = (ucp?.sans ?? []).filter(name => !supplied.names.includes(name))
  return checkHostNames({ ...supplied, names }, leaf).map(finding => ({ ...finding, severity: 'warning' }))
}

function checkValidityDates(
  path: readonly string[],
  certificates: readonly X509Certificate[],
  nowMs: number,
): readonly Finding[] {
  const invalid = certificates.find(
    ({ validFrom, validTo }) => Date.parse(validTo) < nowMs || Date.parse(validFrom) > nowMs,
  )
  if (invalid === undefined) return []
  const isExpired = Date.parse(invalid.validTo) < nowMs
  const problem = isExpired
    ? `has been invalid since ${invalid.validTo}`
    : `is not valid before ${invalid.validFrom}`
  const help = isExpired
    ? 'get a new certificate'
    : 'check the clock of this machine, or wait until the certificate becomes valid'
  return [createFinding('RB0217', [...path, 'cert'], `${formatSubject(invalid)} ${problem}`, help)]
}

function formatSubject(certificate: X509Certificate): string {
  return formatCommonName(certificate.subject)
}

/** Returns the quoted common name, or the whole distinguished name if it has no common name. */
function formatCommonName(distinguished: string): string {
  return `'${/^CN=(.+)$/m.exec(distinguished)?.[1] ?? distinguished.replaceAll('\n', ', ')}'`
}
