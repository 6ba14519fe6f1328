import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { whyMissing } from '../../support/programs.ts'

it.skipIf(whyMissing('shellcheck') !== undefined)(
  'shellcheck finds nothing in the scripts that hosts run',
  () => {
    const scripts = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(path =>
      path.endsWith('.sh'),
    )
    expect(scripts.length).toBeGreaterThan(0)
    const { stdout } = spawnSync('shellcheck', ['--format=gcc', ...scripts.map(path => join('src', path))], {
      encoding: 'utf8',
    })
    expect(stdout).toBe('')
  },
)
