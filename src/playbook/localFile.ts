import { isUtf8 } from 'node:buffer'
import { createHash } from 'node:crypto'
import { toUtf8 } from '../plan/encoding.ts'
import type { finder } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { Path } from './placed.ts'
import type { LocalFile } from './topology.ts'

export interface ReadLocal {
  /** Reads a file named relative to the playbook; a word instead of bytes says why it could not. */
  (name: string): Uint8Array | 'missing' | 'unreadable' | 'too big' | 'of git'
  /** Of a file of any size what a plan has to know, read piece by piece. Undefined: it cannot be read, or is too large for any step. */
  readonly sum?: (name: string) => { readonly sha256: string; readonly bytes: number } | undefined
  /** How many bytes a file has, without reading it. Undefined: there is no such file. */
  readonly size?: (name: string) => number | undefined
  /** All that is in a folder, sorted, each folder before what is in it. Undefined: it is no folder. */
  readonly tree?: (folder: string) => readonly TreeEntry[] | undefined
  /** The names in a folder, sorted; none where it cannot be read. */
  readonly list?: (folder: string) => readonly string[]
}

/** Something in a folder. */
export interface TreeEntry {
  /** 'css/a.css' */
  readonly name: string
  readonly kind: 'file' | 'folder' | 'link'
  /** Of a file: it is a program. */
  readonly runs?: true
  /** Of a link. */
  readonly target?: string
}

export type Kind = 'certificate' | 'license' | 'public key' | 'text'

/** Reads and pins one file, and finds what is wrong with it. The digest of a file that cannot be read is empty. */
export function pinFile(
  file: string,
  kind: Kind,
  path: Path,
  read: ReadLocal,
  find: ReturnType<typeof finder>,
): { readonly pinned: LocalFile; readonly findings: readonly Finding[] } {
  const content = read(file)
  if (typeof content === 'string') {
    const why = {
      missing: 'is not there',
      unreadable: 'cannot be read',
      'of git': "is git's own, where jobs of CI keep the token that they were checked out with",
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
  const signed = kind === 'license' ? signedPart(text) : undefined
  const pinned = {
    file,
    sha256: createHash('sha256').update(bytes).digest('hex'),
    ...(signed !== undefined && { signed }),
  }
  return { pinned, findings: misfit(text, file, kind, path, find) }
}

/** Older licences are an object with a signed member, newer ones one signed token. Both begin with an object in base64: `{"`, or `{` and a line end. */
function signedPart(text: string): string | undefined {
  return /"authorization"\s*:\s*"(e[wy][^"]+)"/.exec(text)?.[1] ?? /^\s*(eyJ\S+)\s*$/.exec(text)?.[1]
}

function misfit(
  text: string,
  file: string,
  kind: Kind,
  path: Path,
  find: ReturnType<typeof finder>,
): readonly Finding[] {
  if (kind === 'text') {
    if (!/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)) return []
    const message = `file '${file}' holds a private key; what a step takes from beside the playbook is no secret`
    return [find('RB0205', path, message, `write: content: \${{ secret("file:${file}") }}`)]
  }
  if (text.trim() === '') return [find('RB0205', path, `file '${file}' is empty`, `put the ${kind} in it`)]
  if (kind === 'license') return []
  if (/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)) {
    return [
      find(
        'RB0205',
        path,
        `file '${file}' holds a private key; this one is sent to hosts openly`,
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
  // Products give a certificate back with one line end behind it: another file would never be seen to be in force.
  if (kind === 'certificate' && text !== `${text.trim()}\n`) {
    return [
      find(
        'RB0205',
        path,
        `file '${file}' has blank space around what it certifies`,
        'take away what stands before the first and after the last line, and end it with exactly one line end',
      ),
    ]
  }
  return []
}
