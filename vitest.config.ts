import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { listUnitTests } from './scripts/testImports.ts'

/** Runs growth.slow.test.ts last. It replaces methods of arrays and maps, after which V8 never takes its fast paths again in that worker. */
class GrowthLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => Number(moduleId.endsWith('/growth.slow.test.ts'))
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
  }
}

const quickTests = [...listUnitTests(), 'test/e2e/journey.test.ts']

/** These tests would take the gate beyond its 30 minutes on a slow machine. The suite sim/short-sweeps runs them. */
const sweeps =
  '**/{knowingLess,killedRepairs,repairFailures,histories,anyState,margin,storedFiles}.slow.test.ts'
const notIntegration = process.env['WITHOUT_SWEEPS'] ? [...quickTests, sweeps] : quickTests

export default defineConfig({
  test: {
    projects: [
      { extends: true, test: { name: 'quick', include: quickTests } },
      {
        extends: true,
        test: { name: 'integration', include: ['test/**/*.test.ts'], exclude: notIntegration },
      },
    ],
    coverage: { include: ['src/**/*.ts'], exclude: ['**/*.gen.*'], reporter: ['text-summary', 'html'] },
    globalSetup: ['scripts/updateValidators.mjs', 'test/support/buildIfNeeded.ts'],
    setupFiles: 'test/support/forgetSecrets.ts',
    // The lab needs root and real engines; it has its own configuration.
    exclude: ['test/lab/**'],
    // A process takes longer to start a program the larger it is (28 ms for each GB here), and threads are large together.
    pool: 'forks',
    isolate: false,
    sequence: { sequencer: GrowthLast },
    // Compiling the sources takes longer than most files' tests, so the result is kept, by content.
    fsModuleCache: true,
    // Each further worker would load the program and install its clusters anew.
    maxWorkers: availableParallelism(),
    // These only end a test that hangs. Beside CI's other parts, a test can take ten times as long as alone.
    testTimeout: 120_000,
    hookTimeout: 120_000,
  },
})
