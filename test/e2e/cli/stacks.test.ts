import { createHash } from 'node:crypto'
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { findSwarmOfHost } from '../../../src/simulated/state/docker.ts'
import { editFile, operate, operateInstalled, type Operated } from './operated.ts'

const COMPOSE = 'files/shop/compose.yml'
const [OLD_DIGEST, NEW_DIGEST] = [`sha256:${'a'.repeat(64)}`, `sha256:${'b'.repeat(64)}`]
const TOKENS = ['first-Token-value', 'second-Token-value', 'third-Token-value'] as const

let site: Operated
const write = (name: string, text: string): void =>
  writeFileSync(join(site.folder, name), text, { mode: 0o600 })
const getShop = () => findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks?.['shop']
const getImage = () => getShop()?.services['shop_web']?.spec.TaskTemplate.ContainerSpec.Image
const listSecrets = () => Object.keys(getShop()?.objects ?? {}).filter(name => name.includes('api_token'))
const plan = async (flags = ''): Promise<string> => (await site.type(`runbook plan stack.yml${flags}`)).text

async function apply(flags = ''): Promise<void> {
  const { code, text } = await site.type(`runbook apply stack.yml --yes${flags}`)
  expect(code, text).toBe(0)
  expect(await plan(flags)).toContain('no changes')
}

it('status names a service that is not deployed beside another problem', async () => {
  site = await operateInstalled('stack', '')
  onTestFinished(site.close)
  delete getShop()?.services['shop_web']
  powerOff(site.simulation, 'w1')
  expect((await site.type('runbook status stack.yml')).text).toContain('service shop_web: not deployed')
})

it("warns of the services that mount Docker's socket before an upgrade to Engine 29, and only then", async () => {
  site = await operateInstalled('stack', '')
  onTestFinished(site.close)
  const planUpgrade = (from: string, to: string): Promise<string> => {
    editFile(site, 'stack.yml', `version: '${from}'`, `version: '${to}'`)
    return plan()
  }
  expect(await planUpgrade('26.1', '29')).not.toContain('RB1404')
  const { ContainerSpec = {} } = getShop()?.services['shop_web']?.spec.TaskTemplate ?? {}
  Object.assign(ContainerSpec, { Mounts: [{ Type: 'bind', Source: '/var/run/docker.sock', Target: '/s' }] })
  expect(await plan()).toMatch(/RB1404.*socket is mounted by shop_web.*DOCKER_MIN_API_VERSION/)
  expect(await planUpgrade('29', '28')).not.toContain('RB1404')
})

describe('the life of a stack', () => {
  beforeAll(async () => {
    site = await operate(
      'stack',
      'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
    )
    editFile(site, 'stack.yml', 'env:SHOP_API_TOKEN', 'file:token')
    write('token', TOKENS[0])
    site.simulation.shared['images'] = { 'nginx:1.27-alpine': OLD_DIGEST }
    await apply()
  })
  afterAll(() => site.close())

  it('a moved tag is a change, and its digest is deployed', async () => {
    site.simulation.shared['images'] = { 'nginx:1.27-alpine': NEW_DIGEST }
    expect(await plan()).toContain(
      `web: tasks restart 1 at a time image: nginx:1.27-alpine@${OLD_DIGEST.slice(0, 19)} → nginx:1.27-alpine@${NEW_DIGEST}`,
    )
    await apply()
    expect(getImage()).toBe(`nginx:1.27-alpine@${NEW_DIGEST}`)
  })

  it('a registry that gives no digest is not "no changes", and nothing is deployed', async () => {
    site.simulation.shared['images'] = { 'nginx:1.27-alpine': 'missing' }
    expect(await plan()).toMatch(/RB1312.*web: could not tell whether its tag points to a new image/)
    const { code, text } = await site.type('runbook apply stack.yml --yes')
    site.simulation.shared['images'] = {}
    expect(code).toBe(15)
    expect(text).toContain('nginx:1.27-alpine cannot be looked up: manifest unknown')
  })

  it('a registry that gives no digest is no drift either', async () => {
    site.simulation.shared['images'] = { 'nginx:1.27-alpine': 'missing' }
    const { text } = await site.type('runbook status stack.yml --json')
    site.simulation.shared['images'] = {}
    expect(text).toMatch(/"drift": ?\[\s*\{[^}]*"stack\.deploy@[^}]*"will": ?"depend"[^}]*\}\s*\]/)
  })

  it('a secret rotates, the ones before stay for the kept releases, and --prune removes them', async () => {
    write('token', TOKENS[1])
    expect(await plan()).toContain('secrets: adds api_token; removes api_token_v1 (old content)')
    await apply()
    write('token', TOKENS[2])
    await apply()
    expect(listSecrets()).toEqual(['secret api_token_v1', 'secret api_token_v2', 'secret api_token_v3'])
    await apply(' --prune')
    expect(listSecrets()).toEqual(['secret api_token_v3'])
  })

  it('a change by hand is drift, and the plan keeps none of its values', async () => {
    const container = getShop()?.services['shop_web']?.spec.TaskTemplate.ContainerSpec
    Object.assign(container ?? {}, { Env: ['PASSWORD=typed-by-hand'], Args: ['--key', 'typed-by-hand'] })
    expect((await site.type('runbook status stack.yml --verbose')).text).toContain(
      'differs in environment, command',
    )
    expect(await plan(' -o plan.json')).toContain('environment: removes PASSWORD')
    expect(readFileSync(join(site.folder, 'plan.json'), 'utf8')).not.toContain('typed-by-hand')
    await apply()
  })

  it('a broken image fails with the error of its task, and is rolled back', async () => {
    site.simulation.shared['images'] = { 'nginx:broken': 'crashing' }
    editFile(site, 'stack.yml', 'tag: 1.27-alpine', 'tag: broken')
    const { code, text } = await site.type('runbook apply stack.yml --yes')
    editFile(site, 'stack.yml', 'tag: broken', 'tag: 1.27-alpine')
    expect(code).toBe(15)
    expect(text).toMatch(
      /failed: Deploy stack shop.*?\) service web is rolled back by the swarm: task: non-zero exit \(1\)/,
    )
    expect(text).not.toContain('exit code 1')
    expect((await site.type('runbook rollback --yes')).code).toBe(0)
    expect(await plan()).toContain('no changes')
  })

  it('a rollback says that it takes a new service away', async () => {
    editFile(site, COMPOSE, 'services:\n', 'services:\n  extra: { image: nginx }\n')
    await apply()
    editFile(site, COMPOSE, / {2}extra.*\n/, '')
    const { code, text } = await site.type('runbook rollback --yes')
    expect(code, text).toBe(0)
    expect(text).toMatch(/interrupts: Undo: Deploy stack shop: extra \(step 1\) /)
  })

  it('the plan names an external network or secret that the swarm lacks', async () => {
    const before = readFileSync(join(site.folder, COMPOSE), 'utf8')
    editFile(site, COMPOSE, '[api_token]', '[api_token, key]\n    networks: [proxy, there, host]')
    editFile(site, COMPOSE, /^secrets:/m, 'secrets:\n  key: { external: true }\n  unused: { external: true }')
    const networks = ['proxy', 'there', 'host'].map(name => `${name}: { external: true }`).join()
    editFile(site, COMPOSE, /^volumes:/m, `networks: { ${networks} }\nvolumes:`)
    site.simulation.shared['absentObjects'] = ['secret key', 'secret unused']
    Object.assign(findSwarmOfHost(site.simulation, 'm1')?.swarm ?? {}, { sharedNetworks: { there: {} } })
    const text = await plan()
    write(COMPOSE, before)
    expect(text.match(/\w+ "\w+" is declared as external, but could not be found/g)).toEqual([
      'network "proxy" is declared as external, but could not be found',
      'secret "key" is declared as external, but could not be found',
    ])
  })

  it('an offline plan compares with the base branch', async () => {
    cpSync(join(site.folder, 'files'), join(site.folder, 'base/files'), { recursive: true })
    cpSync(join(site.folder, 'stack.yml'), join(site.folder, 'base/stack.yml'))
    editFile(site, COMPOSE, 'replicas: 2', 'replicas: 3')
    editFile(site, COMPOSE, 'redis:7', 'redis:8')
    const text = await plan(' --offline --after base/stack.yml')
    expect(text).toContain('web: no task restarts replicas: 2 → 3')
    expect(text).toContain('cache: tasks restart 1 at a time; the service is down meanwhile')
    expect(text).toMatch(/interrupts: Deploy stack shop: cache, web \(step \d+\): cache/)
  })

  it('a service that has left the file stays until --prune', async () => {
    editFile(site, COMPOSE, / {2}cache:\n {4}image.*\n.*\n/, '')
    await apply()
    expect(await plan()).toContain('service cache of stack shop is in no Compose file, but is still deployed')
    await apply(' --prune')
    expect(Object.keys(getShop()?.services ?? {})).toEqual(['shop_web'])
  })

  it('restore brings it back, with the secret that the playbook has by then', async () => {
    expect((await site.type('runbook backup create stack.yml --yes')).code).toBe(0)
    site.reinstall(['m1', 'w1'])
    write('token', TOKENS[0])
    const { code, text } = await site.type('runbook restore stack.yml --verbose')
    expect(code, text).toBe(0)
    expect(text).toContain('services are restored with the swarm')
    expect(await plan()).toContain('no changes')
  })

  it('a stack that has left the playbook stays until --prune', async () => {
    editFile(site, 'stack.yml', /^stacks:[^]*(?=^backup)/m, 'stacks: {}\n')
    expect(await plan()).toContain('stack shop is no longer in the playbook, but is still deployed')
    await apply(' --prune')
    expect(getShop()).toBeUndefined()
  })

  it('no run has kept a secret or its digest', () => {
    const runs = join(site.folder, '.runbook')
    const paths = readdirSync(runs, { recursive: true, encoding: 'utf8' }).map(name => join(runs, name))
    const kept = paths.map(path => (statSync(path).isFile() ? readFileSync(path, 'utf8') : '')).join()
    expect(kept).toContain('file:token')
    for (const token of TOKENS)
      for (const form of [token, createHash('sha256').update(token).digest('hex').slice(0, 8)])
        expect(kept).not.toContain(form)
  })
})
