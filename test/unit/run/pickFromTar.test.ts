import { execFileSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import type { ArchiveSelection } from '../../../src/plan/step.ts'
import { rechunk } from '../../../src/run/bytes.ts'
import { pickFromTar } from '../../../src/run/pickFromTar.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const top = createTempFolder()

/** Runs a script in a new folder, and returns what it prints. */
const runInNewFolder = (script: string, input?: Buffer): Buffer =>
  execFileSync('sh', ['-ec', script], { cwd: mkdtempSync(join(top, 'f')), input })

const pick = (archive: Buffer, selection: ArchiveSelection): Promise<Buffer> =>
  buffer(pickFromTar(rechunk(Readable.from([archive]), 777), selection))

const LONG = 'ä'.repeat(70)
const DESCRIBE = `find . -mindepth 1 -printf '%p %m %s %b %l\\n' | grep -v '^./docs \\|/deep ' | sort; find . -type f | sort | xargs -d '\\n' cksum`

describe.each(['posix', 'gnu'])('a %s archive', format => {
  const fillDocs = `mkdir -p docs/deep && seq 999 >docs/deep/${LONG} && ln -s ${LONG} docs/deep/soft
truncate -s 3M docs/sparse && echo end >>docs/sparse && ln docs/deep/${LONG} docs/hard && chmod 640 docs/hard`
  const archive = runInNewFolder(
    `${fillDocs} && mkdir docs2 && seq 5000 >docs2/${LONG} && : >a && tar --format=${format} --sparse --sort=name -c .`,
  )

  it('gives a folder with its long names, links and holes, and nothing beside it', async () => {
    const unpacked = runInNewFolder(`tar -x && ${DESCRIBE}`, await pick(archive, { path: 'docs' }))
    expect(String(unpacked)).toBe(String(runInNewFolder(`${fillDocs} && ${DESCRIBE}`)))
  })

  it.each([`docs2/${LONG}`, 'docs/sparse', 'a'])('gives the file %s alone', async path => {
    expect(String(runInNewFolder('tar -x && find . -type f', await pick(archive, { path })))).toBe(
      `./${path}\n`,
    )
  })

  it('names a path that it lacks, and the file that a hard link needs', async () => {
    await expect(pick(archive, { path: 'doc' })).rejects.toThrow('has no file or folder doc')
    await expect(pick(archive, { path: 'docs/hard' })).rejects.toThrow(`hard link to docs/deep/${LONG}`)
  })
})

it('gives a repository with its blobs, and neither nested nor similar ones', async () => {
  const digest = (letter: string) => letter.repeat(64)
  const links = Object.entries({ 'team/app': 'ab', 'team/app/sub': 'bc', 'team/app2': 'de' }).flatMap(
    ([name, [manifest = '', layer = '']]) => [
      `repositories/${name}/_manifests/revisions/sha256/${digest(manifest)}/link`,
      `repositories/${name}/_layers/sha256/${digest(layer)}/link`,
      `repositories/${name}/_manifests/tags/1/current/link`,
    ],
  )
  const blobs = ['a', 'b', 'c', 'd', 'e'].map(
    letter => `blobs/sha256/${letter}${letter}/${digest(letter)}/data`,
  )
  const files = [...links, 'incomplete', ...blobs].map(path => `docker/registry/v2/${path}`).join(' ')
  const archive = runInNewFolder(`for f in ${files}; do mkdir -p \${f%/*}; echo x >$f; done; tar -c ${files}`)
  const listed = String(runInNewFolder('tar -t', await pick(archive, { repository: 'team/app' })))
  expect(listed.replaceAll('docker/registry/v2/', '').trim().split('\n')).toEqual([
    ...links.slice(0, 3),
    ...blobs.slice(0, 2),
  ])
  await expect(pick(archive, { repository: 'team' })).rejects.toThrow('has no repository team')
})

it('reads on after the last entry, so that a checksum that fails at the end is noticed', async () => {
  async function* download() {
    yield await Promise.resolve(runInNewFolder(': >a && tar -c a'))
    throw new Error('wrong checksum')
  }
  await expect(buffer(pickFromTar(download(), { path: 'a' }))).rejects.toThrow('wrong checksum')
})

it.each([
  ['in binary', '--format=gnu', 124, '800000000000000000000400'],
  ['in a pax record', '--format=posix --pax-option=size:=1024', 1024 + 124, '30'.repeat(11)],
])('takes the size of a file of 8 GiB or more as it is written: %s', async (_, flags, offset, sizeField) => {
  const archive = runInNewFolder(`head -c 1024 /dev/zero >big && cp big next && tar ${flags} -c big next`)
  archive.write(sizeField, offset, 'hex')
  expect(String(runInNewFolder('tar -t', await pick(archive, { path: 'next' })))).toBe('next\n')
})
