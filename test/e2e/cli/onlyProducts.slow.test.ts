import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import { readSimulatedHostState } from '../../../src/steps/kinds/simulatedState.ts'
import { simulatePlaybook, type DirectCluster } from '../../support/simulatedCluster.ts'
import type { CommandError } from '../../../src/adapters/terminal/exit.ts'
import { captureIo } from './captureIo.ts'
import { copyExamplesForSuite } from '../../support/tempFolder.ts'

/** One story on a pretend cluster whose playbook has custom steps too. */

const file = 'own.yml'
const folder = copyExamplesForSuite()
let out = ''
let cluster: DirectCluster

const readWithSpareHosts = (): string =>
  readFileSync(join(folder, 'dtr-ha.yml'), 'utf8').replace(
    '  lb1:',
    '  n1: { address: 198.51.100.61, roles: [spare] }\n  n2: { address: 198.51.100.62, roles: [spare] }\n$&',
  )

beforeAll(async () => {
  const own = `
steps:
  - name: First
    before: docker
    file: { path: /srv/first, content: "1" }
  - name: Last
    file: { path: /srv/last, content: "1" }
  - name: Updates in use
    reboot: {}
`
  writeFileSync(join(folder, file), readWithSpareHosts() + own)
  const { io } = captureIo(folder, { out: text => void (out += text), err: text => void (out += text) })
  cluster = await simulatePlaybook(file, io)
})

const applying = (only?: string): Promise<number> => {
  out = ''
  const args = { file, dryRun: false, yes: true, output: 'plain' as const, parallel: 10, runsDir: 'runs' }
  return apply({ ...args, ...(only !== undefined && { only }) }, cluster.io)
}
const has = (path: string): readonly string[] =>
  Object.keys(cluster.simulation.hosts).filter(
    host => cluster.simulation.hosts[host]?.files[path] !== undefined,
  )

it('a step goes by itself on bare hosts, without any step of a product', async () => {
  expect(await applying('Last')).toBe(0)
  expect(has('/srv/last')).toEqual(Object.keys(cluster.simulation.hosts))
  expect(out).not.toMatch(/docker\.|ucp\./)
})

const wantsReboot = (name: string): void => {
  const files = cluster.simulation.hosts[name]?.files ?? {}
  files['/run/reboot-required'] = { content: '', mode: '0644' }
}

it('a reboot of a bare host waits for no cluster that nobody has built', async () => {
  wantsReboot('m2')
  expect(await applying('m2,Updates in use')).toBe(0)
  expect(readSimulatedHostState(cluster.simulation, 'm2').boots).toBe(1)
})

it('a first manager alone is refused while others could not vote', async () => {
  await expect(applying('m1')).rejects.toMatchObject({ exit: 'refused' })
  expect(has('/srv/first')).toEqual([])
})

it('of a worker what needs no other host is done, its custom steps too, and the rest is named', async () => {
  expect(await applying('w1')).toBe(0)
  expect(out).toMatch(/left undone, as --only leaves out d1, d2, d3, m1:\s+ucp\.join@w1/)
  expect(has('/srv/first')).toEqual(['w1'])
})

it('on a cluster that stands a manager may be chosen', async () => {
  expect(await applying()).toBe(0)
  Reflect.deleteProperty(cluster.simulation.hosts['m1']?.files ?? {}, '/srv/last')
  for (const [name, host] of Object.entries(cluster.simulation.hosts))
    host.up = name !== 'w1' && name !== 'd3'
  expect(await applying('m1')).toBe(0)
  expect(out).toMatch(/1 change\b/)
  expect(has('/srv/last')).toContain('m1')
  out = ''
  const planning = { file, format: 'text' as const, offline: false, detailedExitcode: true }
  expect(await plan({ ...planning, only: 'm1' }, cluster.io)).toBe(0)
})

it('a manager is rebooted by itself, while the others are seen to be up', async () => {
  for (const host of Object.values(cluster.simulation.hosts)) host.up = true
  wantsReboot('m2')
  wantsReboot('m3')
  expect(await applying('m2,Updates in use')).toBe(0)
  expect(readSimulatedHostState(cluster.simulation, 'm2').boots).toBe(2)
  expect(readSimulatedHostState(cluster.simulation, 'm3').boots).toBeUndefined()
})

/** Plans with the spare hosts in a list of members. Returns the exit and the output on one line. */
async function planNewMembers(from: string, to: string, flags: object): Promise<readonly [unknown, string]> {
  const text = readWithSpareHosts().replace(/ {2}license: .*\n/, '')
  writeFileSync(join(folder, 'grown.yml'), text.replace(from, to))
  out = ''
  const args = { file: 'grown.yml', format: 'text' as const, offline: false, detailedExitcode: false }
  const exit = await plan({ ...args, ...flags }, cluster.io).catch((error: unknown) => {
    out += (error as CommandError).message
    return (error as CommandError).exit
  })
  return [exit, out.replaceAll(/\s+/g, ' ')]
}

it.each(['limit', 'only'])(
  'new replicas alone are refused for the hosts that --%s leaves out',
  async flag => {
    const [exit, text] = await planNewMembers('- host: d3', '$&\n    - n1\n    - n2', { [flag]: 'n1,n2' })
    expect(exit).toBe('refused')
    expect(text).toContain(`error[RB0885] dtr.join@n1 needs d1, d2, d3, m1, which --${flag} leaves out`)
    expect(text).toContain(`help: run it without --${flag}`)
    expect(text).not.toMatch(/not installed|0 of 3|warning\[/)
  },
)

it('a registry whose hosts are not asked is not called uninstalled', async () => {
  const [exit, text] = await planNewMembers('- host: d3', '$&\n    - n1\n    - n2', { without: 'd1,d2,d3' })
  expect(exit).toBe('refused')
  expect(text).toContain('while the registry is not reporting its members')
})

it.each(['m3', 'w2'])('new nodes beside %s name the manager that --limit leaves out', async last => {
  const [exit, text] = await planNewMembers(`${last}]`, `${last}, n1, n2]`, { limit: 'n1,n2' })
  expect(exit).toBe(0)
  expect(text).not.toContain('RB0877')
  expect(text).toMatch(
    /as --limit leaves out m1[^:]*: ucp.join@n1, ucp.join@n2 = help: run it without --limit /,
  )
})
