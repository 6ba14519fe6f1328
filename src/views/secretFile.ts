/**
 * Prepares the old and new text for the diff of a file that contains secrets. Text that exists only in the host's copy of the
 * file is never shown, because it may be an old secret.
 */
import { showValue } from '../plan/show.ts'
import { abbreviateReference } from '../plan/sopsFile.ts'
import type { Value } from '../plan/step.ts'
import { HIDDEN_LINE } from './masked.ts'

/** Returns a file's text with a named placeholder for each secret. */
export function showFileContent(value: Value): string {
  if (typeof value === 'string') return value
  if ('join' in value) return value.join.map(showFileContent).join('')
  const name = nameSecret(value)
  return name === undefined ? showValue(value) : `‹secret ${name.replaceAll(/[›\n]/g, ' ')}›`
}

function nameSecret(value: Value): string | undefined {
  if (typeof value === 'string') return undefined
  if ('secret' in value) return abbreviateReference(value.secret)
  if ('encoded' in value) return `${nameSecret(value.encoded) ?? showValue(value.encoded)} | ${value.as}`
  if ('join' in value)
    return value.join.map(part => nameSecret(part) ?? JSON.stringify(showValue(part))).join(' + ')
  const inner = 'json' in value ? nameSecret(value.json) : undefined
  return inner && `${inner} | json`
}

/**
 * A fragment of a file's content. `shown` has placeholders instead of secrets. `written` is the real text, or undefined if that
 * is not known until the run.
 */
export interface Piece {
  readonly shown: string
  readonly written: string | undefined
}

/**
 * Returns the old side of a diff: the host's copy of a file, made safe to display. A line that is also in the new file is shown
 * with placeholders for its secrets. Every other line is hidden, because it may contain an old secret that we cannot recognize.
 */
export function hideLinesOfHost(hostText: string, pieces: readonly Piece[]): string {
  const knownLines = joinPiecesIntoLines(pieces).flatMap(({ shown, written }) =>
    written === undefined ? [] : [{ shown, lines: written.split('\n') }],
  )
  const knownByFirstLine = Map.groupBy(knownLines, ({ lines }) => lines[0])
  const hostLines = hostText.split('\n')
  const result: string[] = []
  for (let position = 0; position < hostLines.length;) {
    const candidates = knownByFirstLine.get(hostLines[position]) ?? []
    const start = position
    const known = candidates.find(({ lines }) => lines.every((line, i) => line === hostLines[start + i]))
    result.push(known?.shown ?? (hostLines[position] === '' ? '' : HIDDEN_LINE))
    position += known?.lines.length ?? 1
  }
  return result.join('\n')
}

/**
 * Regroups a file's fragments into one piece per displayed line. A multi-line secret such as a private key counts as part of one
 * line, because it is displayed as a one-line placeholder.
 */
function joinPiecesIntoLines(pieces: readonly Piece[]): readonly Piece[] {
  const lines: Piece[] = []
  const append = ({ shown, written }: Piece): void => {
    const last = lines.pop() ?? { shown: '', written: '' }
    const isKnown = last.written !== undefined && written !== undefined
    lines.push({ shown: last.shown + shown, written: isKnown ? last.written + written : undefined })
  }
  for (const piece of pieces) {
    const [first = '', ...others] = piece.shown.split('\n')
    const isLiteral = piece.shown === piece.written
    append(isLiteral ? { shown: first, written: first } : piece)
    if (isLiteral) for (const line of others) lines.push({ shown: line, written: line })
  }
  return lines
}
