import { describe, expect, it } from 'vitest'
import {
  queryStorageCopyComparison,
  canCompareOldAndNewStorage,
  copyComparisonFact,
  compareStorageScript,
} from '../../../../src/products/dtr/copyComparison.ts'
import { testBench } from '../../procedures/testBench.ts'

const ID = '0123456789ab'

describe('whether images were copied, asked of two real folders', () => {
  const host = async (programs: Parameters<typeof testBench>[0] = {}) => {
    const one = testBench({ docker: 'echo "$BENCH/old"', ...programs })
    const files = 'docker/registry/v2/blobs/sha256/aa/aa1 docker/registry/v2/repositories/a/b/_uploads/x/data'
    await one.run(
      `cd "$1" && mkdir -p old new && cd old && for f in ${files} docker/registry/v2/blobs/sha256/bb/bb1; do mkdir -p "$(dirname $f)"; echo "$f" > $f; done; echo m > .runbook-blue.d1`,
      [one.dir],
    )
    const observe = async (most = '500', folder = 'new') => {
      const words = [most, ID, 'path', `${one.dir}/${folder}`]
      const result = await one.run(compareStorageScript, words)
      return copyComparisonFact.parse({ ...result, code: result.code ?? undefined }, undefined)
    }
    return { ...one, observe, sh: (script: string) => one.run(`cd "$1" && ${script}`, [one.dir]) }
  }

  it('names what is missing, or of another size; uploads that never ended and markers are no images', async () => {
    const one = await host()
    expect(await one.observe()).toMatchObject({ looked: 2, missing: 2 })
    await one.sh('cp -r old/docker new/ && rm -r new/docker/registry/v2/repositories')
    expect(await one.observe()).toEqual({ looked: 2, missing: 0, first: '' })
    expect(await one.observe('all')).toEqual({ looked: 2, missing: 0, first: '' })
    await one.sh('echo half > new/docker/registry/v2/blobs/sha256/bb/bb1')
    const first = './docker/registry/v2/blobs/sha256/bb/bb1'
    expect(await one.observe('all')).toEqual({ looked: 2, missing: 1, first })
  })

  it('compares files with blanks and quotes in their names', async () => {
    const one = await host()
    await one.sh(`echo a >"old/read me" && echo b >"old/it's  here" && cp -r old/* new/`)
    expect(await one.observe('all')).toEqual({ looked: 4, missing: 0, first: '' })
    await one.sh('mv "new/read me" "new/read on"')
    expect(await one.observe()).toEqual({ looked: 4, missing: 1, first: './read me' })
  })

  it('does not take what it cannot read of the old storage for copied', async () => {
    const one = await host({ find: 'echo ./docker/registry/v2/blobs/sha256/bb/bb1; exit 1' })
    await one.sh('cp -r old/docker new/')
    expect(await one.observe()).toBeUndefined()
    expect(await one.observe('all')).toBeUndefined()
  })

  it('tells no folder from no answer, and an empty registry lacks nothing', async () => {
    const one = await host()
    expect(await one.observe('500', 'nowhere')).toBeNull()
    await one.sh('rm -r old/docker')
    expect(await one.observe()).toEqual({ looked: 0, missing: 0, first: '' })
    await one.sh('rm -r old')
    expect(await one.observe()).toBeUndefined()
  })
})

it('is asked of folders only, and told from an export that is not mounted yet', () => {
  const replica = { host: 'd1', id: ID, httpPort: 80, httpsPort: 443 }
  const target = ['nfs', '10.0.0.9', '/images', '']
  expect(queryStorageCopyComparison({ kind: 'nfs', url: 'nfs://10.0.0.9/images' }, replica)?.args).toEqual({
    id: ID,
    target,
  })
  expect(queryStorageCopyComparison({ kind: 'local' }, replica)).toBeUndefined()
  const later = copyComparisonFact.parse({ code: 32, stdout: '', stderr: 'mount: bad option' }, undefined)
  expect(canCompareOldAndNewStorage({ kind: 'local' }, later)).toBe(true)
  expect(canCompareOldAndNewStorage({ kind: 's3', bucket: 'b' }, later)).toBe(false)
  // The old storage hangs, and the question with it: then the copy is a person's word.
  const hung = copyComparisonFact.parse({ code: 137, stdout: '', stderr: '' }, undefined)
  expect(canCompareOldAndNewStorage({ kind: 'nfs', url: 'nfs://gone/x' }, hung)).toBe(false)
})
