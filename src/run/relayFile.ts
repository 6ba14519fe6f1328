// Streams a host's file through the controller. The size is read once, so a growing log is copied only up to its initial size.
import { BLOCK_BYTES } from '../hosts/protocol/calls.ts'
import type { Session } from '../hosts/session.ts'
import { isPlainFilePath } from '../plan/fileCopies.ts'
import { formatBytes } from '../plan/size.ts'
import type { FileRelay, HostName } from '../plan/step.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import { bindValue } from './bind.ts'
import { type HostFile, openHostFile } from './hostFile.ts'
import { createSha256 } from './sha256.ts'
import { createHostQueryReader, type TransferContext } from './stepContext.ts'
import { type Bytes, StoreError } from './store.ts'

/** The file is streamed in ranges of 256 MiB. If the connection to the receiving host is lost, at most one range is resent. */
const RANGE_BYTES = 4096 * BLOCK_BYTES

interface Source {
  readonly path: string
  readonly file: HostFile
  readonly size: number
  /** The source host computes the checksum in parallel with the transfer. */
  readonly sha256: Promise<string>
}

export async function relayFile(op: FileRelay, receiver: HostName, context: TransferContext): Promise<void> {
  const path = await bindValue(op.relay, context.runtime, createHostQueryReader(context))
  if (!isPlainFilePath(path))
    throw new StoreError(
      `the source '${escapeToOneLine(path.slice(0, 200))}' is not a plain absolute path`,
      "make the earlier step print a single path that starts with '/' and has no '..', '.' or '//', then apply again",
    )
  const ended = new AbortController()
  const end = (): void => ended.abort()
  const open = async (host: HostName, name: string): Promise<HostFile> => {
    const session = await context.sessions.to(host)
    return openHostFile(name, { host, session, timeoutSeconds: op.timeoutSeconds, stop: ended.signal })
  }
  context.stop.addEventListener('abort', end)
  if (context.stop.aborted) end()
  try {
    const file = await open(context.host, path)
    const size = await file.size()
    const source = { path, file, size, sha256: file.sha256(size) }
    // A failure is thrown when the digest is awaited, and must not count as unhandled until then.
    source.sha256.catch(() => undefined)
    if (op.to === 'downloads') await download(source, context)
    else {
      const [target, part] = [await open(receiver, op.to.path), await open(receiver, op.to.part)]
      const session = await context.sessions.to(receiver)
      await sendToHost(source, { host: receiver, session, target, part, partPath: op.to.part }, context)
    }
  } finally {
    context.stop.removeEventListener('abort', end)
    end()
  }
}

async function download(
  { path, file, size, sha256 }: Source,
  { runtime, host, startMeter, log }: TransferContext,
): Promise<void> {
  if (runtime.saveDownload === undefined)
    throw new StoreError('this command has no download folder', 'run the step with `runbook apply`')
  async function* readAndVerify(): Bytes {
    const [hash, meter] = [createSha256(), startMeter(size)]
    for await (const piece of file.read(0, size)) {
      await hash.update(piece)
      meter.add(piece.length)
      yield piece
    }
    meter.end()
    const [seen, expected] = [await hash.digest(), await sha256]
    if (seen === expected) return
    throw new StoreError(
      `the download from ${host} has sha256 ${seen.slice(0, 12)}, but ${path} on the host has ${expected.slice(0, 12)}; it was not saved`,
      'resume when nothing is writing to the file',
    )
  }
  const saved = await runtime.saveDownload(host, path, readAndVerify())
  log(`${saved}: ${size} bytes, sha256 ${await sha256}`)
}

interface Receiver {
  readonly host: HostName
  readonly session: Session
  readonly target: HostFile
  readonly part: HostFile
  readonly partPath: string
}

async function sendToHost(source: Source, receiver: Receiver, context: TransferContext): Promise<void> {
  const { host, target, partPath } = receiver
  const { size } = source
  const hasSameSize = (await target.sizeUnlessLink()) === size && size > 0
  const isThere = hasSameSize && (await target.sha256(size)) === (await source.sha256)
  if (isThere) context.log(`${host} already has this content`)
  else await fillPart(source, receiver, context)
  const sha256 = await source.sha256
  await writeText(receiver, `${partPath}.sha256`, isThere ? 'there' : sha256)
  context.log(`${source.path}: ${size} bytes, sha256 ${sha256}`)
}

async function fillPart(
  source: Source,
  receiver: Receiver,
  { startMeter, log }: TransferContext,
): Promise<void> {
  const { host, session, part, partPath } = receiver
  const start = await countReusableBytes(source, part)
  if (start > 0) log(`resuming the copy: ${host} already has the first ${formatBytes(start)}`)
  // Create an empty file first, to fail early if the folder is not writable.
  else await writeText(receiver, partPath, '')
  const meter = startMeter(source.size - start)
  for (let from = start; from === 0 || from < source.size; from += RANGE_BYTES) {
    const length = Math.min(RANGE_BYTES, source.size - from)
    async function* read(): Bytes {
      for await (const piece of source.file.read(from, length)) {
        meter.add(piece.length)
        yield piece
      }
    }
    const exit = await session.take?.(partPath, from / BLOCK_BYTES, { length, read }, '0600')
    if (exit?.code === 0) continue
    // Empty the partial file, because it may have filled the host's disk.
    await session.take?.(partPath, 0, new Uint8Array(), '0600')
    throw createWriteError(
      host,
      partPath,
      exit?.stderr ?? 'the connection to the host cannot upload large files',
    )
  }
  meter.end()
}

/** Returns how many bytes of an interrupted copy can be reused, in whole blocks. Returns 0 if they differ from the source. */
async function countReusableBytes({ file, size }: Source, part: HostFile): Promise<number> {
  // Always resend at least one byte, because the write also truncates a partial file that is too long.
  const left = Math.min(await part.ownSize(), size - 1)
  const length = Math.floor(left / BLOCK_BYTES) * BLOCK_BYTES
  if (length <= 0) return 0
  const [ofSource, ofPart] = await Promise.all([file.sha256(length), part.sha256(length)])
  return ofSource === ofPart ? length : 0
}

async function writeText({ host, session }: Receiver, path: string, text: string): Promise<void> {
  const exit = await session.write(path, Buffer.from(text), '0600')
  if (exit.code !== 0) throw createWriteError(host, path, exit.stderr)
}

function createWriteError(host: HostName, partPath: string, stderr: string): StoreError {
  const folder = partPath.slice(0, partPath.lastIndexOf('/')) || '/'
  const [reason = ''] = stderr.trim().split('\n')
  return new StoreError(
    escapeToOneLine(`the copy could not be written into ${folder} on ${host}: ${reason}`),
    'check that the folder is writable and has room for the whole file, then resume',
  )
}
