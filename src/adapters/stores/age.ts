import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto'
import type { Recipient } from 'age-encryption'
import { errorMessage } from '../../hosts/errors.ts'
import { type ByteReader, createReader, handOver } from '../../run/bytes.ts'
import { type Bytes, DamagedFileError, StoreError } from '../../run/store.ts'

const MAGIC = 'age-encryption.org/'
const CIPHER = 'chacha20-poly1305'
const CHUNK_BYTES = 64 * 1024
const NONCE_BYTES = 16
const TAG_BYTES = 16
const MAX_HEADER_BYTES = 256 * 1024

export interface StreamCipher {
  encrypt(bytes: Bytes): Bytes
  decrypt(bytes: Bytes): Bytes
}

/**
 * Encrypts and decrypts backups as streams, in the age format: https://age-encryption.org/v1
 * The library handles the header. The payload goes through Node's cipher, which is ten times as fast as the library's.
 * The private key (`identity`) is read only for decryption, and for encryption without `recipients`.
 */
export function createAgeCipher(
  recipients: readonly string[],
  identity: { readonly secret: string },
  secret: (reference: string) => string,
): StreamCipher {
  const readKeys = (): readonly string[] =>
    secret(identity.secret)
      .split('\n')
      .filter(line => line.startsWith('AGE-SECRET-KEY-'))
      .map(line => line.trim())
  return {
    async *encrypt(bytes) {
      const { header, fileKey } = await generateAgeHeaderAndKeyForStreaming(
        recipients.length > 0 ? recipients : await deriveRecipients(readKeys(), identity.secret),
      )
      const nonce = randomBytes(NONCE_BYTES)
      yield Buffer.concat([header, nonce])
      const reader = createReader(bytes)
      try {
        yield* encryptPayload(reader, derivePayloadKey(fileKey, nonce))
      } finally {
        await reader.close()
      }
    },
    async *decrypt(bytes) {
      const { Decrypter } = await import('age-encryption')
      const decrypter = new Decrypter()
      const reader = createReader(bytes)
      try {
        const beginning = await reader.collect(MAGIC.length)
        // Backups made before encryption was turned on are in plain text, so pass them through. Their checksums still have to
        // match.
        if (beginning.toString('latin1') !== MAGIC) {
          yield beginning
          while (!(await reader.isAtEnd())) yield* await reader.listPieces(CHUNK_BYTES)
          return
        }
        for (const key of readKeys()) decrypter.addIdentity(key)
        const fileKey = await decrypter
          .decryptHeader(Buffer.concat([beginning, await readHeader(reader)]))
          .catch((error: unknown) => {
            throw createDecryptionError(errorMessage(error))
          })
        yield* decryptPayload(reader, derivePayloadKey(fileKey, await reader.collect(NONCE_BYTES)))
      } finally {
        await reader.close()
      }
    },
  }
}

/** Generates an X25519 key. The `age` that distributions ship cannot read the library's default, a post-quantum key. */
export async function generateAgeIdentity(): Promise<string> {
  // oxlint-disable-next-line typescript/no-deprecated
  return (await import('age-encryption')).generateX25519Identity()
}

/**
 * Creates the error for a file whose content cannot be decrypted. Do not use it for I/O errors, or an intact backup would be
 * recorded as damaged.
 */
function createDecryptionError(reason: string): StoreError {
  const isKeyWrong = reason.startsWith('no identity matched')
  return new (isKeyWrong ? StoreError : DamagedFileError)(
    `it could not be decrypted: ${reason}`,
    'check that the backup was encrypted for the key in `backup.encrypt.identity`, and that the file is complete',
  )
}

async function deriveRecipients(keys: readonly string[], reference: string): Promise<readonly string[]> {
  if (keys.length === 0)
    throw new StoreError(
      `${reference} has no line that begins with AGE-SECRET-KEY-`,
      '`runbook new key` makes a key',
    )
  const { identityToRecipient } = await import('age-encryption')
  return Promise.all(keys.map(key => identityToRecipient(key)))
}

async function generateAgeHeaderAndKeyForStreaming(recipients: readonly string[]) {
  const { Encrypter } = await import('age-encryption')
  const parser = new Encrypter()
  for (const recipient of recipients) parser.addRecipient(recipient)
  const parsed = parser['recipients'] as readonly Recipient[]
  // We need the file key, but the age library reveals it only to recipient objects, and rejects a recipient that adds no entry to
  // the header. So we pass a single recipient that captures the key and delegates to all real recipients.
  let fileKey: Uint8Array | undefined
  const encrypter = new Encrypter()
  encrypter.addRecipient({
    async wrapFileKey(key) {
      fileKey = key
      return (await Promise.all(parsed.map(async recipient => recipient.wrapFileKey(key)))).flat()
    },
  })
  const headerAndEmptyPayload = await encrypter.encrypt('')
  if (fileKey === undefined)
    throw new Error('internal error: the encryption library (age) did not generate a key for the file')
  const emptyPayloadBytes = NONCE_BYTES + TAG_BYTES
  return { header: headerAndEmptyPayload.subarray(0, -emptyPayloadBytes), fileKey }
}

/** Reads up to the end of the header's last line, which begins with three dashes. */
async function readHeader(reader: ByteReader): Promise<Buffer> {
  const lines: string[] = []
  for (let line = '', size = 0; size < MAX_HEADER_BYTES && !(await reader.isAtEnd()); size++) {
    line += (await reader.collect(1)).toString('latin1')
    if (!line.endsWith('\n')) continue
    lines.push(line)
    if (line.startsWith('---')) return Buffer.from(lines.join(''), 'latin1')
    line = ''
  }
  throw createDecryptionError('it has no age header')
}

function derivePayloadKey(fileKey: Uint8Array, nonce: Uint8Array): KeyObject {
  return createSecretKey(Buffer.from(hkdfSync('sha256', fileKey, nonce, 'payload', 32)))
}

function buildChunkNonce(index: number, isLast: boolean): Buffer {
  const [counterBytes, indexBytes] = [11, 6]
  const nonce = Buffer.alloc(counterBytes + 1)
  nonce.writeUIntBE(index, counterBytes - indexBytes, indexBytes)
  nonce[counterBytes] = Number(isLast)
  return nonce
}

async function* encryptPayload(reader: ByteReader, key: KeyObject): Bytes {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES)
  for (let index = 0, isLast = false; !isLast; index++) {
    const chunk = await reader.fill(buffer)
    isLast = await reader.isAtEnd()
    const cipher = createCipheriv(CIPHER, key, buildChunkNonce(index, isLast), { authTagLength: TAG_BYTES })
    yield handOver(cipher.update(chunk))
    cipher.final()
    yield cipher.getAuthTag()
  }
}

/**
 * Decrypts the data in chunks, and yields each chunk only after verifying its authentication tag. The last chunk has a special
 * nonce, so a truncated file fails verification.
 */
async function* decryptPayload(reader: ByteReader, key: KeyObject): Bytes {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES + TAG_BYTES)
  for (let index = 0, isLast = false; !isLast; index++) {
    const chunk = await reader.fill(buffer)
    isLast = await reader.isAtEnd()
    if (chunk.length < TAG_BYTES) throw createDecryptionError('the file is truncated')
    if (chunk.length === TAG_BYTES && index > 0) throw createDecryptionError('its last chunk is empty')
    const decipher = createDecipheriv(CIPHER, key, buildChunkNonce(index, isLast), {
      authTagLength: TAG_BYTES,
    })
    decipher.setAuthTag(chunk.subarray(-TAG_BYTES))
    const plain = decipher.update(chunk.subarray(0, -TAG_BYTES))
    try {
      decipher.final()
    } catch {
      throw createDecryptionError(`it was changed or cut short after byte ${index * CHUNK_BYTES}`)
    }
    yield handOver(plain)
  }
}
