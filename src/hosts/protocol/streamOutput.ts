import type { Writable } from 'node:stream'
import type { Exit } from '../../plan/exit.ts'
import type { CommandLine } from '../commandLine.ts'
import { createOutputBuffer } from './collect.ts'
import type { HostLink } from './link.ts'
import { ceilToSeconds, RESPONSE_GRACE_MS } from './request.ts'
import type { OutputSink } from './shell.ts'

/** Runs a command on a shell of its own, and passes its standard output on as it comes. */
export function streamOutput(
  link: HostLink,
  line: CommandLine,
  output: Writable,
  timeoutMs: number,
): Promise<Exit> {
  let hasBegun = false
  return link.use(async shell => {
    // The link repeats a task after a lost connection, which would write the first bytes twice.
    if (hasBegun || output.destroyed)
      return { code: undefined, stdout: '', stderr: 'the connection was lost meanwhile' }
    const stderr = createOutputBuffer()
    const sink: OutputSink = (_, stream, bytes) => {
      hasBegun = true
      if (stream === 'err') stderr.add(bytes)
      else if (!output.write(bytes)) shell.pause()
    }
    const [resume, close] = [() => shell.resume(), () => shell.close()]
    const statusById = new Map<number, readonly string[]>()
    output.on('drain', resume).on('close', close)
    try {
      const call = { call: 'probe', id: 1, seconds: ceilToSeconds(timeoutMs), line } as const
      await shell.ask([call], [call.id], sink, timeoutMs + RESPONSE_GRACE_MS, statusById)
      const [code] = statusById.get(call.id) ?? []
      return { code: code === undefined ? undefined : Number(code), stdout: '', stderr: stderr.text() }
    } finally {
      output.off('drain', resume).off('close', close)
      resume()
    }
  })
}
