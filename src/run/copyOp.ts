import { showOp } from '../plan/show.ts'
import type { ImageCopy, ImageRegistry, Step } from '../plan/step.ts'
import { bindValue, type LateFactReader } from './bind.ts'
import {
  type CopyResult,
  type CopyProgress,
  DROPPED_HEADING,
  findCopyFailure,
  listIncompleteExtras,
  type OpenImageRegistry,
  RegistryError,
  type SkippedImage,
} from './images.ts'
import { formatBytes } from '../plan/size.ts'
import { type StepContext, StepFailed } from './stepContext.ts'
import { createStopFailure } from './waitFor.ts'
import { monotonicMs, type Runtime } from './runtime.ts'

const PROGRESS_INTERVAL_MS = 5_000
/** Maximum number of images named in a message about an image copy. The journal has the full list. */
const MAX_LISTED_IMAGES = 10

/**
 * Copies images from one registry to another. Copying is idempotent, so a stop request aborts the copy immediately.
 * @throws StepFailed, even if only one image could not be copied
 */
export async function runCopyOp(
  step: Step,
  op: ImageCopy,
  index: number,
  readFact: LateFactReader,
  context: StepContext,
): Promise<void> {
  const { runtime, record, stop } = context
  const host = op.on ?? step.host
  const { copyImages } = runtime
  const refuse = (detail: string, help: string): StepFailed =>
    new StepFailed({ why: 'interrupted', host, detail, help, refused: true })
  if (copyImages === undefined)
    throw refuse(
      'images cannot be copied from this machine',
      'run the command on a machine that reaches both registries',
    )
  const request = {
    ...op,
    // A plan copies images only when clients are about to move to the target registry: in a migration, or when undoing a
    // migration.
    isSwitch: true as const,
    copy: await resolveRegistryCredentials(op.copy, runtime, readFact),
    into: await resolveRegistryCredentials(op.into, runtime, readFact),
  }
  const shown = showOp(op)
  record({ kind: 'op-started', step: step.id, op: index, host, shown })
  const logLine = (stream: 'out' | 'err', line: string): void =>
    record({ kind: 'output', step: step.id, host, stream, line: runtime.redact.text(line) })
  const timeout = new AbortController()
  const startMs = monotonicMs(runtime.clock)
  let lastLoggedMs = startMs
  const logProgressAndCheckTimeout = (state: CopyProgress): void => {
    const nowMs = monotonicMs(runtime.clock)
    if (nowMs - startMs > op.timeoutSeconds * 1000) timeout.abort()
    if (nowMs - lastLoggedMs < PROGRESS_INTERVAL_MS) return
    lastLoggedMs = nowMs
    logLine('err', formatCopyProgress(state))
  }
  let result: CopyResult
  try {
    const signal = AbortSignal.any([stop, timeout.signal])
    result = await context.unlessBroken(copyImages(request, { signal, onState: logProgressAndCheckTimeout }))
  } catch (error) {
    const afterSeconds = op.timeoutSeconds
    if (timeout.signal.aborted)
      throw new StepFailed({ why: 'timeout', host, op: index, shown, afterSeconds, lastLines: [] })
    if (stop.aborted) throw new StepFailed(createStopFailure(step, 'stopped while copying images'))
    if (!(error instanceof RegistryError)) throw error
    throw refuse(error.message, error.help)
  }
  for (const line of formatCopyResult(result)) logLine('out', line)
  const failure = findCopyFailure(result, request.isSwitch, listFirstImages)
  if (failure) throw refuse(failure.message, failure.help)
  record({ kind: 'op-ended', step: step.id, op: index, code: 0 })
}

function listFirstImages(images: readonly SkippedImage[]): string {
  const named = images.slice(0, MAX_LISTED_IMAGES).map(({ image, why }) => `${image}: ${why}`)
  const more = images.length > MAX_LISTED_IMAGES ? `; and ${images.length - MAX_LISTED_IMAGES} more` : ''
  return `: ${named.join('; ')}${more}`
}

export async function resolveRegistryCredentials(
  { ca, login, token, ...rest }: ImageRegistry,
  runtime: Runtime,
  readFact: LateFactReader,
): Promise<OpenImageRegistry> {
  return {
    ...rest,
    ...(ca !== undefined && { ca: await bindValue(ca, runtime, readFact) }),
    ...(token && { token: await bindValue(token, runtime, readFact) }),
    ...(login && {
      login: { username: login.username, password: await bindValue(login.password, runtime, readFact) },
    }),
  }
}

/** Formats progress, such as '3 of 12 repositories, 140 images, 20 copied, 1.2 GB'. */
export function formatCopyProgress({ repositories, images, copied, bytes }: CopyProgress): string {
  return `${repositories.done} of ${repositories.all} repositories, ${images} images, ${copied} copied, ${formatBytes(bytes)}`
}

function formatCopyResult(result: CopyResult): readonly string[] {
  const {
    images,
    copied,
    compared,
    bytes,
    failed,
    broken,
    others: targetOnlyTags,
    kept: newerInTarget = [],
    dropped = [],
    conflicts = [],
    stranded = [],
    warnings = [],
    ledgerProblem,
  } = result
  return [
    `${compared} of ${images} digests compared and identical, ${copied} images copied in this run, ${formatBytes(bytes)}`,
    ...failed.map(({ image, why }) => `not copied: ${image}: ${why}`),
    ...broken.map(({ image, why }) => `cannot be pulled from the source registry either: ${image}: ${why}`),
    ...newerInTarget.map(tag => `not overwritten, because its last push went to the target registry: ${tag}`),
    ...conflicts.map(({ image, why }) => `unknown which side is newer: ${image}: ${why}`),
    ...[...stranded, ...listIncompleteExtras(result)].map(
      ({ image, why }) => `stays behind: ${image}: ${why}`,
    ),
    ...warnings.concat(ledgerProblem ?? []).map(warning => `warning: ${warning}`),
    ...(targetOnlyTags.length === 0
      ? []
      : [`only the target registry has ${joinFirstNames(targetOnlyTags)}`]),
    ...(dropped.length === 0 ? [] : [`${DROPPED_HEADING}: ${joinFirstNames(dropped)}`]),
  ]
}

function joinFirstNames(names: readonly string[]): string {
  const more = names.length > MAX_LISTED_IMAGES ? ` and ${names.length - MAX_LISTED_IMAGES} more` : ''
  return `${names.slice(0, MAX_LISTED_IMAGES).join(', ')}${more}`
}
