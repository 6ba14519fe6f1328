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
  let pending = Buffer.alloc(0)
  return chunk => {
    let rest =
      pending.length === 0
        ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength)
        : Buffer.concat([pending, chunk])
    const pieces: ScannedPiece[] = []
    for (;;) {
      const markerStart = rest.indexOf(prefix)
      if (markerStart === -1) break
      if (markerStart > 0) pieces.push({ bytes: rest.subarray(0, markerStart) })
      const end = rest.indexOf(LINE_END, markerStart + prefix.length)
      if (end === -1 && rest.length - markerStart < MAX_MARKER_BYTES) {
        pending = Buffer.from(rest.subarray(markerStart))
        return pieces
      }
      if (end === -1) throw new SyntaxError("the host's output has an unterminated protocol line")
      pieces.push({ mark: rest.toString('latin1', markerStart + prefix.length, end).split(' ') })
      rest = rest.subarray(end + 1)
    }
    const partialMarkerBytes = countTrailingBytesMatchingPrefix(rest, prefix)
    if (rest.length > partialMarkerBytes)
      pieces.push({ bytes: rest.subarray(0, rest.length - partialMarkerBytes) })
    pending = Buffer.from(rest.subarray(rest.length - partialMarkerBytes))
    return pieces
  }
}

function countTrailingBytesMatchingPrefix(bytes: Buffer, prefix: Buffer): number {
  for (let length = Math.min(bytes.length, prefix.length - 1); length > 0; length--) {
    if (bytes.subarray(bytes.length - length).equals(prefix.subarray(0, length))) return length
  }
  return 0
}
