import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'

/** The lives that show each fault. The first is the shortest form; the others are known lives or CI's seeds. */
export type OpenList = Map<string, readonly string[]>

const path = join(import.meta.dirname, 'open.yml')
const HEAD = `# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# \`npm run lives -- --ci --update\` rewrites this file. It keeps the comments "cause" and "only in" above a fault (README.md).
# The causes are model-labelled.
`

export function readOpenList(): OpenList {
  return new Map(Object.entries((parse(readFileSync(path, 'utf8')) ?? {}) as { [fault: string]: string[] }))
}

/** What the comments above a fault say. Several faults may have the same cause. */
interface Note {
  readonly cause: string
  /** A pattern of the cases that this cause explains. In any other case, the same words are a new fault. */
  readonly onlyIn: string | undefined
}

export function readNotes(): ReadonlyMap<string, Note> {
  const entries = [...readFileSync(path, 'utf8').matchAll(/^# cause: (.+)\n(?:# only in: (.+)\n)?(.+):$/gm)]
  return new Map(
    entries.map(([, cause = '', onlyIn, fault = '']) => [parse(fault) as string, { cause, onlyIn }]),
  )
}

function formatNote(note: Note | undefined): string {
  const onlyIn = note?.onlyIn === undefined ? '' : `# only in: ${note.onlyIn}\n`
  return note ? `# cause: ${note.cause}\n${onlyIn}` : ''
}

/** Returns the test of whether the list explains a fault that a case of the enumeration shows. */
export function readOpenTest(): (fault: string, life: string) => boolean {
  const [list, notes] = [readOpenList(), readNotes()]
  return (fault, life) => list.has(fault) && new RegExp(notes.get(fault)?.onlyIn ?? '').test(life)
}

/** The few lives above this length take a third of the time of all, and show only that a listed fault is still there. */
const MOST_EVENTS_OF_SHORT_LIFE = 15

/** Leaves out the long lives, and the given ones. A life that is named by a title or a seed is not long. */
export function withoutLongLives(list: OpenList, leftOut: ReadonlySet<string>): OpenList {
  const isShort = (life: string): boolean =>
    life.split('; ').length <= MOST_EVENTS_OF_SHORT_LIFE && !leftOut.has(life)
  const shortened = [...list].map(([fault, lives]) => [fault, lives.filter(isShort)] as const)
  return new Map(shortened.filter(([, lives]) => lives.length > 0))
}

export function writeOpenList(list: OpenList): void {
  const notes = readNotes()
  const entries = [...list].map(
    ([fault, lives]) =>
      formatNote(notes.get(fault)) + stringify({ [fault]: lives }, { lineWidth: 0, singleQuote: true }),
  )
  writeFileSync(path, HEAD + entries.sort().join(''))
}

/** Lists the entries to add to the list (+) and to remove from it (-), so that it says what was found. */
export function listChanges(listed: OpenList, found: OpenList): readonly string[] {
  const listMissing = (sign: string, from: OpenList, among: OpenList): readonly string[] =>
    [...from].flatMap(([fault, lives]) => {
      const missing = lives.filter(life => !among.get(fault)?.includes(life))
      return missing.length === 0 ? [] : [`${sign} ${fault}`, ...missing.map(life => `${sign}   - ${life}`)]
    })
  return [...listMissing('+', found, listed), ...listMissing('-', listed, found)]
}
