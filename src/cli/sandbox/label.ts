import type { Io } from '../../adapters/terminal/io.ts'

const LABEL = '[sandbox] simulated hosts; nothing real is reached'

/**
 * Wraps `io` so that the user can always see that they are in a sandbox. A label is printed at startup, in every prompt, at the
 * top of paged output, and again at exit if the output was long.
 */
export function withSandboxLabel(io: Io): Io {
  const printLabel = (): void => io.err(`${io.errStyle.yellow(LABEL)}\n`)
  let lines = 0
  const count = (write: Io['out']) => (text: string) => {
    lines += text.split('\n').length - 1
    write(text)
  }
  const { page = io.out, terminal } = io
  printLabel()
  // Print the label again if it may have scrolled out of view. Our line count misses wrapped lines and the progress display, so
  // do this once half a screen has been printed.
  process.once('exit', () => terminal && lines > terminal.stream.rows / 2 && printLabel())
  return {
    ...io,
    out: count(io.out),
    err: count(io.err),
    page: count(text =>
      page(
        process.stdout.isTTY && text.split('\n').length > process.stdout.rows ? `${LABEL}\n${text}` : text,
      ),
    ),
    question: (text, signal) => io.question(text.replace(/^\n*/, '$&[sandbox] '), signal),
  }
}
