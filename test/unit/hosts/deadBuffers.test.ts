import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'

const MODULE = new URL('../../../src/hosts/deadBuffers.ts', import.meta.url).href

/** Drops 256 MiB of packets in a new process, and returns how often V8 collected its young generation meanwhile. */
function countYoungCollections(isCounted: boolean): number {
  const script = `import { GCProfiler } from 'node:v8'
    import { countDeadBuffers } from '${MODULE}'
    const profiler = new GCProfiler()
    profiler.start()
    for (let i = 0; i < 4096; i++) countDeadBuffers(Buffer.allocUnsafe(65536).length * ${Number(isCounted)})
    process.stdout.write(String(profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge').length))`
  return Number(
    execFileSync(process.execPath, ['--input-type=module', '--eval', script], { encoding: 'utf8' }),
  )
}

it('V8 collects the buffers of counted bytes at least every 16 MiB, and others later', () => {
  expect(countYoungCollections(true)).toBeGreaterThanOrEqual(16)
  expect(countYoungCollections(false)).toBeLessThan(16)
})

it('leaves the flags of V8 as they were, so that the code cache stays valid', () => {
  const script = `import { cachedDataVersionTag } from 'node:v8'
    import { countDeadBuffers } from '${MODULE}'
    const before = cachedDataVersionTag()
    countDeadBuffers(1e8)
    process.stdout.write(String(cachedDataVersionTag() === before))`
  const args = ['--input-type=module', '--eval', script]
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe('true')
})
