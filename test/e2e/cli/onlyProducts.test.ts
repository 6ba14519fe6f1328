import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { apply } from '../../../src/cli/verbs/apply.ts'
import { plan } from '../../../src/cli/verbs/plan.ts'
import { readSimulatedHostState } from '../../../src/steps/kinds/simulatedState.ts'
import { loadValidPlaybook } from '../../../src/workflow/survey/load.ts'
import {
  serveSimulatedClusterOverSsh,
  type SimulatedCluster,
} from '../../../src/workflow/demo/simulatedCluster.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { captureIo } from './captureIo.ts'

/** One story on a pretend cluster whose playbook has own steps too. */

const file = 'own.yml'
let folder = ''
let out = ''
let cluster: SimulatedCluster

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'runbook-only-products-'))
  cpSync(join(findPackageRoot(), 'playbooks'), folder, { recursive: true })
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
  writeFileSync(join(folder, file), readFileSync(join(folder, 'dtr-ha.yml'), 'utf8') + own)
  const { io } = captureIo(folder, { out: text => void (out += text), err: text => void (out += text) })
  cluster = await serveSimulatedClusterOverSsh((await loadValidPlaybook(file, io)).topology, io, {
    speedFactor: 2000,
  })
})
afterAll(async () => {
  await cluster.close()
  rmSync(folder, { recursive: true })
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

it('of a worker what needs no other host is done, its own steps too, and the rest is named', async () => {
  expect(await applying('w1')).toBe(0)
  expect(out).toMatch(/left undone, as other\s+hosts were not chosen: ucp\.join@w1/)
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
