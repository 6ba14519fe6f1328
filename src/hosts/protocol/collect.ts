import type { Exit } from '../../plan/exit.ts'
import type { ExecOptions } from '../session.ts'

export const MAX_OUTPUT_BYTES = 4 * 1024 * 1024

export interface OutputBuffer {
  add(bytes: Uint8Array): void
  /** Total number of bytes received, including dropped bytes. */
  size(): number
  /** Returns the output as UTF-8. If the output was too long, a note replaces the middle. */
  text(): string
}

/** Buffers output up to `limit` bytes, keeping the beginning and the end. */
export function createOutputBuffer(limit = MAX_OUTPUT_BYTES): OutputBuffer {
  const half = Math.floor(limit / 2)
  const head: Uint8Array[] = []
  const tail: Uint8Array[] = []
  let headBytes = 0
  let tailBytes = 0
  let size = 0
  return {
    add(bytes) {
      size += bytes.length
      const headSpace = half - headBytes
      if (headSpace > 0) {
        const first = bytes.subarray(0, headSpace)
        head.push(Uint8Array.from(first))
        headBytes += first.length
        if (bytes.length <= headSpace) return
        bytes = bytes.subarray(headSpace)
      }
      tail.push(Uint8Array.from(bytes))
      tailBytes += bytes.length
      while (tailBytes - (tail[0]?.length ?? 0) >= half) tailBytes -= tail.shift()?.length ?? 0
    },
    size: () => size,
    text() {
      const first = Buffer.concat(head)
      const last = Buffer.concat(tail)
      const droppedBytes = size - first.length - last.length
      const excessBytes = Math.max(0, last.length - half)
      if (droppedBytes + excessBytes === 0) return Buffer.concat([first, last]).toString()
      return `${first.toString()}\n[runbook: ${droppedBytes + excessBytes} bytes left out]\n${last.subarray(excessBytes).toString()}`
    },
  }
}

/**
 * Splits a stream into lines and calls `onLine` for each. A line that is too long is replaced by a notice.
 * Cutting the line instead could split a secret in two, and the halves would not be masked.
 */
export function createLineSplitter(
  onLine: (text: string) => void,
  limit = MAX_OUTPUT_BYTES,
): { add(bytes: Uint8Array): void; end(): void } {
  let parts: Uint8Array[] = []
  let size = 0
  const append = (bytes: Uint8Array): void => {
    size += bytes.length
    if (size > limit) parts = []
    else if (bytes.length > 0) parts.push(Uint8Array.from(bytes))
  }
  const emitLine = (): void => {
    const line = Buffer.concat(parts)
    if (size > limit) onLine(`[runbook: a line of ${size} bytes left out]`)
    else onLine((line.at(-1) === 13 ? line.subarray(0, -1) : line).toString())
    parts = []
    size = 0
  }
  return {
    add(bytes) {
      for (let end = bytes.indexOf(10); end !== -1; end = bytes.indexOf(10)) {
        append(bytes.subarray(0, end))
        emitLine()
        bytes = bytes.subarray(end + 1)
      }
      append(bytes)
    },
    end() {
      if (size > 0) emitLine()
    },
  }
}

export function appendNote(stderr: string, note: string): string {
  return `${stderr}${stderr === '' || stderr.endsWith('\n') ? '' : '\n'}runbook: ${note}\n`
}

/** Every output line of a command is written to the run's journal. To limit its size, we keep only the first and last lines. */
const FIRST_LINES = 10_000
const LAST_LINES = 1_000
/**
 * Matches the notice that a host inserts where it has dropped part of a long output. The text before the notice is a truncated
 * line, which could hold half a secret that masking would miss, so that text is discarded.
 */
const GAP_NOTE = /\[runbook: \d+ bytes left out\]$/

function createLineLimiter(onLine: (text: string) => void) {
  const held: string[] = []
  let count = 0
  const splitter = createLineSplitter(line => {
    const text = GAP_NOTE.exec(line)?.[0] ?? line
    if (++count <= FIRST_LINES) return onLine(text)
    if (held.push(text) === 2 * LAST_LINES) held.splice(0, LAST_LINES)
  })
  return {
    add: (bytes: Uint8Array) => splitter.add(bytes),
    end(): void {
      splitter.end()
      if (count > FIRST_LINES + LAST_LINES)
        onLine(`[runbook: at least ${count - FIRST_LINES - LAST_LINES} lines left out]`)
      for (const text of held.slice(-LAST_LINES)) onLine(text)
    },
  }
}

export function createJobOutput(onLine: ExecOptions['onLine']) {
  const buffers = { out: createOutputBuffer(), err: createOutputBuffer() }
  const lines = {
    out: createLineLimiter(text => onLine('out', text)),
    err: createLineLimiter(text => onLine('err', text)),
  }
  return {
    offsets: () => ({ out: buffers.out.size(), err: buffers.err.size() }),
    add(stream: 'out' | 'err', bytes: Uint8Array): void {
      buffers[stream].add(bytes)
      lines[stream].add(bytes)
    },
    finish: (code: number | undefined, note?: string): Exit => {
      lines.out.end()
      lines.err.end()
      if (note !== undefined) onLine('err', `runbook: ${note}`)
      const stderr = buffers.err.text()
      return {
        code,
        stdout: buffers.out.text(),
        stderr: note === undefined ? stderr : appendNote(stderr, note),
      }
    },
  }
}
