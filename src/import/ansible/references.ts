/** Reads and rewrites the references to variables and facts in converted values. */
import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import type { VariableMap } from './samples.ts'

export function mapTexts<T>(value: T, replace: (text: string) => string): T {
  if (typeof value === 'string') return replace(value) as T
  if (Array.isArray(value)) return value.map(item => mapTexts(item as unknown, replace)) as T
  return isObject(value as Json)
    ? (mapValues(value as VariableMap, one => mapTexts(one, replace)) as T)
    : value
}

const REFERENCE = /(?<![\w.])(vars|facts)\.(\??)(\w+)/g

/** Lists what a value reads, as 'vars.port' or 'facts.release'. */
export function listReferences(value: unknown): readonly string[] {
  const references = new Set<string>()
  mapTexts(value, text => {
    for (const [, section, , name] of text.matchAll(REFERENCE)) references.add(`${section}.${name}`)
    return text
  })
  return [...references]
}

/** @param renamed maps old references to new references, such as 'vars.port_2' to 'vars.port' */
export function renameReferences<T>(value: T, renamed: ReadonlyMap<string, string>): T {
  return mapTexts(value, text =>
    text.replaceAll(
      REFERENCE,
      (whole, section: string, optional: string, name: string) =>
        renamed.get(`${section}.${name}`)?.replace('.', `.${optional}`) ?? whole,
    ),
  )
}

export const getName = (reference: string): string => reference.replace(/^\w+\./, '')
