// Turns `.sh` files into the text that hosts get. Only the sources read files: the build puts each text in place of its call.
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

type Constant = string | number
type Constants = { readonly [name: string]: Constant | { readonly [key: string]: Constant } }

const COMMENT_OR_EMPTY_LINE = /^ *(#( .*)?)?\n/gm
const INCLUDE_LINE = /(?<=^ *)\. (\.\.?\/\S+\.sh)$/gm
const PLACEHOLDER = /@(\w+)(?:\.(\w+))?@/g

/** Reads a script without its comment lines and empty lines, and splits it at each `. ./file.sh`. */
export function splitScript(pathInSrc: string): readonly (string | { readonly include: string })[] {
  return readFileSync(join(import.meta.dirname, '..', pathInSrc), 'utf8')
    .replaceAll(COMMENT_OR_EMPTY_LINE, '')
    .trimEnd()
    .split(INCLUDE_LINE)
    .map((piece, i) => (i % 2 === 0 ? piece : { include: join(dirname(pathInSrc), piece) }))
}

/** Returns a script with the text of each file that it includes. */
export function readScript(pathInSrc: string): string {
  return splitScript(pathInSrc)
    .map(piece => (typeof piece === 'string' ? piece : readScript(piece.include)))
    .join('')
}

/** Replaces each `@NAME@` and `@name.key@`. Nothing is quoted, so a user's values must be passed as arguments instead. */
export function fillConstants(script: string, constants: Constants = {}): string {
  return script.replaceAll(PLACEHOLDER, (placeholder, name: string, key: string) => {
    const constant = constants[name]
    const value = typeof constant === 'object' ? constant[key] : constant
    if (value === undefined) throw new Error(`a script has ${placeholder}: pass ${name} to embedScript`)
    return String(value)
  })
}

export function embedScript(pathInSrc: string, constants?: Constants): string {
  return fillConstants(readScript(pathInSrc), constants)
}
