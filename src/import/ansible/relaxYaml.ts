import { isNode, isScalar, parseDocument, visit, type YAMLError } from 'yaml'

/** Bounds the work, because every repair parses the text again. */
const MAX_REPAIRS = 200
const MAX_CHARS = 200_000

const INDENT_DEEPER_THAN_ANY_PARENT = ' '.repeat(40)

/**
 * Repairs invalid YAML that Ansible accepts, without changing line numbers. There are two repairs:
 * - Lines inside brackets or quotes get their missing indentation.
 * - If a key is duplicated, only its last occurrence is kept.
 * Text with any other error is returned unchanged.
 */
export function relaxYaml(written: string): string {
  let text = written
  for (let i = 0; i < MAX_REPAIRS && text.length < MAX_CHARS; i++) {
    const [error] = parseDocument(text, { uniqueKeys: false, prettyErrors: false, logLevel: 'error' }).errors
    if (error === undefined) return blankOutEarlierDuplicateKeys(text)
    const repaired = repairUnderindentedLine(text, error)
    if (repaired === undefined) break
    text = repaired
  }
  return written
}

function repairUnderindentedLine(text: string, { message, pos: [position] }: YAMLError): string | undefined {
  const isIndentationError = /sufficiently indented|Missing closing ["']quote/.test(message)
  const nextWord = /\S/g
  nextWord.lastIndex = position
  const start = nextWord.exec(text)?.index
  if (!isIndentationError || start === undefined) return undefined
  const lineStart = text.lastIndexOf('\n', start) + 1
  return `${text.slice(0, lineStart)}${INDENT_DEEPER_THAN_ANY_PARENT}${text.slice(lineStart)}`
}

function blankOutEarlierDuplicateKeys(text: string): string {
  let result = text
  visit(parseDocument(text, { uniqueKeys: false, logLevel: 'error' }), {
    Map(_, { items, flow: isInlineMap }) {
      const names = items.map(({ key }) => (isScalar(key) ? key.source : undefined))
      for (const [i, { key }] of items.entries()) {
        const isRepeatedLater = names[i] !== undefined && names.includes(names[i], i + 1)
        const nextKey = items[i + 1]?.key
        if (isInlineMap || !isRepeatedLater || !isNode(key) || !isNode(nextKey)) continue
        const [entryStart = 0, entryEnd = 0] = [key.range?.[0], nextKey.range?.[0]]
        const blanksKeepingLineNumbers = text.slice(entryStart, entryEnd).replaceAll(/[^\r\n]/g, ' ')
        result = result.slice(0, entryStart) + blanksKeepingLineNumbers + result.slice(entryEnd)
      }
    },
  })
  return result
}
