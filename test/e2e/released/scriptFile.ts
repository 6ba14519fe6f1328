import { readFileSync } from 'node:fs'
import { join } from 'node:path'

export const SCRIPTS_PATH = join(import.meta.dirname, 'scripts.txt')

export interface ScriptLine {
  /** Position in the file, from 1. */
  readonly number: number
  /** A `runbook` command, a shell command after `$`, or an event on the hosts after `!`. */
  readonly text: string
  /** The exit code that each released version gave, oldest first. Empty if the line is no `runbook` command, or is new. */
  readonly codes: readonly number[]
  /** The exit code of today, where a comment gives one with its reason. */
  readonly corrected?: number
}

export interface Script {
  readonly name: string
  readonly lines: readonly ScriptLine[]
}

export const RECORDED_CODES = /^[\d ]*/

/** Reads scripts.txt, whose head describes the format. */
export function readScripts(): { readonly versions: readonly string[]; readonly scripts: readonly Script[] } {
  const text = readFileSync(SCRIPTS_PATH, 'utf8')
  const scripts: { readonly name: string; readonly lines: ScriptLine[] }[] = []
  for (const [index, line] of text.split('\n').entries()) {
    if (line.startsWith('== ')) scripts.push({ name: line.slice(3), lines: [] })
    if (/^(#|== |$)/.test(line)) continue
    const [command = '', code] = line.replace(RECORDED_CODES, '').split(/ +# now (\d+): \S.*/)
    const codes = RECORDED_CODES.exec(line)?.[0].match(/\d+/g)?.map(Number) ?? []
    const corrected = code !== undefined && { corrected: Number(code) }
    scripts.at(-1)?.lines.push({ number: index + 1, text: command, codes, ...corrected })
  }
  return { versions: /^versions: (.*)$/m.exec(text)?.[1]?.split(' ') ?? [], scripts }
}

/** Returns the exit code that a line must give today: 0 if it ever succeeded, or else that of the newest version. */
export function getPromisedCode({ codes, corrected }: ScriptLine): number | undefined {
  return corrected ?? (codes.includes(0) ? 0 : codes.at(-1))
}
