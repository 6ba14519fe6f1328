import { isUtf8 } from 'node:buffer'
import { createHash } from 'node:crypto'
import { toUtf8 } from '../plan/encoding.ts'
import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { Path } from './placed.ts'
import type { LocalFile } from './topology.ts'

export interface ReadLocal {
  /** Reads a file relative to the playbook. Returns the bytes, or a string with the reason for the failure. */
  (name: string): Uint8Array | 'missing' | 'unreadable' | 'too big' | 'of git'
  /** Streams a file to compute its hash and size. Returns undefined if the file is unreadable or too large. */
  readonly sum?: (name: string) => { readonly sha256: string; readonly bytes: number } | undefined
  /** Returns the file size in bytes, or undefined if the file does not exist. */
  readonly size?: (name: string) => number | undefined
  /** Lists a folder recursively, sorted, parents first. Returns undefined if the path is not a folder. */
  readonly tree?: (folder: string) => readonly TreeEntry[] | undefined
  /** Returns the sorted names in a folder, or an empty list if the folder is unreadable. */
  readonly list?: (folder: string) => readonly string[]
}

export interface TreeEntry {
  /** Path relative to the folder, such as 'css/a.css'. */
  readonly name: string
  readonly kind: 'file' | 'folder' | 'link'
  /** True if the file is executable. */
  readonly runs?: true
  /** Target of a symbolic link. */
  readonly target?: string
}

export type LocalFileKind = 'certificate' | 'license' | 'public key' | 'text'

/** Reads a file, records its SHA-256 hash and validates its content. An unreadable file gets an empty hash. */
export function pinFile(
  file: string,
  kind: LocalFileKind,
  path: Path,
  read: ReadLocal,
  find: ReturnType<typeof createFindingFactory>,
): { readonly pinned: LocalFile; readonly findings: readonly Finding[] } {
  const content = read(file)
  if (typeof content === 'string') {
    const why = {
      missing: 'is not there',
      unreadable: 'cannot be read',
      'of git': 'is inside .git, where CI jobs keep their checkout token',
      'too big': kind === 'text' ? 'is too big' : 'is bigger than 1 MiB',
    }[content]
    return {
      pinned: { file, sha256: '' },
      findings: [
        find(
          'RB0204',
          path,
          `file '${file}' ${why}`,
          'paths are relative to the playbook, not to where runbook is started',
        ),
      ],
    }
  }
  // A step copies a UTF-8 file byte for byte, with its byte order mark.
  const bytes = kind === 'text' && isUtf8(content) ? Buffer.from(content) : toUtf8(content)
  const text = bytes.toString('latin1')
  const signed = kind === 'license' ? extractSignedLicense(text) : undefined
  const pinned = {
    file,
    sha256: createHash('sha256').update(bytes).digest('hex'),
    ...(signed !== undefined && { signed }),
  }
  return { pinned, findings: validateFileContent(text, file, kind, path, find) }
}

/**
 * Extracts the signed part of a licence: the `authorization` member of an older JSON licence, or the whole token of a
 * newer one.
 */
function extractSignedLicense(text: string): string | undefined {
  return /"authorization"\s*:\s*"(e[wy][^"]+)"/.exec(text)?.[1] ?? /^\s*(eyJ\S+)\s*$/.exec(text)?.[1]
}

function validateFileContent(
  text: string,
  file: string,
  kind: LocalFileKind,
  path: Path,
  find: ReturnType<typeof createFindingFactory>,
): readonly Finding[] {
  if (kind === 'text') {
    if (!/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)) return []
    const message = `file '${file}' holds a private key, but files that a step copies are not treated as secrets`
    return [find('RB0205', path, message, `write: content: \${{ secret("file:${file}") }}`)]
  }
  if (text.trim() === '') return [find('RB0205', path, `file '${file}' is empty`, `put the ${kind} in it`)]
  if (kind === 'license') return []
  if (/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)) {
    return [
      find(
        'RB0205',
        path,
        `file '${file}' holds a private key, but is not treated as a secret when it is sent to hosts`,
        kind === 'certificate'
          ? "keep the key in a file of its own and name it under 'key'"
          : 'export the public key',
      ),
    ]
  }
  if (kind === 'certificate' && !text.includes('-----BEGIN CERTIFICATE-----')) {
    return [
      find(
        'RB0205',
        path,
        `file '${file}' is no certificate in PEM form`,
        "it should have a line '-----BEGIN CERTIFICATE-----'; `openssl x509 -inform der` turns the binary form into it",
      ),
    ]
  }
  // UCP and DTR return certificates with exactly one trailing newline, so any other file would always look changed.
  if (kind === 'certificate' && text !== `${text.trim()}\n`) {
    return [
      find(
        'RB0205',
        path,
        `file '${file}' has whitespace before or after the certificate`,
        'remove the whitespace before the first line and after the last line, and end the file with exactly one newline',
      ),
    ]
  }
  return []
}
