import { toCondition, toText, translateExpression, translateMember } from './cel.ts'
import {
  allOf,
  asOperand,
  type CelValue,
  createCall,
  createChoice,
  createLiteral,
  negate,
  requireValue,
  requireWhole,
  stringifyValue,
  type ValueKind,
} from './celValue.ts'
import type { CallArguments, Expression } from './expression.ts'
import { translateTest } from './jinjaTests.ts'
import type { Scope } from './scope.ts'
import { UnsupportedError } from './unsupported.ts'

/**
 * Jinja filters that translate to a single CEL expression.
 * Each entry has the parameters with defaults, the expression and its type.
 * In the expression, `$0` is the input and `$1` the first parameter.
 * `#0` and `#1` are the same values converted to strings.
 */
const SIMPLE_FILTERS: {
  readonly [name: string]: readonly [parameters: string, cel: string, kind?: ValueKind]
} = {
  b64decode: ['', 'fromBase64(#0)', 'text'],
  b64encode: ['', 'bytes(#0).base64()', 'text'],
  basename: ['', 'replaceMatches(#0, "^.*/", "")', 'text'],
  bool: ['', 'isYes($0)', 'truth'],
  capitalize: [
    '',
    '(toText(slice(#0, 0, 1)).upperAscii() + toText(slice(#0, 1, null)).lowerAscii())',
    'text',
  ],
  combine: ['other recursive=false', 'merge($0, $1, $2)', 'map'],
  comment: ['', '("#\\n# " + replace(replace(#0, "\\n", "\\n# "), "# \\n", "#\\n") + "\\n#")', 'text'],
  count: ['', 'size($0)', 'number'],
  dict2items: ['', 'entries($0)', 'list'],
  dictsort: ['', 'sortBy(entries($0).map(pair, [pair.key, pair.value]), items($0))', 'list'],
  difference: ['other', 'unique(items($0).filter(one, !items($1).exists(other, other == one)))', 'list'],
  dirname: ['', 'replaceMatches(#0, "^(/+)[^/]*$|/*[^/]*$", "\\\\1")', 'text'],
  first: ['', 'items($0)[0]'],
  flatten: ['levels=99', 'flatten($0, $1).filter(one, one != null)', 'list'],
  float: ['', 'double($0)', 'float'],
  indent: ['width=4 first=false', 'indent(#0, $1, $2)', 'text'],
  int: ['', 'toInt($0)', 'number'],
  intersect: ['other', 'unique(items($0).filter(one, items($1).exists(other, other == one)))', 'list'],
  last: ['', 'slice(items($0), -1, null)[0]'],
  length: ['', 'size($0)', 'number'],
  list: ['', 'items($0)', 'list'],
  lower: ['', '#0.lowerAscii()', 'text'],
  mandatory: ['', '$0'],
  max: ['', 'slice(sortBy($0, $0), -1, null)[0]'],
  min: ['', 'sortBy($0, $0)[0]'],
  quote: ['', 'quote(#0)', 'text'],
  regex_replace: ['pattern replacement=""', 'replaceMatches(#0, #1, #2)', 'text'],
  regex_search: ['pattern', 'findMatch(#0, #1)'],
  replace: ['old new', 'replace(#0, #1, #2)', 'text'],
  split: ['separator', '#0.split(#1)', 'list'],
  string: ['', '#0', 'text'],
  to_json: ['', 'toJson($0)', 'text'],
  to_nice_json: ['indent=4', 'toJson($0, $1)', 'text'],
  trim: ['', '#0.trim()', 'text'],
  union: ['other', 'unique(flatten([$0, $1], 1))', 'list'],
  unique: ['', 'unique($0)', 'list'],
  upper: ['', '#0.upperAscii()', 'text'],
}

/** Translates `input | NAME(…)`. */
export function translateFilter(input: CelValue, name: string, call: CallArguments, scope: Scope): CelValue {
  const simple = Object.hasOwn(SIMPLE_FILTERS, name) ? SIMPLE_FILTERS[name] : undefined
  if (input.isSecret && name === 'string') return input
  if (name === 'list' && input.hasTuples) return input
  if (name === 'bool' && input.kind === 'truth') return input
  if (simple !== undefined)
    return fillPattern(simple, input, readArguments(name, simple[0], call, scope), scope)
  switch (name) {
    case 'd':
    case 'default':
      // If the input is always defined, Jinja never evaluates the default, so it needs no translation.
      if (input.definedIf === undefined && call.given.length < 2 && call.named['boolean'] === undefined)
        return input
      return translateDefault(
        input,
        readArguments(name, 'default_value="" boolean=false', call, scope.with({ isCertain: false })),
        scope,
      )
    case 'ternary': {
      const [yes = input, no = input] = readArguments(name, 'true_val false_val', call, scope).map(
        requireWhole,
      )
      return createChoice(toCondition(input, scope), yes, no)
    }
    case 'join': {
      const [separator = input, attribute] = readArguments(name, 'd="" attribute=null', call, scope)
      const texts = mapItems(
        input,
        'map',
        scope,
        (item, inner) => `toText(${pickAttribute(item, attribute, inner).cel})`,
      )
      return { cel: `${texts.cel}.join(${toText(separator, scope).cel})`, kind: 'text' }
    }
    case 'sort': {
      if (call.given.length > 0) throw new UnsupportedError("'sort' with these arguments")
      const [attribute] = readArguments(name, 'attribute=null', call, scope)
      const keys = mapItems(input, 'map', scope, (item, inner) => pickAttribute(item, attribute, inner).cel)
      return createCall('sortBy', [`items(${input.cel})`, keys], 'list')
    }
    case 'map':
      return mapItems(
        input,
        'map',
        scope,
        (item, inner) => requireValue(translateMapping(item, call, inner)).cel,
      )
    case 'select':
    case 'reject':
    case 'selectattr':
    case 'rejectattr':
      return mapItems(input, 'filter', scope, (item, inner) => translateSelection(item, name, call, inner))
    default:
      throw new UnsupportedError(`the filter '${name}'`)
  }
}

export function fillPattern(
  [, pattern, kind]: (typeof SIMPLE_FILTERS)[string],
  input: CelValue,
  args: readonly CelValue[],
  scope: Scope,
): CelValue {
  const values = [input, ...args].map(requireValue)
  const cel = pattern.replaceAll(/([$#])(\d)([.,)]?)/g, (_, sign: string, at: string, next: string) => {
    const given = values[Number(at)] ?? input
    const value = sign === '#' ? toText(given, scope) : given
    return `${next === ',' || next === ')' ? value.cel : asOperand(value)}${next}`
  })
  return {
    cel,
    ...(kind !== undefined && { kind }),
    ...(pattern.includes('[pair.key,') && { hasTuples: true }),
  }
}

/** Matches the arguments of a call to parameters such as 'width=4 first=false'. Defaults are JSON. */
export function readArguments(
  name: string,
  parameters: string,
  { given, named }: CallArguments,
  scope: Scope,
): readonly CelValue[] {
  const list = parameters === '' ? [] : parameters.split(' ').map(parameter => parameter.split('='))
  const unsupported = new UnsupportedError(`'${name}' with these arguments`)
  if (given.length > list.length || Object.keys(named).some(key => !list.some(([known]) => known === key)))
    throw unsupported
  return list.map(([key = '', fallback], i) => {
    const node = given[i] ?? named[key]
    if (node !== undefined) return translateExpression(node, scope)
    if (fallback === undefined) throw unsupported
    return createLiteral(JSON.parse(fallback) as string)
  })
}

function translateDefault(
  input: CelValue,
  [fallback = input, replacesFalse]: readonly CelValue[],
  scope: Scope,
): CelValue {
  input.onUse?.('test')
  const { definedIf = 'true', optional, onUse, ...value } = input
  const isStrict = replacesFalse?.constant === false
  if (!isStrict && replacesFalse?.constant !== true)
    throw new UnsupportedError("'default' with these arguments")
  if (isStrict && definedIf === 'true') return value
  // The default value may itself be undefined, which a following `default` filter can handle.
  const open = fallback.definedIf === undefined ? {} : { definedIf: `${definedIf} || ${fallback.definedIf}` }
  const { onUse: _, optional: __, definedIf: ___, ...other } = requireWhole(fallback)
  if (isStrict && optional !== undefined && !optional.includes('[?')) {
    const omitted = other.mayBeOmitted && { mayBeOmitted: true as const }
    return { cel: `${optional}.orValue(${other.cel})`, ...omitted, ...open }
  }
  const condition = isStrict ? definedIf : allOf([definedIf, toCondition(value, scope)])
  return { ...createChoice(condition, requireWhole(value), other), ...open }
}

/** Builds `items(list).map(x, …)` or `.filter(x, …)`. Nested calls get different variables. */
export function mapItems(
  list: CelValue,
  macro: 'map' | 'filter',
  scope: Scope,
  translateBody: (item: CelValue, scope: Scope) => string,
): CelValue {
  const items = `items(${requireValue(list).cel})`
  const variable = `x${scope.fields.locals.size === 0 ? '' : scope.fields.locals.size}`
  const item = { cel: variable }
  const inner = scope.bind(variable, items, true).withLocal(` ${variable}`, item)
  return { cel: `${items}.${macro}(${variable}, ${translateBody(item, inner)})`, kind: 'list' }
}

function pickAttribute(item: CelValue, attribute: CelValue | undefined, scope: Scope): CelValue {
  if (attribute === undefined || attribute.constant === null) return item
  if (attribute.constant === undefined)
    throw new UnsupportedError("an 'attribute' that is given by a variable")
  return stringifyValue(attribute.constant)
    .split('.')
    .reduce(
      (value, key) => translateMember(value, createLiteral(/^\d+$/.test(key) ? Number(key) : key), scope),
      item,
    )
}

function translateMapping(item: CelValue, call: CallArguments, scope: Scope): CelValue {
  const [filter, ...given] = call.given
  if (filter !== undefined) return translateFilter(item, requireWord(filter), { ...call, given }, scope)
  const [attribute, fallback] = readArguments('map', 'attribute default=null', call, scope)
  const picked = pickAttribute(item, attribute, scope)
  return fallback?.constant === null
    ? picked
    : translateDefault(picked, [fallback ?? picked, createLiteral(false)], scope)
}

function translateSelection(item: CelValue, name: string, call: CallArguments, scope: Scope): string {
  const byAttribute = name.endsWith('attr')
  const [attribute] = call.given
  const [test, ...given] = call.given.slice(byAttribute ? 1 : 0)
  const subject =
    byAttribute && attribute !== undefined
      ? pickAttribute(item, translateExpression(attribute, scope), scope)
      : item
  const holds =
    test === undefined
      ? toCondition(subject)
      : translateTest(subject, requireWord(test), { ...call, given }, scope)
  return name.startsWith('reject') ? negate(holds) : holds
}

function requireWord(node: Expression): string {
  if (node.is !== 'value' || typeof node.value !== 'string')
    throw new UnsupportedError('a filter or test that is named by a variable')
  return node.value.replace(/^ansible\.builtin\./, '')
}
