import { existsSync, readFileSync } from 'node:fs'

/**
 * Counts the tests in a JSON report of vitest. Plain JavaScript, since CI also needs it when `npm ci` has failed.
 * @param {string} path
 * @returns {{ passed: number, failed: number, skipped: number } | undefined} undefined where there is no report
 */
export function countTests(path) {
  if (!existsSync(path)) return undefined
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
