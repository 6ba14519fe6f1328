import { expect, it, onTestFinished } from 'vitest'
import type { CommandLine } from '../../../src/hosts/commandLine.ts'
import type { Exit } from '../../../src/plan/exit.ts'
import type { Command, FactRef, Plan } from '../../../src/plan/step.ts'
import { volumeRequestsFact } from '../../../src/products/volumes/changes.ts'
import { upgradePlan } from '../../../src/workflow/runs/upgradeRun.ts'
import { findService } from '../../../src/simulated/serviceRequests.ts'
import { stacksSimulator } from '../../../src/simulated/stacks.ts'
import { getSwarms } from '../../../src/simulated/state/docker.ts'
import { volumesSimulator } from '../../../src/simulated/volumes.ts'
import { findPin } from '../../../src/products/stacks/pin.ts'
import { operateInstalled } from '../cli/operated.ts'

it("a sandbox stops, moves and starts a service by the scripts in a released version's journal", async () => {
  const site = await operateInstalled('volumes', '')
  onTestFinished(() => site.close())
  const swarm = Object.values(getSwarms(site.simulation))[0] ?? expect.fail('no swarm')
  const simulate = (line: CommandLine): ReturnType<typeof stacksSimulator> =>
    stacksSimulator(line, 'm1', site.simulation, simulate) ??
    volumesSimulator(line, 'm1', site.simulation, simulate)
  function run(name: string, args: readonly string[], stdin = '') {
    const argv = ['sh', '-c', 'read_service() { :; }', `runbook-${name}`, 'shop_db', ...args]
    const goal = [{ fact: 'volume.held', host: 'm1', args: { stacks: ['shop', 'shopping'] }, is: {} }]
    const step = { host: 'm1', goal, requires: [], during: [], run: [{ exec: { argv, stdin } }] }
    const [op] = upgradePlan({ steps: [step] } as unknown as Plan).steps.flatMap(one => one.run)
    const { exec } = op as { exec: Command }
    const { args: changes } = (exec.stdin as { fact: FactRef }).fact
    const specs = simulate({ argv: volumeRequestsFact.probe(changes).argv as string[], env: {} }) as Exit
    const requests = volumeRequestsFact.parse(specs, changes)?.lines
    expect(simulate({ env: {}, ...exec, stdin: requests } as CommandLine)).toMatchObject({ code: 0 })
    const { spec } = findService(swarm, 'shop_db') ?? expect.fail('no database')
    return [spec.Mode.Replicated?.Replicas, spec.Labels?.['runbook.held'], findPin(spec)]
  }
  expect(run('volume-hold', ['w1', ''])).toEqual([0, '1 w1', undefined])
  expect(run('volume-rehome', ['w2', '[]'], 'shop_orders shop w2\n')).toEqual([0, '1 w2', undefined])
  expect(swarm.stacks?.['shop']?.homes?.['shop_orders']?.host).toBe('w2')
  expect(run('volume-start', [])).toEqual([1, '1 w2', 'w2'])
  expect(run('volume-release', [])).toEqual([1, undefined, 'w2'])
})
