import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { openHostFolderStore } from '../../../../src/adapters/stores/hostFolder.ts'
import { exit } from '../../../../src/os/exit.ts'
import { streamText } from '../../../../src/run/store.ts'
import { localLink } from '../../hosts/localShell.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-host-store-'))
const link = localLink(['/bin/sh'])
const session = createRemoteSession(link, () => link.lose())
const store = openHostFolderStore('h1', folder, () => Promise.resolve(session))
afterAll(async () => {
  await session.close()
  rmSync(folder, { recursive: true })
})

it('reads a text that is longer than one piece', async () => {
  const length = 4 * 1024 * 1024 + 5
  writeFileSync(join(folder, 'long'), 'x'.repeat(length))
  expect((await store.text('long'))?.length).toBe(length)
})

it('tells a missing file from an unreadable one', async () => {
  mkdirSync(join(folder, 'folder'))
  expect(await store.text('missing')).toBeUndefined()
  await expect(store.text('folder')).rejects.toThrow(/^h1: \S+folder cannot be read/)
})

it('fails if the host cannot write, list or remove, or gives only a part of a file', async () => {
  const fail = () => Promise.resolve(exit(1))
  const read = (_: string, from: number) => Promise.resolve({ size: 9, bytes: Buffer.alloc(from ? 0 : 5) })
  const host = { take: fail, exec: fail, probe: async () => [await fail()], read }
  const failing = openHostFolderStore('h1', '/sets', () => Promise.resolve(host as never))
  await expect.soft(failing.put('a/b', streamText('x'))).rejects.toThrow('could not be written')
  await expect.soft(failing.folders()).rejects.toThrow('cannot be listed')
  await expect.soft(failing.remove('a')).rejects.toThrow('could not be removed')
  await expect.soft(failing.text('a/b')).rejects.toThrow('ended before its full size was read')
})
