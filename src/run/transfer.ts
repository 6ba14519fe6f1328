import { createHash } from 'node:crypto'
import type { Session } from '../hosts/session.ts'
import { BLOCK_BYTES } from '../hosts/protocol/calls.ts'
import { showOp } from '../plan/show.ts'
import type { FileUpload, HostName, Step, Transfer } from '../plan/step.ts'
import { type Bytes, readRecord, recordOf, type Store, type StoredRecord, StoreError } from './store.ts'
import { type Meter, meter } from './meter.ts'
import { verifyArchive } from './verifyArchive.ts'
import { type StepContext, StepFailed } from './stepContext.ts'
import { passedMs, type World } from './world.ts'

/** 1 MiB a message: two of them are all that is in memory, one on its way while one is worked on. */
const PIECE_BLOCKS = 16
/** 64 MiB a message where the line takes them as they are read: so much is sent again when it breaks. */
const SENT_BYTES = 1024 * BLOCK_BYTES

/** The help of a failure that no resume mends. Journals are searched for this text, so it must not change. */
export const BAD_ARCHIVE_HELP =
  'this set stays incomplete, and a resume would only check the same file again: make a new set. If that fails too, check the free space of the host and of the store'
/** The same for a file that the store did not deliver, which may pass. */
export const UNREAD_ARCHIVE_HELP =
  'if the store was away, resume. If the file is gone or damaged, make a new set'

/**
 * Carries large files between a host and a store, or from beside the playbook to a host. Each may be carried again as a whole when nobody knows how far it came: what is in the
 * store counts only with its record, and what comes to a host counts only when the op has ended.
 * @throws StepFailed and what `failureOf` knows
 */
export async function transfer(
  step: Step,
  op: Transfer | FileUpload,
  index: number,
  context: StepContext,
): Promise<void> {
  const { world, record } = context
  const host = op.on ?? step.host
  const shown = showOp(op)
  const stop = (detail: string, help: string, mayBeDone = false): StepFailed =>
    new StepFailed({ why: 'interrupted', host, detail, help, ...(!mayBeDone && { refused: true }) })
  const carried = carrierOf(op, host, context)
  if (carried === undefined) throw stop('there is no store here', 'run it where the store can be reached')
  record({ kind: 'op-started', step: step.id, op: index, host, shown })
  const say = (line: string): void => {
    record({ kind: 'output', step: step.id, host, stream: 'out', line: world.redact.text(line) })
  }
  const deadlineMs = passedMs(world.clock) + op.timeoutSeconds * 1000
  const measured = (size: number | undefined): Meter =>
    meter(size, world.clock, say, () => {
      if (passedMs(world.clock) <= deadlineMs) return
      throw new StepFailed({
        why: 'timeout',
        host,
        op: index,
        shown,
        afterSeconds: op.timeoutSeconds,
        lastLines: [],
      })
    })
  try {
    await context.unlessBroken(carried(measured, say))
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    throw stop(error.message, error.help, error.mayBeDone)
  }
  record({ kind: 'op-ended', step: step.id, op: index, code: 0 })
}

type Carried = (measured: (size: number | undefined) => Meter, say: (line: string) => void) => Promise<void>

/** Undefined: here is nothing that it could come from or go to. */
function carrierOf(op: Transfer | FileUpload, host: HostName, context: StepContext): Carried | undefined {
  const { openStore, stream } = context.world
  if ('store' in op)
    return (
      openStore &&
      ((measured, say) => carry(op, host, openStore(op.store, context.sessions), context, measured, say))
    )
  return (
    stream &&
    (async measured => {
      const session = await context.sessions.to(host)
      await send(op, session, stream, measured)
    })
  )
}

async function carry(
  op: Transfer,
  host: HostName,
  store: Store,
  context: StepContext,
  measured: (size: number | undefined) => Meter,
  say: (line: string) => void,
): Promise<void> {
  const { world } = context
  if ('prove' in op) return proveAll(op, store, context, measured, say)
  const session = await context.sessions.to(host)
  if ('keep' in op) {
    let size: number | undefined
    const meterOf = (bytes: number | undefined): Meter => measured((size = bytes))
    const kept = await store.put(op.as, fromHost(session, host, op.keep, meterOf), () => size)
    const entry: StoredRecord = {
      format: 'runbook.kept/1',
      ...kept,
      host,
      keptAt: new Date(world.clock.now()).toISOString(),
    }
    await store.put(recordOf(op.as), one(`${JSON.stringify(entry, null, 2)}\n`))
    say(`${op.as}: ${String(kept.bytes)} bytes, sha256 ${kept.sha256}`)
    return
  }
  const known = await readRecord(store, op.fetch)
  if (known?.sha256 !== op.sha256)
    throw new StoreError(
      `${op.fetch} is not the file that the plan was made for (sha256 ${known?.sha256.slice(0, 12) ?? 'unknown'}, planned ${op.sha256.slice(0, 12)})`,
      'make a new plan',
    )
  const hash = createHash('sha256')
  const secret = op.passphrase === undefined ? undefined : world.secret(op.passphrase.secret)
  if (secret !== undefined) world.redact.add(secret)
  const whole = hashed(store.get(op.fetch), hash)
  await toHost(
    session,
    op.to,
    op.mode,
    secret === undefined ? whole : store.opened(whole, secret),
    measured(known.bytes),
  )
  const sha256 = hash.digest('hex')
  if (sha256 !== op.sha256)
    throw new StoreError(
      `${op.fetch} is corrupt: its sha256 is ${sha256.slice(0, 12)}, and was ${op.sha256.slice(0, 12)} when it was kept`,
      'restore another set: `runbook backup list FILE` names them',
    )
}

async function proveAll(
  op: Extract<Transfer, { prove: unknown }>,
  store: Store,
  { world }: StepContext,
  measured: (size: number | undefined) => Meter,
  say: (line: string) => void,
): Promise<void> {
  const sums: string[] = []
  for (const { name, proof } of op.prove) {
    const known = await readRecord(store, name)
    const secret = proof.passphrase === undefined ? undefined : world.secret(proof.passphrase.secret)
    if (secret !== undefined) world.redact.add(secret)
    const seen = await verifyArchive(
      store,
      { name, proof, known, ...(secret !== undefined && { secret }) },
      measured(known?.bytes),
    )
    if (seen.wrong.length > 0)
      throw new StoreError(seen.wrong.join('; '), seen.isUnread ? UNREAD_ARCHIVE_HELP : BAD_ARCHIVE_HELP)
    say(`${name}: ${String(seen.entries)} entries, sha256 ${seen.sha256}`)
    sums.push(`${seen.sha256}  ${name.slice(name.lastIndexOf('/') + 1)}\n`)
  }
  await store.put(op.manifest, one(sums.join('')))
}

/** The file in pieces, the next one on its way while one is worked on. */
async function* fromHost(
  session: Session,
  host: HostName,
  path: string,
  measured: (size: number | undefined) => Meter,
): Bytes {
  if (session.read === undefined)
    throw new StoreError(`${host} gives no large files`, 'use another transport')
  const ask = (from: number) => session.read?.(path, from, PIECE_BLOCKS) ?? Promise.resolve(undefined)
  let next = ask(0)
  let progress: Meter | undefined
  for (let from = 0; ; from += PIECE_BLOCKS) {
    const piece = await next
    if (piece === undefined)
      throw new StoreError(`${path} cannot be read on ${host}`, 'look at the host, then resume')
    progress ??= measured(piece.size)
    const end = from * BLOCK_BYTES + piece.bytes.length
    const last = end >= piece.size
    if (!last && piece.bytes.length < PIECE_BLOCKS * BLOCK_BYTES)
      throw new StoreError(`${path} on ${host} ends before its end`, 'look at its disk, then resume')
    if (!last) {
      next = ask(from + PIECE_BLOCKS)
      // Whoever stops listening leaves it behind.
      next.catch(() => undefined)
    }
    if (piece.bytes.length > 0) yield piece.bytes
    progress.add(piece.bytes.length)
    if (last) {
      progress.end()
      return
    }
  }
}

async function send(
  { send: file, sha256, bytes, to, mode, continues }: FileUpload,
  session: Session,
  stream: NonNullable<World['stream']>,
  measured: (size: number | undefined) => Meter,
): Promise<void> {
  // Missing, or shorter than planned: found before the host has begun a file that would stay there.
  for await (const _ of stream({ file, sha256, from: Math.max(0, bytes - 1), length: Math.min(1, bytes) }));
  const begun = continues === true ? await whatIsThere(session, to, bytes) : 0
  const progress = measured(bytes - begun)
  for (let from = begun; from === 0 || from < bytes; from += SENT_BYTES) {
    const length = Math.min(SENT_BYTES, bytes - from)
    const read = (): Bytes => stream({ file, sha256, from, length })
    await take(session, to, from / BLOCK_BYTES, { length, read }, mode)
    progress.add(length)
  }
  progress.end()
}

/** So much of a file that came before, in whole blocks. One that is longer than it shall be is none of ours. */
async function whatIsThere(session: Session, path: string, bytes: number): Promise<number> {
  const size = (await session.read?.(path, 0, 1))?.size ?? 0
  return size > bytes ? 0 : Math.floor(size / BLOCK_BYTES) * BLOCK_BYTES
}

/** @throws DepotError unless the host has it */
async function take(
  session: Session,
  ...[path, from, bytes, mode]: Parameters<NonNullable<Session['take']>>
): Promise<void> {
  if (session.take === undefined)
    throw new StoreError('this way to the host takes no large files', 'use another transport')
  const exit = await session.take(path, from, bytes, mode)
  if (exit.code === 0) return
  throw new StoreError(
    `${path} could not be written: ${exit.stderr.trim()}`,
    'look at the disk of the host, then resume',
    exit.code === undefined,
  )
}

async function toHost(
  session: Session,
  path: string,
  mode: string,
  bytes: Bytes,
  progress: Meter,
): Promise<void> {
  let from = 0
  const put = async (piece: Uint8Array): Promise<void> => {
    await take(session, path, from, piece, mode)
    progress.add(piece.length)
    from += PIECE_BLOCKS
  }
  let sent = false
  for await (const piece of pieces(bytes, PIECE_BLOCKS * BLOCK_BYTES)) {
    await put(piece)
    sent = true
  }
  if (!sent) await put(new Uint8Array())
  progress.end()
}

/**
 * The same bytes in pieces of the wanted size, but for the last.
 * @param size may be found out on the way: it is asked anew until a piece is whole
 */
export async function* pieces(bytes: Bytes, size: number | (() => number)): Bytes {
  const sizeOf = typeof size === 'number' ? () => size : size
  let parts: Uint8Array[] = []
  let have = 0
  for await (const part of bytes) {
    let rest = part
    for (let wanted = sizeOf(); have + rest.length >= wanted; wanted = sizeOf()) {
      const fits = wanted - have
      yield Buffer.concat([...parts, rest.subarray(0, fits)])
      rest = rest.subarray(fits)
      parts = []
      have = 0
    }
    if (rest.length > 0) parts.push(rest)
    have += rest.length
  }
  if (have > 0) yield Buffer.concat(parts)
}

async function* hashed(bytes: Bytes, hash: { update(piece: Uint8Array): unknown }): Bytes {
  for await (const piece of bytes) {
    hash.update(piece)
    yield piece
  }
}

// oxlint-disable-next-line typescript/require-await -- a stream of one piece
async function* one(text: string): Bytes {
  yield Buffer.from(text)
}
