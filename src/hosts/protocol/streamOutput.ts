import type { Writable } from 'node:stream'
import type { Exit } from '../../plan/exit.ts'
import type { CommandLine } from '../commandLine.ts'
import { createLineSplitter, createOutputBuffer } from './collect.ts'
import type { HostLink } from './link.ts'
import { ceilToSeconds, RESPONSE_GRACE_MS } from './request.ts'
import type { OutputSink } from './shell.ts'

/**
 * A last-resort timeout for a streaming command, in case the broken pipe does not end it after we stop reading. 24 days is close
 * to the maximum of a Node timer.
 */
const LONGEST_MS = 24 * 86_400_000

/** Runs a command on a dedicated shell, and streams its stdout to `output`. Gives up after `timeoutMs` without output. */
export function streamOutput(
  link: HostLink,
  line: CommandLine,
  output: Writable,
  timeoutMs: number,
  onErrorLine?: (text: string) => void,
): Promise<Exit> {
  let hasBegun = false
  return link.use(async shell => {
    // `link.use` calls this function again after a lost connection. Rerunning the command would duplicate the output so far.
    if (hasBegun || output.destroyed)
      return { code: undefined, stdout: '', stderr: 'the connection was lost meanwhile' }
    let stallTimer: NodeJS.Timeout | undefined
    const stderr = createOutputBuffer()
    const stalled = new Promise<'stalled'>(
      resolve => (stallTimer = setTimeout(resolve, timeoutMs, 'stalled')),
    )
    // Stop waiting as soon as the caller closes `output`. A frozen host would never confirm that the SSH channel is closed.
    const unwanted = new Promise<void>(resolve => output.once('close', resolve))
    const errorLines = onErrorLine && createLineSplitter(onErrorLine)
    const sink: OutputSink = (_, stream, bytes) => {
      hasBegun = true
      if (output.destroyed) return
      if (stream === 'err') errorLines?.add(bytes)
      if (stream === 'out') stallTimer?.refresh()
      if (stream === 'err') stderr.add(bytes)
      else if (!output.write(bytes)) shell.pause()
    }
    const [resume, close] = [() => shell.resume(), () => shell.close()]
    const statusById = new Map<number, readonly string[]>()
    output.on('drain', resume).on('close', close)
    try {
      const call = { call: 'probe', id: 1, seconds: ceilToSeconds(LONGEST_MS), line } as const
      const answered = shell.ask([call], [call.id], sink, LONGEST_MS + RESPONSE_GRACE_MS, statusById)
      if ((await Promise.race([answered, stalled, unwanted])) === 'stalled') {
        close()
        return {
          code: undefined,
          stdout: '',
          stderr: `no data was received for ${ceilToSeconds(timeoutMs)} s`,
        }
      }
      const [code] = statusById.get(call.id) ?? []
      return { code: code === undefined ? undefined : Number(code), stdout: '', stderr: stderr.text() }
    } finally {
      clearTimeout(stallTimer)
      output.off('drain', resume).off('close', close)
      resume()
    }
  })
}
