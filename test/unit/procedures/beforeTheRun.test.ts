import { expect, it } from 'vitest'
import { findHintForErrorOutput } from '../../../src/products/errorHints.ts'
import { listCgroupQueries, checkCgroupSupport } from '../../../src/procedures/apply/os/cgroups.ts'
import { listStorageRuleFindings } from '../../../src/products/storage/rules.ts'
import { ucpNodeQuery } from '../../../src/products/ucp/facts.ts'
import { checkHostAddressesInOverlayRanges } from '../../../src/products/swarm/networkRules.ts'
import { checkUpgrades } from '../../../src/procedures/upgrade/findings.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { engineQuery } from '../../../src/products/docker/engineState.ts'
import { example } from '../products/dtr/onSimulator.ts'

const [dtr, registry, swarm] = [example('dtr-ha'), example('registry-ha'), example('swarm-ha')]
const s3 = {
  kind: 's3',
  bucket: 'images',
  region: 'eu-central-1',
  rootDirectory: '',
  secure: true,
  skipVerify: false,
  v4auth: true,
} as const

it.each([
  [{}, [], []],
  [{ region: 'eu-south-2' }, ['warning RB1017'], ['note RB1017']],
  [{ region: 'Frankfurt' }, ['error RB1016'], ['error RB1016']],
  [{ region: 'auto', endpoint: 'https://storage.googleapis.com' }, ['error RB1018'], ['error RB1018']],
  [{ region: 'any', endpoint: 'https://minio.example.com' }, ['note RB1019'], []],
])('judges a bucket with %j for DTR and for the open registry', (more, ...expected) => {
  const found = [dtr, registry].map(topology =>
    listStorageRuleFindings({ ...topology, storage: { ...s3, ...more } }),
  )
  expect(found.map(findings => findings.map(({ severity, code }) => `${severity} ${code}`))).toEqual(expected)
})

it.each([
  ['10.0.2.13', 1],
  ['10.200.0.13', 0],
])("compares a host at %s with the swarm's default pool", (address, count) => {
  const { defaultAddrPool: _, ...spec } = swarm.swarm ?? expect.unreachable()
  const hosts = Object.fromEntries(
    Object.entries(swarm.hosts).map(([name, host]) => [
      name,
      name === spec.managers[0] ? { ...host, address } : host,
    ]),
  )
  expect(checkHostAddressesInOverlayRanges({ ...swarm, swarm: spec, hosts })).toHaveLength(count)
})

it('refuses an engine before 20.10 on cgroup v2, unless it runs', () => {
  const old = { ...dtr, docker: { ...dtr.docker, version: '19.03', hosts: ['m1', 'm2'] } }
  const facts = new Map<string, Json>(listCgroupQueries(old).map(ref => [factKey(ref), { onlyV2: true }]))
  facts.set(factKey(engineQuery(old, 'm2')), { running: true })
  expect(checkCgroupSupport(old, facts)).toMatchObject([{ code: 'RB1144', host: 'm1' }])
  expect(checkCgroupSupport({ ...old, docker: { ...old.docker, version: '20.10' } }, facts)).toEqual([])
})

it.each([
  [
    '[ALERT] Binding for frontend registry_in: cannot bind socket (Address already in use) for [0.0.0.0:443]',
    /ss -lntp/,
  ],
  ['nginx: [emerg] bind() to 0.0.0.0:443 failed (98: Address already in use)', /ss -lntp/],
  ['nginx: [emerg] bind() to 0.0.0.0:443 failed (13: Permission denied)', /SELinux/],
  ['cannot bind socket (Cannot assign requested address) for [198.51.100.7:443]', /ip_nonlocal_bind/],
  ['docker: Error response from daemon: cgroups: cgroup mountpoint does not exist: unknown.', /cgroup v2/],
  ['Main process exited, code=exited, status=217/USER', /user or group/],
  ['panic: invalid region provided: eu-south-2', /endpoint/],
])('explains %s', (line, meaning) => expect(findHintForErrorOutput([line])).toMatch(meaning))

it.each([
  ['3.7.20', undefined, true],
  ['3.7.20', 1, false],
  ['3.8.1', undefined, false],
])('warns of restarts from MKE %s to 3.8 with %s workers at once: %s', (version, workersAtOnce, isWarned) => {
  const ucp = { ...(dtr.ucp ?? expect.unreachable()), version: '3.8.12' }
  const upgrade = { forceRecentBackup: true, ...(workersAtOnce !== undefined && { workersAtOnce }) }
  const facts = new Map<string, Json>(ucp.workers.map(host => [factKey(ucpNodeQuery(host)), { version }]))
  const codes = checkUpgrades({ ...dtr, ucp: { ...ucp, upgrade } }, facts).map(({ code }) => code)
  expect(codes.includes('RB1145')).toBe(isWarned)
})
