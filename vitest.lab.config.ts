import { defineConfig } from 'vitest/config'

/**
 * Tests on real hosts: see test/lab/README.md. They have a lab of their own, beside one that a person has up; two runs beside each
 * other each need a prefix and a network.
 */
export default defineConfig({
  test: {
    include: ['test/lab/**/*.lab.test.ts'],
    globalSetup: 'test/support/shipped.ts',
    env: {
      RUNBOOK_LAB_PREFIX: process.env['RUNBOOK_LAB_PREFIX'] ?? 'labt',
      RUNBOOK_LAB_NETWORK: process.env['RUNBOOK_LAB_NETWORK'] ?? '78',
    },
    pool: 'forks',
    // The files of a run use the same lab, one after another.
    maxWorkers: 1,
    testTimeout: 1_200_000,
    hookTimeout: 1_200_000,
    teardownTimeout: 60_000,
    reporters: ['verbose'],
  },
})
