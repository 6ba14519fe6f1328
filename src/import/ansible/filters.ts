import { getOwn } from '../../plan/collections.ts'
import { toCelCondition, toCelString, translateExpression, translateMember } from './cel.ts'
import {
  allOf,
  asOperand,
  type CelValue,
  createCall,
  createCelTernary,
  createLiteral,
  requireOperand,
  requireStandaloneValue,
  stringifyValue,
} from './celValue.ts'
import type { CallArguments } from './expression.ts'
import { translateListFilter } from './listFilters.ts'
import { fillFormat } from './operators.ts'
import type { Scope } from './scope.ts'
import { createSecret } from './secretValues.ts'
import { COMMENT_STYLES, FILTERS_WITH_TUPLES, SIMPLE_FILTERS, type CelTemplate } from './simpleFilters.ts'
import { UnsupportedError } from './unsupported.ts'

export function translateFilter(input: CelValue, name: string, call: CallArguments, scope: Scope): CelValue {
  const isNeedlessCast =
    (name === 'string' && input.isSecret) ||
    (name === 'list' && input.hasTuples) ||
    (name === 'bool' && input.kind === 'truth')
  if (isNeedlessCast) return input
  // Treat the length of a secret as a secret too. It can only be used to test for emptiness, as in `| length > 0`.
  if (name === 'length' && input.cel.startsWith('secret(') && input.whyTreatedAsSecret === undefined)
    return { cel: `size(${input.cel})`, isSecret: true }
  const plainCall = name.startsWith('regex_') ? moveFlagsIntoPattern(call) : call
  if (name === 'regex_search' && call.given.length === 2)
    return translateRegexSearchWithGroup(input, plainCall, scope)
  const template = getOwn(SIMPLE_FILTERS, name)
  if (template === undefined)
    return translateListFilter(input, name, call, scope) ?? translateOtherFilter(input, name, call, scope)
  const [signature] = template
  const value = fillCelTemplate(template, input, bindCallArguments(name, signature, plainCall, scope), scope)
  return FILTERS_WITH_TUPLES.has(name) ? { ...value, hasTuples: true } : value
}

function moveFlagsIntoPattern(call: CallArguments): CallArguments {
  const { ignorecase, multiline, ...named } = call.named
  const [pattern, ...given] = call.given
  const flags = Object.entries({ i: ignorecase, m: multiline }).flatMap(([flag, argument]) => {
    if (argument !== undefined && argument.is !== 'value')
      throw new UnsupportedError("'ignorecase' and 'multiline' must be literal values, not variables")
    return argument?.value ? [flag] : []
  })
  if (pattern === undefined) return call
  if (flags.length === 0) return { ...call, named }
  const inlineFlags = { is: 'value', value: `(?${flags.join('')})` } as const
  const concatenation = { is: 'binary', operator: '~', left: inlineFlags, right: pattern } as const
  return { given: [concatenation, ...given], named }
}

function translateOtherFilter(input: CelValue, name: string, call: CallArguments, scope: Scope): CelValue {
  const translateGiven = (): readonly CelValue[] => call.given.map(node => translateExpression(node, scope))
  switch (name) {
    case 'comment':
      return translateCommentFilter(input, call, scope)
    case 'format':
      return fillFormat(input, '%', translateGiven(), scope)
    case 'combine': {
      const [isDeep] = bindCallArguments(name, 'recursive=false', { ...call, given: [] }, scope)
      return translateGiven().reduce(
        (merged, other) =>
          fillCelTemplate(['', 'merge($0, $1, $2)', 'map'], merged, [other, isDeep ?? other], scope),
        input,
      )
    }
    case 'extract': {
      const [container = input] = bindCallArguments(name, 'container morekeys=null', call, scope)
      const [, more = call.named['morekeys']] = call.given
      const keyNodes = more?.is === 'list' ? more.items : [more].filter(node => node !== undefined)
      const keys = keyNodes.map(key => translateExpression(key, scope))
      return [input, ...keys].reduce(
        (value, key) => translateMember(value, requireOperand(key), scope),
        container,
      )
    }
    case 'd':
    case 'default': {
      input.onUse?.('guarded')
      // Skip the `default` filter if its input is always defined, because Jinja never uses the fallback then.
      if (input.definedIf === undefined && call.given.length < 2 && call.named['boolean'] === undefined)
        return input
      const fallbackScope = scope.with({ isUnconditional: false })
      const args = bindCallArguments(name, 'default_value="" boolean=false', call, fallbackScope)
      return translateDefault(input, args, scope)
    }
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
        'the YAML output has the same data as with Ansible, but its quotes, indentation and line breaks can differ',
      )
      return createCall('toYaml', [requireOperand(input), indent, sorts], 'text')
    }
    case 'password_hash': {
      const [, variable] = /^secret\("env:(\w+)"\)$/.exec(input.cel) ?? []
      if (variable === undefined) throw new UnsupportedError(`the filter '${name}'`)
      scope.warn(
        `runbook does not hash passwords: put the output of 'openssl passwd -6' into ${variable}_HASH`,
      )
      return createSecret(variable, 'hash')
    }
    default:
      throw new UnsupportedError(`the filter '${name}'`)
  }
}

function translateCommentFilter(input: CelValue, call: CallArguments, scope: Scope): CelValue {
  const [style, decoration] = bindCallArguments('comment', 'style="plain" decoration=null', call, scope)
  const [opening = '', prefixOfStyle, closing = ''] = COMMENT_STYLES.get(style?.constant) ?? []
  const prefix = decoration?.constant === null ? prefixOfStyle : decoration?.constant
  if (typeof prefix !== 'string' || prefix.trim() === '' || prefixOfStyle === undefined)
    throw new UnsupportedError("'comment' is not supported with these arguments")
  const quote = (text: string): string => createLiteral(text).cel
  const emptyLine = prefix.trimEnd()
  const [header, footer] = [`${opening}${emptyLine}\n`, `\n${emptyLine}${closing}`]
  const replace = (cel: string, from: string, to: string) => `replace(${cel}, ${quote(from)}, ${quote(to)})`
  const prefixedLines = `${quote(prefix)} + ${replace(toCelString(input, scope).cel, '\n', `\n${prefix}`)}`
  const withEmptyLinesTrimmed = replace(prefixedLines, `${prefix}\n`, `${emptyLine}\n`)
  return { cel: `(${quote(header)} + ${withEmptyLinesTrimmed} + ${quote(footer)})`, kind: 'text' }
}

/** Translates Ansible's `regex_search` filter with a capture group. The result is a list with the captured text, or null. */
function translateRegexSearchWithGroup(input: CelValue, call: CallArguments, scope: Scope): CelValue {
  const [pattern, backreference] = bindCallArguments('regex_search', 'pattern group', call, scope)
  const asksForFirstGroup = /^\\+1$/.test(stringifyValue(backreference?.constant))
  if (pattern === undefined || !asksForFirstGroup)
    throw new UnsupportedError("'regex_search' is not supported with these arguments")
  const allCaptures = createCall('findMatches', [toCelString(input, scope), toCelString(pattern, scope)])
  const listOfFirstCapture = `slice(${allCaptures.cel}, 0, 1)`
  return { cel: `(size(${listOfFirstCapture}) > 0 ? ${listOfFirstCapture} : null)` }
}

export function fillCelTemplate(
  [, pattern, kind]: CelTemplate,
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
  const unsupported = new UnsupportedError(`'${functionName}' is not supported with these arguments`)
  if (positional.length > declaredParameters.length || hasUnknownKeyword) throw unsupported
  return declaredParameters.map(([key = '', defaultJson], i) => {
    const argument = positional[i] ?? named[key]
    if (argument !== undefined) return translateExpression(argument, scope)
    if (defaultJson === undefined) throw unsupported
    return createLiteral(JSON.parse(defaultJson) as string)
  })
}

export function translateDefault(
  input: CelValue,
  [fallback = input, replacesFalse]: readonly CelValue[],
  scope: Scope,
): CelValue {
  input.onUse?.('guarded')
  const { definedIf = 'true', optional, onUse, ...value } = input
  const isStrict = replacesFalse?.constant === false
  if (!isStrict && replacesFalse?.constant !== true)
    throw new UnsupportedError("'default' is not supported with these arguments")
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
