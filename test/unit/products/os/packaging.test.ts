import { expect, it } from 'vitest'
import { findHintForErrorOutput } from '../../../../src/products/errorHints.ts'
import { balancerQuery } from '../../../../src/products/balancer/facts.ts'
import { installByFamilyOp } from '../../../../src/os/packages.ts'
import {
  listPackagingQueries,
  checkPackaging,
  packagingFact,
} from '../../../../src/procedures/apply/os/packaging.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { FactRef, Json } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { engineQuery } from '../../../../src/products/docker/engineState.ts'
import { runWithStubs } from '../../steps/stubs.ts'
import { example } from '../dtr/onSimulator.ts'

const [swarm, registry] = [example('swarm-ha'), example('registry-ha')]

function findCodes(topology: Topology, stdout: string, absent: readonly FactRef[]): readonly string[] {
  const answer = packagingFact.parse({ code: 0, stdout: `${stdout}\nend\n`, stderr: '' }, undefined) ?? null
  const facts = new Map<string, Json>(listPackagingQueries(topology).map(ref => [factKey(ref), answer]))
  for (const ref of absent) facts.set(factKey(ref), null)
  return checkPackaging(topology, facts).map(({ code, host = '' }) => `${code} ${host}`)
}

it.each([
  ['apt', []],
  ['dnf\nyum', ['RB1231 w1']],
  ['zypper\nreadOnly=transactional-update', ['RB1232 w1']],
])('judges only the host that needs an engine, which has %j', (output, expected) => {
  expect(findCodes(swarm, output, [engineQuery(swarm, 'w1')])).toEqual(expected)
})

it('refuses the registry as a package without apt, and a new NGINX on SUSE', () => {
  const nginx = { ...registry, loadBalancer: { ...registry.loadBalancer, kind: 'nginx' } } as Topology
  const absent = [balancerQuery('nginx', 'lb2')]
  expect(findCodes(nginx, 'apt', absent)).toEqual([])
  expect(findCodes(nginx, 'zypper', absent)).toEqual(['r1', 'r2', 'r3', 'lb2'].map(host => `RB1233 ${host}`))
})

const install = installByFamilyOp({ debian: ['a'], redHat: ['b', 'c'], suse: ['d'] }, 9)

it.each([
  [{ yum: 'echo "$@"' }, /^-q -y install b c\n$/],
  // SUSE's apt-get is a wrapper of zypper, and exit code 102 only asks for a reboot.
  [{ 'apt-get': 'exit 1', zypper: 'echo "$@"; exit 102' }, /^-q -n install .* d\n$/],
])("installs the family's packages with %j", (stubs, expected) => {
  expect(runWithStubs([install], stubs)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(expected) as string,
  })
})

it.each([
  [
    { dnf: `echo 'Error: There are no enabled repositories in "/etc/yum.repos.d".' >&2; exit 1` },
    'subscription-manager',
  ],
  [
    { zypper: `[ "$3" != refresh ] || exit 6; echo "No provider of 'd' found." >&2; exit 104` },
    'SUSEConnect',
  ],
  [
    { zypper: 'echo "This is a transactional-server, please use transactional-update" >&2; exit 5' },
    'read-only',
  ],
])('explains the failure of %j', (stubs, expected) => {
  const { code, stderr } = runWithStubs([install], stubs)
  expect([code, findHintForErrorOutput(stderr.split('\n'))]).toEqual([1, expect.stringContaining(expected)])
})
