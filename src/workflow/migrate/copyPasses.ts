import { resolve } from 'node:path'
import { noteChange } from '../../adapters/terminal/changeLog.ts'
import { createImageCopier } from '../../adapters/imageCopy/copyImages.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { handleInterrupts, reportAndExitNow } from '../../adapters/terminal/signals.ts'
import { formatCopyProgress } from '../../run/copyOp.ts'
import {
  type CopyOptions,
  type CopyProgress,
  type CopyResult,
  findCopyFailure,
  type OpenImageCopy,
} from '../../run/images.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { pluralize } from '../../views/layout.ts'
import { failOnRegistryError } from './access.ts'
import { formatRegistryComparison, formatCopyResult } from './copyText.ts'
import type { UnmigratedData } from './leftBehind.ts'
import { confirmAction } from './options.ts'

/** Interval between progress lines when the output is not a terminal. */
const PROGRESS_INTERVAL_MS = 30_000
const REDRAW_MS = 200
const NO_IMAGES_FAILURE = {
  message: 'no image was found to copy',
  help: "check that --except does not exclude every image, and that the source registry's storage is not empty",
}

export interface CopyArgs {
  readonly dryRun: boolean
  readonly yes: boolean
  readonly json: boolean
  readonly output?: string
  readonly quick?: boolean
  readonly parallel: number
  readonly runsDir: string
}

/**
 * Compares two registries, asks for confirmation, and copies the missing images.
 * @param unmigrated a report of the data that will not be migrated, to show to the user
 * @param next the advice to print after the copy, if there were any images
 * @throws CommandError if an image could not be copied, or if the last push of a tag is unknown
 */
export async function compareAndCopy(
  request: OpenImageCopy,
  unmigrated: { readonly data: UnmigratedData; readonly text: string },
  next: string,
  args: CopyArgs,
  io: Io,
): Promise<number> {
  const names = { from: new URL(request.copy.url).host, into: new URL(request.into.url).host }
  const isJson = args.json || args.output === 'json'
  const print = isJson ? io.err : io.out
  const { quietSeconds, ...singlePass } = request
  const ledger = {
    runsDir: resolve(io.cwd, args.runsDir),
    isReadOnly: args.dryRun,
    isTrusted: args.quick === true,
    verified: new Map<string, string>(),
  }
  const options = { parallel: args.parallel, ledger, extraCaFile: io.env['NODE_EXTRA_CA_CERTS'] }
  const copy = async (what: OpenImageCopy): Promise<CopyResult> => {
    const copied = await runPassWithProgress(what, options, io)
    print(formatCopyResult(copied, names))
    return copied
  }
  let result = await runPassWithProgress(singlePass, { ...options, look: true, mayProbe: !args.dryRun }, io)
  print(formatRegistryComparison(result, names) + unmigrated.text)
  const isSwitch = request.isSwitch === true
  let mayHaveSwitched = false
  if (!args.dryRun) {
    if (!args.yes && (result.copied > 0 || isSwitch))
      await confirmAction(`Copy ${pluralize(result.copied, 'image')} to ${names.into}`, io)
    if (result.copied > 0 || result.kept !== undefined) result = await copy(singlePass)
    if (isSwitch && result.images > 0 && findCopyFailure(result, true) === undefined) {
      io.err(
        `now switch the clients to ${names.into}; copying goes on until ${names.from} has received nothing for ${String(quietSeconds)} s\n`,
      )
      mayHaveSwitched = true
      result = await copy(request)
    }
  }
  if (isJson) {
    const document = {
      format: 'runbook.migration/1',
      ...names,
      dryRun: args.dryRun,
      ...result,
      behind: unmigrated.data,
    }
    io.out(`${JSON.stringify(document)}\n`)
  }
  const failure =
    findCopyFailure(result, isSwitch) ?? (isSwitch && result.images === 0 ? NO_IMAGES_FAILURE : undefined)
  if (failure === undefined) {
    if (!args.dryRun && !isSwitch && result.images > 0) io.err(next)
    return exits.ok
  }
  const message = `${failure.message}; nothing was changed in ${names.from}${isSwitch && !mayHaveSwitched ? '. Leave the clients where they are' : ''}`
  const help = sanitizeOutput(failure.help)
  if (!args.dryRun) throw new CommandError('failed', message, help)
  if (result.failed.length === 0) io.err(`${message}\n  = help: ${help}\n`)
  return exits.failed
}

/** Runs one compare or copy pass and shows its progress. Ctrl-C stops the pass immediately. */
async function runPassWithProgress(
  request: OpenImageCopy,
  options: CopyOptions,
  io: Io,
): Promise<CopyResult> {
  const activity = options.look ? 'comparing' : 'copying'
  const stream = io.terminal?.stream
  let lastPrintMs = io.clock.now()
  if (!options.look) noteChange('images were being copied; the finished copies are kept')
  using interrupt = handleInterrupts(() => undefined, reportAndExitNow)
  const onState = (state: CopyProgress): void => {
    const nowMs = io.clock.now()
    if (nowMs - lastPrintMs < (stream ? REDRAW_MS : PROGRESS_INTERVAL_MS)) return
    lastPrintMs = nowMs
    const line = `${activity}: ${formatCopyProgress(state)}`
    if (stream) stream.write(`\r\u001b[2K${line.slice(0, stream.columns - 1)}`)
    else io.err(`${line}\n`)
  }
  try {
    return await failOnRegistryError(
      createImageCopier(io.clock)(request, { ...options, signal: interrupt.signal, onState }),
    )
  } catch (error) {
    const stopSignal = interrupt.stoppedBy()
    if (stopSignal === undefined) throw error
    throw new CommandError(
      stopSignal === 'SIGTERM' ? 'terminated' : 'interrupted',
      `stopped while ${activity}; no image is half copied`,
      'run the same command again; copied images are kept',
    )
  } finally {
    stream?.write('\r\u001b[2K')
  }
}
