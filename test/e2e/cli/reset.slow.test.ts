import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { SimulatedSwarm } from '../../../src/simulated/state/docker.ts'
import { loadRun } from '../../../src/workflow/runs/runFolder.ts'
import { reset, type ResetArgs } from '../../../src/cli/commands/reset.ts'
import { serializeSimulationWithoutJobsAndTimestamps } from '../../../src/simulator/outcomes.ts'
import { type Standing, standing } from './standing.ts'

/** Over real SSH, one story: refused until the name is said, then all goes, and a second one does nothing. */

let cluster: Standing
const args: ResetArgs = { file: 'minimal.yml', dryRun: false, output: 'plain', parallel: 4, runsDir: 'runs' }

beforeAll(async () => {
  cluster = await standing('minimal')
})
afterAll(() => cluster.close())

it('shows the plan and changes nothing without the name', async () => {
  const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
  const shown = await cluster.run(io => reset({ ...args, dryRun: true }, io))
  expect(shown.code).toBe(0)
  expect(shown.out).toMatch(
    /^Removes DTR from d1\. Uninstalls UCP[^]*1 - Remove the registry and its[^]*2 - Uninstall UCP[^]*Make m1 leave the swarm/,
  )
  await expect(cluster.run(io => reset(args, io))).rejects.toMatchObject({
    exit: 'unanswered',
    help: 'confirm in advance with --yes-name minimal',
  })
  await expect(cluster.run(io => reset(args, io), ['y'])).rejects.toMatchObject({ exit: 'unanswered' })
  await expect(cluster.run(io => reset({ ...args, yesName: 'dtr-ha' }, io))).rejects.toMatchObject({
    exit: 'unanswered',
    message: expect.stringContaining("the playbook's cluster is named minimal") as string,
  })
  expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation) === before).toBe(true)
})

it('names the services of others that end with the swarm', async () => {
  const [swarm] = Object.values(
    cluster.simulation.shared['swarms'] as unknown as Record<string, SimulatedSwarm>,
  )
  if (swarm === undefined) throw new Error('no swarm stands')
  swarm.services = ['shop_web', 'ucp-agent']
  const shown = await cluster.run(io => reset({ ...args, dryRun: true }, io))
  expect(shown.out.replaceAll(/\s+/g, ' ')).toMatch(
    /RB0839\] the reset will delete these services.*: shop_web \(/,
  )
  delete swarm.services
})

it('names the way on without a host that is gone for good', async () => {
  Object.assign(cluster.simulation.hosts['d1'] ?? {}, { up: false })
  await expect(cluster.run(io => reset(args, io))).rejects.toMatchObject({
    exit: 'unreachable',
    help: 'nothing was changed; if a host is gone for good, remove it from `hosts` and the member lists, and add its name to `absent.nodes`',
  })
  Object.assign(cluster.simulation.hosts['d1'] ?? {}, { up: true })
})

it('takes all away when the name was typed, and has nothing to do then', async () => {
  const gone = await cluster.run(io => reset(args, io), ['minimal'])
  expect(gone.err).toContain('Type minimal to continue')
  expect(gone.out).toMatch(/minimal: done, \d+ changes/)
  expect(gone.code).toBe(0)
  expect(cluster.simulation.shared['ucp']).toBeUndefined()
  const { origin } = loadRun(join(cluster.folder, 'runs'), undefined)
  expect(origin.by).toEqual({ verb: 'reset' })
  expect(Object.keys(origin.ssh.pins ?? {})).toEqual(Object.keys(cluster.simulation.hosts))
  const again = await cluster.run(io => reset(args, io))
  expect(again.out).toMatch(/no changes[^]*done, 0 changes/)
  expect(again.code).toBe(0)
})
