import { expect, it } from 'vitest'
import { machineQuery } from '../../../../src/os/facts.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { checkEngines } from '../../../../src/procedures/apply/docker/findings.ts'
import { engineQuery } from '../../../../src/products/docker/engineState.ts'
import { buildEnginePackageOps } from '../../../../src/products/docker/packages.ts'
import { example } from '../dtr/onSimulator.ts'
import { testBench } from '../../procedures/testBench.ts'

const DEBIAN_12 = '  Candidate: 20.10.24+dfsg1-1+deb12u1\nRecommends: apparmor, git'
const DEBIAN_13 = '  Candidate: 26.1.5+dfsg1-9\nRecommends: apparmor, docker-cli, git'

/** Runs the installation, and returns the packages that apt-get was given, or the error. */
async function install(
  cache: string,
  version: string,
  packages: string[],
  isUpgrade = false,
): Promise<string> {
  const host = testBench({ 'apt-cache': `echo '${cache}'`, 'apt-get': 'echo "$*"' })
  const op = buildEnginePackageOps({}, { manager: 'apt', packages }, version, isUpgrade).install.at(-1)
  const [, , script = '', , ...words] = (op && 'exec' in op ? op.exec.argv : []) as string[]
  const { stdout, stderr } = await host.run(script, words)
  return (stdout.split(' install ')[1] ?? stderr).trim()
}

it.each([
  [DEBIAN_12, '20.10', ['docker.io'], 'docker.io'],
  [DEBIAN_13, '26.1', ['docker.io'], 'docker.io docker-cli'],
  [DEBIAN_13, '26.1.5', ['docker.io=26.1.5+dfsg1-9'], 'docker.io=26.1.5+dfsg1-9 docker-cli'],
  [DEBIAN_13, '26', ['docker.io', 'docker-ce-cli'], 'docker.io docker-ce-cli'],
])('gives docker.io a client where it has none: %j, %s, %j', async (cache, version, packages, installed) => {
  expect(await install(cache, version, packages)).toBe(installed)
})

it('keeps a client when an upgrade splits the package', async () => {
  expect(await install(DEBIAN_13, '26.1', ['docker.io'], true)).toBe('docker.io docker-cli')
})

it('installs no engine of another version', async () => {
  expect(await install(DEBIAN_13, '20.10', ['docker.io'])).toMatch(/^nothing was installed.* to '26\.1'/)
})

it.each([
  ['13', '20.10', ["set docker.version to '26.1'"]],
  ['12', '26.1', ["set docker.version to '20.10'"]],
  ['13', '26.1.5', []],
  ['14', '29', []],
])('the plan for Debian %s and engine %s advises %j', (release, version, advice) => {
  const shipped = example('swarm-ha')
  const topology = { ...shipped, docker: { ...shipped.docker, version } }
  const facts = new Map<string, Json>([
    [factKey(machineQuery('m1')), { distribution: 'debian', release }],
    [factKey(engineQuery(topology, 'm1')), null],
  ])
  expect(checkEngines(topology, facts).map(({ help }) => help)).toEqual(advice)
})
