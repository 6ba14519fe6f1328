// `npm run test:changed [FILE …]`: checks the types, and runs lint, format and the nearest tests for these files.
// Without arguments it takes the files that differ from the last commit. It never builds dist.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, dirname, relative, resolve } from 'node:path'
import { listImports, needsBuild } from './testImports.ts'

/** Number of test files that take about half a minute on two cores. */
const MAX_TEST_FILES = 25

function listGitFiles(...args: readonly string[]): readonly string[] {
  return execFileSync('git', args, { encoding: 'utf8' }).split('\n').filter(existsSync)
}

const getStem = (path: string): string => basename(path).replace(/\..*/, '')

/** Lists the tests in the folder of test/unit that mirrors a source's folder, or else in the nearest one above it. */
function listTestsOfFolder(folder: string, tests: readonly string[]): readonly string[] {
  if (!folder.startsWith('src/')) return []
  const found = tests.filter(test => dirname(test) === folder.replace('src/', 'test/unit/'))
  return found.length > 0 ? found : listTestsOfFolder(dirname(folder), tests)
}

/** Lists the tests of the changed files, nearest first. A slow file counts only if it has changed, or has the name of a source. */
function listNearestTests(changed: readonly string[], tests: readonly string[]): readonly string[] {
  const isChanged = (path: string): boolean => changed.includes(relative('.', path))
  const sourceStems = changed.filter(path => path.startsWith('src/')).map(getStem)
  const namesakes = tests.filter(test => sourceStems.includes(getStem(test)))
  const quickTests = tests.filter(test => !test.endsWith('.slow.test.ts'))
  const importers = quickTests.filter(test => listImports(test).some(isChanged))
  const neighbours = changed.flatMap(path => listTestsOfFolder(dirname(path), quickTests))
  return [...new Set([...tests.filter(isChanged), ...namesakes, ...importers, ...neighbours])]
}

function run(program: string, ...args: readonly string[]): void {
  console.log(`== ${program}`)
  if (spawnSync(program, args, { stdio: 'inherit' }).status !== 0) process.exitCode = 1
}

const named = process.argv.slice(2).map(path => relative('.', resolve(path)))
const untracked = listGitFiles('ls-files', '--others', '--exclude-standard')
const changed = named.length > 0 ? named : [...listGitFiles('diff', '--name-only', 'HEAD'), ...untracked]
if (changed.length === 0) {
  console.error('No file differs from the last commit. Name the files: npm run test:changed FILE …')
  process.exit(64)
}
const allTests = [...listGitFiles('ls-files', 'test'), ...untracked].filter(path =>
  /^test\/(?!lab\/).*\.test\.ts$/.test(path),
)
const nearest = listNearestTests(changed, allTests)
const chosen = nearest.filter(test => !needsBuild(test)).slice(0, MAX_TEST_FILES)
const leftOut = nearest.filter(test => !chosen.includes(test))

run('tsc', '--noEmit')
run('oxlint', '--deny-warnings', '--no-error-on-unmatched-pattern', ...changed)
run('oxfmt', '--check', '--no-error-on-unmatched-pattern', ...changed)
if (chosen.length > 0) run('vitest', 'run', ...chosen)
else console.log('No test was run for these files. `npm run test:full` runs all tests.')
if (leftOut.length > 0)
  console.log(`${leftOut.length} more test files need dist or more time. \`npm run test:full\` runs them.`)
