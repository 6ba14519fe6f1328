// Keeps memory use low during large transfers. ssh2 and Node's sockets copy each packet into new buffers, which only the garbage
// collector can free. The buffers' contents lie outside V8's heap, so more than 64 MB of them pile up before V8 reacts, and V8
// then runs a slow full collection: https://github.com/nodejs/node/issues/61967
// A minor collection frees the buffers in a millisecond, so we request it at regular intervals.

const BYTES_PER_COLLECTION = 8 * 2 ** 20

type CollectGarbage = (options: { readonly type: 'minor' }) => void

const state: { bytes: number; collect?: CollectGarbage } = { bytes: 0 }

/** Call this with the number of bytes that a socket has sent or received, so that the socket's unused buffers are freed soon. */
export function countDeadBuffers(bytes: number): void {
  state.bytes += bytes
  if (state.bytes < BYTES_PER_COLLECTION) return
  state.bytes = 0
  state.collect ??= exposeGarbageCollector()
  state.collect({ type: 'minor' })
}

/** V8 offers `gc` only to a context that is created while the flag is set. The flag is reset, as V8's code cache depends on it. */
function exposeGarbageCollector(): CollectGarbage {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  setFlagsFromString('--expose-gc')
  const collect = process.getBuiltinModule('node:vm').runInNewContext('gc') as CollectGarbage
  setFlagsFromString('--no-expose-gc')
  return collect
}
