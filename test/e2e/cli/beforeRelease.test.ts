import { afterEach, beforeEach, expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { forgetSetValues } from '../../../src/adapters/terminal/setValues.ts'
import { findSwarmOfHost } from '../../../src/simulated/state/docker.ts'
import { editFile, operateInstalled, type Operated } from './operated.ts'

const FILE = 'shop/production.yml'
const IMAGE = 'registry.example.com/shop'
const NOT_UNDONE = /a rollback does not undo:? the command of shop_web: migrate/

let site: Operated
const release = (tag: string) => site.type(`runbook apply ${FILE} --only shop_web --set tag=${tag} --yes`)
const readHistory = async () => (await site.type(`runbook history ${FILE} --stack shop`)).text
const getStack = () => findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks?.['shop']
const getImage = () => getStack()?.services['shop_web']?.spec.TaskTemplate.ContainerSpec.Image
const countStarts = () => Object.keys(getStack()?.records ?? {}).filter(key => key.includes('started')).length

async function plan(flags = ''): Promise<string> {
  forgetSetValues()
  return (await site.type(`runbook plan ${FILE}${flags}`)).text
}

beforeEach(async () => {
  site = await operateInstalled('shop/production', '')
  site.simulation.shared['images'] = {
    [`${IMAGE}:broken`]: 'failing command',
    [`${IMAGE}:crash`]: 'crashing',
  }
})
afterEach(() => site.close())

it('a release runs its command once, and the plan, the history and both rollbacks name it', async () => {
  const planned = await plan(' --only shop_web --set tag=2')
  expect(planned).toContain(`web: before the release, a container of ${IMAGE}:2 runs: migrate`)
  expect(planned).not.toContain('nothing is irreversible')
  expect((await release('2')).code).toBe(0)
  expect([getImage(), countStarts()]).toEqual([`${IMAGE}:2`, 2])
  expect(await readHistory()).toMatch(/release 2: done.* ran the command of web: migrate/)
  expect((await site.type(`runbook rollback --stack shop -f ${FILE} --dry-run`)).text).toMatch(NOT_UNDONE)
  expect((await site.type('runbook rollback --yes')).text).toMatch(NOT_UNDONE)
  expect([getImage(), countStarts()]).toEqual([`${IMAGE}:1`, 2])
})

it('a failed command releases nothing, and only a new apply starts it again', async () => {
  const failed = await release('broken')
  expect([failed.code, getImage()]).toEqual([exits.failed, `${IMAGE}:1`])
  expect(failed.next).toEqual([expect.stringMatching(/^runbook apply .*tag=broken/)])
  site.simulation.shared['images'] = {}
  expect([(await site.type('runbook resume')).code, countStarts()]).toEqual([exits.failed, 2])
  expect(await plan()).toContain('no changes')
  expect([(await release('broken')).code, countStarts()]).toEqual([0, 3])
})

it('the release before a failed command is the one that a rollback undoes', async () => {
  const [, run] = /run (\S+) begins/.exec((await release('2')).text) ?? []
  await release('broken')
  expect((await site.type(`runbook rollback ${run} --yes`)).code).toBe(0)
  expect(await readHistory()).toMatch(/release 2: undone.*release 3: failed/)
  expect(await plan()).toContain('no changes')
})

it('a command that has succeeded is due again for another digest of the same tag', async () => {
  const push = (digit: string) =>
    (site.simulation.shared['images'] = { [`${IMAGE}:2`]: `sha256:${digit.repeat(64)}` })
  const servicesBefore = structuredClone(getStack()?.services)
  push('a')
  await release('2')
  Object.assign(getStack() ?? {}, { services: servicesBefore })
  Reflect.deleteProperty(getStack()?.records ?? {}, '2_done')
  expect(await plan(' --set tag=2')).not.toContain('runs: migrate')
  push('b')
  expect(await plan(' --set tag=2')).toContain('runs: migrate')
})

it('a new plan leaves out the command of a run that was cut off behind it', async () => {
  const stack = getStack()
  const servicesBefore = structuredClone(stack?.services)
  await release('2')
  Object.assign(stack ?? {}, { services: servicesBefore })
  expect(await plan(' --set tag=2')).toContain('runs: migrate')
  Reflect.deleteProperty(stack?.records ?? {}, '2_done')
  expect(await plan(' --set tag=2')).toMatch(/^(?!.*runs: migrate).*Deploy stack shop: web/)
  await release('2')
  expect((await site.type('runbook rollback --yes')).text).toMatch(NOT_UNDONE)
})

it('a new plan leaves the command out after a second cut-off too, but not for another image or text', async () => {
  const [stack, servicesBefore] = [getStack(), structuredClone(getStack()?.services)]
  for (const number of [2, 3]) {
    await release('2')
    Object.assign(stack ?? {}, { services: structuredClone(servicesBefore) })
    Reflect.deleteProperty(stack?.records ?? {}, `${number}_done`)
  }
  expect(await plan(' --set tag=2')).toMatch(/^(?!.*runs: migrate).*Deploy stack shop: web/)
  expect(await plan(' --set tag=3')).toContain('runs: migrate')
  editFile(site, 'shop/base.yml', 'web: migrate', 'web: seed')
  expect(await plan(' --set tag=2')).toContain('runs: seed')
})

it('resume --replan asks before it starts a command whose end nobody recorded', async () => {
  await release('broken')
  site.simulation.shared['images'] = {}
  Reflect.deleteProperty(getStack()?.records ?? {}, '2_failed')
  const refused = await site.type('runbook resume --replan --yes', 'no')
  expect(refused.text).toContain('may have run in release 2')
  expect([getImage(), countStarts()]).toEqual([`${IMAGE}:1`, 2])
  expect([(await site.type('runbook resume', 'yes')).code, countStarts()]).toEqual([0, 3])
})

it('a plan says that a command may have run if its release has failed without seeing its end', async () => {
  await release('broken')
  expect(await plan(' --set tag=broken')).not.toContain('may have run')
  const text = 'the command of service web was cut off, because its node was lost or drained'
  Object.assign(getStack()?.records?.['2_failed'] ?? {}, { text })
  expect(await plan(' --set tag=broken')).toContain('may have run in release 2')
})

it('resume --replan does not repeat the command of a release that failed after it', async () => {
  const servicesBefore = structuredClone(getStack()?.services)
  expect((await release('crash')).code).toBe(exits.failed)
  Object.assign(getStack() ?? {}, { services: servicesBefore })
  site.simulation.shared['images'] = {}
  expect([(await site.type('runbook resume --replan --yes')).code, countStarts()]).toEqual([0, 2])
})

it('a repair creates a removed service again without its command', async () => {
  Reflect.deleteProperty(getStack()?.services ?? {}, 'shop_web')
  const repaired = await site.type(`runbook repair ${FILE} --yes`)
  expect([getImage(), countStarts()], repaired.text).toEqual([`${IMAGE}:1`, 1])
})

it('a repair releases no image whose command has failed', async () => {
  Reflect.deleteProperty(findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks ?? {}, 'shop')
  site.simulation.shared['images'] = { [`${IMAGE}:1`]: 'failing command' }
  expect((await site.type(`runbook apply ${FILE} --yes`)).code).toBe(exits.failed)
  await site.type(`runbook repair ${FILE} --yes`)
  expect([getImage(), countStarts()]).toEqual([undefined, 1])
})

it('neither scaling nor the release of another service runs the command', async () => {
  editFile(site, 'shop/compose.yml', 'REPLICAS:-2', 'REPLICAS:-3')
  editFile(site, 'shop/compose.yml', 'nginx:1.27', 'nginx:1.28')
  expect(await plan()).toMatch(/^(?!.*migrate).*Deploy stack shop: proxy, web/)
})

it('a first release starts the database before the command, and its rollback removes all', async () => {
  Reflect.deleteProperty(findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks ?? {}, 'shop')
  expect(await plan()).toContain('first starts db, proxy web: before the release')
  expect((await site.type(`runbook apply ${FILE} --set tag=crash --yes`)).code).toBe(exits.failed)
  expect([(await site.type('runbook rollback --yes')).code, getStack()]).toEqual([0, undefined])
})

it('refuses a command for a service that the stack lacks, and an exec in a simulated task', async () => {
  expect((await site.type(`runbook exec shop_db -f ${FILE} -- psql`)).text).toContain('are simulated')
  editFile(site, 'shop/base.yml', 'web: migrate', 'wep: migrate')
  expect((await site.type(`runbook validate ${FILE}`)).text).toMatch(/RB1333.*no service 'wep'/)
})
