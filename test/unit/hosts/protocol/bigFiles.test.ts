import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, describe, expect, test } from 'vitest'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { BLOCK_BYTES } from '../../../../src/hosts/protocol/calls.ts'
import { localLink, SHELLS } from '../localShell.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()

describe.each(SHELLS)('big files under %s', (name, command) => {
  const link = localLink(command)
  const session = createRemoteSession(link, () => link.close())
  afterAll(() => session.close())
  const file = join(folder, `${name}.bin`)
  const whole = randomBytes(3 * BLOCK_BYTES + 1234)

  test('pieces come raw, with the size of the whole; what is not there is told from what is empty', async () => {
    writeFileSync(file, whole)
    const first = await session.read?.(file, 0, 2)
    const last = await session.read?.(file, 2, 8)
    expect(first?.size).toBe(whole.length)
    expect(Buffer.concat([first?.bytes ?? [], last?.bytes ?? []] as Uint8Array[]).equals(whole)).toBe(true)
    expect(await session.read?.(join(folder, 'nothing'), 0, 1)).toBeUndefined()
  })

  test("a command's output comes raw, and waits for a slow reader", async () => {
    const done = join(folder, `${name}.done`)
    const script = 'cat "$1"; head -c 8000000 /dev/zero; : >"$2"; echo said >&2; exit 5'
    const output = new PassThrough()
    const ended = session.stream?.({ argv: ['sh', '-c', script, 'sh', file, done], env: {} }, output, 20_000)
    await once(output, 'readable')
    await sleep(200)
    expect(existsSync(done)).toBe(false)
    const [all] = await Promise.all([buffer(output), ended?.finally(() => output.end())])
    expect([all.length, sha256(all.subarray(0, whole.length))]).toEqual([whole.length + 8e6, sha256(whole)])
    expect(await ended).toEqual({ code: 5, stdout: '', stderr: 'said\n' })
  })

  test('a stream outlasts its time limit while it prints, and is ended when it stalls', async () => {
    const output = new PassThrough()
    const script = 'for n in 1 2 3 4 5 6 7; do echo $n; sleep 0.2; done; sleep 3'
    const ended = await session.stream?.({ argv: ['sh', '-c', script], env: {} }, output, 1000)
    expect([output.readableLength, ended?.code, ended?.stderr]).toEqual([
      14,
      undefined,
      'no data was received for 1 s',
    ])
  })

  test('a stream that is cut off has no exit code, and is not begun again', async () => {
    const output = new PassThrough()
    const ended = session.stream?.({ argv: ['yes'], env: {} }, output, 20_000)
    await once(output, 'readable')
    output.destroy()
    expect(await ended).toMatchObject({ code: undefined })
  })

  test('a file that cannot be made, or is gone, fails with its cause, and the connection stays', async () => {
    writeFileSync(file, whole)
    const refused = await session.take?.(join(file, 'inner', 'copy'), 0, whole, '0600')
    expect([refused?.code, refused?.stderr]).toEqual([1, expect.stringContaining('Not a directory')])
    expect(await session.take?.(join(folder, 'gone'), 2, whole, '0600')).toMatchObject({ code: 3 })
  })

  test('bytes go there as they are, whatever they are, and a piece sent twice is there once', async () => {
    const to = join(folder, 'new folder', `${name}.copy`)
    const pieces = [whole.subarray(0, 2 * BLOCK_BYTES), whole.subarray(2 * BLOCK_BYTES)]
    expect(await session.take?.(to, 0, pieces[0] ?? whole, '0600')).toMatchObject({ code: 0 })
    expect(await session.take?.(to, 2, pieces[1] ?? whole, '0600')).toMatchObject({ code: 0 })
    expect(await session.take?.(to, 2, pieces[1] ?? whole, '0600')).toMatchObject({ code: 0 })
    expect(sha256(readFileSync(to))).toBe(sha256(whole))
    expect(statSync(to).mode & 0o777).toBe(0o600)
    expect(await session.take?.(to, 9, whole, '0600')).toMatchObject({ code: 3 })
    expect(await session.probe([{ argv: ['echo', 'well'], env: {} }], { timeoutMs: 5000 })).toMatchObject([
      { stdout: 'well\n' },
    ])
  })
})

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}
