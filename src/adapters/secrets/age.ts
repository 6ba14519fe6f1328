import { readFileSync, statSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { getXdgUserFolder } from '../../hosts/login/home.ts'
import { toUtf8, tryDecodeText } from '../../plan/encoding.ts'
import { findSecretFilePermissionProblem, describeReadError } from './fileMode.ts'
import type { SecretResult, SecretSources } from './sources.ts'

/** Environment variable with the paths of `age` private key files, separated by ':'. A playbook cannot set it. */
const IDENTITIES_VARIABLE = 'RUNBOOK_AGE_IDENTITIES'
const ARMOR = '-----BEGIN AGE ENCRYPTED FILE-----'
const MAX_SECRET_BYTES = 1024 * 1024

/**
 * Decrypts an `age:PATH` secret. The encrypted file can be committed, and no external program is needed to read it.
 * @see https://age-encryption.org/v1
 */
export async function readSecretAge(path: string, { env, folder }: SecretSources): Promise<SecretResult> {
  const file = isAbsolute(path) ? path : join(folder, path)
  let bytes: Buffer
  try {
    if (statSync(file).size > MAX_SECRET_BYTES) return { error: `${file} is too big for a secret` }
    bytes = toUtf8(readFileSync(file))
  } catch (error) {
    return { error: describeReadError(file, error) }
  }
  const identities = readIdentities(env)
  if ('error' in identities) return identities
  // Import lazily, because the cryptography is slow to load and most playbooks do not need it.
  const { armor, Decrypter } = await import('age-encryption')
  try {
    const decrypter = new Decrypter()
    for (const identity of identities.found) decrypter.addIdentity(identity)
    const text = bytes.toString('latin1').trimStart()
    const plain = await decrypter.decrypt(text.startsWith(ARMOR) ? armor.decode(text) : bytes)
    const secret = tryDecodeText(plain, `the secret in ${file}`)
    if (typeof secret !== 'string') return { error: `${secret.message}; encrypt it again from UTF-8` }
    const value = secret.replace(/\r?\n$/, '')
    return value === '' ? { error: `${file} is empty` } : { value }
  } catch (error) {
    return { error: `${file} cannot be decrypted: ${describeDecryptError(error)}` }
  }
}

function describeDecryptError(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error)
  if (/no identity matched/i.test(message))
    return `none of the age identities can decrypt it; list other key files in ${IDENTITIES_VARIABLE}, or encrypt the file to your own key with \`age -r\``
  return message.slice(0, 200)
}

function readIdentities(
  env: NodeJS.ProcessEnv,
): { readonly found: readonly string[] } | { readonly error: string } {
  const config = getXdgUserFolder('config', env)
  const configuredPaths = env[IDENTITIES_VARIABLE] ?? ''
  if (configuredPaths === '' && config === undefined)
    return {
      error: `there is no home folder to look for identities in; name their file in ${IDENTITIES_VARIABLE}`,
    }
  const paths =
    configuredPaths === '' ? [join(config ?? '', 'runbook', 'identities.txt')] : configuredPaths.split(':')
  const found: string[] = []
  for (const path of paths) {
    try {
      const modeError = findSecretFilePermissionProblem(path)
      if (modeError !== undefined) return { error: modeError }
      const lines = toUtf8(readFileSync(path)).toString().split('\n')
      found.push(...lines.map(line => line.trim()).filter(line => /^AGE-SECRET-KEY-/.test(line)))
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code ?? String(error)
      return {
        error: `the identities in ${path} cannot be read (${code}); name another file in ${IDENTITIES_VARIABLE}`,
      }
    }
  }
  if (found.length === 0)
    return {
      error: `there is no identity (AGE-SECRET-KEY-1…) in ${paths.join(', ')}; create an identity with age-keygen`,
    }
  return { found }
}
