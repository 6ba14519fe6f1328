import { basename, resolve } from 'node:path'
import { defineConfig } from 'vitest/config'
import { bundleInPlace } from '../../../scripts/bundleInPlace.mjs'

/** Each mutant loads its tests anew, which takes seconds module by module. */
async function loadAsBundle(path: string): Promise<string | undefined> {
  if (!path.endsWith('.test.ts')) return undefined
  const bundle = resolve(`${basename(path)}.${process.pid}.bundle.mjs`)
  await bundleInPlace(path, bundle)
  return `import ${JSON.stringify(bundle)}`
}

/** Only the modules' own tests count, so that a mutant takes seconds. */
export default defineConfig({
  plugins: [{ name: 'bundled tests', load: loadAsBundle }],
  test: {
    server: { deps: { external: [/\.bundle\.mjs$/] } },
    include: [
      'test/unit/diagnosis/{unanswered,soundBackups,backupOwner,retention,successors}.test.ts',
      'test/unit/products/ucp/nodesToRemove.test.ts',
      'test/unit/procedures/{removals,healthyMembers,recover/survivor,restore/volumeTargets}.test.ts',
      'test/unit/procedures/backup/{backupRequired,restoreFindings}.test.ts',
      'test/unit/workflow/observe/{askTwice,baselineCandidates}.test.ts',
      'test/unit/workflow/{approvals/approvals,repair/consent}.test.ts',
      'test/unit/adapters/stores/sets.test.ts',
      'test/unit/steps/kinds/command.test.ts',
      'test/unit/run/{lease,takeLease,runStep,redact}.test.ts',
      'test/unit/plan/quorum.test.ts',
    ],
    isolate: false,
    testTimeout: 60_000,
  },
})
