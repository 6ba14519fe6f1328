import type { Session } from '../hosts/session.ts'
import { BLOCK_BYTES } from '../hosts/protocol/calls.ts'
import { showOp } from '../plan/show.ts'
import type { FileRelay, FileUpload, HostName, Step, Transfer } from '../plan/step.ts'
import { handOver, rechunk } from './bytes.ts'
import { captureOutput, CommandFailed } from './captureOutput.ts'
import { pickFromTar, SelectionError } from './pickFromTar.ts'
import {
  type Bytes,
  DamagedFileError,
  ignoreStoreError,
  readDamage,
  readRecord,
  type Store,
  StoreError,
  type StoreWatcher,
  streamText,
  writeDamage,
  writeRecord,
} from './store.ts'
import { throwWithoutDoubt, type WatchedStore, withStallLimit } from './stall.ts'
import { createSha256 } from './sha256.ts'
import { type Meter, createMeter } from './meter.ts'
import { describeVerifiedArchive, verifyArchive } from './verifyArchive.ts'
import { type StepContext, StepFailed, type TransferContext } from './stepContext.ts'
import { monotonicMs, type Runtime } from './runtime.ts'

/** Files are transferred in pieces of 1 MiB. */
const PIECE_BLOCKS = 16
/**
 * A file from the backup store is sent to a host in chunks of 8 MiB. Each chunk costs two round trips and a few remote processes.
 */
const FETCH_PIECE_BLOCKS = 128
/** Number of pieces of a download that are requested at once. Each occupies one of the connection's shells for a round trip. */
const PIECES_AHEAD = 4
/** Bytes per streamed upload (64 MiB). At most this much is resent after a lost connection. */
const UPLOAD_BYTES = 1024 * BLOCK_BYTES

const ARCHIVE_HELP = {
  corrupt:
    'this backup stays incomplete, and a resume would only check the same file again: make a new backup. If that fails too, check the free space of the host and of the store',
  unread: 'if the backup store was unreachable, resume. If the file is gone or damaged, make a new backup',
}

const OTHER_SET_HELP = 'restore another backup: `runbook backup list FILE` shows the backups'
const OTHER_PATH_HELP = 'restore another path, or from another backup'

class ArchiveError extends StoreError {
  readonly archive: keyof typeof ARCHIVE_HELP
  constructor(message: string, archive: keyof typeof ARCHIVE_HELP, help = ARCHIVE_HELP[archive]) {
    super(message, help)
    this.archive = archive
  }
}

/**
 * Transfers a large file between a host and a backup store, the controller or another host.
 * An interrupted transfer is safe to repeat, because a partial file is never taken for a complete one.
 */
export async function runTransferOp(
  step: Step,
  op: Transfer | FileUpload | FileRelay,
  index: number,
  context: StepContext,
): Promise<void> {
  const { runtime, record } = context
  const host = op.on ?? step.host
  const shown = showOp(op)
  const interrupted = (error: StoreError): StepFailed =>
    new StepFailed({
      why: 'interrupted',
      host,
      detail: error.message,
      help: error.help,
      ...(!error.mayBeDone && { refused: true }),
      ...(error instanceof ArchiveError && { archive: error.archive }),
    })
  const runTransfer = selectTransferRunner(step, op, runtime)
  if (runTransfer === undefined)
    throw interrupted(
      new StoreError(
        'no backup store is available to this command',
        'run the command on a machine that can reach the backup store',
      ),
    )
  record({ kind: 'op-started', step: step.id, op: index, host, shown })
  const log = (line: string): void => {
    record({ kind: 'output', step: step.id, host, stream: 'out', line: runtime.redact.text(line) })
  }
  const deadlineMs = monotonicMs(runtime.clock) + op.timeoutSeconds * 1000
  const startMeter = (size: number | undefined): Meter =>
    createMeter(size, runtime.clock, log, () => {
      // Only uploads of local files have an overall deadline. Other transfers may take any time, and fail if a request stalls.
      if (!('send' in op) || monotonicMs(runtime.clock) <= deadlineMs) return
      const afterSeconds = op.timeoutSeconds
      throw new StepFailed({ why: 'timeout', host, op: index, shown, afterSeconds, lastLines: [] })
    })
  try {
    await context.unlessBroken(runTransfer({ ...context, host, startMeter, log }))
  } catch (error) {
    if (error instanceof CommandFailed) {
      const { code, lastLines } = error
      record({ kind: 'op-ended', step: step.id, op: index, code })
      throw new StepFailed({ why: 'exit', host, op: index, shown, code, lastLines })
    }
    if (!(error instanceof StoreError)) throw error
    throw interrupted(error)
  }
  record({ kind: 'op-ended', step: step.id, op: index, code: 0 })
}

type StartMeter = TransferContext['startMeter']
type TransferRunner = (context: TransferContext) => Promise<void>

function selectTransferRunner(
  step: Step,
  op: Transfer | FileUpload | FileRelay,
  runtime: Runtime,
): TransferRunner | undefined {
  const { openStore, stream } = runtime
  if ('relay' in op)
    return async context =>
      (await import('./relayFile.ts')).relayFile(op, step.host, context).catch(throwWithoutDoubt)
  if ('store' in op) {
    if (openStore === undefined) return undefined
    return context => {
      const open = (watcher?: StoreWatcher): Store => openStore(op.store, context.sessions, watcher)
      const transfer = (watched: WatchedStore) => runStoreTransfer(op, watched, context)
      if (op.stallSeconds === undefined) return transfer({ store: open() })
      return withStallLimit(op.stallSeconds, open, context.log, transfer)
    }
  }
  if (stream === undefined) return undefined
  return async ({ sessions, host, startMeter }) =>
    uploadLocalFile(op, await sessions.to(host), stream, startMeter)
}

async function runStoreTransfer(
  op: Transfer,
  watched: WatchedStore,
  context: TransferContext,
): Promise<void> {
  const { store } = watched
  const { runtime, host, startMeter, log } = context
  if ('prove' in op) return verifyStoredFiles(op, store, context)
  const session = await context.sessions.to(host)
  if ('as' in op) {
    let size: number | undefined
    const meterOf = (bytes: number | undefined): Meter => startMeter((size = bytes))
    const storedFile =
      'keep' in op
        ? await store.put(op.as, streamFromHost(session, host, op.keep, meterOf), () => size)
        : await captureOutput(op, { ...watched, session, meter: startMeter(undefined), log }, context)
    const keptAt = new Date(runtime.clock.now()).toISOString()
    await writeRecord(store, op.as, { ...storedFile, host, keptAt })
    log(`${op.as}: ${storedFile.bytes} bytes, sha256 ${storedFile.sha256}`)
    return
  }
  try {
    await fetchToHost(op, session, store, context)
  } catch (error) {
    if (error instanceof SelectionError)
      throw new ArchiveError(`${op.fetch} ${error.message}`, 'corrupt', OTHER_PATH_HELP)
    if (!(error instanceof DamagedFileError)) throw error
    const [backupName = '', file = ''] = op.fetch.split('/')
    const problem = error.message.startsWith(op.fetch) ? error.message : `${op.fetch}: ${error.message}`
    const known = await readDamage(store, backupName).catch(ignoreStoreError)
    if (known) await writeDamage(store, backupName, { ...known, [file]: problem }).catch(ignoreStoreError)
    throw new ArchiveError(problem, 'corrupt', OTHER_SET_HELP)
  }
}

/**
 * Sends a file from the backup store to a host. The last chunk is sent only after the file's checksum has matched, so a copy on
 * the host that has the full size is known to be intact.
 */
async function fetchToHost(
  op: Extract<Transfer, { fetch: string }>,
  session: Session,
  store: Store,
  { runtime, startMeter }: TransferContext,
): Promise<void> {
  const storedRecord = await readRecord(store, op.fetch)
  if (storedRecord?.sha256 !== op.sha256)
    throw new StoreError(
      `${op.fetch} is not the file that the plan was made for (sha256 ${storedRecord?.sha256.slice(0, 12) ?? 'unknown'}, planned ${op.sha256.slice(0, 12)})`,
      'make a new plan',
    )
  if (op.reuses && (await session.read?.(op.to, 0, 1))?.size === storedRecord.bytes) return
  const verified = verifyWhileStreaming(store.get(op.fetch), op, startMeter(storedRecord.bytes))
  const decrypted = op.passphrase ? store.opened(verified, runtime.secret(op.passphrase.secret)) : verified
  try {
    await streamToHost(session, op.to, op.mode, op.pick ? pickFromTar(decrypted, op.pick) : decrypted)
  } catch (error) {
    // Empty the partial file, because it is useless and may have filled the host's disk.
    if (error instanceof StoreError || error instanceof SelectionError)
      await session.take?.(op.to, 0, new Uint8Array(), op.mode)
    throw error
  }
}

async function* verifyWhileStreaming(
  bytes: Bytes,
  { fetch: name, sha256: expected }: Extract<Transfer, { fetch: string }>,
  progress: Meter,
): Bytes {
  const hash = createSha256()
  for await (const piece of bytes) {
    await hash.update(piece)
    progress.add(piece.length)
    yield piece
  }
  progress.end()
  const sha256 = await hash.digest()
  if (sha256 !== expected)
    throw new DamagedFileError(
      `${name} is corrupt: its sha256 is ${sha256.slice(0, 12)}, but was ${expected.slice(0, 12)} when it was stored`,
      OTHER_SET_HELP,
    )
}

async function verifyStoredFiles(
  op: Extract<Transfer, { prove: unknown }>,
  store: Store,
  { runtime, startMeter, log }: TransferContext,
): Promise<void> {
  const sums: string[] = []
  for (const { name, proof } of op.prove) {
    const storedRecord = await readRecord(store, name)
    const secret = proof.passphrase === undefined ? undefined : runtime.secret(proof.passphrase.secret)
    const request = { name, proof, known: storedRecord, ...(secret !== undefined && { secret }) }
    const result = await verifyArchive(store, request, startMeter(storedRecord?.bytes))
    if (result.wrong.length > 0)
      throw new ArchiveError(result.wrong.join('; '), result.isUnread ? 'unread' : 'corrupt')
    log(describeVerifiedArchive(name, result))
    for (const warning of result.warnings) log(warning)
    sums.push(`${result.sha256}  ${name.slice(name.lastIndexOf('/') + 1)}\n`)
  }
  await store.put(op.manifest, streamText(sums.join('')))
}

/** Streams a file from a host in chunks. The first response includes the file's size, and after that we request chunks ahead. */
async function* streamFromHost(
  session: Session,
  host: HostName,
  path: string,
  startMeter: StartMeter,
): Bytes {
  if (session.read === undefined)
    throw new StoreError(`the connection to ${host} cannot download large files`, 'use another SSH transport')
  const readPiece = (from: number) => session.read?.(path, from, PIECE_BLOCKS) ?? Promise.resolve(undefined)
  const pending = [readPiece(0)]
  let firstUnrequested = PIECE_BLOCKS
  let progress: Meter | undefined
  for (let from = 0; ; from += PIECE_BLOCKS) {
    const piece = await pending.shift()
    if (piece === undefined)
      throw new StoreError(`${path} cannot be read on ${host}`, 'check the host, then resume')
    progress ??= startMeter(piece.size)
    const end = from * BLOCK_BYTES + piece.bytes.length
    const isLast = end >= piece.size
    if (!isLast && piece.bytes.length < PIECE_BLOCKS * BLOCK_BYTES)
      throw new StoreError(
        `${path} on ${host} ended before its full size was read`,
        "check the host's disk, then resume",
      )
    while (pending.length < PIECES_AHEAD && firstUnrequested * BLOCK_BYTES < piece.size) {
      const next = readPiece(firstUnrequested)
      // Avoid an unhandled rejection if the consumer stops early.
      next.catch(() => undefined)
      pending.push(next)
      firstUnrequested += PIECE_BLOCKS
    }
    const { length } = piece.bytes
    if (length > 0) yield handOver(piece.bytes)
    progress.add(length)
    if (isLast) break
  }
  progress.end()
}

async function uploadLocalFile(
  { send: file, sha256, bytes, to, mode, continues: canResume }: FileUpload,
  session: Session,
  stream: NonNullable<Runtime['stream']>,
  startMeter: StartMeter,
): Promise<void> {
  // Read the last byte first, to detect a missing or short file before a partial copy is left on the host.
  const lastByte = stream({ file, sha256, from: Math.max(0, bytes - 1), length: Math.min(1, bytes) })
  for await (const _ of lastByte);
  const resumeOffset = canResume === true ? await findResumeOffset(session, to, bytes) : 0
  const progress = startMeter(bytes - resumeOffset)
  for (let from = resumeOffset; from === 0 || from < bytes; from += UPLOAD_BYTES) {
    const length = Math.min(UPLOAD_BYTES, bytes - from)
    const read = (): Bytes => stream({ file, sha256, from, length })
    await writeChunkToHost(session, to, from / BLOCK_BYTES, { length, read }, mode)
    progress.add(length)
  }
  progress.end()
}

/** Returns the size of an earlier partial upload, rounded down to whole blocks. Returns 0 if the file is too long. */
async function findResumeOffset(session: Session, path: string, bytes: number): Promise<number> {
  const size = (await session.read?.(path, 0, 1))?.size ?? 0
  return size > bytes ? 0 : Math.floor(size / BLOCK_BYTES) * BLOCK_BYTES
}

async function writeChunkToHost(
  session: Session,
  ...[path, from, bytes, mode]: Parameters<NonNullable<Session['take']>>
): Promise<void> {
  if (session.take === undefined)
    throw new StoreError('the connection to the host cannot upload large files', 'use another SSH transport')
  const exit = await session.take(path, from, bytes, mode)
  if (exit.code === 0) return
  const mayBeWritten = exit.code === undefined
  throw new StoreError(
    `${path} could not be written: ${exit.stderr.trim()}`,
    'check the disk of the host, then resume',
    mayBeWritten,
  )
}

async function streamToHost(session: Session, path: string, mode: string, bytes: Bytes): Promise<void> {
  let blockOffset = 0
  for await (const piece of rechunk(bytes, FETCH_PIECE_BLOCKS * BLOCK_BYTES)) {
    await writeChunkToHost(session, path, blockOffset, piece, mode)
    blockOffset += FETCH_PIECE_BLOCKS
  }
  if (blockOffset === 0) await writeChunkToHost(session, path, 0, new Uint8Array(), mode)
}
