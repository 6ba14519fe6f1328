import { isObject } from '../plan/check.ts'
import type { Exit } from '../plan/exit.ts'
import type { Json } from '../plan/step.ts'
import { undefinedOnError } from '../plan/undefinedOnError.ts'

export const CURL_CANNOT_CONNECT = 7
const COMMAND_NOT_FOUND = 127

/** Parses `key=value` lines and ignores other lines. If a key repeats, the last value wins. */
export function parseKeyValueLines(text: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>()
  for (const line of text.split('\n')) {
    const separator = line.indexOf('=')
    if (separator > 0) fields.set(line.slice(0, separator), line.slice(separator + 1))
  }
  return fields
}

export const noMasking = (text: string): string => text

/** Returns a required argument of a host query as a string. A missing argument is a bug in runbook, so this throws. */
export function requireStringArg(queryArgs: Json | undefined, name: string): string {
  const value = isObject(queryArgs) ? queryArgs[name] : undefined
  if (typeof value === 'string' || typeof value === 'number') return String(value)
  throw new Error(`internal error: a request for a host's state lacks the argument '${name}'`)
}

/** Returns the reference to the secret in a query's `password` argument. Throws for a plain-text password, which would leak into plans. */
export function requirePasswordSecretArg(queryArgs: Json | undefined): { readonly secret: string } {
  const secret = getProperty(getProperty(queryArgs, 'password'), 'secret')
  if (typeof secret !== 'string')
    throw new Error("internal error: the argument 'password' is not a reference to a secret")
  return { secret }
}

/** Parses the CA certificate downloaded from UCP or DTR. Returns null if nothing listens, and undefined for any other failure. */
export function parseCaResponse(exit: Exit): { readonly pem: string } | null | undefined {
  if (exit.code === CURL_CANNOT_CONNECT) return null
  const pem = exit.stdout.trim()
  const isCertificate = /^-----BEGIN CERTIFICATE-----[\s\S]+-----END CERTIFICATE-----$/.test(pem)
  return exit.code === 0 && isCertificate ? { pem: `${pem}\n` } : undefined
}

/** The result of an API request: the answer on success, or only the HTTP status code if the request was refused. */
export type OrRefused<Answer> =
  | (Answer & { readonly code?: never })
  | ({ readonly code: number } & { readonly [name in keyof Answer]?: never })

export function getProperty(value: Json | undefined, name: string): Json | undefined {
  return isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined
}

export function objectOrEmpty(value: Json | undefined): { readonly [key: string]: Json } {
  return isObject(value) ? value : {}
}

export function stringOrEmpty(value: Json | undefined): string {
  return typeof value === 'string' ? value : ''
}

export function parseJson(text: string): Json | undefined {
  return undefinedOnError(() => JSON.parse(text) as Json)
}

export function isProgramMissing(exit: Exit, program: string): boolean {
  const notFoundMessage = new RegExp(`(^|[\\s:'"/])${program}['"]?: (command )?not found`, 'm')
  return exit.code === COMMAND_NOT_FOUND || (exit.code !== 0 && notFoundMessage.test(exit.stderr))
}

export function formatJsonValue(value: Json | undefined): string {
  if (value === undefined) return ''
  return typeof value === 'string' ? value : JSON.stringify(value)
}
