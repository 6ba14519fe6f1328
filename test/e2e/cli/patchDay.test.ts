import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Connect } from '../../../src/hosts/session.ts'
import { exit } from '../../../src/os/exit.ts'
import { findSwarmOfHost } from '../../../src/simulated/state/docker.ts'
import { editFile, type Operated, operate } from './operated.ts'

const SWARM = `runbook: 1
name: patched
hosts: { m1: 198.51.100.11, w1: 198.51.100.31, w2: 198.51.100.32 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1, w2] }
stacks: { shop: { files: [shop.yml], timeoutSeconds: 60 } }
`
const ON_WORKERS = 'placement: { constraints: [node.role == worker] }'
const COMPOSE = `version: '3.8'
services:
  proxy: { image: proxy, deploy: { mode: global } }
  web: { image: 'web:1', deploy: { replicas: 2, ${ON_WORKERS} } }
  cron: { image: cron, deploy: { ${ON_WORKERS}, restart_policy: { condition: on-failure } }, ports: ['81:81'] }
  db: { image: 'db:1', volumes: ['data:/data'], deploy: { ${ON_WORKERS} } }
volumes: { data: {} }
`
const PINNED = 'shop_db NODE.HOSTNAME==w1'

let site: Operated
/** The constraints of each service at each reboot. */
const atReboots: string[] = []
let failsToReboot = false
let afterReboot: (() => unknown) | undefined
let changeCount = 0
/** If set, the routing mesh listens on port 81, apart from the hosts in it: each misses this many more queries. */
let lateMeshes: Map<string, number> | undefined
/** True while the database lacks something, such as its disk. The steps `Unmount` and `Mount` set this. */
const setDbBroken = (isBroken: boolean) =>
  (site.simulation.shared['images'] = isBroken ? { 'db:1': 'crashing' } : {})

/** Names the constraints that runbook has added. It writes their keys in capitals, unlike the Compose file. */
function describeConstraints(): string {
  const { services = {} } = findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks?.['shop'] ?? {}
  const constraints = Object.values(services).flatMap(({ spec }) =>
    (spec.TaskTemplate.Placement?.Constraints ?? [])
      .filter(one => !one.startsWith('node.'))
      .map(one => `${spec.Name} ${one}`),
  )
  return constraints.join(', ')
}

/** Writes a playbook whose new setting makes the action due on the workers. */
function makeDue(action = 'reboot: {}', { before = '', after = '' } = {}): void {
  atReboots.length = 0
  const steps = `steps:
  - { name: Setting, hosts: [worker], file: { path: /etc/x.conf, content: '${++changeCount}' } }
${before}
  - { name: Reboot, hosts: [worker], ${action}, onChange: [Setting] }
${after}
`
  writeFileSync(join(site.folder, 'patched.yml'), SWARM + steps)
}

async function type(command: string, code = 0): Promise<string> {
  const screen = await site.type(`runbook ${command}`)
  expect(screen.code, screen.text).toBe(code)
  return screen.text
}

const watchReboots =
  (connect: Connect): Connect =>
  async (host, ...rest) => {
    const session = await connect(host, ...rest)
    const exec: typeof session.exec = (line, options) => {
      const mountCommand = line.argv.find(word => word.endsWith('mount-data'))
      if (mountCommand) {
        setDbBroken(mountCommand === '/bin/unmount-data')
        return Promise.resolve(exit(0))
      }
      if (!line.argv.includes('runbook-step-reboot')) return session.exec(line, options)
      atReboots.push(`${host.name}: ${describeConstraints()}`)
      if (lateMeshes) atReboots.push(`without mesh: ${[...lateMeshes.keys()].join()}`)
      lateMeshes?.set(host.name, 20)
      afterReboot?.()
      return failsToReboot ? Promise.resolve(exit(1)) : session.exec(line, options)
    }
    const probe: typeof session.probe = async (lines, options) => {
      const exits = await session.probe(lines, options)
      const index = lines.findIndex(({ argv }) => argv.includes('runbook-swarm-node-tasks'))
      if (!lateMeshes || index < 0) return exits
      const missed = lateMeshes.get(host.name) ?? 0
      if (missed > 0) lateMeshes.set(host.name, missed - 1)
      else lateMeshes.delete(host.name)
      return missed > 0 ? exits : exits.with(index, exit(0, `listens:0051\n${exits[index]?.stdout}`))
    }
    return { ...session, exec, probe }
  }

beforeAll(async () => {
  site = await operate(
    'first',
    `runbook: 1\nname: patched\n${SWARM.split('\n').slice(2, 5).join('\n')}\n`,
    watchReboots,
  )
  writeFileSync(join(site.folder, 'shop.yml'), COMPOSE)
  writeFileSync(join(site.folder, 'patched.yml'), SWARM)
  await type('apply patched.yml --yes')
})
afterAll(() => site.close())

it('the plan names the services that stop, and those that move', async () => {
  makeDue()
  const text = await type('plan patched.yml')
  expect(text).toContain('shop_db on w1; shop_proxy, on one node at a time; shop_cron while it moves')
  expect(text).toContain('first moves the tasks of shop_cron, shop_web to other nodes')
  expect(text).not.toMatch(/shop_db on w2|shop_web (on|while)/)
})

it('tasks leave each node before its reboot, and one with a volume is held there', async () => {
  await type('apply patched.yml --yes')
  expect(atReboots).toEqual([
    `w1: shop_cron NODE.hostname!=w1, ${PINNED}, shop_web NODE.hostname!=w1`,
    `w2: ${PINNED}, shop_web NODE.hostname!=w2`,
  ])
  expect(describeConstraints()).toBe(PINNED)
  expect(await type('plan patched.yml')).toContain('no changes')
})

it('a service with a disposable volume has no pin, and is held only during the reboot of its node', async () => {
  const DISPOSABLE = 'timeoutSeconds: 60, volumes: { data: { disposable: true } }'
  editFile(site, 'patched.yml', 'timeoutSeconds: 60', DISPOSABLE)
  await type('apply patched.yml --yes')
  makeDue()
  editFile(site, 'patched.yml', 'timeoutSeconds: 60', DISPOSABLE)
  await type('apply patched.yml --yes')
  expect(atReboots.map(line => /shop_db [^,]*/.exec(line)?.[0])).toEqual([
    'shop_db NODE.hostname==w1',
    undefined,
  ])
  expect(describeConstraints()).toBe('')
  editFile(site, 'patched.yml', DISPOSABLE, 'timeoutSeconds: 60')
  await type('apply patched.yml --yes')
  expect(describeConstraints()).toBe(PINNED)
})

it("a node's routing mesh listens again before the next reboot, and before the run is done", async () => {
  makeDue()
  const meshes = (lateMeshes = new Map())
  await type('apply patched.yml --yes').finally(() => (lateMeshes = undefined))
  expect(atReboots.filter(line => line.startsWith('without'))).toEqual(['without mesh: ', 'without mesh: '])
  expect([...meshes.keys()]).toEqual([])
})

it('status names the constraints of a run that has failed, and resume removes them', async () => {
  makeDue()
  failsToReboot = true
  await type('apply patched.yml --yes', 15)
  failsToReboot = false
  expect((await site.type('runbook status patched.yml')).text).toContain(
    'an unfinished reboot or restart has left',
  )
  await type('resume --yes')
  expect(describeConstraints()).toBe(PINNED)
})

it("a command that restarts the engine is guarded too, and shown as the playbook's only one", async () => {
  makeDue('command: { shell: systemctl restart docker }')
  const text = await type('plan patched.yml')
  expect(text).toContain('shop_db on w1')
  expect(text.match(/\$ .{32}/g)).toEqual(["$ sh -c 'systemctl restart docker'"])
})

it('a step that leaves the engines stopped moves nothing, and names all services', async () => {
  const step = '{ name: Stop, hosts: [worker], service: { name: docker, state: stopped } }'
  writeFileSync(join(site.folder, 'patched.yml'), `${SWARM}steps: [${step}]\n`)
  const text = await type('plan patched.yml')
  expect(text).toContain('shop_web on w1')
  expect(text).not.toContain('first moves')
})

it('a service that was broken before only warns', async () => {
  makeDue()
  site.simulation.shared['images'] = { 'web:1': 'crashing' }
  expect(await type('apply patched.yml --only Setting,Reboot --yes')).toContain(
    "service shop_web runs 0 of 2 tasks already, so 'Reboot' does not wait for it",
  )
  expect(atReboots.join()).not.toContain('shop_web')
  site.simulation.shared['images'] = {}
})

it("services are awaited after the host's later steps, which may bring what they need", async () => {
  makeDue(undefined, { after: '  - { name: Mount, hosts: [worker], command: { argv: [/bin/mount-data] } }' })
  afterReboot = () => setDbBroken(true)
  await type('apply patched.yml --yes').finally(() => (afterReboot = undefined))
  expect([atReboots.length, describeConstraints()]).toEqual([2, PINNED])
})

it('a service with a volume is not awaited if a command for its node follows all reboots', async () => {
  const after = '  - { name: Mount, hosts: [m1, w1], command: { argv: [/bin/mount-data] } }'
  makeDue(undefined, { after })
  afterReboot = () => setDbBroken(true)
  const text = await type('apply patched.yml --yes').finally(() => (afterReboot = undefined))
  expect(text).toContain("service shop_db may need 'Mount on w1'")
  expect([atReboots.length, describeConstraints()]).toEqual([2, PINNED])
})

it('a service with a volume is not awaited if its disk is mounted after all reboots', async () => {
  const mount = '{ path: /mnt/data, source: /dev/sdb1, type: ext4 }'
  makeDue(undefined, { after: `  - { name: Disk, hosts: [m1, w1], mount: ${mount} }` })
  expect(await type('plan patched.yml')).toContain("service shop_db may need 'Disk on w1'")
})

it('a service that an earlier step has broken only warns', async () => {
  const before = '  - { name: Unmount, hosts: [worker], command: { argv: [/bin/unmount-data] } }'
  makeDue(undefined, { before })
  const text = await type('apply patched.yml --yes').finally(() => setDbBroken(false))
  expect(text).toContain('service shop_db is already missing tasks')
  expect([atReboots.length, describeConstraints()]).toEqual([2, PINNED])
})

it('the next node stays up if a service does not come back', async () => {
  makeDue()
  afterReboot = () => (site.simulation.shared['images'] = { 'db:1': 'crashing' })
  expect(await type('apply patched.yml --yes', 15)).toContain('not fully running: shop_db')
  expect(atReboots).toHaveLength(1)
})

it('an upgrade of the engine names, moves and awaits the services too', async () => {
  afterReboot = undefined
  setDbBroken(false)
  await type('resume --yes')
  const pinned = COMPOSE.replace(/(db: .*)node.role == worker/, '$1node.hostname == w1')
  writeFileSync(join(site.folder, 'shop.yml'), pinned)
  await type('apply patched.yml --only shop --yes')
  const upgraded = SWARM.replace("'26.1'", "'27.5'").replace('[docker.io]', '[docker.io=27.5.1]')
  writeFileSync(join(site.folder, 'patched.yml'), upgraded)
  const text = await type('plan patched.yml')
  expect(text).toContain('stops shop_db on w1; shop_proxy, on one node at a time')
  expect(text).toContain('first moves the tasks of shop_cron, shop_web to other nodes')
  await type('apply patched.yml --yes')
  expect(describeConstraints()).toBe('')
  expect(await type('plan patched.yml')).toContain('no changes')
})
