import { chmodSync, existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, it } from 'vitest'
import { getV8CodeCachePath, createChunkLoader } from '../../../src/cli/codeCache.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()
const kept = join(folder, 'cache', 'apply.code')
/** As scripts/build.mjs writes them. */
const writePiece = (name: string, text: string): void => {
  writeFileSync(
    join(folder, name),
    `(function (exports, require, module, __filename, __dirname, __url) {"use strict";${text}\n})`,
  )
}
writePiece(
  'one.cjs',
  `const two = require('./two.cjs'); exports.said = () => two.word + require('node:path').sep + __url`,
)
writePiece('two.cjs', `module.exports = { word: 'two' }`)

/** Loads the pieces as a start does. Answers what was put by for the next one. */
function start(at = kept): number | undefined {
  const { load, saveCache } = createChunkLoader(folder, at)
  const one = load('one.cjs') as { readonly said: () => string }
  expect(one.said()).toBe(`two/file://${folder}/one.cjs`)
  expect(load('one.cjs')).toBe(one)
  saveCache()
  return existsSync(kept) ? statSync(kept).ino : undefined
}

describe('the pieces of the shipped program', () => {
  beforeEach(() => {
    rmSync(join(folder, 'cache'), { recursive: true, force: true })
  })

  it('are compiled once, and what came of it is there for the next start', () => {
    const made = start()
    expect(made).toBeGreaterThan(0)
    expect(statSync(kept).mode & 0o777).toBe(0o600)
    // V8 took it: otherwise it would have been put by anew.
    expect(start()).toBe(made)
  })

  it('stay in the cache while the command needs others, until another build starts', () => {
    const startWith = (...names: readonly string[]): number => {
      const { load, saveCache } = createChunkLoader(folder, kept)
      names.forEach(load)
      saveCache()
      return statSync(kept).ino
    }
    for (const name of ['a.cjs', 'b.cjs', 'later.cjs']) writePiece(name, `exports.name = '${name}'`)
    startWith('two.cjs', 'a.cjs')
    const ofBoth = startWith('two.cjs', 'b.cjs')
    expect(startWith('two.cjs', 'a.cjs')).toBe(ofBoth)
    startWith('later.cjs')
    expect(readFileSync(kept, 'latin1')).not.toContain('two.cjs')
  })

  it('keep the characters beyond ASCII that esbuild leaves in regular expressions', () => {
    writePiece('units.cjs', 'exports.pattern = /^\\d+µs$/')
    const { pattern } = createChunkLoader(folder, undefined).load('units.cjs') as { pattern: RegExp }
    expect('15µs').toMatch(pattern)
  })

  it.each([
    ['cut off', () => truncateSync(kept, 200)],
    ['damaged', () => writeFileSync(kept, readFileSync(kept).fill(0, 300, 310))],
    ['to be written by others, who could put in code', () => chmodSync(kept, 0o620)],
    ['of nothing', () => truncateSync(kept, 0)],
  ])('do without what was put by when it is %s, and make it anew', (_, damageCache) => {
    const made = start()
    damageCache()
    const again = start()
    expect(again).not.toBe(made)
    expect(start()).toBe(again)
  })

  it('do without where nothing can be put by', () => {
    expect(start('/proc/none/runbook/apply.code')).toBeUndefined()
    expect(start(join(folder, 'one.cjs', 'apply.code'))).toBeUndefined()
  })

  it('are kept by command, in the folder for such things', () => {
    expect(getV8CodeCachePath('apply', { XDG_CACHE_HOME: '/c' })).toBe('/c/runbook/apply.code')
    expect(getV8CodeCachePath('apply', {})).toMatch(/\/\.cache\/runbook\/apply\.code$/)
    for (const other of [undefined, '--help', '../x', 'site.yml', 'demo'])
      expect(getV8CodeCachePath(other, {})).toBeUndefined()
  })
})
