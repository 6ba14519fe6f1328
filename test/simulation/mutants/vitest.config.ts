import { defineConfig } from 'vitest/config'

/** The unit tests of the files that stryker.json mutates. All tests would take hours. */
export default defineConfig({
  test: {
    include: [
      'test/unit/plan/{quorum,majority}.test.ts',
      'test/unit/run/{fold,execute,batch,mayFail}.test.ts',
    ],
    setupFiles: 'test/support/forgetSecrets.ts',
    testTimeout: 30_000,
  },
})
