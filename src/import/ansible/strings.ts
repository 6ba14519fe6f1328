import type { Json } from '../../plan/step.ts'
import { isObject } from '../../plan/check.ts'
import { isSecretName, redactSecrets } from '../secrets.ts'
import { translateJinja } from './cel.ts'
import { type CelValue, type NameResolver, toPrintable, requireDefined } from './celValue.ts'
import { UnsupportedError } from './unsupported.ts'
import { VAULTED } from './yamlValues.ts'

/** A piece of a Jinja string: literal text, or the expression between `{{` and `}}`. */
export type StringPart = string | { readonly expression: string }

const OPEN = /\{\{[-+]?|\{%|\{#/g

/** Rejects `{% … %}` statements, which are only supported in template files. */
export function splitJinjaString(text: string): readonly StringPart[] {
  const parts: StringPart[] = []
  for (let at = 0; at < text.length;) {
    OPEN.lastIndex = at
    const found = OPEN.exec(text)
    if (found === null) return [...parts, text.slice(at)]
    if (found[0] === '{%') throw new UnsupportedError('a statement of Jinja in a text')
    if (found.index > at) parts.push(text.slice(at, found.index))
    if (found[0] === '{#') {
      const end = text.indexOf('#}', found.index)
      if (end < 0) throw new UnsupportedError("a '{#' without '#}'")
      at = end + 2
      continue
    }
    if (found[0] !== '{{') throw new UnsupportedError(`'${found[0]}' in a text`)
    const end = findExpressionEnd(text, found.index + 2)
    parts.push({ expression: text.slice(found.index + 2, end) })
    at = end + 2
  }
  return parts
}

/** Returns the offset of the closing `}}`, skipping any inside string literals. */
export function findExpressionEnd(text: string, from: number): number {
  const inner = /(?:'(?:[^'\\]|\\[^])*'|"(?:[^"\\]|\\[^])*"|(?!\}\})[^'"])*/y
  inner.lastIndex = from
  const end = from + (inner.exec(text)?.[0].length ?? 0)
  if (text.startsWith('}}', end)) return end
  throw new UnsupportedError("a '{{' without '}}'")
}

/** Converts Jinja expressions in a string to `${{ … }}`. Returns undefined if the string is just `omit`. */
export function convertString(text: string, names: NameResolver): string | undefined {
  rejectLiteralSecret(text)
  const parts = splitJinjaString(text)
  const [firstPart, ...otherParts] = parts
  if (typeof firstPart === 'object' && otherParts.length === 0) {
    const translated = translateJinja(firstPart.expression, names)
    if (translated.isOmitted) return undefined
    return toInterpolation(toPrintable(translated))
  }
  return parts
    .map(part =>
      typeof part === 'string' ? part : toInterpolation(toPrintable(translateJinja(part.expression, names))),
    )
    .join('')
}

/** Inlines constants and wraps anything else in `${{ … }}`. */
function toInterpolation({ cel }: CelValue): string {
  if (/^"(?:[^"\\]|\\.)*"$/.test(cel)) return JSON.parse(cel) as string
  return /^\d+$/.test(cel) ? cel : `\${{ ${cel} }}`
}

/** Converts all strings in a value. A string that is a single expression keeps the type of that expression. */
export function convertValue(value: Json, names: NameResolver, key = ''): Json {
  if (value === VAULTED || (isSecretName(key) && typeof value === 'string' && !isVariableReference(value)))
    throw new UnsupportedError(SECRET_NOT_COPIED)
  if (typeof value === 'string') {
    const [firstPart, ...otherParts] = value.includes('{') ? splitJinjaString(value) : [value]
    if (typeof firstPart !== 'object' || otherParts.length > 0) return convertString(value, names) ?? ''
    const translated = requireDefined(translateJinja(firstPart.expression, names))
    if (translated.testMachineType !== undefined) return convertString(value, names) ?? ''
    return `\${{ ${translated.cel} }}`
  }
  if (Array.isArray(value)) return value.map(item => convertValue(item as Json, names))
  if (!isObject(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, convertValue(item, names, name)]),
  )
}

const SECRET_NOT_COPIED = 'a secret is not copied: name it where it is used, as in ${{ secret("env:NAME") }}'

const REFERENCE = /["']?\{\{\s*[A-Za-z_][\w.]*(?:\s*\|\s*\w+)*\s*\}\}["']?/g

/** True if the text only refers to variables and contains no literal value. */
export function isVariableReference(text: string): boolean {
  return text.replace(REFERENCE, '').trim() === ''
}

/** Hides secret values in a text, but keeps references to variables. */
export function redactLiteralSecrets(text: string): string {
  const references: string[] = []
  const marked = text.replace(REFERENCE, found => `\u0001${references.push(found) - 1}\u0001`)
  return redactSecrets(marked, value => /^(?:\u0001\d+\u0001)+$/.test(value)).replaceAll(
    /\u0001(\d+)\u0001/g,
    (_, at: string) => references[Number(at)] ?? '',
  )
}

function rejectLiteralSecret(text: string): void {
  if (text.includes(VAULTED) || redactLiteralSecrets(text) !== text)
    throw new UnsupportedError(SECRET_NOT_COPIED)
}
