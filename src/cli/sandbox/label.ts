import type { Io } from '../../adapters/terminal/io.ts'

const LABEL = '[sandbox] simulated hosts; no real host is contacted'
const NEXT_COMMAND = /^next: /m

/**
 * Wraps `io` so that the user can always see that they are in a sandbox. A label is printed at startup, in every prompt, at the
 * top of paged output, and again at the end of long output, where it precedes the suggested next command.
 */
export function withSandboxLabel(io: Io): Io {
  const printLabel = (): void => io.err(`${io.errStyle.yellow(LABEL)}\n`)
  const { page = io.out, terminal } = io
  let lines = 0
  let endsWithNext = false
  const count = (write: Io['out']) => (text: string) => {
    lines += text.split('\n').length - 1
    endsWithNext = NEXT_COMMAND.test(text)
    write(text)
  }
  // Print the label again if it may have scrolled out of view. Our line count misses wrapped lines and the progress display, so
  // do this once half a screen has been printed.
  const repeatLabel = (): void => {
    if (!terminal || lines <= terminal.stream.rows / 2) return
    lines = 0
    printLabel()
  }
  const labelBeforeNext = (write: Io['out']) => (text: string) => {
    const at = terminal ? text.search(NEXT_COMMAND) : -1
    write(at < 0 ? text : text.slice(0, at))
    if (at < 0) return
    repeatLabel()
    write(text.slice(at))
  }
  printLabel()
  process.once('exit', () => endsWithNext || repeatLabel())
  return {
    ...io,
    out: labelBeforeNext(count(io.out)),
    err: labelBeforeNext(count(io.err)),
    page: count(text =>
      page(
        process.stdout.isTTY && text.split('\n').length > process.stdout.rows ? `${LABEL}\n${text}` : text,
      ),
    ),
    question: (text, signal) => io.question(text.replace(/^\n*/, '$&[sandbox] '), signal),
  }
}
