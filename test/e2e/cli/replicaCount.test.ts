// DTR's documented procedures with `apply` and `repair` alone: growing, shrinking, and the removal of dead replicas.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { createBareHost } from '../../../src/os/bareHost.ts'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import {
  ensureEngineState,
  findNodeOfHost,
  findSwarmOfHost,
  getSwarms,
  listContainersOnHost,
  readEngineState,
} from '../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { updateStorageHost } from '../../../src/simulated/state/storage.ts'
import { installForTest, operate, type Operated, rewritePlaybook, succeed } from './operated.ts'

const THREE = ['d1', 'd2', 'd3']
const FIVE = [...THREE, 'd4', 'd5']
const APPLY = 'runbook apply counts.yml --yes'

const formatPlaybook = (replicas: readonly string[], more = ''): string => `runbook: 1
name: counts
hosts:
  m1: 198.51.100.11
  lb1: 198.51.100.51
${replicas.map(host => `  ${host}: 198.51.100.2${host.slice(1)}`).join('\n')}
docker: { version: '29' }
ucp: { version: 3.9.7, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.10.0, replicas: [${replicas.join(', ')}], externalUrl: https://dtr.example.com }
storage: { kind: nfs, url: nfs://198.51.100.40/export/images }
loadBalancer: { kind: haproxy, hosts: [lb1], ucp: ucp.example.com, dtr: dtr.example.com }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
${more}
`

const installFive = () => installForTest('counts', formatPlaybook(FIVE))

function declare(site: Operated, replicas: readonly string[], more = ''): void {
  rewritePlaybook(site, () => formatPlaybook(replicas, more))
}

/** Checks the members of DTR, the swarm and the balancer's pool, and that nothing is left to do. */
async function expectReplicas(site: Operated, hosts: readonly string[]): Promise<void> {
  const { simulation } = site
  const members = Object.values(getSimulatedDtr(simulation)?.members ?? {}).map(({ host }) => host)
  const nodes = Object.values(findSwarmOfHost(simulation, 'm1')?.swarm.nodes ?? {})
  const config = simulation.hosts['lb1']?.files['/etc/haproxy/haproxy.cfg']?.content ?? ''
  expect(members.sort()).toEqual(hosts)
  expect(nodes.map(({ hostname }) => hostname).sort()).toEqual([...hosts, 'm1'])
  expect(FIVE.filter(host => config.includes(`server ${host} `))).toEqual(hosts)
  await succeed(site, 'runbook plan counts.yml --detailed-exitcode')
}

function expectClean({ simulation }: Operated, host: string): void {
  expect(readEngineState(simulation, host).swarm).toBeNull()
  expect(listContainersOnHost(simulation, host)).toEqual({})
}

function deleteRecord({ simulation }: Operated): void {
  for (const { files } of Object.values(simulation.hosts))
    Reflect.deleteProperty(files, '/var/lib/runbook/applied.counts.json')
}

/** Goes from five replicas to three without the record that has the routes to d4 and d5, and lists all five again. */
async function shrinkOutOfReach(): Promise<Operated> {
  const site = await installFive()
  await succeed(site, 'runbook backup create counts.yml --yes')
  deleteRecord(site)
  declare(site, THREE)
  await succeed(site, `${APPLY} --prune`)
  expect(readEngineState(site.simulation, 'd4').swarm).not.toBeNull()
  declare(site, FIVE)
  return site
}

describe('growing and shrinking', () => {
  it.each([
    ['--prune', ' --prune', ''],
    ['absent', '', 'absent: { nodes: [d4, d5] }'],
  ])('goes from three to five, by %s to three, and to five again', async (_, flag, absent) => {
    const site = await installForTest('counts', formatPlaybook(THREE))
    for (const host of ['d4', 'd5'])
      site.simulation.hosts[host] = createBareHost(host, `198.51.100.2${host.slice(1)}`, { engine: '29.0.0' })
    declare(site, FIVE)
    await succeed(site, APPLY)
    await expectReplicas(site, FIVE)

    await succeed(site, 'runbook backup create counts.yml --yes')
    declare(site, THREE, absent)
    await succeed(site, `${APPLY}${flag}`)
    await expectReplicas(site, THREE)
    for (const host of ['d4', 'd5']) expectClean(site, host)

    declare(site, FIVE)
    await succeed(site, APPLY)
    await expectReplicas(site, FIVE)
  })

  it('shows the cleaning of the hosts in an offline plan, and rehearses it', async () => {
    const site = await installFive()
    await succeed(site, 'runbook backup create counts.yml --yes')
    writeFileSync(join(site.folder, 'five.yml'), formatPlaybook(FIVE))
    declare(site, THREE)
    const plan = 'runbook plan counts.yml --prune --after five.yml'
    expect((await succeed(site, `${plan} --offline`)).text).toContain('Make d4 leave the swarm')
    await succeed(site, `${plan} --rehearse --faults 3`)
  })

  it('does not touch a machine that does not answer as the node which leaves', async () => {
    const site = await installFive()
    await succeed(site, 'runbook backup create counts.yml --yes')
    ensureEngineState(site.simulation, 'd4').halted = { state: 'locked', said: 'locked' }
    declare(site, THREE)
    const { text } = await site.type('runbook plan counts.yml --prune')
    expect(text).toContain('Make d5 leave the swarm')
    expect(text).not.toContain('Make d4 leave the swarm')
  })

  it('clears the hosts that the swarm has dropped without telling them, and checks their storage', async () => {
    const site = await shrinkOutOfReach()
    updateStorageHost(site.simulation, 'd4', { ownDisk: true })
    const { code, text } = await site.type(APPLY)
    expect([code, text]).toEqual([
      15,
      expect.stringContaining('as a worker, after deleting its old swarm state'),
    ])
    expect(Object.keys(getSimulatedDtr(site.simulation)?.members ?? {})).toHaveLength(3)
    updateStorageHost(site.simulation, 'd4', { ownDisk: false })
    await succeed(site, APPLY)
    await expectReplicas(site, FIVE)
  })

  it('does not clear a node of a former swarm whose manager had the same address', async () => {
    const site = await shrinkOutOfReach()
    const { simulation } = site
    const manager = findNodeOfHost(simulation, 'm1')
    const swarm = findSwarmOfHost(simulation, 'm1')?.swarm
    if (!manager || !swarm) throw new Error('m1 is a manager')
    getSwarms(simulation)['former'] = { ...structuredClone(swarm), nodes: { other: { ...manager.node } } }
    ensureEngineState(simulation, 'd4').swarm = 'former'
    const { code, text } = await site.type(APPLY)
    expect([code, text]).toEqual([
      12,
      expect.stringMatching(/RB0840\] host d4 .* knows managers that are not this swarm's/),
    ])
    expect(readEngineState(simulation, 'd4').swarm).toBe('former')
  })
})

describe('dead replicas without a successor', () => {
  const ONE_CALL = /Remove the failed replica on d\d and the failed replica on d\d for good/

  it('are removed by one call in a repair, and then leave the pool', async () => {
    const site = await installFive()
    for (const host of ['d4', 'd5']) powerOff(site.simulation, host)
    const { text } = await site.type('runbook repair counts.yml --yes --give-up d4,d5')
    expect(text).toMatch(ONE_CALL)
    declare(site, THREE, 'absent: { nodes: [d4, d5] }')
    await succeed(site, APPLY)
    await expectReplicas(site, THREE)
  })

  it('are removed by `apply` alone, without a backup', async () => {
    const site = await installFive()
    for (const host of ['d4', 'd5']) powerOff(site.simulation, host)
    await site.sleep(60_000)
    declare(site, THREE, 'absent: { nodes: [d4, d5] }')
    expect((await succeed(site, APPLY)).text).toMatch(ONE_CALL)
    await expectReplicas(site, THREE)
  })

  it('are removed before a living one that leaves too', async () => {
    const site = await installFive()
    await succeed(site, 'runbook backup create counts.yml --yes')
    powerOff(site.simulation, 'd5')
    await site.sleep(60_000)
    declare(site, THREE)
    await succeed(site, `${APPLY} --prune`)
    await expectReplicas(site, THREE)
  })

  it('are not removed one without the other', async () => {
    const site = await installFive()
    for (const host of ['d4', 'd5']) powerOff(site.simulation, host)
    await site.sleep(60_000)
    declare(
      site,
      [...THREE, 'd4'],
      'absent: { nodes: [d5] }\naccept: [{ code: RB0312, reason: until d6 comes }]',
    )
    const { code, text } = await site.type(`${APPLY} --without d4`)
    expect([code, text]).toEqual([12, expect.stringContaining('RB0885')])
  })

  it('take a failed replica along whose host still answers', async () => {
    const site = await installFive()
    powerOff(site.simulation, 'd5')
    Object.assign(site.simulation.hosts['d4']?.state ?? {}, { cutOff: true })
    await site.sleep(600_000)
    const { text } = await succeed(site, 'runbook recover dtr-node-loss counts.yml --without d5 --dry-run')
    expect(text).toMatch(ONE_CALL)
  })

  it('leave two replicas on which `apply` works, and may return later', async () => {
    const site = await installForTest('counts', formatPlaybook(THREE))
    powerOff(site.simulation, 'd3')
    const { text } = await site.type('runbook repair counts.yml --yes --give-up d3')
    expect(text).toContain('absent: { nodes: [d3] }')
    declare(site, ['d1', 'd2'], 'absent: { nodes: [d3] }')
    expect((await succeed(site, 'runbook validate counts.yml')).text).toMatch(/warning\W*RB0311/)
    await succeed(site, APPLY)
    await expectReplicas(site, ['d1', 'd2'])

    powerOn(site.simulation, 'd3')
    await succeed(site, 'runbook backup create counts.yml --yes')
    declare(site, THREE)
    await succeed(site, `${APPLY} --prune`)
    await expectReplicas(site, THREE)
  })
})

describe('an even number', () => {
  async function expectRefusal(site: Operated, command: string, code: string): Promise<void> {
    const before = JSON.stringify(site.simulation.shared)
    const screen = await site.type(command)
    expect([screen.code, screen.text]).toEqual([12, expect.stringMatching(`error\\W*${code}`)])
    expect(JSON.stringify(site.simulation.shared)).toBe(before)
  }

  it('is not installed', async () => {
    const site = await operate('counts', formatPlaybook(['d1', 'd2']))
    onTestFinished(site.close)
    await expectRefusal(site, APPLY, 'RB0311')
    await succeed(site, 'runbook plan counts.yml --offline')
  })

  it('is not made by removing a healthy replica', async () => {
    const site = await installFive()
    declare(site, [...THREE, 'd4'])
    await expectRefusal(site, `${APPLY} --prune`, 'RB0312')
  })

  it.each(['with', 'without'])('is not made by a repair %s the record of what was applied', async record => {
    const site = await installForTest('counts', formatPlaybook(THREE))
    if (record === 'without') deleteRecord(site)
    site.simulation.hosts['d4'] = createBareHost('d4', '198.51.100.24', { engine: '29.0.0' })
    declare(site, [...THREE, 'd4'])
    await site.type('runbook repair counts.yml --yes')
    expect(Object.keys(getSimulatedDtr(site.simulation)?.members ?? {})).toHaveLength(3)
  })

  it('of managers is not made by a join', async () => {
    const site = await installFive()
    site.simulation.hosts['m2'] = createBareHost('m2', '198.51.100.12', { engine: '29.0.0' })
    rewritePlaybook(site, text =>
      text.replace('[m1]', '[m1, m2]').replace('hosts:\n', '$&  m2: 198.51.100.12\n'),
    )
    await expectRefusal(site, APPLY, 'RB0321')
  })
})
