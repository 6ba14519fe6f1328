import { translateExpression, translateMember } from './cel.ts'
import {
  type CelValue,
  createCall,
  createLiteral,
  requireValue,
  stringifyValue,
  type ValueKind,
} from './celValue.ts'
import type { Expression } from './expression.ts'
import { fillPattern, readArguments, translateFilter } from './filters.ts'
import type { Scope } from './scope.ts'
import { SECRET_NOT_COPIED } from './secretValues.ts'
import { UnsupportedError } from './unsupported.ts'

/** The characters that Python's `strip` removes by default, as JSON. A literal space would end the parameter here. */
const BLANKS = String.raw`"\u0020\t\r\n"`

/** Translations of Python methods to CEL, in the same format as `SIMPLE_FILTERS`. */
const METHODS: { readonly [name: string]: readonly [string, string, ValueKind] } = {
  endswith: ['suffix', '#0.endsWith(#1)', 'truth'],
  find: ['sub', '#0.indexOf(#1)', 'number'],
  items: ['', 'entries($0).map(pair, [pair.key, pair.value])', 'list'],
  iteritems: ['', 'entries($0).map(pair, [pair.key, pair.value])', 'list'],
  join: ['list', 'items($1).map(one, toText(one)).join(#0)', 'text'],
  keys: ['', 'items($0)', 'list'],
  lower: ['', '#0.lowerAscii()', 'text'],
  lstrip: [`chars=${BLANKS}`, 'trimStart(#0, #1)', 'text'],
  replace: ['old new', 'replace(#0, #1, #2)', 'text'],
  rstrip: [`chars=${BLANKS}`, 'trimEnd(#0, #1)', 'text'],
  split: ['sep', '#0.split(#1)', 'list'],
  splitlines: ['', 'lines(#0)', 'list'],
  startswith: ['prefix', '#0.startsWith(#1)', 'truth'],
  strip: [`chars=${BLANKS}`, 'trimEnd(trimStart(#0, #1), #1)', 'text'],
  upper: ['', '#0.upperAscii()', 'text'],
  values: ['', 'entries($0).map(pair, pair.value)', 'list'],
}

/** Translates a call of a function, such as `range(3)`, or of a method, such as `name.split('.')`. */
export function translateCall(call: Expression & { is: 'call' }, scope: Scope): CelValue {
  const { of: callee, given } = call
  if (callee.is === 'name') return translateFunction(callee.name, call, scope)
  if (callee.is !== 'member' || callee.at.is !== 'value')
    throw new UnsupportedError('a call of a computed function')
  const name = String(callee.at.value)
  const receiver = translateExpression(callee.of, scope)
  if (name === 'split' && given.length === 0)
    return fillPattern(['', 'words(#0)', 'list'], receiver, [], scope)
  const [key, fallback = { is: 'value', value: null } as const] = given
  if (name === 'get' && key !== undefined) {
    const member = translateMember(receiver, requireValue(translateExpression(key, scope)), scope)
    return translateFilter(member, 'default', { given: [fallback], named: {} }, scope)
  }
  const method = Object.hasOwn(METHODS, name) ? METHODS[name] : undefined
  if (method === undefined) throw new UnsupportedError(`a call of '${name}'`)
  return fillPattern(method, receiver, readArguments(name, method[0], call, scope), scope)
}

function translateFunction(name: string, call: Expression & { is: 'call' }, scope: Scope): CelValue {
  if (name === 'range') {
    const bounds = readArguments(name, call.given.length === 1 ? 'stop' : 'start stop', call, scope).map(
      requireValue,
    )
    return createCall('range', bounds.length === 1 ? ['0', ...bounds] : bounds, 'list')
  }
  const [plugin] = call.given
  if (name !== 'lookup' || plugin?.is !== 'value') throw new UnsupportedError(`a call of '${name}'`)
  if (!/^(ansible\.builtin\.)?file$/.test(String(plugin.value)))
    throw new UnsupportedError(`the lookup '${plugin.value}'`)
  const [, file] = readArguments(name, 'plugin file', call, scope)
  if (file?.constant === undefined)
    throw new UnsupportedError('a lookup of a file that is named by a variable')
  return createLiteral(readLookupFile(stringifyValue(file.constant), scope))
}

function readLookupFile(name: string, { fields: { files, role } }: Scope): string {
  const found = files.find(name, 'files', role)
  const text = found && files.read(found.path)
  if (text === undefined) throw new UnsupportedError(`'${name}' cannot be read`)
  // The file's text would be copied into the playbook, so treat everything except public keys and certificates as
  // a secret.
  const isPublic =
    /^(\s*(#.*|.*\b(ssh|ecdsa|sk)-[\w@.-]+ AAAA.*|-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----)\n?)+$/
  if (!isPublic.test(text.trimEnd()))
    throw new UnsupportedError(`'${name}' has other lines than public keys, and ${SECRET_NOT_COPIED}`)
  return text.trimEnd()
}
