import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { identityToRecipient } from 'age-encryption'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { generateAgeIdentity } from '../../../src/adapters/stores/age.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { setSimulatedStore, getSimulatedStore } from '../../../src/simulated/state/storage.ts'
import { bucket } from '../../unit/adapters/stores/bucket.ts'
import { operate, type Operated } from './operated.ts'

function loseEverything({ simulation, topology }: Operated): void {
  const { hosts, shared } = createBareSimulation(topology)
  Object.assign(simulation, { hosts, shared })
}

/** Checks that plan, apply, status and recover all name the same restore, types it, and checks that nothing is left to do. */
async function expectRestoreAdvised(site: Operated, code: string, recipe: string): Promise<void> {
  const file = `${site.topology.name}.yml`
  const restore = `runbook restore ${file} --backup good`
  const refused = await site.type(`runbook apply ${file} --yes`)
  expect(refused.text).toContain(`a safety rule refused the plan: ${code}`)
  expect(refused.text).toContain(`to restore the backup, run \`${restore}\``)
  expect(refused.code).toBe(12)
  const status = await site.type(`runbook status ${file}`)
  expect(status.next).toEqual([`runbook repair ${file}`])
  expect(status.text).not.toContain('install first')
  const recipes = await site.type(`runbook recover ${file}`)
  expect(recipes.text).toContain(`the state of the hosts calls for ${recipe}`)
  expect(recipes.next).toEqual([`runbook repair ${file}`, restore])
  expect(await site.type(restore)).toMatchObject({ code: 0 })
  expect(await site.type(`runbook plan ${file} --detailed-exitcode`)).toMatchObject({ code: 0 })
}

async function installAndBackUp(site: Operated): Promise<void> {
  const file = `${site.topology.name}.yml`
  expect(await site.type(`runbook apply ${file} --yes`)).toMatchObject({ code: 0 })
  expect(await site.type(`runbook backup create ${file} --backup good --yes`)).toMatchObject({ code: 0 })
}

function editPlaybook({ folder, topology }: Operated, edit: (text: string) => string): void {
  const path = join(folder, `${topology.name}.yml`)
  const before = readFileSync(path, 'utf8')
  writeFileSync(path, edit(before))
  onTestFinished(() => {
    writeFileSync(path, before)
  })
}

describe('the open registry, with its backup sets in a bucket', () => {
  const EXPORT = 'nfs://198.51.100.40/export/registry'
  const IMAGES = { 'team/app:1': `sha256:${'a'.repeat(64)}` }
  const objects = new Map<string, Buffer>()
  const answer = bucket(objects)
  let requests = 0
  let isRefusing = false
  const server = createServer((request, response) => {
    requests++
    if (isRefusing) response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
    else answer(request, response)
  })
  let site: Operated
  const stored = () => getSimulatedStore(site.simulation, EXPORT).files

  beforeAll(async () => {
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    site = await operate(
      'registry-ha',
      `backup: { to: { s3: { endpoint: "${endpoint}", region: r, bucket: backups, accessKey: "env:S3_KEY", secretKey: "env:S3_SECRET" } }, encrypt: { identity: file:backup.agekey } }\n`,
    )
  })
  afterAll(async () => {
    server.close()
    await site.close()
  })

  it('is not installed while its store cannot be read', async () => {
    isRefusing = true
    const refused = await site.type('runbook plan registry-ha.yml')
    const status = await site.type('runbook status registry-ha.yml')
    editPlaybook(site, text => `${text}accept: [{ code: RB1121, reason: this is the first install }]\n`)
    const accepted = await site.type('runbook plan registry-ha.yml')
    isRefusing = false
    expect(refused.text).toMatch(
      /RB1121.*could not read the backup store to see whether the registry can be restored.*403 AccessDenied/,
    )
    expect(status.next).toEqual(['runbook backup list registry-ha.yml'])
    expect([refused.code, accepted.code]).toEqual([12, 0])
  })

  it('costs `plan` no request to the store while it is healthy, and `status` looks for the backup', async () => {
    await installAndBackUp(site)
    requests = 0
    expect(await site.type('runbook plan registry-ha.yml')).toMatchObject({ code: 0 })
    expect(requests).toBe(0)
    setSimulatedStore(site.simulation, EXPORT, { files: { ...stored(), ...IMAGES } })
    const kept = [...objects]
    objects.clear()
    const { code, text } = await site.type('runbook status registry-ha.yml')
    for (const [name, bytes] of kept) objects.set(name, bytes)
    expect([code, text]).toEqual([18, expect.stringContaining('NOT IN THE STORE')])
  })

  it('is at risk while `verify` has refused its backup set', async () => {
    const [key = '', whole = Buffer.of()] = [...objects].find(([name]) => name.endsWith('papers.tar')) ?? []
    objects.set(key, Buffer.from('short'))
    expect(await site.type('runbook backup verify registry-ha.yml')).toMatchObject({ code: 12 })
    expect((await site.type('runbook status registry-ha.yml')).text).toMatch(
      /AT RISK.*backup good is damaged/,
    )
    objects.set(key, whole)
    await site.type('runbook backup verify registry-ha.yml')
    expect((await site.type('runbook status registry-ha.yml')).text).not.toContain('damaged')
  })

  it('is restored when its storage is empty under running members', async () => {
    setSimulatedStore(site.simulation, EXPORT, { files: { ...stored(), ...IMAGES } })
    await site.type('runbook backup create registry-ha.yml --backup newer --yes')
    setSimulatedStore(site.simulation, EXPORT, { files: {} })
    const next = await site.adviseByHand()
    expect(next).toEqual(['runbook restore registry-ha.yml --backup newer'])
    site.reinstall(['r3'])
    const recipe = await site.type('runbook recover registry-member-loss registry-ha.yml --yes')
    expect(recipe.text).toContain('refused (RB1120, RB0862)')
    expect(await site.type(next[0] ?? '')).toMatchObject({ code: 0 })
    expect(stored()).toMatchObject(IMAGES)
  })

  it('warns when clients have already pushed into an emptied storage', async () => {
    const before = stored()
    setSimulatedStore(site.simulation, EXPORT, { files: { 'team/new:1': `sha256:${'c'.repeat(64)}` } })
    const { code, text } = await site.type('runbook plan registry-ha.yml')
    setSimulatedStore(site.simulation, EXPORT, { files: before })
    expect(text).toMatch(/RB1122.*storage was wiped.*`runbook status registry-ha.yml` shows/)
    expect(code).toBe(0)
  })

  it('keeps newer images when only its members were lost', async () => {
    const newer = { 'team/app:2': `sha256:${'b'.repeat(64)}` }
    setSimulatedStore(site.simulation, EXPORT, { files: { ...stored(), ...newer } })
    site.reinstall(['r1', 'r2', 'r3'])
    const next = await site.adviseByHand()
    expect(await site.type(next.at(-1) ?? '')).toMatchObject({ code: 0 })
    expect(stored()).toMatchObject({ ...IMAGES, ...newer })
  })
})

it.each([
  ['registry-ha', '{ host: { name: lb1, path: /srv/backups } }', 'registry-total-loss'],
  ['swarm-ha', '{ directory: backups }', 'swarm-total-loss'],
])('%s is restored after a total loss, with backup: %s', async (name, backup, recipe) => {
  const accept = 'accept: [{ code: RB0523, reason: a simulated host keeps only text }]'
  const site = await operate(name, `backup: { to: ${backup} }\n${accept}\n`)
  onTestFinished(site.close)
  await installAndBackUp(site)
  const { lb1 } = site.simulation.hosts
  loseEverything(site)
  if (lb1) site.simulation.hosts['lb1'] = lb1
  await expectRestoreAdvised(site, 'RB1120', recipe)
})

describe('UCP and DTR', () => {
  let site: Operated
  beforeAll(async () => {
    site = await operate(
      'minimal',
      'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }\n',
    )
    await installAndBackUp(site)
  })
  afterAll(() => site.close())

  it('refuses a backup that the identity could not read, before its first step', async () => {
    const [own, other] = [await generateAgeIdentity(), await generateAgeIdentity()]
    const encrypt = `encrypt: { recipients: [${await identityToRecipient(other)}], identity: "file:key" }`
    editPlaybook(site, text => text.replace(/encrypt: \{.*?\}/, encrypt))
    const withoutKey = await site.type('runbook backup create minimal.yml --dry-run')
    expect(withoutKey).toMatchObject({ code: 0, text: expect.stringContaining('not tested') as string })
    writeFileSync(join(site.folder, 'key'), own, { mode: 0o600 })
    for (const flag of ['--dry-run', '--yes']) {
      const { code, text } = await site.type(`runbook backup create minimal.yml ${flag}`)
      expect(text).toContain('the identity file:key cannot decrypt a backup')
      expect(text).not.toContain('done:')
      expect(code).toBe(12)
    }
    writeFileSync(join(site.folder, 'key'), other)
    expect(await site.type('runbook backup create minimal.yml --dry-run')).toMatchObject({ code: 0 })
  })

  it('are restored from the newest complete set after a total loss', async () => {
    await site.type('runbook backup create minimal.yml --backup unfinished --yes')
    rmSync(join(site.folder, 'backups/unfinished/SHA256SUMS'))
    loseEverything(site)
    await expectRestoreAdvised(site, 'RB1120', 'ucp-total-loss')
  })

  it('restores DTR alone when its only replica is lost', async () => {
    site.reinstall(['d1'])
    delete site.simulation.shared['dtr']
    await expectRestoreAdvised(site, 'RB0806', 'dtr-total-loss')
  })

  it.each([
    [
      'the playbook accepts it',
      (text: string) => `${text}accept: [{ code: RB1120, reason: we start again }]\n`,
    ],
    ['the sets are of another cluster', (text: string) => text.replace('name: minimal', 'name: other')],
  ])('are installed anew where %s', async (_, edit) => {
    loseEverything(site)
    editPlaybook(site, edit)
    expect(await site.type('runbook plan minimal.yml')).toMatchObject({
      code: 0,
      next: ['runbook apply minimal.yml'],
    })
  })
})
