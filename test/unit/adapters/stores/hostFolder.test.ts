import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { openHostFolderStore } from '../../../../src/adapters/stores/hostFolder.ts'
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
