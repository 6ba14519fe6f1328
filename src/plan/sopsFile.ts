/**
 * Handles files encrypted with SOPS, in which the keys are plain text and the values are encrypted.
 * @see https://getsops.io/docs/#encryption-protocol
 */
import { sha256Hex } from './canonical.ts'
import { isObject } from './check.ts'
import { mapValues } from './collections.ts'
import type { Json } from './step.ts'

/**
 * Matches a reference to a value in a SOPS file: `sops:FILE#KEYS:TYPE~DIGEST`. `:TYPE` is omitted for a string.
 * The digest is that of the ciphertext, so that a plan changes whenever the encrypted value does.
 */
export const SOPS_REFERENCE = /^sops:(.+)#([^#:]*)(?::(\w+))?~[0-9a-f]{32}$/

export function buildSopsReference(file: string, name: string, ciphertext: string): string {
  const type = findEncryptedType(ciphertext)
  const typeSuffix = type === 'str' ? '' : `:${type}`
  return `sops:${file}#${name}${typeSuffix}~${sha256Hex(ciphertext).slice(0, 32)}`
}

/**
 * True if an encrypted value is a number or boolean. Conditions must not treat it as a string, although it can be inserted into
 * text.
 */
export function isEncryptedNonText(reference: string): boolean {
  return SOPS_REFERENCE.exec(reference)?.[3] !== undefined
}

/** Shortens the digest of a SOPS reference. Other references stay as they are. */
export function abbreviateReference(reference: string): string {
  return SOPS_REFERENCE.test(reference) ? reference.slice(0, -24) : reference
}

export function formatSecretExpression(reference: string): string {
  return `\${{ secret(${JSON.stringify(reference)}) }}`
}

/** Extracts the reference from a value of the form `${{ secret("sops:…") }}`. Returns undefined for any other value. */
export function findSopsReference(value: unknown): string | undefined {
  const [, quoted] = /^\$\{\{ secret\(("sops:(?:[^"\\]|\\["\\])+")\) \}\}$/.exec(String(value)) ?? []
  const reference = quoted === undefined ? '' : (JSON.parse(quoted) as string)
  return SOPS_REFERENCE.test(reference) ? reference : undefined
}

export function looksEncrypted(value: Json): value is string {
  return typeof value === 'string' && value.startsWith('ENC[AES256_GCM,')
}

/** Returns the type of an encrypted value, such as 'str' or 'bool', or undefined if the value is not well-formed. */
export function findEncryptedType(value: Json): string | undefined {
  if (!looksEncrypted(value)) return undefined
  return /^ENC\[AES256_GCM,data:[\w+/=]*,iv:[\w+/=]+,tag:[\w+/=]+,type:(\w+)\]$/.exec(value)?.[1]
}

/** Joins keys with dots. A key's own dots are escaped, so that no two values have the same name. */
export function nameValue(keys: readonly (string | number)[]): string {
  const escape = (char: string): string => `%${char.charCodeAt(0).toString(16).padStart(2, '0')}`
  return keys.map(key => String(key).replaceAll(/[%.:#"\\\0-\x1f]/g, escape)).join('.')
}

/**
 * Applies `replace` to each scalar in a SOPS document. SOPS stores a comment inside a list as an encrypted list item. Such items
 * are dropped here, as SOPS does when it decrypts.
 */
export function mapScalars(
  tree: Json,
  replace: (value: Json, keys: readonly (string | number)[]) => Json,
  keys: readonly (string | number)[] = [],
): Json {
  if (isObject(tree)) return mapValues(tree, (child, key) => mapScalars(child, replace, [...keys, key]))
  if (!Array.isArray(tree)) return replace(tree, keys)
  const items = (tree as readonly Json[]).filter(item => findEncryptedType(item) !== 'comment')
  return items.map((item, i) => mapScalars(item, replace, [...keys, i]))
}

export function indexScalarsByName(tree: Json): ReadonlyMap<string, Json> {
  const scalars = new Map<string, Json>()
  mapScalars(tree, (value, keys) => {
    scalars.set(nameValue(keys), value)
    return value
  })
  return scalars
}
