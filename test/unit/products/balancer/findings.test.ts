import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { checkBalancerState } from '../../../../src/procedures/apply/balancer/findings.ts'
import { nginxProgram } from '../../../../src/products/balancer/nginx.ts'
import { nginxPaths, renderNginxConfig } from '../../../../src/products/balancer/nginxConfig.ts'
import { listPools } from '../../../../src/products/balancer/pools.ts'
import { checkBalancerSpec } from '../../../../src/products/balancer/rules.ts'
import { withDtrFrontendServers } from '../../../../src/procedures/migrate/activeBackend.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { buildVirtualIpSpec } from '../../../../src/playbook/virtualAddress.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { example, observe, planOf, createSetup } from '../dtr/onSimulator.ts'
import { testBench } from '../../procedures/testBench.ts'

const topology = example('dtr-ha')
const { loadBalancer: spec } = topology
if (spec?.kind !== 'haproxy' || !spec.ucp || !spec.dtr)
  throw new Error('dtr-ha has HAProxy for both products')
const { ucp, dtr } = spec
const kinds = ['haproxy', 'nginx'] as const
const withKind = (kind: (typeof kinds)[number]): Topology => ({
  ...topology,
  loadBalancer: { ...spec, kind },
})
const members = { r1: '192.0.2.1:5000', r2: 'r2.example.com:5000' }

describe.each(kinds)('a running %s', kind => {
  async function install(installed: Topology) {
    const setup = createSetup(installed)
    const { simulation } = await simulateRun(planOf(installed, await observe(installed, setup)), setup, {})
    return async (next: Topology) =>
      checkBalancerState(next, await observe(next, createSetup(next, simulation))).map(({ code }) => code)
  }

  it('keeps migrated clients on the open registry, also if the other program replaces it', async () => {
    const migrated = withDtrFrontendServers(withKind(kind), members)
    const check = await install(migrated)
    expect(await check(migrated)).not.toContain('RB1061')
    for (const next of kinds) expect(await check(withKind(next))).toContain('RB1061')
  })

  it('keeps serving a DTR that only left the playbook', async () => {
    const check = await install(withKind(kind))
    const { dtr: _, ...withoutDtr } = withKind(kind)
    expect(await check(withKind(kind))).toEqual([])
    expect(await check(withoutDtr)).toEqual(['RB0876'])
  })
})

it("reads NGINX's upstream servers from its configuration file", async () => {
  const pools = listPools(withDtrFrontendServers(topology, members)).filter(
    ({ product }) => product === 'dtr',
  )
  const { text, description } = renderNginxConfig('dtr-ha', pools)
  const host = testBench({ curl: `echo ${description}` })
  const path = join(host.dir, 'nginx.conf')
  const argv = nginxProgram.fact
    .probe(undefined)
    .argv.map(arg => (arg as string).replaceAll(nginxPaths.config, path))
  const read = async () => {
    const exit = await host.run('"$@"', argv)
    return nginxProgram.fact.parse({ ...exit, code: exit.code ?? undefined }, undefined)
  }
  expect(await read()).toMatchObject({ description })
  writeFileSync(path, text)
  expect(await read()).toEqual({ description, upstreams: { moved_https: ['192.0.2.1', 'r2.example.com'] } })
})

it.each([
  ['*', '192.0.2.1', true],
  ['0.0.0.0', '192.0.2.1', true],
  ['192.0.2.1', '::', true],
  ['::', '0.0.0.0', true],
  ['2001:db8::1', '2001:DB8:0::1', true],
  ['0.0.0.0', '2001:db8::1', false],
  ['192.0.2.1', '192.0.2.2', false],
])('tells whether one port on %s and on %s clashes', (ucpBind, dtrBind, clashes) => {
  const withUcpPort = (port: number): Topology => ({
    ...topology,
    loadBalancer: { ...spec, ucp: { ...ucp, bind: ucpBind, port }, dtr: { ...dtr, bind: dtrBind } },
  })
  expect(checkBalancerSpec(withUcpPort(dtr.port)).some(({ code }) => code === 'RB0601')).toBe(clashes)
  expect(listPools(withUcpPort(80)).some(({ name }) => name === 'dtr_http')).toBe(!clashes)
})

it.each([
  ['0.0.0.0', '192.0.2.10', true],
  ['::', '192.0.2.10', true],
  ['*', '2001:db8::10', false],
])('tells whether %s includes the shared address %s', (bind, ip, isIncluded) => {
  const address = buildVirtualIpSpec(ip, ['lb1'], { lb1: { address: '192.0.2.11' } })
  const loadBalancer = { ...spec, address, ucp: { ...ucp, bind }, dtr: { ...dtr, bind } }
  const findings = checkBalancerSpec({ ...topology, loadBalancer })
  expect(findings.some(({ code }) => code === 'RB0633')).toBe(!isIncluded)
})
