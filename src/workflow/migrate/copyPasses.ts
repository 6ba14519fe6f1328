import { formatCopyProgress } from '../../run/copyOp.ts'
import type { CopyProgress, CopyResult, OpenImageCopy } from '../../run/images.ts'
import { pluralize } from '../../views/layout.ts'
import { createImageCopier } from '../images/copyImages.ts'
import { exits, Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { exitNow, handleInterrupts } from '../terminal/signals.ts'
import { quitOnRegistryError } from './access.ts'
import { formatRegistryComparison, formatCopyResult } from './copyText.ts'
import type { UnmigratedData } from './leftBehind.ts'
import { confirmAction } from './options.ts'

/** Interval between progress lines when the output is not a terminal. */
const PROGRESS_INTERVAL_MS = 30_000
const REDRAW_MS = 200

export interface CopyArgs {
  readonly dryRun: boolean
  readonly yes: boolean
  readonly json: boolean
  readonly parallel: number
}

/**
 * Compares two registries, asks for confirmation, and copies the missing images.
 * @param behind a report of the data that will not be migrated, to show to the user
 * @throws Quit if an image could not be copied
 */
export async function compareAndCopy(
  request: OpenImageCopy,
  unmigrated: { readonly data: UnmigratedData; readonly text: string },
  args: CopyArgs,
  io: Io,
): Promise<number> {
  const names = { from: new URL(request.copy.url).host, into: new URL(request.into.url).host }
  const print = args.json ? io.err : io.out
  const { quietSeconds, ...singlePass } = request
  let result = await runPassWithProgress(singlePass, { look: true, parallel: args.parallel }, io)
  print(formatRegistryComparison(result, names) + unmigrated.text)
  if (!args.dryRun && (result.copied > 0 || quietSeconds !== undefined)) {
    if (!args.yes) await confirmAction(`Copy ${pluralize(result.copied, 'image')} to ${names.into}`, io)
    if (quietSeconds !== undefined) {
      if (result.copied > 0)
        print(formatCopyResult(await runPassWithProgress(singlePass, { parallel: args.parallel }, io), names))
      io.err(
        `now switch the clients to ${names.into}; copying goes on until ${names.from} has received nothing for ${String(quietSeconds)} s\n`,
      )
    }
    result = await runPassWithProgress(request, { parallel: args.parallel }, io)
    print(formatCopyResult(result, names))
  }
  if (args.json) {
    const document = {
      format: 'runbook.migration/1',
      ...names,
      dryRun: args.dryRun,
      ...result,
      behind: unmigrated.data,
    }
    io.out(`${JSON.stringify(document)}\n`)
  }
  if (result.failed.length === 0) return exits.ok
  if (args.dryRun) return exits.failed
  throw new Quit(
    'failed',
    `${pluralize(result.failed.length, 'image')} could not be copied; nothing was changed in ${names.from}`,
    'fix the errors, or skip these images with --except, then run the same command again; copied images are kept',
  )
}

/** Runs one compare or copy pass and shows its progress. Ctrl-C stops the pass immediately. */
async function runPassWithProgress(
  request: OpenImageCopy,
  options: { readonly look?: boolean; readonly parallel: number },
  io: Io,
): Promise<CopyResult> {
  const activity = options.look ? 'comparing' : 'copying'
  const stream = io.terminal?.stream
  let lastPrintMs = io.clock.now()
  const interrupt = handleInterrupts(
    () => undefined,
    signal => exitNow(signal === 'SIGTERM' ? exits.terminated : exits.interrupted),
  )
  const onState = (state: CopyProgress): void => {
    const nowMs = io.clock.now()
    if (nowMs - lastPrintMs < (stream ? REDRAW_MS : PROGRESS_INTERVAL_MS)) return
    lastPrintMs = nowMs
    const line = `${activity}: ${formatCopyProgress(state)}`
    if (stream) stream.write(`\r\u001b[2K${line.slice(0, stream.columns - 1)}`)
    else io.err(`${line}\n`)
  }
  try {
    return await quitOnRegistryError(
      createImageCopier(io.clock)(request, { ...options, signal: interrupt.signal, onState }),
    )
  } catch (error) {
    const stopSignal = interrupt.stoppedBy()
    if (stopSignal === undefined) throw error
    throw new Quit(
      stopSignal === 'SIGTERM' ? 'terminated' : 'interrupted',
      `stopped while ${activity}; no image is half copied`,
      'run the same command again; copied images are kept',
    )
  } finally {
    interrupt.release()
    stream?.write('\r\u001b[2K')
  }
}
