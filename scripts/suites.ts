// Every test suite. `npm run test:GROUP NAME` runs one, `npm run test:all` all but the extended ones.

export interface Suite {
  /** `GROUP/NAME`, or a name alone for what has a command of its own. */
  readonly id: string
  /** One shell command. The caller's arguments are appended. */
  readonly command: string
  readonly env?: { readonly [name: string]: string }
  readonly needsBuild?: true
  /** True if the load of a suite beside it would make it fail. */
  readonly runsAlone?: true
  /** Why `test:all` leaves it out. */
  readonly leftOut?: string
}

/** The long tests on real hosts, with their files in test/lab. Every other `*.lab.test.ts` is part of `lab/quick`, which CI runs. */
const longLabFiles = {
  standins: ['standins', 'hosts'],
  registry: ['registry'],
  changes: ['registryChanges'],
  container: ['registryContainer'],
  migrate: ['migrateAnywhere'],
  swarm: ['swarm'],
  today: ['today'],
  systems: ['systems'],
  stacks: ['stacks'],
  'broken-releases': ['stackReleases'],
  pipelines: ['stackPipelines'],
  volumes: ['volumes'],
  databases: ['databases'],
  folders: ['folders'],
  'release-day': ['releaseDay'],
  compose: ['composeEdits'],
  terraform: ['terraform'],
  everyday: ['everyday'],
  library: ['library'],
  'own-steps': ['ownSteps'],
  etcd: ['etcd'],
  galera: ['galera'],
  patroni: ['patroni'],
  ansible: ['ansible'],
  families: ['families', 'familiesRegistry'],
  advice: ['advice'],
  anyHost: ['anyHost'],
  scale: ['scale'],
  recover: ['recover'],
  quorum: ['quorum'],
  restore: ['restore'],
  'total-loss': ['totalLoss', 'totalLossRegistry'],
  climb: ['climb'],
  autolock: ['autolock'],
  hangs: ['hangs'],
  offline: ['offline'],
  store: ['objectStore'],
  'storage-move': ['storageMove'],
  releases: ['releases'],
  'earlier-versions': ['earlierVersions', 'earlierData'],
  paper: ['paper'],
  package: ['executable'],
}

const toLabPath = (name: string): string => `test/lab/${name}.lab.test.ts`
export const longLabPaths = Object.values(longLabFiles).flat().map(toLabPath)

/** Suites for which the two and a half hours of `test:all` have no room. `npm run test:all extended` runs them. */
export const extendedIds: readonly string[] = Object.entries({
  sim: 'sweep-changes states memory team killed-drill',
  external: 'ansible ansible-projects',
  lab: `standins registry changes migrate compose library own-steps ansible families systems advice anyHost scale total-loss
    autolock store releases paper drills faults life terraform pipelines release-day broken-releases databases folders`,
}).flatMap(([group, names]) => names.split(/\s+/).map(name => `${group}/${name}`))

const labTests = 'vitest run --config vitest.lab.config.ts'
const longLab = { RUNBOOK_LAB_LONG: '1' }
const bundled = 'node scripts/runBundled.mjs'
const lives = 'npm run --silent lives --'

export const suites: readonly Suite[] = [
  { id: 'check', command: 'npm run --silent check' },
  // `sim/faults` runs the long form of that folder.
  {
    id: 'test',
    command: "vitest run --exclude 'test/simulation/faults/**'",
    env: { ALL_CHANGES: '1' },
    runsAlone: true,
  },
  // Beside the lab, the tutorial does not always end within its time limit.
  { id: 'packed', command: '.ci/packed', needsBuild: true, runsAlone: true },
  { id: 'from-git', command: '.ci/from-git', runsAlone: true },

  { id: 'sim/sweep', command: `${bundled} test/simulation/sweep/sweep.ts` },
  { id: 'sim/sweep-changes', command: `${bundled} test/simulation/sweep/sweep.ts --all` },
  { id: 'sim/sweep-losses', command: `${bundled} test/simulation/sweep/sweep.ts --losses` },
  { id: 'sim/pairs', command: `${bundled} test/simulation/sweep/pairs.ts` },
  { id: 'sim/matrix', command: `${bundled} test/simulation/matrix/matrix.ts` },
  { id: 'sim/lives', command: `${lives} --seed today` },
  { id: 'sim/states', command: `${bundled} test/simulation/lives/states.ts` },
  { id: 'sim/lives-ci', command: `${lives} --ci` },
  { id: 'sim/states-ci', command: `${bundled} test/simulation/lives/states.ts --depth 1` },
  { id: 'sim/planted', command: 'tsx test/simulation/planted/planted.ts' },
  {
    id: 'sim/faults',
    command: 'vitest run test/simulation/faults',
    env: { RUNS: process.env['RUNS'] ?? '200' },
  },
  { id: 'sim/fuzz', command: 'tsx test/simulation/fuzz/fuzz.ts' },
  { id: 'sim/memory', command: 'tsx test/simulation/memory/backupMemory.ts' },
  { id: 'sim/team', command: 'vitest run test/e2e/team', env: { RUNBOOK_TEAM_LONG: '1' } },
  { id: 'sim/killed-drill', command: 'tsx test/lab/drills/drills.ts killed', env: longLab, needsBuild: true },

  { id: 'external/ansible', command: `${bundled} test/external/ansible/compare.ts` },
  { id: 'external/ansible-ci', command: `${bundled} test/external/ansible/compare.ts --sample` },
  {
    id: 'external/ansible-projects',
    command: `${bundled} test/external/ansible/projects/compareProjects.ts`,
  },
  { id: 'external/ansible-failures', command: 'tsx test/external/ansible/dryRunFailures.ts' },
  { id: 'external/interop', command: 'tsx test/external/interop/interop.ts' },
  {
    id: 'external/registries',
    command: `unshare -rn sh -c 'ip link set lo up && exec "$@"' sh tsx test/external/registries/compare.ts`,
    needsBuild: true,
  },
  { id: 'external/storage', command: 'tsx test/external/storage/move.ts' },
  { id: 'external/versions', command: 'tsx test/external/versions/versions.ts' },
  { id: 'external/browser', command: 'tsx test/external/browser/screenshots.ts' },
  { id: 'external/gitea', command: 'tsx test/external/gitea/reviews.ts' },
  { id: 'external/node', command: 'tsx test/external/node/goldenNode.ts' },

  { id: 'lab/quick', command: labTests },
  ...Object.entries(longLabFiles).map(([name, files]) => ({
    id: `lab/${name}`,
    command: `${labTests} ${files.map(toLabPath).join(' ')}`,
    env: longLab,
    // No request may fail in a rolling update. On a busy machine, about one in 600 gets a 502. `package` types the tutorial.
    ...(['stacks', 'package'].includes(name) && { runsAlone: true as const }),
  })),
  { id: 'lab/drills', command: 'tsx test/lab/drills/drills.ts lab', env: longLab, needsBuild: true },
  { id: 'lab/faults', command: 'tsx test/lab/faults/faults.ts', needsBuild: true },
  { id: 'lab/life', command: 'tsx test/lab/life.ts', needsBuild: true },
  {
    id: 'lab/roles',
    command: 'tsx test/lab/roles.ts',
    needsBuild: true,
    leftOut: 'it needs a folder with your own Ansible playbooks',
  },
]
