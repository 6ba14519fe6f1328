import { type Bytes, StoreError } from '../../run/store.ts'

export interface StreamCipher {
  sealed(bytes: Bytes): Bytes
  opened(bytes: Bytes): Bytes
}

/**
 * Encrypts and decrypts backups as streams, in the age format: https://age-encryption.org/v1
 * The private key (`identity`) is read only for decryption.
 */
export function createAgeCipher(
  recipients: readonly string[],
  identity: { readonly secret: string },
  secret: (reference: string) => string,
): StreamCipher {
  return {
    async *sealed(bytes) {
      const { Encrypter } = await import('age-encryption')
      const encrypter = new Encrypter()
      for (const recipient of recipients) encrypter.addRecipient(recipient)
      yield* (await encrypter.encrypt(toReadableStream(bytes))) as unknown as Bytes
    },
    async *opened(bytes) {
      const { Decrypter } = await import('age-encryption')
      const decrypter = new Decrypter()
      const keys = secret(identity.secret)
        .split('\n')
        .filter(line => line.startsWith('AGE-SECRET-KEY-'))
      for (const key of keys) decrypter.addIdentity(key.trim())
      try {
        yield* (await decrypter.decrypt(toReadableStream(bytes))) as unknown as Bytes
      } catch (error) {
        if (error instanceof StoreError || !(error instanceof Error)) throw error
        throw new StoreError(
          `it could not be decrypted: ${error.message}`,
          'check that the backup was encrypted for the key in `backup.encrypt.identity`, and that the file is complete',
        )
      }
    },
  }
}

function toReadableStream(bytes: Bytes): ReadableStream<Uint8Array> {
  const iterator = bytes[Symbol.asyncIterator]()
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const next = await iterator.next()
        if (next.done) controller.close()
        else controller.enqueue(next.value)
      },
      async cancel() {
        await iterator.return?.()
      },
    },
    { highWaterMark: 0 },
  )
}
