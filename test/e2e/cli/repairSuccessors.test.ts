import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { type ClusterRecord, getRecordPath, sealRecord } from '../../../src/diagnosis/record.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { powerOn, stopService } from '../../../src/simulated/faults/damage.ts'
import { findNodeOfHost, readEngineState } from '../../../src/simulated/state/docker.ts'
import { readSimulatedHostState } from '../../../src/steps/kinds/simulatedState.ts'
import {
  editFile,
  editPlaybook,
  installForTest,
  type Operated,
  rewritePlaybook,
  succeed,
} from './operated.ts'
import { replaceHosts, writeSuccessors } from './replaceHosts.ts'

const OFF = { active: false, enabled: false }
const readUnit = ({ simulation }: Operated, host: string, unit: string) =>
  getOsState(simulation, host).services[unit]

it('two managers get successors while a replica is stopped and an upgrade waits', async () => {
  const site = await installForTest('dtr-ha')
  replaceHosts(site, { m2: 'm4', m3: 'm5' })
  stopService(site.simulation, 'd1', 'docker')
  editPlaybook(site, '2.7.6', '2.7.8')
  const { text } = await succeed(site, 'runbook repair dtr-ha.yml --yes --give-up m2,m3')
  expect(text).not.toContain('failed')
  expect(text).toMatch(/dtr-ha: ok A playbook edit is waiting: dtr.version \(upgrade to 2.7.8\)\./)
})

it('a volume comes back on the successor, and the old node is stopped with its data when it returns', async () => {
  const site = await installForTest('volumes')
  await succeed(site, 'runbook backup create volumes.yml --yes')
  replaceHosts(site, { w1: 'w3' })
  editFile(site, 'files/orders/compose.yml', /w1/g, 'w3')
  editFile(site, 'files/orders/compose.yml', '1.27', '1.28')
  const refused = await site.type('runbook repair volumes.yml --yes', null)
  const [command = refused.text] =
    /runbook repair \S+ --give-up w1 --restore \S+ --yes/.exec(refused.text) ?? []
  expect(refused.code).toBe(19)
  await succeed(site, command)
  const { text } = await succeed(site, 'runbook status volumes.yml')
  expect(text).toMatch(/web 1.27.*present: .*shop_orders/)
  expect(text).not.toContain('Return stack')
  powerOn(site.simulation, 'w1')
  await succeed(site, 'runbook repair volumes.yml --yes')
  expect(readUnit(site, 'w1', 'docker')).toEqual(OFF)
  expect(readEngineState(site.simulation, 'w1').volumes).toHaveProperty('shop_orders')
})

it("an old balancer is stopped even after an apply, and another cluster's machine at an old address is not", async () => {
  const site = await installForTest('registry-ha')
  replaceHosts(site, { r1: 'r4', lb1: 'lb3' })
  await succeed(site, 'runbook repair registry-ha.yml --yes --give-up r1,lb1')
  expect((await succeed(site, 'runbook apply registry-ha.yml --yes')).text).not.toMatch(/RB1054|RB0639/)
  for (const host of ['r1', 'lb1']) powerOn(site.simulation, host)
  for (const lease of site.simulation.hosts['r1']?.custody?.leases ?? [])
    lease.record = lease.record.replace('"name":"registry-ha"', '"name":"other"')
  const { code, text } = await site.type('runbook status registry-ha.yml')
  expect([code, text]).toEqual([
    18,
    expect.stringContaining('lb1: was declared lost, but is back and runs keepalived, haproxy'),
  ])
  await succeed(site, 'runbook repair registry-ha.yml --yes')
  expect(readUnit(site, 'lb1', 'keepalived')).toEqual(OFF)
  expect(readUnit(site, 'r1', 'docker-registry')?.enabled).toBe(true)
})

it('a returned balancer keeps a web server that the cluster did not use', async () => {
  const site = await installForTest('registry-ha')
  const running = { active: true, enabled: true }
  getOsState(site.simulation, 'lb1').services['nginx'] = { ...running }
  replaceHosts(site, { lb1: 'lb3' })
  await succeed(site, 'runbook repair registry-ha.yml --yes --give-up lb1')
  powerOn(site.simulation, 'lb1')
  await succeed(site, 'runbook repair registry-ha.yml --yes')
  expect(['haproxy', 'nginx'].map(unit => readUnit(site, 'lb1', unit))).toEqual([OFF, running])
})

const ETCD = readFileSync('playbooks/library/examples/etcd.yml', 'utf8')
  .replace('../etcd', 'library/etcd')
  .replace(/ +- name: Updates.*/s, '')

it('etcd gets its quorum first and then the successor, and its other members keep their settings', async () => {
  const site = await installForTest('etcd', ETCD)
  replaceHosts(site, { e3: 'e4' })
  stopService(site.simulation, 'e2', 'etcd')
  editPlaybook(site, '10000', '5000')
  expect((await site.type('runbook repair etcd.yml --yes', null)).code).toBe(19)
  await succeed(site, 'runbook repair etcd.yml --yes --give-up e3')
  for (const host of ['e1', 'e2'])
    expect(site.simulation.hosts[host]?.files['/etc/default/etcd']?.content).toContain('10000')
  const listPeers = (host: string) =>
    Object.entries(readSimulatedHostState(site.simulation, host).firewall ?? {})
      .filter(([rule, isThere]) => isThere && rule.startsWith('2380/'))
      .map(([rule]) => rule.split(' ')[1])
  // The healthy member lets the successor in, and nobody but members.
  expect(listPeers('e4')).toHaveLength(3)
  expect(listPeers('e1')).toEqual(expect.arrayContaining(listPeers('e4')))
  expect(listPeers('e1')).not.toContain('')
  powerOn(site.simulation, 'e3')
  const repairAfterLockIn = async (year: number) => {
    for (const lease of site.simulation.hosts['e3']?.custody?.leases ?? [])
      lease.record = lease.record.replace(/(?<="since":")\d+/, String(year))
    await succeed(site, 'runbook repair etcd.yml --yes')
    return readUnit(site, 'e3', 'etcd')?.active
  }
  // A machine that was locked after the old one was given up is another, such as a member that has got the old address too.
  expect([await repairAfterLockIn(2999), await repairAfterLockIn(2000)]).toEqual([true, false])
})

/** Leaves the records as versions wrote them that knew no machines. */
function forgetMachines({ simulation, name }: Operated): void {
  for (const file of Object.values(simulation.hosts).flatMap(
    ({ files }) => files[getRecordPath(name)] ?? [],
  )) {
    const { record } = JSON.parse(file.content) as { record: ClusterRecord }
    Reflect.deleteProperty(record.applied ?? {}, 'machines')
    file.content = JSON.stringify(sealRecord(record))
  }
}

it('only the successor of the dead host joins, and an old copy of the playbook does not undo that', async () => {
  const site = await installForTest('swarm-ha')
  const old = readFileSync(`${site.folder}/swarm-ha.yml`, 'utf8')
  const findRole = (host: string) => findNodeOfHost(site.simulation, host)?.node.role
  forgetMachines(site)
  replaceHosts(site, { m3: 'm4' })
  writeSuccessors(site, { w2: 'w3' })
  expect([(await site.type('runbook repair swarm-ha.yml', 'no')).code, findRole('m4')]).toEqual([
    19,
    undefined,
  ])
  // Any further question would take this answer for a no.
  const { code, text } = await site.type('runbook repair swarm-ha.yml', 'swarm-ha')
  expect([code, ...['m4', 'w2', 'w3'].map(findRole)], text).toEqual([0, 'manager', 'worker', undefined])
  rewritePlaybook(site, () => old)
  powerOn(site.simulation, 'm3')
  expect((await site.type('runbook repair swarm-ha.yml --yes')).text).toContain('m4 still works')
  expect(findRole('m3')).toBeUndefined()
})
