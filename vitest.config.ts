import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { listUnitTests } from './scripts/testImports.ts'

/**
 * The tests of CI jobs run first. They start git ten thousand times, and each start takes longer the more a worker has grown.
 * growth.slow.test.ts runs last. It replaces methods of arrays and maps, after which V8 never takes its fast paths again in that worker.
 */
class CheapestOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId, project }: TestSpecification): number => {
      // A worker is replaced whenever the next file belongs to another project.
      if (project.name === 'mocking') return 2
      if (moduleId.endsWith('/growth.slow.test.ts')) return 1
      return moduleId.includes('/e2e/cli/ci/') ? -1 : 0
    }
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
  }
}

const quickTests = [...listUnitTests(), 'test/e2e/journey.test.ts']

/** These tests would take the gate beyond its 30 minutes on a slow machine. The suite sim/short-sweeps runs them. */
const sweeps =
  '**/{knowingLess,killedRepairs,repairFailures,histories,anyState,margin,storedFiles}.slow.test.ts'
const notIntegration = process.env['WITHOUT_SWEEPS'] ? [...quickTests, sweeps] : quickTests

/** These tests replace modules or their exports, which needs Vite's module runner. */
const mockingTests = ['test/e2e/cli/promises.test.ts', 'test/unit/vendorApi/standIns.test.ts']
/** Node loads these itself there too, since Vite takes ten seconds to transform them. */
const unmockedSources = /\/src\/(?!workflow\/observe\/(formerLogin|hostSessions)\.ts)/

/** Node runs the sources itself. Vite's runner calls a getter at each use of an import, which takes a fifth of the time. */
const withoutVite = { viteModuleRunner: false, nodeLoader: false }

export default defineConfig({
  test: {
    projects: [
      { extends: true, test: { name: 'quick', include: quickTests, experimental: withoutVite } },
      {
        extends: true,
        test: {
          name: 'integration',
          include: ['test/**/*.test.ts'],
          exclude: [...notIntegration, ...mockingTests],
          experimental: withoutVite,
        },
      },
      {
        extends: true,
        test: { name: 'mocking', include: mockingTests, server: { deps: { external: [unmockedSources] } } },
      },
    ],
    coverage: { include: ['src/**/*.ts'], exclude: ['**/*.gen.*'], reporter: ['text-summary', 'html'] },
    globalSetup: ['scripts/updateValidators.mjs', 'test/support/buildIfNeeded.ts'],
    setupFiles: ['test/support/keepCompiledCode.ts', 'test/support/forgetSecrets.ts'],
    // The lab needs root and real engines; it has its own configuration.
    exclude: ['test/lab/**'],
    // A process takes longer to start a program the larger it is (28 ms for each GB here), and threads are large together.
    pool: 'forks',
    isolate: false,
    sequence: { sequencer: CheapestOrder },
    // Plans make many short-lived objects, and no processor is free to help the garbage collector.
    execArgv: [
      '--min-semi-space-size=64',
      '--max-semi-space-size=64',
      '--initial-old-space-size=500',
      '--single-threaded-gc',
    ],
    // Each further worker would load the program and install its clusters anew.
    maxWorkers: availableParallelism(),
    // These only end a test that hangs. Beside CI's other parts, a test can take ten times as long as alone.
    testTimeout: 120_000,
    hookTimeout: 120_000,
  },
})
