import { expect, it } from 'vitest'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import { findNodeOfHost, type SimulatedNode } from '../../../src/simulated/state/docker.ts'
import { editPlaybook, installForTest, type Operated, succeed } from './operated.ts'

type Availability = SimulatedNode['availability']

const readAvailability = ({ simulation }: Operated, host: string) =>
  findNodeOfHost(simulation, host)?.node.availability

function setAvailability({ simulation }: Operated, host: string, availability: Availability): void {
  Object.assign(findNodeOfHost(simulation, host)?.node ?? {}, { availability })
}

async function reboot({ simulation, sleep }: Operated, hosts: readonly string[]): Promise<void> {
  for (const host of hosts) powerOff(simulation, host)
  for (const host of hosts) powerOn(simulation, host)
  await sleep(120_000)
}

it.each([
  ['drain', 'drained', ['d2']],
  ['pause', 'paused', ['d1']],
  ['drain', 'drained', ['d1', 'd2', 'd3']],
] as const)(
  'status names the %s that keeps a replica down, and repair ends it (%s: %j)',
  async (availability, word, hosts) => {
    const site = await installForTest('dtr-ha')
    for (const host of hosts) setAvailability(site, host, availability)
    setAvailability(site, 'w1', 'drain')
    await reboot(site, hosts)
    const status = await site.type('runbook status dtr-ha.yml')
    const head = status.lines.slice(0, 5).join(' ').replaceAll(/\s+/g, ' ')
    expect(head).toMatch(new RegExp(`${hosts[0]}.*: ${word} in the swarm, so its DTR replica cannot start`))
    expect(status.text).toContain(`Make ${hosts.join(', ')} active in the swarm`)
    expect(status.next).toEqual(['runbook repair dtr-ha.yml'])
    const repair = await site.type('runbook repair dtr-ha.yml --yes')
    expect(repair.text).not.toContain('failed')
    expect(hosts.map(host => readAvailability(site, host))).toEqual(hosts.map(() => 'active'))
    expect(readAvailability(site, 'w1')).toBe('drain')
    setAvailability(site, 'w1', 'active')
    expect((await succeed(site, 'runbook status dtr-ha.yml')).text).toContain('3 of 3 replicas')
  },
)

it('mentions a drained manager and a drained node whose replica runs, and leaves both alone', async () => {
  const site = await installForTest('dtr-ha')
  setAvailability(site, 'm2', 'drain')
  expect((await succeed(site, 'runbook status dtr-ha.yml')).text).toMatch(/m2 \S+ drained in the swarm/)
  setAvailability(site, 'd2', 'drain')
  const { text } = await site.type('runbook status dtr-ha.yml')
  expect(text).toMatch(/d2 \S+ drained in the swarm; its DTR replica runs/)
  expect(text).toContain(
    `docker node update --availability active ${findNodeOfHost(site.simulation, 'd2')?.id}`,
  )
  await site.type('runbook repair dtr-ha.yml --yes')
  await succeed(site, 'runbook apply dtr-ha.yml --yes')
  expect(['m2', 'd2'].map(host => readAvailability(site, host))).toEqual(['drain', 'drain'])

  editPlaybook(site, 'https://dtr.example.com', 'https://registry.example.com')
  editPlaybook(site, 'name: dtr.example.com', 'name: registry.example.com')
  expect((await succeed(site, 'runbook plan dtr-ha.yml')).text).toContain(
    'makes the drained node d2 active first',
  )
  await succeed(site, 'runbook apply dtr-ha.yml --yes')
  expect(['m2', 'd2'].map(host => readAvailability(site, host))).toEqual(['drain', 'active'])
})

it('says nothing of a drain that the playbook declares', async () => {
  const site = await installForTest('swarm-ha')
  setAvailability(site, 'w1', 'drain')
  expect((await site.type('runbook status swarm-ha.yml')).text).toMatch(/w1 \S+ drained in the swarm/)
  editPlaybook(site, 'w1: { labels', 'w1: { availability: drain, labels')
  await succeed(site, 'runbook apply swarm-ha.yml --yes')
  expect((await succeed(site, 'runbook status swarm-ha.yml')).text).not.toContain('drained')
  await succeed(site, 'runbook repair swarm-ha.yml --yes')
  expect(readAvailability(site, 'w1')).toBe('drain')
})
