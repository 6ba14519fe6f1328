// Helpers that edit service specs, and format the request lines with which the script `SEND_REQUESTS` sends specs to the swarm.
import { isObject } from '../../plan/check.ts'
import type { ServiceSpec } from './compose/spec.ts'
import type { Service } from './judge.ts'

export interface StoredService extends Service {
  readonly Version: { readonly Index: number }
  readonly PreviousSpec?: ServiceSpec
}

/** Parses JSON, but keeps the digits of the integers that a JavaScript number would round, such as a long time in nanoseconds. */
export function parseExactly(text: string): unknown {
  return JSON.parse(text, (_, value: unknown, { source = '' }: { source?: string } = {}) =>
    /^-?\d{16,}$/.test(source) ? JSON.rawJSON(source) : value,
  )
}

/** Adds one to an integer from `parseExactly`, which may be too large for a JavaScript number. */
export const increment = (count = 0): object => JSON.rawJSON(String(BigInt(JSON.stringify(count)) + 1n))

export const formatSpec = (spec: ServiceSpec): string => JSON.stringify(spec)

/** Applies a JSON merge patch (RFC 7386): objects are merged, null removes a member, and anything else replaces it. */
export const applyPatch = (spec: ServiceSpec, patch: object): ServiceSpec => merge(spec, patch) as ServiceSpec

function merge(target: unknown, patch: unknown): unknown {
  if (!isObject(patch) || JSON.isRawJSON(patch)) return patch
  const members = new Map<string, unknown>(isObject(target) ? Object.entries(target) : [])
  for (const [key, value] of Object.entries(patch))
    if (value === null) members.delete(key)
    else members.set(key, merge(members.get(key), value))
  return Object.fromEntries(members)
}

/**
 * Returns the request line that updates a service to `spec`, or creates the service if `live` is undefined. The swarm rejects the
 * update if the service has changed since `live` was read.
 */
export function requestSpec(live: StoredService | undefined, spec: ServiceSpec): string {
  return `${live ? 'update' : 'create'} ${spec.Name} ${live?.Version.Index ?? '-'} ${formatSpec(spec)}`
}

export const toLines = (lines: readonly string[]) => ({ lines: lines.map(line => `${line}\n`).join('') })
