/** Reads the secrets of SOPS files with the `sops` program, which is started once for each file. */
import { readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { parse } from 'yaml'
import { toUtf8 } from '../../plan/encoding.ts'
import { buildSopsReference, indexScalarsByName, SOPS_REFERENCE } from '../../plan/sopsFile.ts'
import type { Json } from '../../plan/step.ts'
import { runSecretProgram } from './command.ts'
import { describeReadError } from './fileMode.ts'
import type { SecretResult, SecretSources } from './sources.ts'

type Scalars = ReadonlyMap<string, Json>
type Decrypted = { readonly encrypted: Scalars; readonly plain: Scalars } | { readonly error: string }

interface CachedFile {
  readonly version: string
  readonly expiresAtMs: number
  readonly content: Decrypted
}

/**
 * Caches decrypted files by path. Each `env` object has its own cache, because environment variables select the decryption
 * keys.
 */
const filesByEnvironment = new WeakMap<NodeJS.ProcessEnv, Map<string, CachedFile>>()
/**
 * How long to cache a decryption failure. It is long enough that `sops` does not run again for each secret in the same file,
 * and short enough that a long-running server tries again later.
 */
const KEEP_FAILURE_MS = 5000

export function readSecretSops(reference: string, sources: SecretSources): SecretResult {
  const [, file = '', name = ''] = SOPS_REFERENCE.exec(reference) ?? []
  const content = decryptOnce(file, sources)
  if ('error' in content) return content
  const [ciphertext, value] = [content.encrypted.get(name), content.plain.get(name)]
  if (typeof ciphertext === 'string' && typeof value === 'string')
    if (buildSopsReference(file, name, ciphertext) === reference) return { value }
  return {
    error: `'${name}' in ${file} has changed since the plan was made; restore the file, or plan again (for a run that has stopped: runbook resume --edited)`,
  }
}

function decryptOnce(file: string, sources: SecretSources): Decrypted {
  const path = resolve(sources.folder, file)
  const cache = filesByEnvironment.getOrInsertComputed(sources.env, () => new Map<string, CachedFile>())
  try {
    const { ino, size, ctimeMs } = statSync(path)
    const version = `${ino} ${size} ${ctimeMs}`
    const cached = cache.get(path)
    if (cached?.version === version && Date.now() < cached.expiresAtMs) return cached.content
    const content = decrypt(path, readFileSync(path), sources)
    const expiresAtMs = 'error' in content ? Date.now() + KEEP_FAILURE_MS : Infinity
    cache.set(path, { version, expiresAtMs, content })
    return content
  } catch (error) {
    return { error: describeReadError(path, error) }
  }
}

function decrypt(path: string, bytes: Buffer, sources: SecretSources): Decrypted {
  // Pass the input type explicitly, because `sops` treats a file with an unknown extension, such as secrets.enc, as binary.
  const type = bytes.toString('latin1', 0, 1) === '{' ? 'json' : 'yaml'
  const args = ['--decrypt', '--input-type', type, '--output-type', 'json', path]
  const result = runSecretProgram('sops', args, sources)
  if ('error' in result) {
    const help = result.isMissing ? '; install it from https://getsops.io' : ''
    return { error: `${path} cannot be decrypted: ${result.error}${help}` }
  }
  if (result.status !== 0)
    return {
      error: `${path} cannot be decrypted: ${explainFailure(result.status, result.stderr.toString())}`,
    }
  try {
    const encrypted = parse(toUtf8(bytes).toString(), { stringKeys: true, logLevel: 'error' }) as Json
    const plain = JSON.parse(result.stdout.toString(), keepNumberAsText) as Json
    return { encrypted: indexScalarsByName(encrypted), plain: indexScalarsByName(plain) }
  } catch {
    // The parser's message would quote the secrets.
    return { error: `${path} cannot be decrypted: 'sops' did not print its values as JSON` }
  }
}

/** A `JSON.parse` reviver that returns numbers as their original text, because converting a long number would lose digits. */
function keepNumberAsText(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  return typeof value === 'number' ? context?.source : value
}

/** Exit codes of `sops`, from its cmd/sops/codes/codes.go. */
const COULD_NOT_RETRIEVE_KEY = 128
const DAMAGED_FILE_CODES = [24, 25, 51, 52]

/**
 * Turns a failure of `sops` into advice. For a damaged file we omit the output of `sops`, because it quotes unencrypted values.
 */
function explainFailure(status: number | null, stderr: string): string {
  if (status !== null && DAMAGED_FILE_CODES.includes(status))
    return 'it is damaged, or was edited or merged without sops; restore it from version control, and change it with `sops edit`'
  if (status !== COULD_NOT_RETRIEVE_KEY)
    return `'sops' exited with ${String(status)}; run \`sops decrypt\` on the file to see why`
  const text = stderr.replaceAll(/\s*\n\s*(?:- )?\|/g, '')
  const recipients = [...text.matchAll(/^ +(\S+): FAILED/gm)].map(([, recipient]) => recipient).join(', ')
  if (/did not match any|no identity matched/.test(text))
    return `your key is not one of its recipients (${recipients}); name the right key in SOPS_AGE_KEY_FILE, or ask a recipient to add yours with \`sops updatekeys\``
  if (text.includes('failed to load age identities'))
    return `no key for ${recipients} was found; name your age key file in SOPS_AGE_KEY_FILE, or put the key itself in SOPS_AGE_KEY`
  return `none of its keys (${recipients}) can be used here; run \`sops decrypt\` on the file to see why`
}
