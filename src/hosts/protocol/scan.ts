/** A piece of a shell's output: either command output or a protocol marker, split into words. */
export type ScannedPiece = { readonly bytes: Uint8Array } | { readonly mark: readonly string[] }

const LINE_END = 10
const MAX_MARKER_BYTES = 256

export function formatMarker(nonce: string, words: readonly string[]): string {
  return `\u0001${nonce} ${words.join(' ')}\n`
}

/**
 * Splits a stream into protocol markers and command output, across chunk boundaries. Markers start with a random nonce,
 * so command output cannot be mistaken for a marker.
 */
export function createMarkerScanner(nonce: string): (chunk: Uint8Array) => ScannedPiece[] {
  const prefix = Buffer.from(`\u0001${nonce} `, 'latin1')
  let held = Buffer.alloc(0)
  return chunk => {
    let rest =
      held.length === 0
        ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength)
        : Buffer.concat([held, chunk])
    const pieces: ScannedPiece[] = []
    for (;;) {
      const at = rest.indexOf(prefix)
      if (at === -1) break
      if (at > 0) pieces.push({ bytes: rest.subarray(0, at) })
      const end = rest.indexOf(LINE_END, at + prefix.length)
      if (end === -1 && rest.length - at < MAX_MARKER_BYTES) {
        held = Buffer.from(rest.subarray(at))
        return pieces
      }
      if (end === -1) throw new SyntaxError('a mark from the host has no end')
      pieces.push({ mark: rest.toString('latin1', at + prefix.length, end).split(' ') })
      rest = rest.subarray(end + 1)
    }
    const keep = countTrailingBytesMatchingPrefix(rest, prefix)
    if (rest.length > keep) pieces.push({ bytes: rest.subarray(0, rest.length - keep) })
    held = Buffer.from(rest.subarray(rest.length - keep))
    return pieces
  }
}

/** Returns the length of the longest suffix of `bytes` that is also the start of `prefix`. */
function countTrailingBytesMatchingPrefix(bytes: Buffer, prefix: Buffer): number {
  for (let length = Math.min(bytes.length, prefix.length - 1); length > 0; length--) {
    if (bytes.subarray(bytes.length - length).equals(prefix.subarray(0, length))) return length
  }
  return 0
}
