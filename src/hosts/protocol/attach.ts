import type { Attachment } from '../session.ts'
import type { HostLink } from './link.ts'
import { type OutputSink, ShellLost } from './shell.ts'

/** The longest delay that a timer takes: 24 days. */
const NO_LIMIT_MS = 2 ** 31 - 1

/**
 * Runs a command with its stdin, stdout and stderr connected to the given streams. Opens a new remote shell instead of using the
 * shell pool, because the pool would run the command again after a lost connection.
 */
export async function attachToCommand(
  link: HostLink,
  argv: readonly string[],
  { input, out, err }: Attachment,
): Promise<number | undefined> {
  const shell = await (await link.connection()).shell()
  async function* read(): AsyncIterable<Uint8Array> {
    yield* input
    shell.endInput()
  }
  const sink: OutputSink = (_, stream, bytes) => {
    if (shell.closed()) return
    if (stream === 'err') err.write(bytes)
    else if (!out.write(bytes)) shell.pause()
  }
  const resume = (): void => shell.resume()
  const close = (): void => {
    shell.close()
    // A paused SSH channel never reports that it has closed, so unpause it.
    resume()
  }
  const statusById = new Map<number, readonly string[]>()
  out.on('drain', resume).on('error', close)
  try {
    await shell.ask([{ call: 'attach', id: 1, argv, bytes: { read } }], [1], sink, NO_LIMIT_MS, statusById)
    const [code] = statusById.get(1) ?? []
    return code === undefined ? undefined : Number(code)
  } catch (error) {
    if (error instanceof ShellLost) return undefined
    throw error
  } finally {
    out.off('drain', resume).off('error', close)
    close()
  }
}
