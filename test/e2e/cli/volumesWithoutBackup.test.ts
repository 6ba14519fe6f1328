import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { findPin, withPin } from '../../../src/products/stacks/pin.ts'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import { getSwarms } from '../../../src/simulated/state/docker.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { editFile, editPlaybook, type Operated, operateInstalled, operateOnce, succeed } from './operated.ts'

const SWARM = `runbook: 1
name: wiki
hosts: { m1: 192.0.2.1, w1: 192.0.2.4, w2: 192.0.2.5 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1, w2] }
`
const COMPOSE = `version: '3.8'
services:
  db: { image: mariadb, volumes: ['data:/data'], deploy: { placement: { constraints: [node.role == worker] } } }
  web: { image: nginx, volumes: ['pages:/pages'], deploy: { replicas: 2 } }
volumes: { data: {}, pages: {} }
`
let site: Operated
const getService = (name: string) =>
  Object.values(getSwarms(site.simulation))[0]?.stacks?.['blog']?.services[name] ?? expect.fail(name)
const getPin = (name = 'blog_db') => findPin(getService(name).spec)
const listData = () => listRows(site.simulation, 'blog_data')

beforeEach(async () => {
  site = await operateOnce('blog without a backup', async () => {
    const blog = await operateInstalled('wiki', SWARM)
    writeFileSync(join(blog.folder, 'blog.yml'), COMPOSE)
    appendFileSync(join(blog.folder, 'wiki.yml'), 'stacks: { blog: { files: [blog.yml] } }\n')
    await succeed(blog, 'runbook apply wiki.yml --yes')
    addRows(blog.simulation, 'blog_data', ['tea'])
    return blog
  })
})
afterEach(() => site.close())

it('pins only the service with one replica, and restarts nothing for that', async () => {
  expect([getPin(), getPin('blog_web')]).toEqual(['w1', undefined])
  const database = getService('blog_db')
  database.spec = withPin(database.spec, undefined)
  const { changedMs } = database
  await succeed(site, 'runbook apply wiki.yml --yes')
  expect([getPin(), getService('blog_db').changedMs]).toEqual(['w1', changedMs])
})

it.each(['data', 'pages'])('refuses another name for %s, unless the volume is disposable', async key => {
  editFile(site, 'blog.yml', `${key}: {}`, `${key}: { name: other }`)
  const { code, text } = await site.type('runbook apply wiki.yml --yes')
  expect([code, text]).toEqual([12, expect.stringMatching(`RB1448.*name: blog_${key}`)])
  await succeed(site, 'runbook repair wiki.yml --yes')
  await succeed(site, 'runbook rollback --stack blog --to 1 -f wiki.yml --yes')
  editPlaybook(site, '[blog.yml]', `[blog.yml], volumes: { ${key}: { disposable: true } }`)
  await succeed(site, 'runbook apply wiki.yml --yes')
})

it('waits for a silent node, and has its data when that returns', async () => {
  powerOff(site.simulation, 'w1')
  const { code, text } = await site.type('runbook repair wiki.yml --yes', null)
  expect([code === 0, text]).toEqual([false, expect.stringContaining('--give-up w1')])
  powerOn(site.simulation, 'w1')
  expect([getPin(), listData()]).toEqual(['w1', ['tea']])
})

it.each([
  ['is still in the playbook', () => undefined],
  [
    'has left the playbook',
    () => {
      editPlaybook(site, ' w1: 192.0.2.4,', '')
      editPlaybook(site, '[w1, w2] }', '[w2] }\nabsent: { nodes: [w1] }')
    },
  ],
])('starts empty elsewhere once a node that %s is given up', async (_, edit) => {
  powerOff(site.simulation, 'w1')
  edit()
  expect((await site.type('runbook status wiki.yml')).text).toMatch(
    /nly if w1 is gone for good, recreate blog_data empty/,
  )
  await site.type('runbook repair wiki.yml --yes', null)
  expect(getPin()).toBe('w1')
  await succeed(site, 'runbook repair wiki.yml --give-up w1 --yes')
  expect([getPin(), listData()]).toEqual(['w2', []])
  addRows(site.simulation, 'blog_data', ['milk'])
  powerOn(site.simulation, 'w1')
  await succeed(site, 'runbook apply wiki.yml --yes')
  expect(listData()).toEqual(['milk'])
})
