// Keeps memory use low during large transfers. ssh2 and Node's sockets copy each packet into new buffers, which only the garbage
// collector can free. The buffers' contents lie outside V8's heap, so more than 64 MB of them pile up before V8 reacts, and V8
// then runs a slow full collection: https://github.com/nodejs/node/issues/61967
// A minor collection would free the buffers in a millisecond, but V8 starts it only when the young generation is full. So we fill
// the young generation with throwaway arrays.

/** Length of each throwaway array. Such an array takes 64 kB, which is small enough to be allocated in V8's young generation. */
const FILLER_LENGTH = 8192
const FILLER_BYTES = 8 * FILLER_LENGTH

/** `last` holds the newest throwaway array. If nothing referred to the array, V8 would optimize the allocation away. */
const filler = { owedBytes: 0, last: [] as unknown[] }

/**
 * Call this with the number of bytes that a socket has sent or received. Allocates the same amount of throwaway memory, which
 * makes V8 collect the socket's unused buffers soon.
 */
export function countDeadBuffers(bytes: number): void {
  for (filler.owedBytes += bytes; filler.owedBytes >= FILLER_BYTES; filler.owedBytes -= FILLER_BYTES)
    filler.last = new Array<unknown>(FILLER_LENGTH)
}
