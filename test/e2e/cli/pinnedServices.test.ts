import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import { getSwarms } from '../../../src/simulated/state/docker.ts'
import { findPin, withPin } from '../../../src/products/stacks/pin.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { editFile, editPlaybook, operateInstalled, operateOnce, type Operated } from './operated.ts'

const COMPOSE = 'files/orders/compose.yml'
let site: Operated

const run = (command: string) => site.type(`runbook ${command.replace('FILE', 'volumes.yml')}`)
async function succeed(command: string): Promise<string> {
  const { code, text } = await run(command)
  expect(code, text).toBe(0)
  return text
}
const getDatabase = () =>
  Object.values(getSwarms(site.simulation))[0]?.stacks?.['shop']?.services['shop_db'] ??
  expect.fail('no database')
const getPin = () => findPin(getDatabase().spec)

beforeEach(async () => {
  site = await operateOnce('pinned database', async () => {
    site = await operateInstalled('volumes', '')
    addRows(site.simulation, 'shop_orders', ['tea'])
    editFile(site, COMPOSE, 'node.hostname == w1', 'node.role == worker')
    expect(await succeed('apply FILE --yes')).not.toContain('RB1441')
    return site
  })
})
afterEach(() => site.close())

it('waits for its node, and comes back with its data', async () => {
  powerOff(site.simulation, 'w1')
  expect((await run('status FILE')).text).toContain('0 of 1 tasks are running')
  powerOn(site.simulation, 'w1')
  expect(listRows(site.simulation, 'shop_orders')).toEqual(['tea'])
})

it('is pinned without a restart or a release, if an earlier version has deployed it', async () => {
  getDatabase().spec = withPin(getDatabase().spec, undefined)
  const { changedMs } = getDatabase()
  expect(await succeed('apply FILE --yes --only shop')).toMatch(/1 change on 1 host.*no downtime/)
  expect([getPin(), getDatabase().changedMs]).toEqual(['w1', changedMs])
  expect(await succeed('plan FILE')).toContain('no changes')
})

it('is pinned by its first deployment', async () => {
  site.reinstall(['m1', 'w1', 'w2'])
  await succeed('apply FILE --yes')
  expect(getPin()).toMatch(/^w[12]$/)
  expect(await succeed('plan FILE')).toContain('no changes')
})

it('stays with its moved data through a release, its rollback and a return', async () => {
  await succeed('backup create FILE --yes')
  editFile(site, COMPOSE, 'postgres:17', 'postgres:18')
  await succeed('apply FILE --yes')
  expect(getPin()).toBe('w1')
  await succeed('restore FILE --volume orders --to w2')
  expect(getPin()).toBe('w2')
  await succeed('rollback -f FILE --stack shop --to 2')
  expect([getPin(), getDatabase().spec.TaskTemplate.ContainerSpec.Image]).toEqual([
    'w2',
    expect.stringContaining(':17'),
  ])
  await succeed('apply FILE --yes')
  await succeed('rollback')
  expect(getPin()).toBe('w2')
})

it('is let go once its volume is disposable', async () => {
  editPlaybook(site, / {6}orders:.*\n( {8}.*\n)*/, '      orders: { disposable: true }\n')
  await succeed('apply FILE --yes')
  expect(getPin()).toBeUndefined()
})

it('starts on another node only if the loss of its data is accepted', async () => {
  await succeed('backup create FILE --yes')
  powerOff(site.simulation, 'w1')
  editPlaybook(site, /  w1: .*\n/, '')
  editPlaybook(site, '[w1, w2]', '[w2]')
  expect((await run('apply FILE --yes --prune')).code).toBe(12)
  appendFileSync(join(site.folder, 'volumes.yml'), 'accept: [{ code: RB1443, reason: test data }]\n')
  await succeed('apply FILE --yes --prune')
  expect(getPin()).toBe('w2')
})
