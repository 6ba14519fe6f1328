import { isUtf8 } from 'node:buffer'
import { sha256Hex } from '../plan/canonical.ts'
import { toUtf8 } from '../plan/encoding.ts'
import type { UnlocatedProblem } from './problem.ts'

export interface ReadLocal {
  /** Reads a file relative to the playbook. Returns the bytes, or a string with the reason for the failure. */
  (name: string): Uint8Array | 'missing' | 'unreadable' | 'too big' | 'inside .git'
  /** Streams a file to compute its hash and size. Returns undefined if the file is unreadable or too large. */
  readonly hash?: (name: string) => { readonly sha256: string; readonly bytes: number } | undefined
  /** Returns the file size in bytes, or undefined if the file does not exist. */
  readonly size?: (name: string) => number | undefined
  /** Lists a folder recursively, sorted, parents first. Returns undefined if the path is not a folder. */
  readonly tree?: (folder: string) => readonly TreeEntry[] | undefined
  /** Returns the sorted names in a folder, or an empty list if the folder is unreadable. */
  readonly list?: (folder: string) => readonly string[]
}

export interface TreeEntry {
  /** Path of the entry, relative to the listed folder. */
  readonly name: string
  readonly kind: 'file' | 'folder' | 'link'
  /** True if the file is executable. */
  readonly runs?: true
  /** Target of a symbolic link. */
  readonly target?: string
}

export type LocalFileKind = 'certificate' | 'license' | 'public key' | 'text'

/** Reads a file, records its SHA-256 hash and validates its content. An unreadable file gets an empty hash. */
export function inspectLocalFile(
  file: string,
  kind: LocalFileKind,
  read: ReadLocal,
): { readonly pinned: LocalFile; readonly problem: UnlocatedProblem | undefined } {
  const content = read(file)
  if (typeof content === 'string') {
    const why = content === 'too big' && kind === 'text' ? 'is too big' : describeReadFailure(content)
    const help = 'paths are relative to the playbook, not to where runbook is started'
    return {
      pinned: { file, sha256: '' },
      problem: { code: 'RB0204', message: `file '${file}' ${why}`, help },
    }
  }
  // Keep the byte order mark of UTF-8 text files, because steps copy such files to hosts unchanged.
  const bytes = kind === 'text' && isUtf8(content) ? Buffer.from(content) : toUtf8(content)
  const text = bytes.toString('latin1')
  const signed = kind === 'license' ? extractSignedLicense(text) : undefined
  const pinned = { file, sha256: sha256Hex(bytes), ...(signed !== undefined && { signed }) }
  return { pinned, problem: findContentProblem(text, file, kind) }
}

export function describeReadFailure(reason: Exclude<ReturnType<ReadLocal>, Uint8Array>): string {
  return {
    missing: 'does not exist',
    unreadable: 'cannot be read',
    'inside .git': 'is inside .git, where CI jobs keep their checkout token',
    'too big': 'is bigger than 1 MiB',
  }[reason]
}

/** Older UCP licences are JSON with a signed `authorization` field. Newer ones consist of a single signed token. */
function extractSignedLicense(licenseText: string): string | undefined {
  const [, jsonAuthorization] = /"authorization"\s*:\s*"(e[wy][^"]+)"/.exec(licenseText) ?? []
  const [, webToken] = /^\s*(eyJ\S+)\s*$/.exec(licenseText) ?? []
  return jsonAuthorization ?? webToken
}

function findContentProblem(text: string, file: string, kind: LocalFileKind): UnlocatedProblem | undefined {
  const problem = (fault: string, help: string): UnlocatedProblem => ({
    code: 'RB0205',
    message: `file '${file}' ${fault}`,
    help,
  })
  const hasPrivateKey = /-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)
  if (kind === 'text') {
    const fault = 'contains a private key, but files that a step copies are not treated as secrets'
    return hasPrivateKey ? problem(fault, `write: content: \${{ secret("file:${file}") }}`) : undefined
  }
  if (text.trim() === '') return problem('is empty', `put the ${kind} in it`)
  if (kind === 'license') return undefined
  if (hasPrivateKey)
    return problem(
      'contains a private key, but is not treated as a secret when it is sent to hosts',
      kind === 'certificate'
        ? "keep the key in a file of its own and name it under 'key'"
        : 'export the public key',
    )
  if (kind !== 'certificate') return undefined
  if (!text.includes('-----BEGIN CERTIFICATE-----'))
    return problem(
      'is not a certificate in PEM format',
      "it should have a line '-----BEGIN CERTIFICATE-----'; `openssl x509 -inform der` converts a binary certificate to PEM",
    )
  // Require exactly one trailing newline, because UCP and DTR store certificates that way.
  // A file that ends differently would never equal the stored copy, so every plan would try to replace the certificate.
  if (text === `${text.trim()}\n`) return undefined
  return problem(
    'has whitespace before or after the certificate',
    'remove the whitespace before the first line and after the last line, and end the file with exactly one newline',
  )
}

/** A local file that the playbook refers to, hashed when the playbook is loaded. */
export interface LocalFile {
  /** Path as written in the playbook, relative to the playbook file. */
  readonly file: string
  readonly sha256: string
  /** File size. Set only for large or binary files, which are streamed to the hosts. */
  readonly bytes?: number
  /** The signed, non-secret part of a licence file, which contains the expiry date. */
  readonly signed?: string
}
