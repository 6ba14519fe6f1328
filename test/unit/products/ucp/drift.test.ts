import { describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { findNodeOfHost } from '../../../../src/simulated/state/docker.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { factKey, type Facts } from '../../../../src/plan/fact.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { observe, products, createSetup, standing, refused, runOn } from './onSimulator.ts'
import { platform } from './topology.ts'

it('does not install UCP once more where only its port is another than the playbook says', async () => {
  const topology = platform()
  const { ucp } = topology
  const simulation = await standing(topology)
  expect(await refused(topology, simulation)).toEqual([])
  expect(
    await refused({ ...topology, ...(ucp && { ucp: { ...ucp, controllerPort: 8444 } }) }, simulation),
  ).toEqual([
    'RB0838 UCP is running on m1, m2, m3, but does not listen on port 8444, which the playbook names',
  ])
})

it('says that nothing moves the pods to another range, with and without a registry', async () => {
  const topology = platform()
  const { ucp, dtr: _, ...more } = topology
  if (!ucp) throw new Error('the platform is not what it was')
  const simulation = await standing(topology)
  const moved = { ...more, ucp: { ...ucp, podCidr: '172.20.0.0/16' } }
  const output =
    'RB0829 UCP was installed with the pod address range 192.168.0.0/16, but the playbook says 172.20.0.0/16'
  expect(await refused(moved, simulation)).toEqual([output])
  expect(await refused({ ...moved, ucp: { ...moved.ucp, config: { auth: { a: 1 } } } }, simulation)).toEqual([
    output,
  ])
})

describe('a manager with another address than the swarm knows', () => {
  const moved = (host: string, address: string, topology = platform()): Topology => {
    const own = topology.hosts[host]
    if (!own) throw new Error('the platform is not what it was')
    return { ...topology, hosts: { ...topology.hosts, [host]: { ...own, address } } }
  }
  const listFindings = (topology: Topology, facts: Facts) =>
    collectFindings(topology, products, facts)
      .filter(({ code }) => code === 'RB0826')
      .map(({ severity, message }) => `${severity}: ${message}`)

  it('is named, since no step changes it; an error where the others do not reach it', async () => {
    const simulation = await standing(platform())
    const readActual = async (topology: Topology) =>
      listFindings(topology, await observe(topology, createSetup(topology, simulation)))
    const message = 'the manager m2 has the address 10.0.0.12 in the swarm, but 10.0.0.99 in the playbook'
    expect(await readActual(moved('m2', '10.0.0.99'))).toEqual([`warning: ${message}`])
    expect(await readActual(moved('m2', 'm2.example.com'))).toEqual([])
    expect(await readActual(moved('w1', '10.0.0.99'))).toEqual([])
    const topology = moved('m2', '10.0.0.99')
    const facts = new Map(await observe(topology, createSetup(topology, simulation)))
    const key = factKey({ fact: 'docker.nodes', host: 'm1' })
    const nodes = facts.get(key) as readonly { readonly hostname: string }[]
    facts.set(
      key,
      nodes.map(one => (one.hostname === 'm2' ? { ...one, reachability: 'unreachable' } : one)),
    )
    expect(listFindings(topology, facts)).toEqual([`error: ${message}`])
  })

  it('gets the new one when it leaves and joins again, as the help says', async () => {
    const topology = moved('m2', '10.0.0.99')
    const { ucp } = topology
    if (!ucp) throw new Error('the platform is not what it was')
    let simulation = await standing(platform())
    const without: Topology = {
      ...topology,
      ucp: { ...ucp, managers: ['m1', 'm3'] },
      absent: { nodes: ['m2'], replicas: [] },
    }
    for (const wanted of [without, topology]) {
      const done = await runOn(wanted, simulation)
      expect(done.run.outcome).toBe('done')
      simulation = done.simulation
      for (const host of Object.values(simulation.hosts)) host.jobs = {}
    }
    expect(findNodeOfHost(simulation, 'm2')?.node).toMatchObject({ role: 'manager', addr: '10.0.0.99' })
    expect(listFindings(topology, await observe(topology, createSetup(topology, simulation)))).toEqual([])
  })
})

it('takes a range that was installed with host bits for the range that it is, and one that UCP does not tell for none', async () => {
  const topology = platform()
  const { ucp, dtr: _, ...more } = topology
  if (!ucp) throw new Error('the platform is not what it was')
  const says = { ...more, ucp: { ...ucp, podCidr: '172.20.0.0/16' } }
  const simulation = await standing(says)
  const own = getSimulatedUcp(simulation)
  if (!own) throw new Error('there is no UCP')
  const { toml } = own
  for (const told of ['172.20.1.0/16', '']) {
    own.toml = toml.replace('172.20.0.0/16', told)
    expect(await refused(says, simulation)).toEqual([])
  }
})

it('does not join a host again that was renamed', async () => {
  const topology = platform()
  const simulation = await standing(topology)
  const { w2, ...hosts } = topology.hosts
  const { w2: renamed, ...others } = simulation.hosts
  if (!topology.ucp || !w2 || !renamed) throw new Error('the platform is not what it was')
  const anew: Topology = {
    ...topology,
    hosts: { ...hosts, web: { ...w2, name: 'web' } },
    docker: { ...topology.docker, hosts: ['m1', 'm2', 'm3', 'w1', 'web'] },
    ucp: { ...topology.ucp, workers: ['w1', 'web'] },
  }
  const now = { ...simulation, hosts: { ...others, web: renamed } }
  getOsState(now, 'web').hostname = 'web'
  expect(await refused(anew, now)).toEqual(['RB0837 the swarm lists host web under its old hostname w2'])
  // It is the playbook that calls it otherwise: no host is to be renamed, nor its engine restarted.
  getOsState(now, 'web').hostname = 'w2'
  expect(await refused(anew, now)).toEqual([
    "RB0803 host 'web' of the playbook has the hostname 'w2', so 'docker node ls' will list it under that name",
  ])
})

it('joins nobody to a swarm that has a living node of that name: a copied playbook still has an address of the other cluster', async () => {
  const topology = platform()
  const seen = new Map(await observe(topology, createSetup(topology, await standing(topology))))
  for (const host of ['m2', 'w1'])
    seen.set(factKey({ fact: 'docker.swarm', host }), { state: 'inactive', nodeId: null })
  const found = collectFindings(topology, products, seen).filter(({ code }) => code === 'RB0828')
  expect(found.map(({ host, severity }) => `${host} ${severity}`)).toEqual(['m2 error', 'w1 error'])
})
