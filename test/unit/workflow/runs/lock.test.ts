import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { createProcessIo } from '../../../../src/cli/processIo.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../../src/simulator/connect.ts'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import {
  createSimulatedHosts,
  createSimulationSetup,
  planAgainstSimulatedHosts,
} from '../../../../src/workflow/plans/rehearsal.ts'
import {
  createFreezeExemption,
  listRunsLeftOnFormerHosts,
  lockHosts,
  requireUnlocked,
  identifyLocalUserAndProcess,
  unlockHosts,
} from '../../../../src/workflow/runs/lock.ts'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'

it('names what goes on with a run, and what goes on with a drill', async () => {
  const io = { ...createProcessIo(false, true), err: () => undefined }
  const playbook = await loadValidPlaybook(join(findPackageRoot(), 'playbooks', 'minimal.yml'), io)
  const { simulation } = await createSimulatedHosts(playbook)
  const { plan } = await planAgainstSimulatedHosts(playbook, simulation)
  const connect = connectSimulator(
    simulation,
    createSimulationSetup(playbook, simulation).simulators,
    createVirtualClock(simulation.clockMs),
  )
  const sessions = openSessions(playbook.topology.hosts, connect)
  const left = async (run: string, more: { readonly drill?: true }): Promise<void> => {
    const held = await lockHosts(['m1'], plan, sessions, {
      run,
      ...more,
      lockTimeoutSeconds: 0,
      io,
      continues: ['a-run', 'exec-1'],
    })
    await unlockHosts(held, 'left', 'stopped', io)
  }
  await left('a-run', {})
  await expect(requireUnlocked(['m1'], sessions)).rejects.toMatchObject({
    exit: 'locked',
    help: expect.stringContaining('runbook resume a-run |') as string,
  })
  // One that was killed here a moment ago: there is nothing to wait for.
  const last = simulation.hosts['m1']?.custody?.leases.at(-1)
  if (last === undefined) throw new Error('m1 has no lease')
  const killed = { table: identifyLocalUserAndProcess({}).process.table, pid: spawnSync('true').pid }
  last.record = JSON.stringify({ ...(JSON.parse(last.record) as object), process: killed })
  delete last.ended
  await expect(requireUnlocked(['m1'], sessions)).rejects.toMatchObject({
    help: expect.stringContaining('runbook resume a-run |') as string,
  })
  // A single command has no folder that anything could go on from.
  await left('exec-1', {})
  await expect(requireUnlocked(['m1'], sessions)).rejects.toMatchObject({
    exit: 'locked',
    help: expect.stringMatching(/^a `runbook exec` was killed.*runbook lock break FILE/) as string,
  })
  await left('a-drill', { drill: true })
  await expect(requireUnlocked(['m1'], sessions)).rejects.toMatchObject({
    exit: 'locked',
    help: expect.stringContaining('runbook drill resume a-drill. To end it: runbook drill stop') as string,
  })
})

it.each([
  ['only a former member', { r1: 'registry-ha' }, undefined, ['a-run']],
  ['a present member too', { r1: 'registry-ha', r2: 'registry-ha' }, undefined, []],
  ['a former member, for another playbook', { r1: 'other' }, undefined, []],
  ['a former member, and still runs', { r1: 'registry-ha' }, 1, []],
])('judges whether a run is left over that has locked %s', async (_, playbooks, ageSeconds, expected) => {
  const io = { ...createProcessIo(false, true), err: () => undefined }
  const { topology } = await loadValidPlaybook(join(findPackageRoot(), 'playbooks', 'registry-ha.yml'), io)
  const registry = topology.registry && { ...topology.registry, hosts: ['r2', 'r3'] }
  const starter = { who: 'ann', from: 'desk', since: '', process: { table: '', pid: 1 } }
  const leases = Object.entries(playbooks).map(([host, name]) => {
    const record = JSON.stringify({ state: 'held', run: 'a-run', name, plan: '', ...starter })
    return [host, { epoch: 1, nonce: '', ageSeconds, record }] as const
  })
  const snapshot = { atMs: 0, leases: new Map(leases) }
  expect(listRunsLeftOnFormerHosts({ ...topology, ...(registry && { registry }) }, snapshot)).toEqual(
    expected,
  )
})

it('a change freeze that allows backups lets no other run through', () => {
  const mayPass = (backup: boolean) => createFreezeExemption({ backup })({ allows: ['backup'] } as never)
  expect([mayPass(true), mayPass(false)]).toEqual([true, false])
})
