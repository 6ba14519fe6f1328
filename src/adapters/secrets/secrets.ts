import { readFileSync, statSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { visitNestedObjects } from '../../plan/collections.ts'
import { tryDecodeText } from '../../plan/encoding.ts'
import { BINARY_MARK, EXACT_FILE } from '../../plan/exactFile.ts'
import { SOPS_REFERENCE } from '../../plan/sopsFile.ts'
import { isTooShortToMask, noteResolvedSecret } from '../../run/redact.ts'
import { CommandError } from '../terminal/exit.ts'
import { requireSameSandbox } from '../terminal/sandbox.ts'
import { readSecretAge } from './age.ts'
import { readSecretCommand, promptForSecret } from './command.ts'
import { findSecretFilePermissionProblem, describeReadError } from './fileMode.ts'
import { makeUpSecret } from './madeUp.ts'
import { readSecretSops } from './sops.ts'
import type { SecretSources, SecretResult } from './sources.ts'

/** Returns all `{secret: …}` references nested in a value, sorted and without duplicates. */
export function listSecretReferences(value: unknown): readonly string[] {
  const references = new Set<string>()
  visitNestedObjects(value, node => {
    if ('secret' in node && typeof node.secret === 'string') references.add(node.secret)
  })
  return [...references].sort()
}

const isTooShortByReference = new Map<string, boolean>()

/** Lists the secret references nested in `value` whose secrets are too short to mask in output. Ignores secrets not yet read. */
export function listUnmaskedSecrets(value: unknown): readonly string[] {
  if (!isTooShortByReference.values().some(Boolean)) return []
  return listSecretReferences(value).filter(reference => isTooShortByReference.get(reference))
}

/**
 * Reads all secrets before the run starts and returns a lookup function. Throws with a list of the unreadable secrets. Every
 * secret that is read is masked from then on.
 * @param onDemandReferences secrets that the run may not need. Such a secret causes no error until it is looked up.
 */
export async function fetchAndMaskSecrets(
  references: readonly string[],
  sources: SecretSources,
  onDemandReferences: readonly string[] = [],
): Promise<(reference: string) => string> {
  const sandboxFolder = requireSameSandbox(sources.folder)
  if (sandboxFolder !== undefined)
    return readAndMaskSecrets(references, sources, reference => inventSecret(sandboxFolder, reference))
  const decryptedInAdvance = await decryptAgeSecrets([...references, ...onDemandReferences], sources)
  return readAndMaskSecrets(references, sources, reference => decryptedInAdvance.get(reference))
}

function inventSecret(sandboxFolder: string, reference: string): SecretResult {
  const sameForAllWaysToReadFile = reference.replace(EXACT_FILE, 'file:')
  return { value: makeUpSecret(sandboxFolder, sameForAllWaysToReadFile) }
}

async function decryptAgeSecrets(references: readonly string[], sources: SecretSources) {
  const decrypted = new Map<string, SecretResult>()
  for (const reference of new Set(references)) {
    const [, path] = /^age:(.+)$/s.exec(reference) ?? []
    if (path !== undefined) decrypted.set(reference, await readSecretAge(path, sources))
  }
  return decrypted
}

export async function maskSecretsAndListUnreadable(
  references: readonly string[],
  sources: SecretSources,
): Promise<readonly string[]> {
  const unreadable: string[] = []
  for (const reference of references) {
    try {
      await fetchAndMaskSecrets([reference], sources)
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      unreadable.push(reference)
    }
  }
  return unreadable
}

/** @param lookUp supplies the secrets that come from elsewhere: decrypted `age:` files, or a sandbox's made-up values */
export function readAndMaskSecrets(
  references: readonly string[],
  sources: SecretSources,
  lookUp?: (reference: string) => SecretResult | undefined,
): (reference: string) => string {
  const values = new Map<string, string>()
  const resolve = (reference: string): SecretResult => {
    const known = values.get(reference)
    if (known !== undefined) return { value: known }
    const result = lookUp?.(reference) ?? readSecret(reference, sources)
    if ('error' in result) return result
    noteResolvedSecret(result.value)
    isTooShortByReference.set(reference, isTooShortToMask(result.value))
    values.set(reference, result.value)
    return result
  }
  const problems: string[] = []
  for (const reference of references) {
    const result = resolve(reference)
    if ('error' in result) problems.push(describeProblem(reference, result.error))
  }
  if (problems.length > 0) {
    const headline = problems.length === 1 ? 'a secret is missing' : `${problems.length} secrets are missing`
    throw new MissingSecret(
      'unanswered',
      [headline, ...new Set(problems)].join('\n  '),
      'set them, then run the same command again; nothing was changed',
    )
  }
  return reference => {
    const result = resolve(reference)
    if ('error' in result)
      throw new MissingSecret(
        'unanswered',
        `a secret is missing: ${describeProblem(reference, result.error)}`,
      )
    return result.value
  }
}

/**
 * Formats the error for an unreadable secret. A SOPS error gets no prefix with the secret's reference, because the error
 * already names the file and is the same for every secret in that file.
 */
function describeProblem(reference: string, error: string): string {
  return SOPS_REFERENCE.test(reference) ? error : `${reference}: ${error}`
}

function readSecret(reference: string, { env, folder }: SecretSources): SecretResult {
  if (SOPS_REFERENCE.test(reference)) return readSecretSops(reference, { env, folder })
  const [, kind, target = ''] = /^(env|file|bytes|cmd|prompt):(.+)$/s.exec(reference) ?? []
  if (kind === 'env') {
    const value = env[target]
    if (value === undefined) return { error: `the environment variable ${target} is not set` }
    return value === '' ? { error: `the environment variable ${target} is empty` } : { value }
  }
  if (kind === 'file' || kind === 'bytes') {
    const path = isAbsolute(target) ? target : join(folder, target)
    return readSecretFile(path, reference.startsWith(EXACT_FILE))
  }
  if (kind === 'cmd') return readSecretCommand(target, { env, folder })
  if (kind === 'prompt') return promptForSecret(target, env)
  if (reference.startsWith('age:'))
    return { error: 'an age: secret cannot be decrypted at this point; use another kind of reference' }
  return { error: 'a secret reference must be env:NAME, file:PATH, age:PATH, cmd:COMMAND or prompt:QUESTION' }
}

/** Secrets are passed to hosts in environment variables, and Linux limits each variable to 128 KiB. */
const MAX_VALUE_BYTES = 127 * 1024

/**
 * Matches a file with nothing but certificates, which is exempt from the permission check. Swarm stacks often pass certificates
 * as secrets, and Git checks such files out world-readable.
 */
const ONLY_CERTIFICATES = /^\s*(-----BEGIN CERTIFICATE-----[A-Za-z\d+/=\s]+-----END CERTIFICATE-----\s*)+$/

function readSecretFile(path: string, isExact: boolean): SecretResult {
  try {
    const stat = statSync(path)
    if (!stat.isFile()) return { error: `${path} is not a regular file` }
    const raw = readFileSync(path)
    const decoded = tryDecodeText(raw, path)
    const text = typeof decoded === 'string' ? decoded : decoded.garbledText
    const isPublic = isExact && ONLY_CERTIFICATES.test(text)
    const modeError = isPublic ? undefined : findSecretFilePermissionProblem(path)
    if (modeError !== undefined) return { error: modeError }
    const isText = typeof decoded === 'string' && !text.includes('\uFEFF')
    if (isExact && text !== '') {
      const value = isText ? text : BINARY_MARK + raw.toString('base64')
      const limit = isText ? '127 KiB' : '95 KiB for a binary file'
      return Buffer.byteLength(value) > MAX_VALUE_BYTES
        ? { error: `${path} is bigger than ${limit}; create the secret by hand, and declare it as external` }
        : { value }
    }
    const value = text.replace(/\r?\n$/, '')
    // Reject a file in another encoding, because misreading it would silently install a different password.
    if (!isText)
      return { error: `${path} is neither UTF-8 nor UTF-16 with a byte order mark; save it as UTF-8` }
    return value === '' ? { error: `${path} is empty` } : { value }
  } catch (error) {
    return { error: describeReadError(path, error) }
  }
}

/** Thrown if a secret cannot be read. The error message may contain the output of a password manager. */
export class MissingSecret extends CommandError {}
