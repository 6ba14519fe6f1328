// The last lines of .ci/run. Its folder has vitest's reports, PART.json, and `failed` with the names of failed parts.
import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'

/** Counts the tests in a JSON report of vitest. */
function countTests(path) {
  const report = JSON.parse(readFileSync(path, 'utf8'))
  // A file can fail without a failed test: it cannot be loaded, or a hook fails.
  const brokenFiles = report.testResults.filter(
    file => file.status === 'failed' && file.assertionResults.every(test => test.status !== 'failed'),
  )
  return {
    passed: report.numPassedTests,
    failed: report.numFailedTests + brokenFiles.length,
    skipped: report.numPendingTests,
  }
}

const [, , folder] = process.argv
const failedParts = readFileSync(join(folder, 'failed'), 'utf8').split('\n').filter(Boolean)
// A failed part counts as one failed test, unless its report has failed tests: a lint error must not end in "0 failed".
const failures = new Map(failedParts.map(name => [name, 1]))
let passed = 0
for (const file of readdirSync(folder).filter(name => name.endsWith('.json'))) {
  const [part, tests] = [basename(file, '.json'), countTests(join(folder, file))]
  console.log(`${part}: ${tests.passed} passed, ${tests.failed} failed, ${tests.skipped} skipped`)
  passed += tests.passed
  if (tests.failed > 0) failures.set(part, tests.failed)
}
const failed = [...failures.values()].reduce((sum, count) => sum + count, 0)
if (failedParts.length > 0) console.log(`failed parts: ${failedParts.join('; ')}`)
console.log(`${passed} passed, ${failed} failed`)
process.exitCode = failed === 0 ? 0 : 1
