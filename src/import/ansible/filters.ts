import { toCelCondition, toCelString, translateExpression, translateMember } from './cel.ts'
import {
  allOf,
  asOperand,
  type CelValue,
  createCall,
  createCelTernary,
  createLiteral,
  negate,
  requireOperand,
  requireStandaloneValue,
  stringifyValue,
  type ValueKind,
} from './celValue.ts'
import type { CallArguments, Expression } from './expression.ts'
import { translateTest } from './jinjaTests.ts'
import type { Scope } from './scope.ts'
import { createSecret } from './secretValues.ts'
import { UnsupportedError } from './unsupported.ts'

/** CEL templates for Jinja filters. `$0` is the filter's input and `$1` its first argument; `#0` and `#1` are their string forms. */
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
  items2dict: [
    'key_name="key" value_name="value"',
    'toMap(items($0).map(pair, [dyn(pair[$1]), dyn(pair[$2])]))',
    'map',
  ],
  last: ['', 'slice(items($0), -1, null)[0]'],
  length: ['', 'size($0)', 'number'],
  list: ['', 'items($0)', 'list'],
  lower: ['', '#0.lowerAscii()', 'text'],
  mandatory: ['', '$0'],
  max: ['', 'slice(sortBy($0, $0), -1, null)[0]'],
  min: ['', 'sortBy($0, $0)[0]'],
  quote: ['', 'quote(#0)', 'text'],
  regex_escape: ['', String.raw`replaceMatches(#0, "[][(){}?*+|^$\\\\.&~#\\s-]", "\\\\\\0")`, 'text'],
  regex_findall: ['regex', 'findMatches(#0, #1)', 'list'],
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
  if (name === 'regex_search' && call.given.length === 2)
    return translateRegexSearchWithGroup(input, call, scope)
  if (simple !== undefined)
    return fillPattern(simple, input, bindCallArguments(name, simple[0], call, scope), scope)
  switch (name) {
    case 'd':
    case 'default':
      // Skip the `default` filter if its input is always defined, because Jinja never uses the fallback then.
      if (input.definedIf === undefined && call.given.length < 2 && call.named['boolean'] === undefined)
        return input
      return translateDefault(
        input,
        bindCallArguments(name, 'default_value="" boolean=false', call, scope.with({ isCertain: false })),
        scope,
      )
    case 'ternary': {
      const [yes = input, no = input] = bindCallArguments(name, 'true_val false_val', call, scope).map(
        requireStandaloneValue,
      )
      return createCelTernary(toCelCondition(input, scope), yes, no)
    }
    case 'to_yaml':
    case 'to_nice_yaml': {
      const parameterSpec = `indent=${name === 'to_yaml' ? 2 : 4} width=80 sort_keys=true`
      const [indent = input, , sorts = input] = bindCallArguments(name, parameterSpec, call, scope)
      scope.warn(
        'YAML has the same data as with Ansible, but its quotes, indentation and line breaks can differ',
      )
      return createCall('toYaml', [requireOperand(input), indent, sorts], 'text')
    }
    case 'password_hash': {
      const [, variable] = /^secret\("env:(\w+)"\)$/.exec(input.cel) ?? []
      if (variable === undefined) throw new UnsupportedError(`the filter '${name}'`)
      scope.warn(`no password is hashed: put the output of 'openssl passwd -6' into ${variable}_HASH`)
      return createSecret(variable, 'hash')
    }
    case 'join': {
      const [separator = input, attribute] = bindCallArguments(name, 'd="" attribute=null', call, scope)
      const texts = buildCelMapOrFilter(
        input,
        'map',
        scope,
        (item, inner) => `toText(${translateAttributePath(item, attribute, inner).cel})`,
      )
      return { cel: `${texts.cel}.join(${toCelString(separator, scope).cel})`, kind: 'text' }
    }
    case 'sort': {
      if (call.given.length > 0) throw new UnsupportedError("'sort' with these arguments")
      const [attribute] = bindCallArguments(name, 'attribute=null', call, scope)
      const keys = buildCelMapOrFilter(
        input,
        'map',
        scope,
        (item, inner) => translateAttributePath(item, attribute, inner).cel,
      )
      return createCall('sortBy', [`items(${input.cel})`, keys], 'list')
    }
    case 'map':
      return buildCelMapOrFilter(
        input,
        'map',
        scope,
        (item, inner) => requireOperand(translateMapFilterForItem(item, call, inner)).cel,
      )
    case 'select':
    case 'reject':
    case 'selectattr':
    case 'rejectattr':
      return buildCelMapOrFilter(input, 'filter', scope, (item, inner) =>
        translateSelectFilter(item, name, call, inner),
      )
    default:
      throw new UnsupportedError(`the filter '${name}'`)
  }
}

/** Translates Ansible's `regex_search` filter with a capture group. The result is a list with the captured text, or null. */
function translateRegexSearchWithGroup(input: CelValue, call: CallArguments, scope: Scope): CelValue {
  const [pattern = input, group] = bindCallArguments('regex_search', 'pattern group', call, scope)
  if (!/^\\+1$/.test(stringifyValue(group?.constant)))
    throw new UnsupportedError("'regex_search' with these arguments")
  const { cel } = fillPattern(['', 'slice(findMatches(#0, #1), 0, 1)'], input, [pattern], scope)
  return { cel: `(size(${cel}) > 0 ? ${cel} : null)` }
}

export function fillPattern(
  [, pattern, kind]: (typeof SIMPLE_FILTERS)[string],
  input: CelValue,
  args: readonly CelValue[],
  scope: Scope,
): CelValue {
  const values = [input, ...args].map(requireOperand)
  const cel = pattern.replaceAll(/([$#])(\d)([.,)]?)/g, (_, sign: string, at: string, next: string) => {
    const given = values[Number(at)] ?? input
    const value = sign === '#' ? toCelString(given, scope) : given
    return `${next === ',' || next === ')' ? value.cel : asOperand(value)}${next}`
  })
  return {
    cel,
    ...(kind !== undefined && { kind }),
    ...(pattern.includes('[pair.key,') && { hasTuples: true }),
  }
}

/** Binds the arguments of a Jinja call to a signature such as 'width=4 first=false', filling in the defaults. */
export function bindCallArguments(
  functionName: string,
  parameterSpec: string,
  { given: positional, named }: CallArguments,
  scope: Scope,
): readonly CelValue[] {
  const declaredParameters =
    parameterSpec === '' ? [] : parameterSpec.split(' ').map(parameter => parameter.split('='))
  const hasUnknownKeyword = Object.keys(named).some(
    key => !declaredParameters.some(([parameter]) => parameter === key),
  )
  const unsupported = new UnsupportedError(`'${functionName}' with these arguments`)
  if (positional.length > declaredParameters.length || hasUnknownKeyword) throw unsupported
  return declaredParameters.map(([key = '', defaultJson], i) => {
    const argument = positional[i] ?? named[key]
    if (argument !== undefined) return translateExpression(argument, scope)
    if (defaultJson === undefined) throw unsupported
    return createLiteral(JSON.parse(defaultJson) as string)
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
  // In `a | default(b) | default(c)`, the fallback `b` may be undefined too, so the result may still be undefined.
  const definedness =
    fallback.definedIf === undefined ? {} : { definedIf: `${definedIf} || ${fallback.definedIf}` }
  const { onUse: _, optional: __, definedIf: ___, ...other } = requireStandaloneValue(fallback)
  if (isStrict && optional !== undefined && !optional.includes('[?')) {
    const omitted = other.mayBeOmitted && { mayBeOmitted: true as const }
    return { cel: `${optional}.orValue(${other.cel})`, ...omitted, ...definedness }
  }
  const condition = isStrict ? definedIf : allOf([definedIf, toCelCondition(value, scope)])
  return { ...createCelTernary(condition, requireStandaloneValue(value), other), ...definedness }
}

/** Builds a CEL `map` or `filter` call over a list. Nested calls get distinct item variables (x, x1, x2). */
export function buildCelMapOrFilter(
  list: CelValue,
  macro: 'map' | 'filter',
  scope: Scope,
  translateBody: (item: CelValue, scope: Scope) => string,
): CelValue {
  const items = `items(${requireOperand(list).cel})`
  const itemVariable = `x${scope.fields.locals.size === 0 ? '' : scope.fields.locals.size}`
  const item = { cel: itemVariable }
  const itemScope = scope.bind(itemVariable, items, true).withLocal(` ${itemVariable}`, item)
  return { cel: `${items}.${macro}(${itemVariable}, ${translateBody(item, itemScope)})`, kind: 'list' }
}

function translateAttributePath(item: CelValue, attribute: CelValue | undefined, scope: Scope): CelValue {
  if (attribute === undefined || attribute.constant === null) return item
  if (attribute.constant === undefined)
    throw new UnsupportedError("an 'attribute' that is given by a variable")
  const keys = stringifyValue(attribute.constant).split('.')
  const toKeyOrIndex = (key: string): CelValue => createLiteral(/^\d+$/.test(key) ? Number(key) : key)
  return keys.reduce((container, key) => translateMember(container, toKeyOrIndex(key), scope), item)
}

function translateMapFilterForItem(item: CelValue, call: CallArguments, scope: Scope): CelValue {
  const [filterName, ...given] = call.given
  if (filterName !== undefined)
    return translateFilter(item, requireLiteralFilterName(filterName), { ...call, given }, scope)
  const [attribute, fallback] = bindCallArguments('map', 'attribute default=null', call, scope)
  const attributeValue = translateAttributePath(item, attribute, scope)
  return fallback?.constant === null
    ? attributeValue
    : translateDefault(attributeValue, [fallback ?? attributeValue, createLiteral(false)], scope)
}

function translateSelectFilter(
  item: CelValue,
  filterName: string,
  call: CallArguments,
  scope: Scope,
): string {
  const byAttribute = filterName.endsWith('attr')
  const [attribute] = call.given
  const [testName, ...given] = call.given.slice(byAttribute ? 1 : 0)
  const subject =
    byAttribute && attribute !== undefined
      ? translateAttributePath(item, translateExpression(attribute, scope), scope)
      : item
  const testCondition =
    testName === undefined
      ? toCelCondition(subject)
      : translateTest(subject, requireLiteralFilterName(testName), { ...call, given }, scope)
  return filterName.startsWith('reject') ? negate(testCondition) : testCondition
}

function requireLiteralFilterName(node: Expression): string {
  if (node.is !== 'value' || typeof node.value !== 'string')
    throw new UnsupportedError('a filter or test that is named by a variable')
  return node.value.replace(/^ansible\.builtin\./, '')
}
