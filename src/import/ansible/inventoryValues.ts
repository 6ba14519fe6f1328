import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { hasUrlPassword, isSecretVariable, SECRET_NOT_COPIED } from './secretValues.ts'
import { UNSAFE } from './yamlValues.ts'

interface ConvertedValue {
  /** The inventory value in runbook's syntax. Undefined if no part of it could be converted. */
  readonly value: Json | undefined
  readonly lost: readonly { readonly path: readonly string[]; readonly why: string }[]
}

/** Parts of remarks. The import of a playbook recognizes its inventory's remarks by them. */
export const NOT_PLAIN_JINJA = 'uses more Jinja than a plain variable name'
export const MAY_BE_OVERRIDDEN = 'may override this variable'

const BUILTIN_VARIABLES: { readonly [name: string]: string } = {
  inventory_hostname: 'host.name',
  ansible_host: 'host.address',
}

/** Converts simple Jinja references in an inventory value to runbook expressions, and drops secrets. */
export function convertInventoryValue(name: string, value: Json): ConvertedValue {
  const lost: { path: readonly string[]; why: string }[] = []
  const visit = (key: string, current: Json, path: readonly string[]): Json | undefined => {
    const drop = (why: string): Json | undefined => {
      lost.push({ path, why })
      return undefined
    }
    if (current === null && path.length === 1) return drop('the variable has no value: set it, or delete it')
    const hasPassword = hasUrlPassword(key) || (typeof current === 'string' && hasUrlPassword(current))
    if (hasPassword || isSecretVariable(key, current)) return drop(SECRET_NOT_COPIED)
    if (Array.isArray(current))
      return current
        .map((item, i) => visit('', item as Json, [...path, String(i)]))
        .filter(item => item !== undefined)
    if (isObject(current))
      return Object.fromEntries(
        Object.entries(current).flatMap(([member, inner]) => {
          const kept = visit(member, inner, [...path, member])
          return kept === undefined ? [] : [[member, kept]]
        }),
      )
    if (typeof current !== 'string') return current
    if (current.startsWith(UNSAFE)) return `\${{ ${JSON.stringify(current.slice(UNSAFE.length))} }}`
    return (
      convertPlainJinjaVariables(current) ??
      drop(`'${current}' ${NOT_PLAIN_JINJA}: rewrite it as a runbook expression`)
    )
  }
  return { value: visit(name, value, [name]), lost }
}

function convertPlainJinjaVariables(text: string): string | undefined {
  const converted = text.replace(
    /\{\{-?\s*([A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*)\s*-?\}\}/g,
    (_, name: string) => `\${{ ${BUILTIN_VARIABLES[name] ?? `vars.${name}`} }}`,
  )
  const hasOtherJinja = /(?<!\$)\{\{|\{%/.test(converted)
  return hasOtherJinja ? undefined : converted
}
