import { expect, it, onTestFinished } from 'vitest'
import { addMachines } from '../../../../src/workflow/sandbox/machines.ts'
import { requestImage } from '../../../../src/workflow/sandbox/registryClient.ts'
import { operateInstalled } from '../../../e2e/cli/operated.ts'

it('a push gets through while one balancer is left, and fails once all are wiped', async () => {
  const site = await operateInstalled('registry-ha', '')
  onTestFinished(site.close)
  const hosts = { simulation: site.simulation, machines: {}, commands: {} }
  addMachines(hosts, site.topology)
  const push = () => requestImage(site.folder, hosts, 'push', 'team/app:1')
  site.reinstall(['lb1'])
  expect(push()).toMatch(/^sha256:/)
  site.reinstall(['lb2'])
  expect(push).toThrow('no load balancer is set up')
})
