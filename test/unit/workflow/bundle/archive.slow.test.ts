import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { readImageArchive } from '../../../../src/workflow/bundle/archive.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()

function writeArchive(layer: Buffer): string {
  const files = { layer, empty: '', short: '{}', 'manifest.json': '[{"RepoTags":["docker/ucp:3.2.6"]}]' }
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
  execFileSync('tar', ['-czf', 'images.tar.gz', ...Object.keys(files)], { cwd: folder })
  return join(folder, 'images.tar.gz')
}

const plain = Buffer.concat([Buffer.alloc(1_000_000), randomBytes(500_000)])
const compressed = gzipSync(plain)
const frames = Buffer.concat([zstdCompressSync(plain), zstdCompressSync(plain)])

it.each([
  ['a plain layer once', plain, plain.length],
  ['a gzip layer and its unpacked form', compressed, compressed.length + plain.length],
  ['a zstd layer of several frames and its unpacked form', frames, frames.length + 2 * plain.length],
])('counts %s', async (_, layer, bytes) => {
  expect(await readImageArchive(writeArchive(layer))).toEqual({
    names: ['docker/ucp:3.2.6'],
    unpackedBytes: bytes + 2,
  })
})

it('rejects a damaged layer, a truncated archive and another kind of file', async () => {
  expect(await readImageArchive(writeArchive(Buffer.from(compressed).fill(0xff, 10, 200)))).toBeUndefined()
  const path = writeArchive(compressed)
  truncateSync(path, 200_000)
  expect(await readImageArchive(path)).toBeUndefined()
  expect(await readImageArchive(join(folder, 'manifest.json'))).toBeUndefined()
})
