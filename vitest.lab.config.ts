import { configDefaults, defineConfig } from 'vitest/config'
import { longLabPaths } from './scripts/suites.ts'

/** Set by `npm run test:lab NAME`. */
const isLong = process.env['RUNBOOK_LAB_LONG'] === '1'

/**
 * Tests on real hosts: see test/lab/README.md. They have a lab of their own, beside one that a person has up; two runs beside each
 * other each need a prefix, a network and a directory (RUNBOOK_LAB_DIR).
 */
export default defineConfig({
  test: {
    include: ['test/lab/**/*.lab.test.ts'],
    globalSetup: 'test/support/shipped.ts',
    exclude: [...configDefaults.exclude, ...(isLong ? [] : longLabPaths)],
    env: {
      RUNBOOK_LAB_PREFIX: process.env['RUNBOOK_LAB_PREFIX'] ?? 'labt',
      RUNBOOK_LAB_NETWORK: process.env['RUNBOOK_LAB_NETWORK'] ?? '78',
    },
    setupFiles: ['test/lab/ownLab.ts'],
    pool: 'forks',
    // One long lab, and beside it the small ones, one after the other. The long ones are run one at a time.
    maxWorkers: isLong ? 1 : 2,
    // Those are run by hand, often beside other work.
    testTimeout: isLong ? 1_200_000 : 600_000,
    hookTimeout: isLong ? 1_200_000 : 600_000,
    teardownTimeout: 60_000,
    reporters: ['verbose'],
  },
})
