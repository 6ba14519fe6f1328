// The suites that `npm run suite NAME` runs. test/README.md describes each of them.

const bundled = 'node scripts/runBundled.mjs'
const withLoopbackOnly = `unshare -rn sh -c 'ip link set lo up && exec "$@"' sh`

/** @param names files in test/lab, without their ending */
function runLabFiles(names: string): string {
  const paths = names.split(' ').map(name => `test/lab/${name}.lab.test.ts`)
  return `vitest run --config vitest.lab.config.ts ${paths.join(' ')}`
}

/** The shell command of each suite. The caller's arguments are appended to it. */
export const suites: { readonly [name: string]: string } = {
  'from-git': '.ci/from-git',

  'sim/sweep': `${bundled} test/simulation/sweep/sweep.ts`,
  'sim/short-sweeps':
    'vitest run knowingLess.slow killedRepairs.slow repairFailures.slow histories.slow anyState.slow margin.slow storedFiles.slow',
  'sim/pairs': `${bundled} test/simulation/sweep/pairs.ts`,
  'sim/matrix': `${bundled} test/simulation/matrix/matrix.ts`,
  'sim/lives': 'npm run --silent lives -- --seed today',
  'sim/lives-ci': 'npm run --silent lives -- --ci',
  'sim/enumeration': 'npm run --silent enumerate --',
  'sim/killed-repairs': `${bundled} test/simulation/lives/killedRepairs.ts`,
  'sim/other-machines': 'env KILL_EVERY=2 vitest run newStorageKilled',
  'sim/knowing-less': `${bundled} test/simulation/lives/knowingLess.ts`,
  'sim/pull-requests': `${bundled} test/simulation/pullRequests/orders.ts`,
  'sim/mutation': 'test/simulation/mutation/run',
  'sim/changes': 'env ALL_CHANGES=1 vitest run test/e2e/changes',
  'sim/faults': 'env RUNS="${RUNS:-200}" vitest run test/simulation/faults --exclude "**/kills.*"',
  'sim/kills': 'env RUNS="${RUNS:-200}" vitest run test/simulation/faults/kills.slow.test.ts',
  'sim/killed-procedure': 'env KILL_EVERY=1 vitest run procedureKilled',
  'sim/fuzz': 'node test/simulation/fuzz/fuzz.ts',
  'sim/memory': 'node test/simulation/memory/backupMemory.ts',
  'sim/team': 'env RUNBOOK_TEAM_LONG=1 vitest run test/e2e/team',
  'sim/killed-drill': 'node test/lab/drills/drills.ts killed',

  'external/versions': 'node test/external/versions/versions.ts',
  'external/ansible': `${bundled} test/external/ansible/compare.ts`,
  'external/ansible-projects': `${bundled} test/external/ansible/projects/compareProjects.ts`,
  'external/ansible-failures': 'node test/external/ansible/dryRunFailures.ts',
  'external/interop': 'node test/external/interop/interop.ts',
  'external/registries': `${withLoopbackOnly} node test/external/registries/compare.ts`,
  'external/storage': 'node test/external/storage/move.ts',
  'external/browser': 'node test/external/browser/screenshots.ts',
  'external/gitea': 'node test/external/gitea/reviews.ts',
  'external/node': 'node test/external/node/goldenNode.ts',

  'lab/main-job': runLabFiles('mainJob'),
  'lab/members': runLabFiles('lostShare drainedReplica replicaCount'),
  'lab/restore': runLabFiles('totalLoss totalLossRegistry'),
  'lab/quorum': runLabFiles('quorum'),
  'lab/advice': runLabFiles('advice anyHost'),
  'lab/upgrades': runLabFiles('scale climb offline'),
  'lab/storage': runLabFiles('nfs objectStore storageMove'),
  'lab/registry': runLabFiles('registry registryChanges registryContainer customSteps'),
  'lab/migrate': runLabFiles('migrate migrateAnywhere'),
  'lab/life': 'node test/lab/life.ts',
  'lab/new-swarm': runLabFiles('newSwarm'),
  'lab/swarm': runLabFiles('swarm autolock autolockLoss terraform'),
  'lab/engine-upgrade': runLabFiles('engineUpgrade'),
  'lab/adoption': runLabFiles('adoption'),
  'lab/patch-day': runLabFiles('patchDay'),
  'lab/stacks': runLabFiles('stacks stackPipelines'),
  'lab/stack-edits': runLabFiles('stackReleases composeEdits'),
  'lab/application': runLabFiles('application'),
  'lab/served': runLabFiles('served runningOut'),
  'lab/volumes': runLabFiles('volumes folders secondSwarm madeByHand'),
  'lab/databases': runLabFiles('databases oddDatabases'),
  'lab/database-servers': `test/lab/databaseServers/run.sh ${runLabFiles('databaseServers')}`,
  'lab/one-moment': runLabFiles('oneMoment'),
  'lab/restic': runLabFiles('restic'),
  'lab/spare-hosts': runLabFiles('spareHosts'),
  'lab/other-site': runLabFiles('otherSite otherSiteRegistry'),
  'lab/drills': 'node test/lab/drills/drills.ts lab',
  'lab/library': runLabFiles('everyday library ansible'),
  'lab/etcd': runLabFiles('etcd nats'),
  'lab/patroni': runLabFiles('patroni'),
  'lab/failover': runLabFiles('failover'),
  'lab/galera': runLabFiles('galera'),
  'lab/roles': 'node test/lab/roles.ts',
  'lab/runs': runLabFiles('jobs hangs paper'),
  'lab/faults': 'node test/lab/faults/faults.ts',
  'lab/systems': runLabFiles('today systems families familiesRegistry releases'),
  'lab/kernel': runLabFiles('kernelNfs4 kernelNfs3 kernelDtr kernelMesh'),
  'lab/earlier-versions': runLabFiles('takeover earlierData'),
  'lab/older-versions': runLabFiles('earlierVersions beforeRestic'),
  'lab/quick-starts': runLabFiles('quickStarts'),
  'lab/pipelines': runLabFiles('pipelines'),
  'lab/package': runLabFiles('executable'),
  'lab/standins': runLabFiles('standins hosts'),
}
