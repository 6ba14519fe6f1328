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
      'test/unit/diagnosis/{unanswered,soundBackups,backupOwner,retention}.test.ts',
      'test/unit/procedures/{removals,healthyMembers}.test.ts',
      'test/unit/workflow/observe/{askTwice,baselineCandidates}.test.ts',
      'test/unit/workflow/approvals/approvals.test.ts',
      'test/unit/run/{lease,takeLease}.test.ts',
    ],
    isolate: false,
    testTimeout: 60_000,
  },
})
