import type { Io } from '../../adapters/terminal/io.ts'

const LABEL = '[sandbox] simulated hosts; nothing real is reached'

/** Says on every screen that it is the sandbox: first, at each question, in the pager, and again after long output. */
export function withSandboxLabel(io: Io): Io {
  const printLabel = (): void => io.err(`${io.errStyle.yellow(LABEL)}\n`)
  let lines = 0
  const count = (write: Io['out']) => (text: string) => {
    lines += text.split('\n').length - 1
    write(text)
  }
  const { page = io.out, terminal } = io
  printLabel()
  // Wrapped lines and the progress display are not counted, so half a screen is taken for a full one.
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
