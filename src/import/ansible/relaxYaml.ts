import { isNode, isScalar, parseDocument, visit, type YAMLError } from 'yaml'

/** Bounds the work, because every repair parses the text again. */
const MAX_REPAIRS = 200
const MAX_CHARS = 200_000

/**
 * Rewrites what Ansible's parser accepts and the YAML standard does not: lines within brackets or quotes that are indented too
 * little, and a key that stands twice, of which the last counts. Line numbers stay. Returns the text as it is if it has other errors.
 */
export function relaxYaml(written: string): string {
  let text = written
  for (let i = 0; i < MAX_REPAIRS && text.length < MAX_CHARS; i++) {
    const [error] = parseDocument(text, { uniqueKeys: false, prettyErrors: false, logLevel: 'error' }).errors
    if (error === undefined) return blankOverriddenKeys(text)
    const repaired = indentContinuation(text, error)
    if (repaired === undefined) break
    text = repaired
  }
  return written
}

function indentContinuation(text: string, { message, pos: [position] }: YAMLError): string | undefined {
  const isCutShort = /sufficiently indented|Missing closing ["']quote/.test(message)
  const nextWord = /\S/g
  nextWord.lastIndex = position
  const start = nextWord.exec(text)?.index
  if (!isCutShort || start === undefined) return undefined
  const lineStart = text.lastIndexOf('\n', start) + 1
  return `${text.slice(0, lineStart)}${' '.repeat(40)}${text.slice(lineStart)}`
}

function blankOverriddenKeys(text: string): string {
  let result = text
  visit(parseDocument(text, { uniqueKeys: false, logLevel: 'error' }), {
    Map(_, { items, flow }) {
      const keys = items.map(({ key }) => (isScalar(key) ? key.source : undefined))
      for (const [i, { key }] of items.entries()) {
        const next = items[i + 1]?.key
        if (flow || keys[i] === undefined || keys.lastIndexOf(keys[i]) === i || !isNode(key) || !isNode(next))
          continue
        const [from = 0, to = 0] = [key.range?.[0], next.range?.[0]]
        result = result.slice(0, from) + text.slice(from, to).replaceAll(/[^\r\n]/g, ' ') + result.slice(to)
      }
    },
  })
  return result
}
