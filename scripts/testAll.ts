// `npm run test:all [NAME …] [-- --again]`: see test/README.md.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { readResults, renderResults, runAllSuites, selectSuites } from './runAllSuites.ts'
import { isStale } from './stale.mjs'
import { suites } from './suites.ts'

const git = (...args: string[]): string =>
  execFileSync('git', args, { encoding: 'utf8', maxBuffer: Infinity })

/** Uncommitted changes add a suffix, so that their results are never taken for the commit's. */
function readCommit(): string {
  const commit = git('rev-parse', '--short=8', 'HEAD').trim()
  const untracked = git('ls-files', '--others', '--exclude-standard', '-z').split('\0').filter(Boolean)
  const changes = git('diff', '--binary', 'HEAD') + git('hash-object', '--', ...untracked)
  return changes === ''
    ? commit
    : `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 6)}`
}

try {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { again: { type: 'boolean', default: false } },
  })
  // A missing program fails its tests.
  process.env['CI'] = 'true'
  const folder = resolve('.test-results')
  const chosen = selectSuites(suites, positionals.length > 0 ? positionals : ['release'])
  // The release's suites mostly wait. Some of the others exceed their time limits as one of three.
  const lanes = chosen.every(({ tier }) => tier === 'release') ? 3 : 2
  const round = { folder, readCommit, again: values.again, lanes, print: console.log } as const
  // All lanes use the build, so none may make it.
  if (isStale()) execFileSync('npm', ['run', '--silent', 'build'], { stdio: 'inherit' })
  const startedMs = Date.now()
  const outcome = await runAllSuites(chosen, round)
  if (outcome === 'interrupted') console.log('== interrupted: run it again to go on')
  console.log(`\n${renderResults(chosen, readResults(folder), readCommit())}`)
  console.log(`this run took ${Math.round((Date.now() - startedMs) / 60_000)} minutes`)
  process.exitCode = { green: 0, red: 1, interrupted: 130 }[outcome]
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
}
