import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { getSimulatedDtr, simulateReplicaCrash } from '../../../../src/simulated/state/dtr.ts'
import { operate } from '../../../e2e/cli/operated.ts'

it('goes on if the cluster has got better between plan and lock, and stops in words if it has got worse', async () => {
  let atLock: (() => void) | undefined
  const site = await operate('dtr-ha', '', connect => async host => {
    const session = await connect(host)
    return {
      ...session,
      lease(action) {
        if (action.verb === 'take') atLock?.()
        if (action.verb === 'take') atLock = undefined
        return (session as Required<typeof session>).lease(action)
      },
    }
  })
  onTestFinished(site.close)
  const { simulation } = site
  const applyWithStep = (name: string, line = '') => {
    const step = `${line}  - { name: ${name}, hosts: [d1], file: { path: /etc/${name}, content: x } }\n`
    appendFileSync(join(site.folder, 'dtr-ha.yml'), step)
    return site.type('runbook apply dtr-ha.yml --yes')
  }
  await site.type('runbook apply dtr-ha.yml --yes')
  const crash = (): void => {
    const members = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
    simulateReplicaCrash(simulation, members.find(([, { host }]) => host === 'd2')?.[0] ?? '')
  }
  const healthy = structuredClone(simulation)
  crash()
  atLock = () => {
    Object.assign(simulation, { shared: healthy.shared })
    for (const [name, host] of Object.entries(simulation.hosts))
      Object.assign(host, { state: healthy.hosts[name]?.state })
  }
  const better = await applyWithStep('one', 'steps:\n')
  expect(better.code, better.text).toBe(0)
  atLock = crash
  const worse = await applyWithStep('two')
  expect(worse.code).toBe(13)
  expect(worse.text).toMatch(/hosts that changed: .*d2.* this step .*replica/)
  expect(worse.text).not.toContain('{')
})
