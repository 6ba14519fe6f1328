import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { faults, findSourcePath, findTestPath } from './faults.ts'

const knownLives: unknown = parse(readFileSync(join(import.meta.dirname, '../lives/known.yml'), 'utf8'))

describe('the planted faults', () => {
  it.each(faults)('"$name" has one place in the sources, and names a test or life that CI runs', fault => {
    expect(findSourcePath(fault)).toMatch(/^src\//)
    if ('life' in fault) expect(knownLives).toHaveProperty([fault.life])
    else expect(findTestPath(fault)).toMatch(/^test\//)
  })
})
