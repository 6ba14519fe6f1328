import { sha256Hex } from './canonical.ts'
import type { Digest } from './step.ts'

export function detectUtf16Order([first, second]: Uint8Array): 'little' | 'big' | undefined {
  if (first === 0xff && second === 0xfe) return 'little'
  return first === 0xfe && second === 0xff ? 'big' : undefined
}

/**
 * Converts a file that begins with a byte order mark to plain UTF-8. UTF-16 also gets LF line ends, because Windows' shell writes
 * it with CRLF. Other files, and damaged UTF-16, are returned unchanged.
 */
export function toUtf8(content: Uint8Array): Buffer {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length)
  const hasUtf8ByteOrderMark = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf
  if (hasUtf8ByteOrderMark) return bytes.subarray(3)
  const byteOrder = detectUtf16Order(bytes)
  if (byteOrder === undefined) return bytes
  try {
    const littleEndian = byteOrder === 'little' ? bytes : Buffer.from(bytes).swap16()
    const text = new TextDecoder('utf-16le', { fatal: true }).decode(littleEndian)
    return Buffer.from(text.replaceAll('\r\n', '\n'))
  } catch {
    return bytes
  }
}

export function decodeText(content: Uint8Array): string {
  return toUtf8(content).toString()
}

/** Returns the file's text if its sha256 still matches, either as it is or after conversion to UTF-8. */
export function decodeIfDigestMatches(content: Buffer, expectedSha256: Digest): string | undefined {
  return [content, toUtf8(content)].find(bytes => sha256Hex(bytes) === expectedSha256)?.toString()
}

/** Says why a result of `toUtf8` is no text, in words that follow the file's name. */
export function describeEncodingError(bytes: Buffer): string {
  if (detectUtf16Order(bytes) !== undefined) return 'begins as UTF-16, but is cut off or damaged'
  if (bytes.includes(0))
    return 'is not UTF-8 text: it contains NUL bytes, so it may be UTF-16 without a byte order mark'
  return `is not UTF-8: the first wrong byte is on line ${bytes.toString().split('\uFFFD')[0]?.split('\n').length ?? 1}`
}
