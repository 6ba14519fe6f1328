import { mergeConfig } from 'vitest/config'
import config from './vitest.config.ts'

/**
 * The test files that `npm test` leaves to `npm run test:full` and CI, by folder. Add a file that takes several seconds of
 * processor time, unless it is the one that takes a main command from end to end.
 */
const slowFiles = {
  e2e: 'installed',
  'e2e/changes': '*',
  'e2e/cli': `abort advice back backRegistry backupSilent bundle codeCache collect completion
    documents drillStop encodings engines examples exec explainPages facts freeze
    hangingLogins hostsFrom importAnsible inventory incidents init journalFull knownLoss loadedCode log lostImages mayFail mcp monitoring
    migrateLastPush noInput only onlyProducts pins plainArgs process1 record recover rehearse
    reset roundTrips sandbox serviceClusters setOptions soundSets spellings stackPlacement start update
    twoFaults urlPasswords wake without`,
  'e2e/cli/ci': 'recipes reviews',
  'e2e/defects': 'launchpad',
  'e2e/released': 'files plans records resume sandbox scripts team',
  'e2e/team': '*',
  repo: 'contents growth shellInStrings',
  'simulation/faults': '*',
  'simulation/fuzz': 'fuzz',
  'simulation/lives': 'judge',
  'simulation/matrix': 'margin scale',
  'unit/adapters/imageCopy': 'anyRegistry belongings copyImages login members oldManifests quirks',
  'unit/adapters/stores': 'minio openpgp',
  'unit/adapters/terminal': 'pager signals',
  'unit/drills': 'advice rehearse runSegment',
  'unit/hosts': 'fullDisk opensshLogins opensshUsers',
  'unit/hosts/agent': 'lease scripts shellcheck',
  'unit/hosts/login': 'askpass master',
  'unit/hosts/protocol': 'simpleCommand',
  'unit/import': 'ansibleDecisions ansibleIdioms ansibleMeaning ansibleModules ansibleVault',
  'unit/playbook': 'yaml',
  'unit/procedures': 'deletions',
  'unit/procedures/backup': 'openRegistry openScripts story',
  'unit/procedures/faults': 'canaryScript openCanaryScript scripts',
  'unit/procedures/migrate': 'plays',
  'unit/procedures/recover': 'applySteps behind givenUp loginLoss majorityLoss openRegistry quorumLoss site',
  'unit/procedures/reset': 'plays',
  'unit/procedures/upgrade': 'interleaved',
  'unit/products/balancer': 'address converge haproxyStateFile keepalived',
  'unit/products/docker': 'upgradeRegistry',
  'unit/products/dtr': 'anyState brokenJoin converge keepTags logins move otherNodes overHttp',
  'unit/products/inventory': 'script',
  'unit/products/registry': `balancer client config container members mirror rollout storageChange tokens`,
  'unit/products/ucp': 'depart platform preflight scripts upgrade',
  'unit/run': 'cleanup crashes verifyRegistryArchive',
  'unit/steps': 'complete scripts',
  'unit/steps/kinds': 'firewallScript line',
  'unit/steps/placing': 'haproxyDrain oneAtATime',
  'unit/twin': 'rehearse trials',
  'unit/views': 'html outline',
  'unit/workflow/adopt': 'adopt',
  'unit/workflow/bundle': 'archive',
  'unit/workflow/plans': 'planAfter planFile rehearsal',
  'unit/workflow/runs': 'openCommands outdated',
  'unit/workflow/status': 'statusReport unfinishedRun',
}

export const slowPatterns = Object.entries(slowFiles).flatMap(([folder, names]) =>
  names.split(/\s+/).map(name => `test/${folder}/${name}.test.ts`),
)

export default mergeConfig(config, { test: { exclude: slowPatterns } })
