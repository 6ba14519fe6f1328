import type { Io } from '../../adapters/terminal/io.ts'

const LABEL = '[sandbox] simulated hosts; no real host is contacted'

/**
 * Wraps `io` so that the user can always see that they are in a sandbox. A label is printed at startup, in every prompt, at the
 * top of paged output, and again at the end of long output, but never after the suggested next command.
 */
export function withSandboxLabel(io: Io): Io {
  const printLabel = (): void => io.err(`${io.errStyle.yellow(LABEL)}\n`)
  const { page = io.out, terminal } = io
  let lines = 0
  let endsWithNext = false
  // Repeat the sandbox label before it scrolls out of view. We do so after half a screen, because our line count misses wrapped
  // lines and the progress display.
  const repeatLabel = () => terminal && lines > terminal.stream.rows / 2 && printLabel()
  const count = (write: Io['out']) => (text: string) => {
    lines += text.split('\n').length - 1
    if (text.startsWith('next: ') && !endsWithNext) repeatLabel()
    endsWithNext = /^next: /m.test(text)
    write(text)
  }
  printLabel()
  process.once('exit', () => endsWithNext || repeatLabel())
  return {
    ...io,
    out: count(io.out),
    err: count(io.err),
    page: count(text =>
      page(
        process.stdout.isTTY && text.split('\n').length > process.stdout.rows ? `${LABEL}\n${text}` : text,
      ),
    ),
    question(text, signal) {
      lines = 0
      return io.question(text.replace(/^\n*/, '$&[sandbox] '), signal)
    },
  }
}
