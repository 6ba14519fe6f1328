import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import { createFieldOnlyValue } from './builtins.ts'
import { toCelCondition, toPythonStyleText, translateExpression, translateJinja } from './cel.ts'
import {
  type CelValue,
  createCall,
  createCelTernary,
  createLiteral,
  requireOperand,
  requireStandaloneValue,
  stringifyValue,
  hasOnlyFields,
} from './celValue.ts'
import { parseJinjaExpression } from './expression.ts'
import { buildCelMapOrFilter } from './listFilters.ts'
import { bindLoopNames, translateLoopSource } from './forLoops.ts'
import { concatenateCelStrings } from './operators.ts'
import type { Scope } from './scope.ts'
import {
  createSecret,
  isSecretVariable,
  redactLiteralSecrets,
  rejectUrlPassword,
  SECRET_NOT_COPIED,
} from './secretValues.ts'
import { parseTemplate, type TemplateNode, getTrailingNewlines } from './templateNodes.ts'
import { UnsupportedError } from './unsupported.ts'
import { UNSAFE, ENCRYPTED_VALUE } from './yamlValues.ts'

/** Converts a Jinja string to a string with `${{ … }}` expressions. Ansible's `omit` becomes null. */
export function convertString(text: string, scope: Scope): string {
  if (text.includes(ENCRYPTED_VALUE) || redactLiteralSecrets(text) !== text)
    throw new UnsupportedError(SECRET_NOT_COPIED)
  if (text.startsWith(UNSAFE)) return toInterpolation(createLiteral(text.slice(UNSAFE.length)))
  if (!/\{[{%#]/.test(text)) return text
  const newlines = getTrailingNewlines(text)
  const nodes = parseTemplate(text.replace(/\n$/, ''))
  const parts = translateNodes(nodes, scope).flatMap(part => part.pieces ?? part)
  const last = parts.at(-1)
  if (parts.length === 1 && last?.mayBeOmitted) return toInterpolation(last)
  const print = (some: readonly CelValue[]): string =>
    some.map(part => toInterpolation(toPythonStyleText(part, scope))).join('')
  // Keep the string's trailing newlines. Jinja drops the last newline, but Ansible adds it back.
  const solid = parts.findLastIndex(
    part =>
      part.isSecret ??
      (part.constant === undefined
        ? scope.kindOf(part) === 'number'
        : /[^\n]/.test(stringifyValue(part.constant))),
  )
  const tail = parts.slice(solid + 1)
  if (newlines === '') return print(parts)
  if (tail.every(({ constant }) => constant !== undefined))
    return print(parts).replace(new RegExp(`\\n{0,${newlines.length}}$`), newlines)
  const head = print(parts.slice(0, solid + 1))
  const headEnd = getTrailingNewlines(head)
  const end = concatenateAsText([...(headEnd === '' ? [] : [createLiteral(headEnd)]), ...tail], scope)
  return (
    head.slice(0, head.length - headEnd.length) +
    toInterpolation(createCall('endLines', [end, String(newlines.length)]))
  )
}

/** Translates a string that consists of a single `{{ … }}`. Such a string keeps the type of the expression's value. */
export function translateIfSingleExpression(text: string, scope: Scope): CelValue | undefined {
  if (!/^\{\{[^]*\}\}\n?$/.test(text)) return undefined
  const [firstNode, ...others] = parseTemplate(text.replace(/\n$/, ''))
  if (firstNode?.is !== 'print' || others.length > 0) return undefined
  if (redactLiteralSecrets(text) !== text) throw new UnsupportedError(SECRET_NOT_COPIED)
  const keepsBackslashes = true
  const node = parseJinjaExpression(firstNode.expression, keepsBackslashes)
  const value = translateExpression(node, scope)
  const cannotBecomeText = hasOnlyFields(value) || value.isSecret || value.mayBeOmitted
  if (cannotBecomeText) return value
  const kind = scope.kindOf(value)
  if (text.endsWith('\n') && !isParsedBackFromTextByAnsible(kind)) return undefined
  const isBareVariable = node.is === 'name'
  const ansibleTurnsNumberIntoText = (kind === 'number' || kind === 'float') && !isBareVariable
  return ansibleTurnsNumberIntoText ? createCall('text', [requireStandaloneValue(value)], 'text') : value
}

function isParsedBackFromTextByAnsible(kind: CelValue['kind']): boolean {
  return kind === 'list' || kind === 'map' || kind === 'truth'
}

function toInterpolation({ cel, constant }: CelValue): string {
  const isPlain = typeof constant === 'number' || (typeof constant === 'string' && !/\{\{/.test(constant))
  return isPlain ? String(constant) : `\${{ ${cel} }}`
}

/** Converts the Jinja in all strings of a value. Secrets are replaced by environment variables named after `path`. */
export function convertValue(value: Json, scope: Scope, path: readonly string[]): Json {
  // Reject a URL with a password in a loop item. Its environment variable would be named after its path, such as `item.0`,
  // and that name would collide with other loops.
  if (path[0] === 'item' && typeof value === 'string') rejectUrlPassword(value)
  if (isSecretVariable(path.at(-1) ?? '', value)) return toInterpolation(createSecret(...path))
  if (typeof value === 'string') {
    const singleExpression = translateIfSingleExpression(value, scope)
    if (singleExpression === undefined || singleExpression.pieces) return convertString(value, scope)
    return typeof singleExpression.constant === 'string'
      ? toInterpolation(singleExpression)
      : `\${{ ${requireStandaloneValue(singleExpression).cel} }}`
  }
  if (Array.isArray(value))
    return value.map((item, i) => convertValue(item as Json, scope, [...path, String(i)]))
  if (!isObject(value)) return value
  if (Object.keys(value).some(key => /^(0|[1-9]\d*)$/.test(key)))
    scope.warn(`numeric keys of '${path.join('.')}' become strings, and come first, in ascending order`)
  return mapValues(value, (item, key) => {
    rejectUrlPassword(key)
    if (key.includes('{{')) throw new UnsupportedError(`the key '${key}' contains an expression`)
    return convertValue(item, scope, [...path, key])
  })
}

function translateNodes(nodes: readonly TemplateNode[], around: Scope): readonly CelValue[] {
  let scope = around
  return nodes.flatMap((node): readonly CelValue[] => {
    switch (node.is) {
      case 'text':
        return [createLiteral(node.text)]
      case 'print':
        return [translateExpression(parseJinjaExpression(node.expression, true), scope)]
      case 'set':
        scope = scope.withLocal(node.name, translateJinja(node.to, scope))
        return []
      case 'if':
        return [translateIfStatement(node, scope)]
      case 'for': {
        if (node.otherwise.length > 0)
          throw new UnsupportedError("'for … else' is not supported in an inline Jinja string")
        const texts = buildCelMapOrFilter(translateLoopSource(node, scope), 'map', scope, (item, inner) => {
          const loop = createFieldOnlyValue(() => {
            throw new UnsupportedError("the variable 'loop' is not supported in an inline Jinja string")
          })
          return joinNodes(node.body, bindLoopNames(node.names, item, inner).withLocal('loop', loop)).cel
        })
        return [{ cel: `${texts.cel}.join("")`, kind: 'text' }]
      }
      default:
        throw new UnsupportedError(`the statement '${node.is}' is not supported in an inline Jinja string`)
    }
  })
}

function translateIfStatement(
  { branches, otherwise = [] }: TemplateNode & { is: 'if' },
  outerScope: Scope,
): CelValue {
  const scope = outerScope.with({ isUnconditional: false })
  const [firstBranch, ...laterBranches] = branches
  if ([firstBranch?.body ?? [], otherwise].flat().some(({ is }) => is === 'set'))
    throw new UnsupportedError("'set' inside 'if' is not supported in an inline Jinja string")
  if (firstBranch === undefined) return joinNodes(otherwise, scope)
  const condition = toCelCondition(translateJinja(firstBranch.when, scope), scope)
  const thenText = joinNodes(firstBranch.body, scope)
  const elseText = translateIfStatement({ is: 'if', branches: laterBranches, otherwise }, scope)
  return createCelTernary(condition, thenText, elseText)
}

function joinNodes(nodes: readonly TemplateNode[], scope: Scope): CelValue {
  return concatenateAsText(translateNodes(nodes, scope), scope)
}

function concatenateAsText(parts: readonly CelValue[], scope: Scope): CelValue {
  const toText = (part: CelValue): CelValue => {
    const isVariable = /^vars\.\w+$/.test(part.cel)
    const kind = isVariable ? scope.kindOf(part) : part.kind
    return kind === 'text' ? part : createCall('text', [part], 'text')
  }
  return concatenateCelStrings(parts.map(requireOperand).map(toText))
}
