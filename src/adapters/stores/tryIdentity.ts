import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import type { StoreAddress } from '../../plan/step.ts'
import { CommandError } from '../terminal/exit.ts'
import { getSandbox } from '../terminal/sandbox.ts'
import { createAgeCipher } from './age.ts'

/** Encrypts and decrypts one byte, so that a wrong backup key is detected before a long backup starts. */
export async function requireWorkingDecryptionKey(
  { recipients, identity }: NonNullable<StoreAddress['age']>,
  secret: (reference: string) => string,
): Promise<void> {
  // Backups in a sandbox (a folder with simulated hosts) are not encrypted, so there is no key to test.
  if (getSandbox() !== undefined) return
  const cipher = createAgeCipher(recipients, identity, secret)
  try {
    const ciphertext = await buffer(cipher.encrypt(Readable.from([Uint8Array.of(0)])))
    await buffer(cipher.decrypt(Readable.from([ciphertext])))
  } catch (error) {
    if (error instanceof CommandError || !(error instanceof Error)) throw error
    // Do not include the age library's error message here, because it may contain the private key.
    if (recipients.length === 0)
      throw new CommandError(
        'refused',
        `${identity.secret} is not a valid age key`,
        '`runbook new key` creates a key; nothing was changed',
      )
    throw new CommandError(
      'refused',
      `the identity ${identity.secret} cannot decrypt a backup encrypted for ${recipients.join(', ')}; a test decryption failed: ${error.message}`,
      'add the public key of the identity (`age-keygen -y KEYFILE` prints it) to backup.encrypt.recipients; nothing was changed',
    )
  }
}
