import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import {
  keepalivedFact,
  holdsAddressFact,
  resolvedNameFact,
  networkFact,
  networkScanFact,
} from '../../../../src/products/balancer/addressFacts.ts'
import {
  renderKeepalivedConfig,
  keepalivedPaths,
} from '../../../../src/products/balancer/keepalivedConfig.ts'
import { mapBalancersToNetworkAddresses } from '../../../../src/products/balancer/addressSteps.ts'
import { activateKeepalivedScript } from '../../../../src/products/balancer/addressScripts.ts'
import {
  listAddressHolders,
  listBalancersReachableByClients,
  updateSharedIpHeldSinceTimes,
} from '../../../../src/simulated/state/sharedAddress.ts'
import { collectFindings, buildProductSteps } from '../../../../src/compile/compile.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { loadBalancer } from '../../../../src/procedures/catalog/balancer.ts'
import { listAddressRuleFindings } from '../../../../src/products/balancer/addressRules.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { resetProducts } from '../../../../src/procedures/reset/index.ts'
import { factKey, type Facts } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { VirtualAddress } from '../../../../src/playbook/generated/schema.gen.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { buildVirtualIpSpec } from '../../../../src/playbook/virtualAddress.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { example, observe, planOf, createSetup } from '../dtr/onSimulator.ts'
import { testBench } from '../../procedures/testBench.ts'
import { listDueSteps } from '../dueSteps.ts'
import { balancerStatus } from '../../../../src/products/balancer/status.ts'

const IP = '198.51.100.8'

/** The example with so many balancers that share an address. */
function sharing(address: VirtualAddress | undefined, balancers = ['lb1', 'lb2']): Topology {
  const topology = example('dtr-ha')
  const { lb1 } = topology.hosts
  if (!lb1 || topology.loadBalancer?.kind !== 'haproxy') throw new Error('the example has no HAProxy on lb1')
  const more = {
    lb2: { ...lb1, name: 'lb2', address: '198.51.100.9' },
    lb3: { ...lb1, name: 'lb3', address: '198.51.100.7' },
  }
  const hosts = { ...topology.hosts, ...more }
  const shared = address === undefined ? {} : { address: buildVirtualIpSpec(address, balancers, hosts) }
  return {
    ...topology,
    hosts,
    roles: { ...topology.roles, loadBalancer: balancers },
    loadBalancer: { ...topology.loadBalancer, hosts: balancers, ...shared },
  }
}

const ofBalancers = (ids: readonly string[]) => ids.filter(id => id.startsWith('loadBalancer.'))

async function applied(topology: Topology, simulation?: Simulation) {
  const setup = createSetup(topology, simulation)
  const facts = await observe(topology, setup)
  const plan = planOf(topology, facts)
  const done = await simulateRun(plan, setup, {})
  expect([...done.run.steps].filter(([, step]) => step.failure)).toEqual([])
  for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
  return { plan, facts, simulation: done.simulation }
}

describe('an address that balancers share', () => {
  const topology = sharing(IP)
  let whole: Simulation
  beforeAll(async () => {
    whole = (await applied(topology)).simulation
  })

  it('is held by the first, and then nothing is left to do', async () => {
    expect(listAddressHolders(whole, IP)).toEqual(['lb1'])
    const facts = await observe(topology, createSetup(topology, whole))
    expect(listDueSteps(planOf(topology, facts), facts)).toEqual([])
    expect(collectFindings(topology, [loadBalancer], facts).map(({ code }) => code)).toEqual([])
    expect(balancerStatus(topology, facts)[0]).toEqual({
      item: `load balancer: ${IP}`,
      host: 'lb1',
      state: 'ok',
      detail: 'lb1 has the address',
    })
  })

  it('moves when its balancer stops, and does not move back', async () => {
    const simulation = structuredClone(whole)
    const { haproxy } = getOsState(simulation, 'lb1').services
    if (!haproxy) throw new Error('lb1 has no HAProxy')
    haproxy.active = false
    updateSharedIpHeldSinceTimes(simulation)
    expect(listAddressHolders(simulation, IP)).toEqual(['lb2'])
    expect(listBalancersReachableByClients(simulation, ['lb1', 'lb2'])).toEqual(['lb2'])
    haproxy.active = true
    updateSharedIpHeldSinceTimes(simulation)
    expect(listAddressHolders(simulation, IP)).toEqual(['lb2'])
    // A change begins where no client is.
    const { dtr } = topology
    if (!dtr) throw new Error('the example has no registry')
    const changed = { ...topology, dtr: { ...dtr, replicas: dtr.replicas.slice(1) } }
    const facts = await observe(changed, createSetup(changed, simulation))
    const steps = buildProductSteps(changed, [loadBalancer], facts).flatMap(one => one.steps)
    const needs = (id: string) => steps.find(step => step.id === id)?.needs
    expect(needs('loadBalancer.configure@lb2')).toContain('loadBalancer.address@lb1')
    expect(needs('loadBalancer.configure@lb1')).toEqual(['loadBalancer.install@lb1'])
  })

  it('is with both where they do not hear each other, with nobody where none works, and status says so', async () => {
    const simulation = structuredClone(whole)
    const at = simulation.hosts['lb2']
    if (at) at.state['cutOff'] = true
    const readActual = async () =>
      balancerStatus(topology, await observe(topology, createSetup(topology, simulation)))[0]
    expect(await readActual()).toMatchObject({
      state: 'degraded',
      detail: 'lb1 and lb2 have the address at the same time: VRRP (IP protocol 112) is blocked between them',
    })
    for (const host of ['lb1', 'lb2'])
      Object.assign(getOsState(simulation, host).services['haproxy'] ?? {}, { active: false })
    expect(await readActual()).toMatchObject({
      state: 'degraded',
      detail: 'no load balancer has the address',
    })
  })

  it('goes to the balancer that reaches members, and stays where neither does', () => {
    const simulation = structuredClone(whole)
    const cutOff = (host: string) => {
      Object.assign(simulation.hosts[host]?.state ?? {}, {
        drill: { x: { kind: 'break-health-check', state: 'on' } },
      })
      updateSharedIpHeldSinceTimes(simulation)
      return listAddressHolders(simulation, IP)
    }
    expect([cutOff('lb1'), cutOff('lb2')]).toEqual([['lb2'], ['lb2']])
  })

  it('is tried from the other balancer, by the first apply and by every later plan', async () => {
    const setup = createSetup(topology)
    setup.simulation.shared['dropsSharedAddress'] = true
    const { run, simulation } = await simulateRun(planOf(topology, await observe(topology, setup)), setup, {})
    expect([...run.steps].flatMap(([id, { failure }]) => (failure ? [id] : []))).toEqual([
      'loadBalancer.address@lb2',
    ])
    const facts = await observe(topology, createSetup(topology, simulation))
    expect(loadBalancer.findings(topology, facts)).toMatchObject([
      { code: 'RB0638', severity: 'error', host: 'lb2' },
    ])
    expect(balancerStatus(topology, facts)[0]?.detail).toBe(
      'lb1 has the address, but it is unreachable from lb2',
    )
  })

  it('stays while NGINX takes the place of HAProxy, which answers on the same loopback port', async () => {
    const changed = { ...topology, loadBalancer: { ...topology.loadBalancer, kind: 'nginx' } } as Topology
    const { simulation } = await applied(changed, structuredClone(whole))
    expect(listAddressHolders(simulation, IP)).toHaveLength(1)
    expect(getOsState(simulation, 'lb1').services['haproxy']?.active).toBe(false)
  })

  it('speaks to a newcomer before that one starts', async () => {
    const grown = sharing(IP, ['lb3', 'lb1', 'lb2'])
    const { plan, facts } = await applied(
      grown,
      structuredClone({ ...whole, hosts: { ...createSetup(grown).simulation.hosts, ...whole.hosts } }),
    )
    const order = ofBalancers(listDueSteps(plan, facts)).filter(id => id.startsWith('loadBalancer.address'))
    expect(order).toEqual([
      'loadBalancer.address@lb2',
      'loadBalancer.address@lb1',
      'loadBalancer.address@lb3',
    ])
  })

  it('becomes another one at its holder first, while the others rest', async () => {
    const { plan, simulation } = await applied(sharing('198.51.100.6'), structuredClone(whole))
    const stops = { exec: { argv: ['systemctl', 'stop', 'keepalived'] }, timeoutSeconds: 60, on: 'lb2' }
    expect(plan.steps.find(({ id }) => id === 'loadBalancer.address@lb1')?.run).toContainEqual(stops)
    expect([listAddressHolders(simulation, IP), listAddressHolders(simulation, '198.51.100.6')]).toEqual([
      [],
      ['lb1'],
    ])
  })

  it('is not left with a host that is no balancer any more', async () => {
    const shrunk = sharing(IP, ['lb2'])
    const facts = await observe(shrunk, createSetup(shrunk, whole))
    expect(collectFindings(shrunk, [loadBalancer], facts).map(({ code }) => code)).toEqual([
      'RB0632',
      'RB0615',
      'RB0639',
    ])
    const { plan, simulation } = await applied({ ...shrunk, prune: true }, structuredClone(whole))
    expect(plan.steps.map(({ id }) => id)).toContain('loadBalancer.addressGone@lb1')
    expect(listAddressHolders(simulation, IP)).toEqual(['lb2'])
    expect(Object.keys(simulation.hosts['lb1']?.files ?? {})).not.toContain(keepalivedPaths.config)
  })

  it('warns of a former balancer once it has left the playbook, and refuses before', async () => {
    const severities = async (shrunk: Topology) =>
      collectFindings(shrunk, [loadBalancer], await observe(shrunk, createSetup(shrunk, whole)))
        .filter(({ code }) => code === 'RB0639')
        .map(({ severity }) => severity)
    expect(await severities(sharing(undefined, ['lb1']))).toEqual(['warning'])
    expect(await severities(sharing(IP, ['lb1']))).toEqual(['error'])
  })

  it('stays when it has left the playbook, and goes with --prune', async () => {
    const without = sharing(undefined)
    const kept = await observe(without, createSetup(without, whole))
    expect(planOf(without, kept).steps.map(({ kind }) => kind)).not.toContain('loadBalancer.addressGone')
    const { simulation, plan, facts } = await applied({ ...without, prune: true }, structuredClone(whole))
    expect(listAddressHolders(simulation, IP)).toEqual([])
    // Its holder is last, or it would move once more.
    expect(ofBalancers(listDueSteps(plan, facts)).filter(id => id.includes('Gone'))).toEqual([
      'loadBalancer.addressGone@lb2',
      'loadBalancer.addressGone@lb1',
    ])
  })

  it('goes with a reset', async () => {
    const setup = createSetup(topology, structuredClone(whole))
    const known = await observe(topology, setup)
    const steps = buildProductSteps(topology, resetProducts, known).flatMap(one => one.steps)
    expect(ofBalancers(steps.map(({ id }) => id))).toEqual([
      'loadBalancer.addressGone@lb2',
      'loadBalancer.addressGone@lb1',
    ])
    const plain = sharing(undefined)
    expect(
      ofBalancers(
        buildProductSteps(plain, resetProducts, known).flatMap(one => one.steps.map(({ id }) => id)),
      ),
    ).toEqual([])
  })
})

describe('what speaks against an address', () => {
  const codes = (
    address: VirtualAddress,
    more: Partial<NonNullable<Topology['loadBalancer']>> = {},
    hosts?: string[],
  ) => {
    const topology = sharing(address, hosts)
    const changed = { ...topology.loadBalancer, ...more } as Topology['loadBalancer'] & object
    return listAddressRuleFindings({ ...topology, loadBalancer: changed }).map(
      ({ code, message }) => `${code} ${message}`,
    )
  }
  it('in the playbook', () => {
    expect(codes(IP)).toEqual([])
    expect(codes('198.51.100.300')).toEqual(["RB0631 '198.51.100.300' is not an IP address"])
    expect(codes('198.51.100.8/33')).toEqual(["RB0631 '198.51.100.8/33' is not an IP address"])
    expect(codes('198.51.100.9')).toEqual(["RB0631 198.51.100.9 is already the address of host 'lb2'"])
    expect(codes(IP, {}, ['lb1'])).toEqual([
      "RB0632 'lb1' is the only load balancer: if it fails, no other host takes over 198.51.100.8",
    ])
    expect(codes(IP, { dtr: { name: 'x', port: 443, bind: '198.51.100.10' } })).toEqual([
      "RB0633 the load balancers listen for 'dtr' on 198.51.100.10, not on the shared IP address 198.51.100.8",
    ])
  })

  it('on the hosts', () => {
    const topology = sharing({ ip: IP, routerId: 51 })
    const free = ['lb1', 'lb2'].map(
      host => [factKey({ fact: 'loadBalancer.holding', host, args: { ip: IP } }), { holds: false }] as const,
    )
    const readActual = (fact: string, answer: Json, args?: Json) => {
      const key = factKey({ fact, host: 'lb1', ...(args !== undefined && { args }) })
      return loadBalancer
        .findings(topology, new Map<string, Json>([...free, [key, answer]]))
        .map(({ code, host }) => `${code} ${host ?? ''}`)
    }
    expect(readActual('loadBalancer.network', null, { ip: IP })).toEqual(['RB0634 lb1'])
    expect(readActual('loadBalancer.others', { used: true }, { ip: IP })).toEqual(['RB0635 lb1'])
    const own = new Map<string, Json>([
      [factKey({ fact: 'loadBalancer.holding', host: 'lb1', args: { ip: IP } }), { holds: true }],
      [factKey({ fact: 'loadBalancer.keepalived', host: 'lb1' }), null],
    ])
    expect(loadBalancer.findings(topology, own).map(({ message }) => message)).toEqual([
      `lb1 has ${IP} as a static address, so keepalived could not move it`,
    ])
    const rival = (id: number, ip: string) => ({ routers: [{ id, ips: [ip] }] })
    expect(readActual('loadBalancer.others', rival(51, '198.51.100.99'), { ip: IP })).toEqual(['RB0636 lb1'])
    expect(readActual('loadBalancer.others', rival(51, IP), { ip: IP })).toEqual([])
    expect(readActual('loadBalancer.others', rival(52, '198.51.100.99'), { ip: IP })).toEqual([])
    expect(readActual('loadBalancer.others', { machine: 'Amazon EC2 ' }, { ip: IP })).toEqual(['RB0638 lb1'])
    expect(readActual('loadBalancer.others', { machine: 'Microsoft Corporation ' }, { ip: IP })).toEqual([])
    for (const hint of [{ machine: 'OpenStack Foundation ' }, { isRouted: true }])
      expect(readActual('loadBalancer.others', hint, { ip: IP })).toEqual(['RB0638 lb1'])
    const at = { name: 'dtr.example.com', ip: IP }
    expect(readActual('loadBalancer.leads', ['198.51.100.10'], at)).toEqual(['RB0640 '])
    expect(readActual('loadBalancer.leads', null, at)).toEqual(['RB0640 '])
    expect(readActual('loadBalancer.leads', ['198.51.100.10', IP], at)).toEqual([])
    const foreign = { ours: false, ip: IP, routerId: 9, peers: [], holds: false }
    expect(readActual('loadBalancer.keepalived', foreign)).toEqual(['RB0637 lb1'])
  })

  it('and what speaks another VRRP rests before the new holder starts', () => {
    const topology = sharing(IP)
    const foreign = { ours: false, ip: IP, routerId: 9, peers: [], holds: false }
    const facts: Facts = new Map<string, Json>([
      [factKey({ fact: 'loadBalancer.keepalived', host: 'lb1' }), foreign],
      [factKey({ fact: 'loadBalancer.keepalived', host: 'lb2' }), foreign],
      [factKey({ fact: 'loadBalancer.holding', host: 'lb2', args: { ip: IP } }), { holds: true }],
    ])
    const steps = buildProductSteps(topology, products, facts).flatMap(one => one.steps)
    const first = steps.find(({ id }) => id === 'loadBalancer.address@lb2')
    expect(first?.run).toContainEqual({
      exec: { argv: ['systemctl', 'stop', 'keepalived'] },
      timeoutSeconds: 60,
      on: 'lb1',
    })
    const after = steps.find(({ id }) => id === 'loadBalancer.configure@lb1')
    expect(after?.needs).toContain('loadBalancer.address@lb2')
  })
})

// Recorded on Debian 12 (iproute2 6.1), in network namespaces.
const shown = `1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever
1: lo    inet6 ::1/128 scope host \\       valid_lft forever preferred_lft forever
2: eth0    inet 192.0.2.11/24 scope global eth0\\       valid_lft forever preferred_lft forever
2: eth0    inet 192.0.2.10/32 scope global eth0\\       valid_lft forever preferred_lft forever
2: eth0    inet6 2001:db8::11/64 scope global \\       valid_lft forever preferred_lft forever
2: eth0    inet6 fe80::3c20:3cff:fe60:7ce/64 scope link \\       valid_lft forever preferred_lft forever
`
const ended = (stdout: string, code = 0) => ({ code, stdout, stderr: '' })

it('reads where a host is and whether it has the address', () => {
  const at = (args: Json) => networkFact.parse(ended(shown), args)
  expect(at({ ip: '192.0.2.10' })).toEqual({ interface: 'eth0', ip: '192.0.2.11' })
  expect(at({ ip: '2001:db8::10' })).toEqual({ interface: 'eth0', ip: '2001:db8::11' })
  expect(at({ ip: '203.0.113.1' })).toBeNull()
  expect(at({ ip: '203.0.113.1', interface: 'eth0' })).toEqual({ interface: 'eth0', ip: '192.0.2.11' })
  expect(at({ ip: '192.0.2.10', interface: 'eth1' })).toBeNull()
  expect(holdsAddressFact.parse(ended(shown), { ip: '192.0.2.10' })).toEqual({ holds: true })
  expect(holdsAddressFact.parse(ended(shown), { ip: '192.0.2.1' })).toEqual({ holds: false })
  expect(holdsAddressFact.parse(ended('', 127), { ip: '192.0.2.1' })).toBeUndefined()
})

it('gives a single balancer no unicast setting, which keepalived 2.3 refuses without a peer', () => {
  const address = buildVirtualIpSpec(IP, ['lb1'], { lb1: { address: '192.0.2.11' } })
  const attachments = mapBalancersToNetworkAddresses(address, new Map())
  expect(renderKeepalivedConfig('x', address, 'lb1', attachments, ['dtr'])).not.toContain(' unicast_')
})

it('reads its own configuration back, and knows another', () => {
  const topology = sharing({ ip: IP, routerId: 51 })
  const spec = topology.loadBalancer
  if (spec?.kind !== 'haproxy' || !spec.address) throw new Error('no address')
  const text = renderKeepalivedConfig(
    'x',
    spec.address,
    'lb1',
    mapBalancersToNetworkAddresses(spec.address, new Map()),
    ['dtr'],
  )
  expect(keepalivedFact.parse(ended(text), undefined)).toEqual({
    ours: true,
    playbook: 'x',
    ip: IP,
    routerId: 51,
    peers: ['lb2'],
    holds: false,
  })
  expect(keepalivedFact.parse(ended('! Configuration File\n'), undefined)).toMatchObject({
    ours: false,
    peers: [],
  })
  expect(keepalivedFact.parse(ended('', 3), undefined)).toBeNull()
})

describe('before keepalived first starts on a host', () => {
  // Two advertisements, recorded from keepalived 2.2.7: VRRP 3 for two addresses, and VRRP 2 with a password.
  const speaks = [
    [49, 77, 100, 2, 0, 100, 66, 231, 192, 0, 2, 99, 192, 0, 2, 98],
    [33, 79, 100, 1, 1, 1, 242, 233, 192, 0, 2, 97, 97, 98, 99, 0, 0, 0, 0, 0],
  ]
  const octal = speaks.flat().map(byte => `\\${byte.toString(8).padStart(3, '0')}`)

  /** With pretend programs. `has`: how the kernel knows whoever has the address. */
  async function start(ip: string, routerId: number, has: string, listens = 124) {
    const one = testBench({
      bash: '',
      sleep: '',
      timeout: `printf '${octal.join('')}'; exit ${listens}`,
      ip: `case $* in *neigh*) echo '${ip} dev eth0 ${has}' ;; esac`,
      systemctl: `echo "$*" >>$BENCH/did; [ "$1" != is-active ]`,
    })
    const script = activateKeepalivedScript.replaceAll('/etc/keepalived', one.dir)
    const { code, stderr } = await one.run(script, [ip, ip, String(routerId), 'eth0'])
    const did = existsSync(join(one.dir, 'did')) ? readFileSync(join(one.dir, 'did'), 'utf8') : ''
    return { code, output: stderr.trim(), did: did.includes('start keepalived') }
  }

  it.each([
    ['a free address and a free number', ['192.0.2.10', 51, 'FAILED'], ''],
    ['an address whose holder is heard', ['192.0.2.98', 77, 'lladdr 02:00:00:00:00:01 REACHABLE'], ''],
    ['the same in VRRP 2', ['192.0.2.97', 79, 'lladdr 02:00:00:00:00:01 REACHABLE'], ''],
    ['a number that another one has', ['192.0.2.10', 77, 'FAILED'], 'VRRP router ID 77 is already used'],
    [
      'an address whose holder is not heard',
      ['192.0.2.10', 51, 'lladdr 02:00:00:00:00:01 REACHABLE'],
      'allow IP protocol 112 (VRRP) between them',
    ],
    ['nobody who could listen', ['192.0.2.10', 51, 'FAILED', 1], 'could not listen'],
  ] as const)('meets %s', async (_, [ip, id, has, listens], refusal) => {
    const { code, output, did } = await start(ip, id, has, listens)
    expect({ code, did }).toEqual(refusal === '' ? { code: 0, did: true } : { code: 4, did: false })
    expect(output).toContain(refusal)
  })
})

it('takes silence for an answer only where somebody listened', () => {
  const parseScan = (text: string) => networkScanFact.parse(ended(text), { ip: IP })
  expect(parseScan('ours\n')).toEqual({})
  expect(parseScan('machine QEMU \nused no\nlistened\n')).toEqual({
    machine: 'QEMU',
    used: false,
    routers: [],
  })
  expect(parseScan('machine QEMU \nused \n')).toEqual({ machine: 'QEMU' })
  expect(parseScan('used yes\nheard 77 192.0.2.99 192.0.2.98 \nlistened\n')).toEqual({
    used: true,
    routers: [{ id: 77, ips: ['192.0.2.99', '192.0.2.98'] }],
  })
})

it('reads where a name leads', () => {
  const args = { name: 'dtr.example.com', ip: IP }
  // Recorded on Debian 12.
  const text = '127.0.0.1       STREAM localhost\n127.0.0.1       DGRAM  \n127.0.0.1       RAW    \n'
  expect(resolvedNameFact.parse(ended(text), args)).toEqual(['127.0.0.1'])
  expect(resolvedNameFact.parse(ended('', 2), args)).toBeNull()
  expect(resolvedNameFact.parse(ended('', 127), args)).toBeUndefined()
})

it('makes the same number of the same address, however it is written', () => {
  const id = (ip: string) => buildVirtualIpSpec(ip, [], {}).routerId
  expect(id('2001:DB8:0::10')).toBe(id('2001:db8::10/64'))
  expect(id('192.0.2.10')).not.toBe(id('192.0.2.11'))
})
