import { ANSI_ESCAPE_CODES, cleanseAnsi, ProcessOutputStream } from 'listr2'
import type { Style } from './layout.ts'

export interface Terminal {
  readonly stream: NodeJS.WriteStream
  readonly style: Style
  readonly unicode: boolean
}

const SAVE_CURSOR = '\u001B7'
const RESTORE_CURSOR = '\u001B8'

/**
 * Redraws the frame in place with a single write. Other output to stderr is buffered until the display ends.
 * The cursor rests at the frame's top, where its position is saved. So a key that the terminal echoes, such as Enter,
 * neither scrolls the screen nor moves the next frame.
 */
export function createScreen({ stream }: Terminal) {
  // We avoid listr2's ProcessOutput class, because it installs signal handlers, and runbook must handle signals itself.
  const output = new ProcessOutputStream(stream)
  const buffered: string[] = []
  let height = 0
  let open = false
  return {
    begin(): void {
      if (open) return
      open = true
      height = 0
      output.write(ANSI_ESCAPE_CODES.CURSOR_HIDE)
      output.hijack(text => buffered.push(cleanseAnsi(text)))
    },
    draw(drawn: (size: { readonly columns: number; readonly rows: number }) => readonly string[]): void {
      if (!open) return
      const lines = drawn({ columns: stream.columns || 80, rows: stream.rows || 24 })
      const toTop = height === 0 ? '' : RESTORE_CURSOR
      const rest = lines.length === 0 ? '' : `\u001B[${lines.length}A${SAVE_CURSOR}`
      // Turn off line wrapping, because wide characters could wrap a line and misplace the next frame.
      const content = lines.map(line => `${line}\u001B[K\n`).join('')
      output.write(`${toTop}\u001B[?7l${content}\u001B[?7h\u001B[J${rest}`)
      height = lines.length
    },
    /**
     * Stops drawing and releases the terminal.
     * @param erases true to erase the frame, so that no stale copy remains when drawing later resumes further down
     */
    end(erases = false): void {
      if (!open) return
      open = false
      if (height > 0) output.write(`${RESTORE_CURSOR}\u001B[${erases ? 'J' : `${height}B`}`)
      output.release()
      for (const text of buffered.splice(0)) if (text !== '') output.write(`${text}\n`)
      output.write(ANSI_ESCAPE_CODES.CURSOR_SHOW)
    },
  }
}
