/** Validates JSON files that are read back from hosts and backup stores. The schemas are defined in scripts/storedSchemas.ts. */
import * as validators from './stored.gen.js'

export type StoredKind = keyof typeof validators

/** A file's parsed content, or else a problem such as 'is not JSON', which is worded to follow the file's name. */
export type Checked<Content> =
  | { readonly content: Content; readonly problem?: undefined }
  | { readonly content?: undefined; readonly problem: string }

/** Reports an unusable file to the user. */
export type ReportBadFile = (file: string, problem: string) => void

const MAX_CHARACTERS = 32 * 2 ** 20
/** Limits the nesting of stored JSON, so that the recursive functions that process it cannot overflow the stack. */
const MAX_DEPTH = 64
const MAX_SHOWN_PATH = 80

/** Parses a JSON file and validates it against the schema for `kind`. That schema must match the type `T`. Never throws. */
export function parseStored<T>(kind: StoredKind, text: string, maxLength = MAX_CHARACTERS): Checked<T> {
  if (text.length > maxLength) return { problem: 'is too large' }
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    return { problem: 'is not JSON' }
  }
  if (!isWithinLimits(value, MAX_DEPTH)) return { problem: 'is nested too deeply, or has an infinite number' }
  const validate = validators[kind]
  if (validate(value)) return { content: value as T }
  const { instancePath = '', params } = validate.errors?.[0] ?? {}
  const missingKey = params?.missingProperty
  const path = `${instancePath}/${missingKey ?? ''}`.replace(/^\/|\/$/g, '').slice(0, MAX_SHOWN_PATH)
  if (path === '') return { problem: 'does not have the expected form' }
  return {
    problem: missingKey === undefined ? `has an unexpected value at '${path}'` : `is missing '${path}'`,
  }
}

/** Like `parseStored`, but reports a bad file and returns undefined for it. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the schema guarantees the type
export function parseOrReport<T>(kind: StoredKind, text: string, file: string, report?: ReportBadFile) {
  const { content, problem } = parseStored<T>(kind, text)
  if (problem !== undefined) report?.(file, problem)
  return content
}

function isWithinLimits(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value)
  if (typeof value !== 'object' || value === null) return true
  return depth > 0 && Object.values(value).every(member => isWithinLimits(member, depth - 1))
}

/** Maps the name of each damaged file in a backup to a description of the damage. */
export type Damage = { readonly [file: string]: string }
