import type { Exit } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'

/** Parses `key=value` lines and ignores other lines. If a key repeats, the last value wins. */
export function parseKeyValueLines(text: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>()
  for (const line of text.split('\n')) {
    const separator = line.indexOf('=')
    if (separator > 0) fields.set(line.slice(0, separator), line.slice(separator + 1))
  }
  return fields
}

/** The default masking function, for output without secrets. */
export const noMasking = (text: string): string => text

/** Returns a required argument of a fact query as a string. A missing argument is a programming error and throws. */
export function textArg(args: Json | undefined, name: string): string {
  const value = isObject(args) ? args[name] : undefined
  if (typeof value === 'string' || typeof value === 'number') return String(value)
  throw new Error(`a question needs the argument '${name}'`)
}

/** Returns the secret reference in a fact query's `password` argument. Throws for a literal password, which must never appear in a query. */
export function secretArg(args: Json | undefined): { readonly secret: string } {
  const secret = getProperty(getProperty(args, 'password'), 'secret')
  if (typeof secret !== 'string') throw new Error("a question needs the argument 'password' as {secret}")
  return { secret }
}

/** Parses curl's response from a `/ca` endpoint. Returns null if the connection failed, and undefined if the response is no PEM certificate. */
export function parseCaResponse(exit: Exit): { readonly pem: string } | null | undefined {
  if (exit.code === 7) return null
  const pem = exit.stdout.trim()
  return exit.code === 0 && /^-----BEGIN CERTIFICATE-----[\s\S]+-----END CERTIFICATE-----$/.test(pem)
    ? { pem: `${pem}\n` }
    : undefined
}

/** An API's answer, or only the HTTP status code if the request was refused. */
export type OrRefused<Answer> =
  | (Answer & { readonly code?: never })
  | ({ readonly code: number } & { readonly [name in keyof Answer]?: never })

export function isObject(value: Json | undefined): value is { readonly [key: string]: Json } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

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
  try {
    return JSON.parse(text) as Json
  } catch {
    return undefined
  }
}

/** True if the command failed because the program is not installed. */
export function isProgramMissing(exit: Exit, program: string): boolean {
  if (exit.code === 127) return true
  return (
    exit.code !== 0 && new RegExp(`(^|[\\s:'"/])${program}['"]?: (command )?not found`, 'm').test(exit.stderr)
  )
}

/** True if a docker command failed because the host is not a swarm manager or has no Docker. */
export function isNotSwarmManager(exit: Exit): boolean {
  return (
    isProgramMissing(exit, 'docker') || /This node is not (a swarm manager|part of a swarm)/.test(exit.stderr)
  )
}

export function formatJsonValue(value: Json | undefined): string {
  return value === undefined ? '' : typeof value === 'string' ? value : JSON.stringify(value)
}
