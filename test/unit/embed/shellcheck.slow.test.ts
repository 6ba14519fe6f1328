import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { splitScript } from '../../../src/embed/script.ts'
import { whyMissing } from '../../support/programs.ts'

/** Notes are matters of style. They count for the agent and for the playbook's steps, which handle a user's values. */
const IGNORED_NOTE = /^(?!hosts\/agent\/|steps\/)\S+ note: (?!Not following).*\n/gm

it.skipIf(whyMissing('shellcheck') !== undefined)(
  'shellcheck finds nothing in the scripts that hosts run',
  () => {
    const scripts = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(path =>
      path.endsWith('.sh'),
    )
    expect(scripts.length).toBeGreaterThan(150)
    // A file is checked as part of a script that includes it, unless that script may excuse its findings.
    const included = scripts
      .filter(path => !readFileSync(`src/${path}`, 'utf8').includes('# shellcheck '))
      .flatMap(path => splitScript(path).flatMap(piece => (typeof piece === 'string' ? [] : piece.include)))
    const args = ['--check-sourced', '--format=gcc', ...scripts.filter(path => !included.includes(path))]
    const ended = spawnSync('shellcheck', args, { cwd: 'src', encoding: 'utf8' })
    expect(ended.stderr + ended.stdout.replaceAll(IGNORED_NOTE, '')).toBe('')
  },
  120_000,
)
