import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { status } from '../../../src/cli/commands/status.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { type Standing, standing } from './standing.ts'

const file = 'swarm-ha.yml'
const args = { file, yes: true, dryRun: true, output: 'plain', parallel: 8, runsDir: 'runs' } as const
let cluster: Standing
beforeAll(async () => {
  cluster = await standing('swarm-ha')
})
afterAll(() => cluster.close())

const showStatus = async (): Promise<string> =>
  (await cluster.run(io => status({ file, json: false, verbose: true }, io))).out

it('status names a full data folder', async () => {
  const os = getOsState(cluster.simulation, 'm3')
  os.freeDiskMb = 3
  const shown = await showStatus()
  os.freeDiskMb = 9_000
  expect(shown).toMatch(/Docker Engine +degraded/)
  expect(shown.replaceAll(/\s+/g, ' ')).toContain('the disk of /var/lib/docker is full: 3 MB free')
})

it('stopped engines are not healthy, and custom steps before them are part of the plan that starts them', async () => {
  for (const host of ['m1', 'm2', 'm3'])
    Object.assign(getOsState(cluster.simulation, host).services['docker'] ?? {}, { active: false })
  expect(await showStatus()).toMatch(/Docker Engine +degraded/)
  const steps = [
    { name: 'Settings', before: 'docker', file: { path: '/etc/docker/daemon.json', content: '{}' } },
    { name: 'Later', file: { path: '/etc/later', content: '' } },
  ]
  const text = readFileSync(join(cluster.folder, file), 'utf8')
  writeFileSync(join(cluster.folder, file), `${text}steps: ${JSON.stringify(steps)}\n`)
  const { out } = await cluster.run(io => apply(args, io))
  expect(out).toMatch(/Settings +m1 to m3\n[^]*Start and enable Docker Engine/)
  expect(out).not.toContain('Later')
  expect((await cluster.run(io => apply({ ...args, dryRun: false }, io))).code).toBe(0)
  expect(cluster.simulation.hosts['w1']?.files['/etc/docker/daemon.json']?.content).toBe('{}')
})
