import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { faults, findSourcePath, findTestPath } from './faults.ts'

const knownLives: unknown = parse(readFileSync(join(import.meta.dirname, '../lives/known.yml'), 'utf8'))

it.each(faults.map(fault => [fault.name, fault] as const))(
  'the planted fault "%s" has one place in the sources, and a test or life that CI runs',
  (_, fault) => {
    expect(findSourcePath(fault)).toMatch(/^src\//)
    if ('life' in fault) expect(knownLives).toHaveProperty([fault.life])
    else expect(findTestPath(fault)).toMatch(/^test\//)
  },
)
