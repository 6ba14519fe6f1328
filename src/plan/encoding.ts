import { isUtf8 } from 'node:buffer'
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { sha256Hex } from './canonical.ts'
import type { Digest } from './step.ts'

export class EncodingError extends Error {
  override readonly name = 'EncodingError'
  /** The text with U+FFFD in place of each wrong byte. */
  readonly garbledText: string
  constructor(message: string, garbledText: string) {
    super(message)
    this.garbledText = garbledText
  }
}

/**
 * Decodes a text file as UTF-8, or as UTF-16 if it has that byte order mark. UTF-16 files come from Windows' shell, so their CRLF
 * is converted to LF.
 * @param subject names the file in the error, as in "file 'vars.yml'"
 * @throws EncodingError, which never quotes the text
 */
export function decodeText(content: Uint8Array, subject: string): string {
  const isUtf16 = getBOMEncoding(content)?.startsWith('utf-16') === true
  const decoded = legacyHookDecode(content)
  const text = isUtf16 ? decoded.replaceAll('\r\n', '\n') : decoded
  const refuse = (fault: string): never => {
    throw new EncodingError(`${subject} ${fault}`, text)
  }
  const wrongAt = isUtf8(content) ? -1 : text.indexOf('\uFFFD')
  if (isUtf16 && wrongAt !== -1) refuse('begins as UTF-16, but is cut off or damaged')
  if (text.includes('\0'))
    refuse('is not UTF-8 text: it contains NUL bytes, so it may be UTF-16 without a byte order mark')
  if (wrongAt !== -1)
    refuse(`is not UTF-8: the first wrong byte is on line ${text.slice(0, wrongAt).split('\n').length}`)
  return text
}

/** Returns the error of `decodeText` in place of throwing it. */
export function tryDecodeText(content: Uint8Array, subject: string): string | EncodingError {
  try {
    return decodeText(content, subject)
  } catch (error) {
    if (error instanceof EncodingError) return error
    throw error
  }
}

/**
 * Converts a text file to plain UTF-8. Content that cannot be decoded is returned unchanged. Meant for keys and certificates,
 * where the key or certificate parser reports invalid content.
 */
export function toUtf8(content: Uint8Array): Buffer {
  const text = tryDecodeText(content, 'the file')
  return typeof text === 'string' ? Buffer.from(text) : Buffer.from(content)
}

/** Returns a file's text, or undefined if the file has changed. The expected hash may be of the raw bytes or of their UTF-8 form. */
export function decodeIfDigestMatches(content: Buffer, expectedSha256: Digest): string | undefined {
  return [content, toUtf8(content)].find(bytes => sha256Hex(bytes) === expectedSha256)?.toString()
}
