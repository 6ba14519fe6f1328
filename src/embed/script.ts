// Loads the `.sh` files that are sent to hosts. The files are read only when runbook runs from source. The build replaces each
// call with the text of the script.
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

/**
 * Replaces the placeholders `@NAME@` and `@name.key@` in a script with constants. The values are not shell-quoted, so never
 * insert user input this way. Pass user input as script arguments instead.
 */
export function fillConstants(script: string, constants: Constants = {}): string {
  return script.replaceAll(PLACEHOLDER, (placeholder, name: string, key: string) => {
    const constant = constants[name]
    const value = typeof constant === 'object' ? constant[key] : constant
    if (value === undefined)
      throw new Error(`internal error: no value was given for the script placeholder ${placeholder}`)
    return String(value)
  })
}

export function embedScript(pathInSrc: string, constants?: Constants): string {
  return fillConstants(readScript(pathInSrc), constants)
}
