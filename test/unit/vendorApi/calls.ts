import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

interface Fields {
  readonly sends?: Record<string, unknown>
  readonly reads?: Record<string, string | readonly string[]>
}

/** A row of calls.yml, whose head explains the keys. */
interface Row extends Fields {
  readonly operation?: string
  readonly status?: number
  readonly missing?: number
  readonly query?: Record<string, string>
  readonly paging?: 'header' | 'body'
  readonly elsewhere?: Fields & { readonly source: string }
  readonly imitated?: readonly string[]
}

const table = readFileSync(new URL('calls.yml', import.meta.url), 'utf8')

export const calls = Object.entries(parse(table, { merge: true }) as Record<string, Row>).map(
  ([title, row]) => {
    const [product = '', method = '', path = ''] = title.split(' ')
    const sends = { ...row.sends, ...row.elsewhere?.sends }
    const reads = { ...row.reads, ...row.elsewhere?.reads }
    return { status: 200, ...row, title, product, method, path, sends, reads }
  },
)
export type Call = (typeof calls)[number]

export function findCall(method: string | undefined, path: string): Call | undefined {
  const hasPath = (call: Call) => new RegExp(`^${call.path.replaceAll(/\{\w+\}/g, '[^/]+')}$`).test(path)
  return calls.find(call => hasPath(call) && call.method === (method ?? call.method))
}

export const splitField = (field: string): string[] => field.replace('?', '').split('.')

export function listValues(document: unknown, [name, ...rest]: readonly string[]): unknown[] {
  if (name === undefined) return document === undefined ? [] : [document]
  const members = (document ?? {}) as Record<string, unknown>
  return (name === '*' ? Object.values(members) : [members[name]]).flatMap(inner => listValues(inner, rest))
}

/** Lists the call's fields that an answer lacks, or has with another type. */
export function listWrongFields({ path, reads }: Call, text: string): readonly string[] {
  const isWrong = (field: string, type: string | readonly unknown[]): boolean => {
    const values = listValues(path.endsWith('toml') ? parseToml(text) : JSON.parse(text), splitField(field))
    if (values.length === 0) return !field.endsWith('?')
    return values.some(value => (typeof type === 'string' ? typeof value !== type : !type.includes(value)))
  }
  return Object.entries(reads)
    .filter(([field, type]) => isWrong(field, type))
    .map(([field]) => field)
}

function parseToml(text: string): object {
  const sections = text.split(/^\s*\[+/m).map(section => {
    const lines = [...section.matchAll(/^\s*(\w+) = (.*)$/gm)]
    return [
      section.split(']')[0],
      Object.fromEntries(lines.map(([, key, value = '']) => [key, JSON.parse(value) as unknown])),
    ] as const
  })
  return Object.fromEntries(sections) as object
}

/** Builds an answer that has exactly the call's fields. A text is its field's name, and a list has one entry. */
export function buildSampleAnswer({ reads }: Call): object {
  const insert = (into: unknown, [name, ...rest]: readonly string[], value: unknown): unknown => {
    if (name === undefined) return value
    const inner = insert(listValues(into, [name])[0], rest, value)
    return name === '*' ? [inner] : { ...(into as object), [name]: inner }
  }
  let answer: unknown = {}
  for (const [field, type] of Object.entries(reads)) {
    const names = splitField(field)
    const samples: Record<string, unknown> = { string: names.at(-1), number: 1, boolean: true, object: {} }
    answer = insert(answer, names, typeof type === 'string' ? samples[type] : type[0])
  }
  return answer as object
}
