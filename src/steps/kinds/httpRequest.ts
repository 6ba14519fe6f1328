/** Builds the request of an `http` step. Secrets and run-time values remain placeholders. */
import { type HttpRequest, isHttpUrl, URL_RULE } from '../../plan/httpRequest.ts'
import { showValue } from '../../plan/show.ts'
import type { Value } from '../../plan/step.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import type { HttpSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { type Data, isDeferred, isList } from '../language/data.ts'
import { isSingleExpression, readValueMap, splitExpressions, type ValueReader } from '../language/reader.ts'

/** A token of RFC 9110, section 5.6.2. */
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/
const ENDED_ORIGIN = /^https?:\/\/[^/?#]+[/?#]/

export function readRequest(spec: HttpSpec, read: ValueReader, keyPath: KeyPath): HttpRequest {
  const body = readBody(spec, read, keyPath)
  return {
    method: spec.method,
    url: readUrl(spec, read, [...keyPath, 'url']),
    headers: readHeaders(spec, read, keyPath),
    ...(body !== undefined && { body }),
    statuses: [spec.status ?? []].flat(),
    ...(spec.register?.secret && { hidesAnswer: true }),
  }
}

function readUrl({ url, from }: HttpSpec, read: ValueReader, path: KeyPath): Value {
  const value = read.value(url, path)
  /** The part of the URL that we have processed so far, with dummy text in place of values that are unknown during planning. */
  let sample = ''
  for (const piece of splitExpressions(url, path)) {
    if (typeof piece === 'string') {
      sample += piece
      continue
    }
    const source = `\${{ ${piece.expression} }}`
    const part = read.value(source, path)
    if (from === 'controller' && !ENDED_ORIGIN.test(sample) && mayComeFromHost(source, part, read))
      throw invalidValue(
        path,
        `'${piece.expression}' comes from a host, so it must not select the server for a request from the controller`,
        "write the server in the playbook, and put the value after a '/', as in https://example.com/${{ facts.id }}",
      )
    const standIn = sample === '' ? 'https://server' : '1'
    sample += typeof part === 'string' ? part : standIn
  }
  if (isHttpUrl(sample)) return value
  throw invalidValue(path, `'${hideUrlPasswords(showValue(value))}' is no URL`, URL_RULE)
}

function mayComeFromHost(source: string, value: Value, read: ValueReader): boolean {
  const isReadDuringRun = typeof value !== 'string' && JSON.stringify(value).includes('"fact":')
  const namesHostValue = /(?<![\w."'/-])(?:facts|machine)\s*[.[]/.test(source)
  return isReadDuringRun || namesHostValue || read.listHostValues(source).length > 0
}

function readHeaders(spec: HttpSpec, read: ValueReader, keyPath: KeyPath): HttpRequest['headers'] {
  const written = readValueMap(read, spec.headers ?? {}, [...keyPath, 'headers'])
  const invalidName = Object.keys(written).find(name => !HEADER_NAME.test(name))
  if (invalidName !== undefined)
    throw invalidValue(
      [...keyPath, 'headers'],
      `'${invalidName}' is not a valid header name`,
      'as in X-Api-Key',
    )
  const implied: [string, Value][] = []
  if (spec.json !== undefined) implied.push(['Content-Type', 'application/json'])
  if (spec.body !== undefined) implied.push(['Content-Type', 'text/plain; charset=utf-8'])
  if (spec.user !== undefined || spec.password !== undefined) {
    const readKey = (key: 'user' | 'password'): Value => read.value(spec[key] ?? '', [...keyPath, key])
    const login: Value = { join: [readKey('user'), ':', readKey('password')] }
    implied.push(['Authorization', { join: ['Basic ', { encoded: login, as: 'base64' }] }])
  }
  const writtenNames = new Set(Object.keys(written).map(name => name.toLowerCase()))
  return {
    ...Object.fromEntries(implied.filter(([name]) => !writtenNames.has(name.toLowerCase()))),
    ...written,
  }
}

function readBody({ json, body, method }: HttpSpec, read: ValueReader, keyPath: KeyPath): Value | undefined {
  if (json === undefined && body === undefined) return undefined
  if (json !== undefined && body !== undefined)
    throw invalidKeys(keyPath, "a request cannot have both 'json' and 'body'", 'delete one of them')
  if (method === 'GET' || method === 'HEAD')
    throw invalidKeys(
      [...keyPath, 'method'],
      `a ${method} request cannot have a body`,
      "write 'method: POST'",
    )
  if (body !== undefined) return read.value(body, [...keyPath, 'body'])
  const parts = listJsonParts(json ?? null, [...keyPath, 'json'], read)
  return parts.every(part => typeof part === 'string') ? parts.join('') : { join: mergeTexts(parts) }
}

/** Serializes data as a list of JSON fragments. If `read` is given, each `${{ … }}` is evaluated, but not recursively. */
function listJsonParts(data: Data, path: KeyPath, read?: ValueReader): readonly Value[] {
  if (typeof data === 'string' && read) {
    if (isSingleExpression(data, path)) return listJsonParts(read.plain(data, path), path)
    const text = read.value(data, path)
    return [typeof text === 'string' ? JSON.stringify(text) : { json: text }]
  }
  if (typeof data !== 'object' || data === null) return [JSON.stringify(data)]
  if (isDeferred(data)) return [{ json: data.value }]
  const members = Object.entries(data).flatMap(([key, member], i) => [
    i === 0 ? '' : ',',
    isList(data) ? '' : `${JSON.stringify(key)}:`,
    ...listJsonParts(member, [...path, isList(data) ? i : key], read),
  ])
  return isList(data) ? ['[', ...members, ']'] : ['{', ...members, '}']
}

function mergeTexts(parts: readonly Value[]): readonly Value[] {
  const merged: Value[] = []
  for (const part of parts) {
    const last = merged.at(-1)
    if (typeof part === 'string' && typeof last === 'string') merged[merged.length - 1] = last + part
    else merged.push(part)
  }
  return merged
}
