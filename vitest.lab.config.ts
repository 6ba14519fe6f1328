import { configDefaults, defineConfig } from 'vitest/config'

/** What takes long has a command of its own: `npm run test:lab:scale`, `npm run test:lab:paper`, `npm run test:lab:recover`, `npm run test:lab:standins`. */
const isLong = process.env['RUNBOOK_LAB_LONG'] === '1'
const long = isLong
  ? []
  : [
      'test/lab/scale.lab.test.ts',
      'test/lab/paper.lab.test.ts',
      'test/lab/restore.lab.test.ts',
      'test/lab/recover.lab.test.ts',
      'test/lab/quorum.lab.test.ts',
      'test/lab/autolock.lab.test.ts',
      'test/lab/swarm.lab.test.ts',
      'test/lab/climb.lab.test.ts',
      'test/lab/hangs.lab.test.ts',
      'test/lab/offline.lab.test.ts',
      'test/lab/objectStore.lab.test.ts',
      'test/lab/releases.lab.test.ts',
      'test/lab/everyday.lab.test.ts',
      'test/lab/library.lab.test.ts',
      'test/lab/registry.lab.test.ts',
      'test/lab/registryContainer.lab.test.ts',
      'test/lab/registryChanges*.lab.test.ts',
      'test/lab/advice*.lab.test.ts',
      'test/lab/migrate*.lab.test.ts',
      'test/lab/ansible.lab.test.ts',
      'test/lab/executable.lab.test.ts',
      'test/lab/families*.lab.test.ts',
      // The lab by itself. What runs always is built on it.
      'test/lab/hosts.lab.test.ts',
      'test/lab/standins.lab.test.ts',
    ]

/**
 * Tests on real hosts: see test/lab/README.md. They have a lab of their own, beside one that a person has up; two runs beside each
 * other each need a prefix, a network and a directory (RUNBOOK_LAB_DIR).
 */
export default defineConfig({
  test: {
    include: ['test/lab/**/*.lab.test.ts'],
    globalSetup: 'test/support/shipped.ts',
    exclude: [...configDefaults.exclude, ...long],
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
