// Keeps the memory of transfers low. ssh2 and Node's sockets copy each packet into new buffers, which only V8 can free.
// Their contents lie outside V8's heap, so more than 64 MB of them pile up, and V8 then marks the whole heap:
// https://github.com/nodejs/node/issues/61967
// A collection of the young generation frees them in a millisecond, but V8 starts one only when that generation is full.

/** An array of this length takes 64 kB, which is small enough for the young generation's own pages. */
const FILLER_LENGTH = 8192
const FILLER_BYTES = 8 * FILLER_LENGTH

/** The last array is kept, or the compiler would leave its allocation out. */
const filler = { owedBytes: 0, last: [] as unknown[] }

/** Fills the young generation with as many bytes as have passed a socket, so that V8 collects their buffers in time. */
export function countDeadBuffers(bytes: number): void {
  for (filler.owedBytes += bytes; filler.owedBytes >= FILLER_BYTES; filler.owedBytes -= FILLER_BYTES)
    filler.last = new Array<unknown>(FILLER_LENGTH)
}
