import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { isSea } from 'node:sea'
import { Worker } from 'node:worker_threads'

/** Data is sent to the hashing thread in batches of this size. A file that fits in one batch is hashed without a thread. */
const BATCH_BYTES = 8 * 1024 * 1024

/** Hashes each batch that it gets, and answers with the digest so far. */
const WORKER_SOURCE = `const { parentPort } = require('node:worker_threads')
const hash = require('node:crypto').createHash('sha256')
parentPort.on('message', batch => parentPort.postMessage(hash.update(batch).copy().digest('hex')))`

interface Sha256 {
  update(piece: Uint8Array): Promise<void>
  digest(): Promise<string>
}

/**
 * Creates a SHA-256 hasher, which normally uses a worker thread. The standalone runbook binary hashes in the main thread, because
 * starting a worker from a source string is untested there.
 */
export const createSha256 = (): Sha256 => (isSea() ? hashInThisThread() : hashInOwnThread())

function hashInThisThread(): Sha256 {
  const hash = createHash('sha256')
  return {
    update: piece => Promise.resolve(void hash.update(piece)),
    digest: () => Promise.resolve(hash.digest('hex')),
  }
}

/** Hashes in a worker thread, because hashing takes nearly as long as the encryption that runs at the same time. */
function hashInOwnThread(): Sha256 {
  const createBatch = (bytes = BATCH_BYTES) => Buffer.from(new SharedArrayBuffer(bytes))
  // Start with an empty buffer and grow it as needed. Most files are small, and V8 is slow to free unused shared memory.
  let filling = createBatch(0)
  let filledBytes = 0
  let thread: { readonly worker: Worker; hashed: Promise<Buffer<SharedArrayBuffer>> } | undefined
  let digest = ''
  const sendBatch = async (): Promise<void> => {
    thread ??= {
      worker: new Worker(WORKER_SOURCE, { eval: true, execArgv: [] }),
      hashed: Promise.resolve(createBatch()),
    }
    const [{ worker }, batch] = [thread, filling]
    filling = await thread.hashed
    // An idle worker must not keep the process alive. If a transfer fails, nobody calls `digest()`, which terminates the worker.
    thread.hashed = once(worker, 'message').then(([digestSoFar]) => {
      worker.unref()
      digest = String(digestSoFar)
      return batch
    })
    worker.ref()
    worker.postMessage(batch.subarray(0, filledBytes), [])
    filledBytes = 0
  }
  return {
    async update(piece: Uint8Array): Promise<void> {
      for (let rest = piece; rest.length > 0;) {
        if (filledBytes === BATCH_BYTES) await sendBatch()
        const fitting = rest.subarray(0, BATCH_BYTES - filledBytes)
        if (filledBytes + fitting.length > filling.length) {
          const larger = createBatch(Math.min(2 * (filledBytes + fitting.length), BATCH_BYTES))
          larger.set(filling.subarray(0, filledBytes))
          filling = larger
        }
        filling.set(fitting, filledBytes)
        filledBytes += fitting.length
        rest = rest.subarray(fitting.length)
      }
    },
    async digest(): Promise<string> {
      if (!thread) return createHash('sha256').update(filling.subarray(0, filledBytes)).digest('hex')
      await sendBatch()
      await thread.hashed
      await thread.worker.terminate()
      return digest
    },
  }
}
