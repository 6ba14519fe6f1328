// Every test suite, with its tier: see test/README.md.

/**
 * - `change`: `.ci/run` runs it.
 * - `night`: every night.
 * - `rotation`: every third night.
 * - `release`: before a release, and every third night.
 * - `manual`: only by name, as it needs arguments or installs a tool.
 */
export type Tier = 'change' | 'night' | 'rotation' | 'release' | 'manual'

export interface Suite {
  /** `GROUP/NAME` runs with `npm run test:GROUP NAME`. */
  readonly id: string
  readonly tier: Tier
  /** Rough duration on two slow cores. It orders the suites, and divides them among the nights. */
  readonly minutes: number
  /** One shell command. The caller's arguments are appended. */
  readonly command: string
  /** The arguments that `test:all` appends. */
  readonly tierArgs?: readonly string[]
  readonly env?: { readonly [name: string]: string }
  readonly needsBuild?: true
  /** True if the load of a suite beside it would make it fail. */
  readonly runsAlone?: true
}

type Row = readonly [name: string, tier: Tier, minutes: number, command: string, more?: Partial<Suite>]

function defineGroup(group: string, rows: readonly Row[]): readonly Suite[] {
  return rows.map(([name, tier, minutes, command, more]) => ({
    id: `${group}/${name}`,
    tier,
    minutes,
    command,
    ...more,
  }))
}

const bundled = 'node scripts/runBundled.mjs'
const lives = 'npm run --silent lives --'
const withLoopbackOnly = `unshare -rn sh -c 'ip link set lo up && exec "$@"' sh`
const built = { needsBuild: true } as const
const long = { env: { RUNBOOK_LAB_LONG: '1' } }
const longAlone = { ...long, runsAlone: true } as const
const faultRuns = { env: { RUNS: process.env['RUNS'] ?? '200' } }

/** @param names files in test/lab, without their ending */
function runLabFiles(names: string): string {
  const paths = names.split(' ').map(name => `test/lab/${name}.lab.test.ts`)
  return `vitest run --config vitest.lab.config.ts ${paths.join(' ')}`
}

export const suites: readonly Suite[] = [
  // It types the tutorial, which has a time limit. So does `lab/package`.
  { id: 'from-git', tier: 'release', minutes: 2, command: '.ci/from-git', runsAlone: true },

  ...defineGroup('sim', [
    ['sweep', 'night', 20, `${bundled} test/simulation/sweep/sweep.ts`, { tierArgs: ['--all'] }],
    ['pairs', 'night', 3, `${bundled} test/simulation/sweep/pairs.ts`],
    ['matrix', 'night', 5, `${bundled} test/simulation/matrix/matrix.ts`],
    ['lives', 'night', 15, `${lives} --seed today`],
    ['lives-ci', 'night', 15, `${lives} --ci`],
    [
      'enumeration',
      'night',
      20,
      'npm run --silent enumerate --',
      { tierArgs: ['--sample=5', '--turn=today'] },
    ],
    ['killed-repairs', 'night', 40, `${bundled} test/simulation/lives/killedRepairs.ts`],
    ['other-machines', 'night', 4, 'vitest run newStorageKilled', { env: { KILL_EVERY: '2' } }],
    ['knowing-less', 'rotation', 20, `${bundled} test/simulation/lives/knowingLess.ts`],
    ['pull-requests', 'manual', 40, `${bundled} test/simulation/pullRequests/orders.ts`],
    ['mutation', 'manual', 40, 'test/simulation/mutation/run'],
    ['changes', 'night', 5, 'vitest run test/e2e/changes', { env: { ALL_CHANGES: '1' } }],
    ['faults', 'night', 7, 'vitest run test/simulation/faults', faultRuns],
    ['fuzz', 'night', 2, 'tsx test/simulation/fuzz/fuzz.ts'],
    ['memory', 'night', 5, 'tsx test/simulation/memory/backupMemory.ts'],
    ['team', 'night', 25, 'vitest run test/e2e/team', { env: { RUNBOOK_TEAM_LONG: '1' } }],
    ['killed-drill', 'night', 3, 'tsx test/lab/drills/drills.ts killed', { ...long, ...built }],
  ]),

  ...defineGroup('external', [
    ['versions', 'night', 5, 'tsx test/external/versions/versions.ts'],
    ['ansible', 'rotation', 60, `${bundled} test/external/ansible/compare.ts`],
    ['ansible-projects', 'rotation', 20, `${bundled} test/external/ansible/projects/compareProjects.ts`],
    ['ansible-failures', 'rotation', 2, 'tsx test/external/ansible/dryRunFailures.ts'],
    ['interop', 'rotation', 2, 'tsx test/external/interop/interop.ts', built],
    ['registries', 'rotation', 5, `${withLoopbackOnly} tsx test/external/registries/compare.ts`, built],
    ['storage', 'rotation', 3, 'tsx test/external/storage/move.ts'],
    ['browser', 'rotation', 2, 'tsx test/external/browser/screenshots.ts'],
    ['gitea', 'rotation', 2, 'tsx test/external/gitea/reviews.ts'],
    ['node', 'rotation', 2, 'tsx test/external/node/goldenNode.ts'],
  ]),

  ...defineGroup('lab', [
    ['quick', 'change', 3, runLabFiles('newSwarm')],

    ['package', 'release', 4, runLabFiles('executable'), longAlone],
    ['patroni', 'release', 40, runLabFiles('patroni'), long],
    ['galera', 'release', 26, runLabFiles('galera'), long],
    ['earlier-versions', 'release', 30, runLabFiles('newestVersion earlierData'), long],
    ['restore', 'release', 20, runLabFiles('apply totalLossRegistry'), long],
    ['volumes', 'release', 21, runLabFiles('volumes folders secondSwarm'), long],
    ['quorum', 'release', 15, runLabFiles('quorum'), long],
    ['application', 'release', 14, runLabFiles('application'), long],
    ['databases', 'release', 25, runLabFiles('databases oddDatabases'), long],

    // No request may fail in a rolling update. On a busy machine, about one in 600 gets a 502.
    ['stacks', 'rotation', 14, runLabFiles('stacks stackPipelines'), longAlone],
    ['patch-day', 'night', 6, runLabFiles('patchDay'), longAlone],
    ['adoption', 'night', 2, runLabFiles('adoption')],
    ['stack-edits', 'rotation', 50, runLabFiles('stackReleases composeEdits'), long],
    ['older-versions', 'rotation', 50, runLabFiles('earlierVersions beforeRestic'), long],
    ['registry', 'rotation', 50, runLabFiles('registry registryChanges registryContainer customSteps'), long],
    ['migrate', 'rotation', 35, runLabFiles('migrate migrateAnywhere'), long],
    ['storage', 'rotation', 8, runLabFiles('nfs objectStore storageMove'), long],
    ['swarm', 'rotation', 25, runLabFiles('swarm autolock autolockLoss terraform'), long],
    ['systems', 'rotation', 45, runLabFiles('today systems families familiesRegistry releases'), long],
    ['library', 'rotation', 25, runLabFiles('everyday library ansible'), long],
    [
      'database-servers',
      'rotation',
      50,
      `test/lab/databaseServers/run.sh ${runLabFiles('databaseServers')}`,
      long,
    ],
    ['served', 'rotation', 12, runLabFiles('served runningOut'), long],
    ['restic', 'rotation', 30, runLabFiles('restic'), long],
    ['spare-hosts', 'rotation', 30, runLabFiles('spareHosts'), long],
    ['other-site', 'rotation', 30, runLabFiles('otherSite otherSiteRegistry'), long],
    ['etcd', 'rotation', 18, runLabFiles('etcd nats'), long],
    ['advice', 'rotation', 50, runLabFiles('advice anyHost totalLoss'), long],
    ['upgrades', 'rotation', 35, runLabFiles('scale climb offline'), long],
    ['runs', 'rotation', 15, runLabFiles('jobs hangs paper'), long],
    ['standins', 'rotation', 10, runLabFiles('standins hosts'), long],
    ['drills', 'rotation', 40, 'tsx test/lab/drills/drills.ts lab', { ...long, ...built }],
    ['faults', 'rotation', 20, 'tsx test/lab/faults/faults.ts', built],
    ['life', 'rotation', 65, 'tsx test/lab/life.ts', built],
    // The nights have no room for these five.
    ['first-restic', 'manual', 12, runLabFiles('firstRestic'), long],
    ['quick-starts', 'manual', 8, runLabFiles('quickStarts'), long],
    ['engine-upgrade', 'manual', 4, runLabFiles('engineUpgrade'), long],
    ['one-moment', 'manual', 55, runLabFiles('oneMoment'), long],
    ['kernel', 'manual', 45, runLabFiles('kernelNfs4 kernelNfs3 kernelDtr kernelMesh'), longAlone],
    ['pipelines', 'manual', 12, runLabFiles('pipelines'), long],
    ['roles', 'manual', 0, 'tsx test/lab/roles.ts', built],
  ]),
]
