import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { withPin } from '../../../src/products/stacks/pin.ts'
import { getSwarms } from '../../../src/simulated/state/docker.ts'
import { checkStoreOutlastsJob } from '../../../src/workflow/apply/storeInCheckout.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { captureIo } from './captureIo.ts'
import { editFile, editPlaybook, installForTest, type Operated, succeed } from './operated.ts'

const ENCRYPT = 'encrypt: { identity: file:backup.agekey }'
const BACKUP = `backup: { to: { directory: backups }, ${ENCRYPT} }\n`
const BACK_UP = (site: Operated, name = 'night') =>
  `runbook backup create ${site.name}.yml --yes --backup ${name}`

async function expectExit(site: Operated, command: string, code: number, ...texts: string[]): Promise<void> {
  const screen = await site.type(`runbook ${command.replace('FILE', `${site.name}.yml`)}`)
  expect(screen.code, screen.text).toBe(code)
  for (const text of texts) expect(screen.text).toContain(text)
}

describe('data that no backup covers', () => {
  const UPLOADS = /^ +uploads: .*\n/m

  it('is an error for a volume, and the cluster is ok once a backup has it', async () => {
    const site = await installForTest('volumes')
    const [decision = ''] = UPLOADS.exec(readFileSync(join(site.folder, 'volumes.yml'), 'utf8')) ?? []
    editPlaybook(site, UPLOADS, '#none\n')
    await expectExit(site, 'validate FILE', exits.invalid, 'RB0526', "add 'uploads: { copy: true }'")
    await expectExit(site, 'backup create FILE --yes --backup first', exits.atRisk, 'volume shop_uploads')
    await expectExit(site, 'status FILE', exits.unsteady, 'AT RISK', 'RB0526')
    editPlaybook(site, '#none\n', decision)
    await expectExit(
      site,
      'status FILE',
      exits.unsteady,
      'backup first lacks volume shop_uploads',
      'next: runbook backup create',
    )
    await site.sleep(60_000)
    await succeed(site, BACK_UP(site))
    await expectExit(site, 'status FILE', exits.ok)
  })

  it('is an error for a volume that only the hosts know, until it is accepted', async () => {
    const site = await installForTest('volumes')
    editPlaybook(site, /^stacks:[^]*/m, '')
    await expectExit(
      site,
      'apply FILE --yes',
      exits.refused,
      'RB0527',
      'volume shop_orders of service',
      'once had stack shop',
    )
    await expectExit(site, 'backup create FILE --yes', exits.atRisk, 'risk[RB0527]')
    await expectExit(site, 'status FILE', exits.unsteady, 'AT RISK', 'RB0527')
    const accept = (volume: string) => `  - { code: RB0527, volume: ${volume}, reason: only a cache }\n`
    editPlaybook(site, /$/, `accept:\n${accept('shop_orders')}`)
    await expectExit(site, 'status FILE', exits.unsteady, 'volume shop_uploads')
    editPlaybook(site, /$/, accept('shop_uploads'))
    await expectExit(site, 'status FILE', exits.ok)
    expect((await succeed(site, 'runbook validate volumes.yml')).text).not.toContain('RB0210')
  })

  it('does not include the images of a registry beside a swarm, which are copied', async () => {
    const site = await installForTest('swarm-ha', BACKUP)
    const registry = "registry: { hosts: [w2], version: '2.8', secret: env:REGISTRY_SECRET }\n"
    const bucket =
      'storage: { kind: s3, region: r, bucket: images, accessKey: env:S3_KEY, secretKey: env:S3_SECRET }\n'
    editPlaybook(site, /$/, registry + bucket)
    await expectExit(site, 'validate FILE', exits.invalid, 'no backup has the images in s3')
    editPlaybook(site, bucket, '')
    expect((await site.type('runbook backup create swarm-ha.yml --dry-run')).text).not.toContain('RB0526')
  })
})

describe('status looks in the store', () => {
  const backUp = async (): Promise<Operated> => {
    const site = await installForTest('swarm-ha', BACKUP)
    await succeed(site, BACK_UP(site))
    return site
  }

  it('and is not ok if the backup is gone', async () => {
    const site = await backUp()
    rmSync(join(site.folder, 'backups'), { recursive: true })
    await expectExit(
      site,
      'status FILE',
      exits.unsteady,
      'backup night is not in',
      'next: runbook backup create',
    )
    editPlaybook(site, /$/, 'accept: [{ code: RB0579, reason: another machine makes the backups }]\n')
    await expectExit(site, 'status FILE', exits.ok, 'NOT SEEN in the store')
  })

  it('and is not ok without the keys of its bucket', async () => {
    const site = await backUp()
    const bucket =
      "{ s3: { endpoint: 'https://s3.example.com', region: r, bucket: backups, accessKey: env:UNSET_KEY, secretKey: env:UNSET_SECRET } }"
    editPlaybook(site, '{ directory: backups }', bucket)
    await expectExit(site, 'status FILE', exits.unsteady, 'AT RISK', 'RB0579', 'its keys are not set here')
    editPlaybook(site, /$/, 'accept: [{ code: RB0579, reason: the monitor has no keys }]\n')
    await expectExit(site, 'status FILE', exits.ok, 'NOT SEEN in the store')
  })

  it('and is not ok if an archive is gone', async () => {
    const site = await backUp()
    rmSync(join(site.folder, 'backups/night/swarm.tar'))
    await expectExit(site, 'status FILE', exits.unsteady, 'it lacks swarm.tar')
  })

  it('and says so if it cannot read it', async () => {
    const site = await backUp()
    rmSync(join(site.folder, 'backups'), { recursive: true })
    writeFileSync(join(site.folder, 'backups'), '')
    await expectExit(site, 'status FILE', exits.unsteady, 'the backup store cannot be read', 'RB0579')
  })

  it('without the key of the backups', async () => {
    const site = await backUp()
    rmSync(join(site.folder, 'backup.agekey'))
    await expectExit(site, 'status FILE', exits.ok, 'checksums match')
  })
})

it('advises no repair if only a backup and a pin are due', async () => {
  const site = await installForTest('volumes')
  editFile(site, 'files/orders/compose.yml', 'node.hostname == w1', 'node.role == worker')
  await succeed(site, 'runbook apply volumes.yml --yes')
  const database =
    Object.values(getSwarms(site.simulation))[0]?.stacks?.['shop']?.services['shop_db'] ??
    expect.fail('no database')
  database.spec = withPin(database.spec, undefined)
  const { text } = await site.type('runbook status volumes.yml --verbose')
  expect(text).toContain('runbook backup create')
  expect(text).not.toContain('runbook repair')
})

it('refuses a store inside the checkout of a CI job', async () => {
  const site = await installForTest('swarm-ha', BACKUP)
  const check = async (env: NodeJS.ProcessEnv) => {
    const { io } = captureIo(site.folder, { env })
    return checkStoreOutlastsJob(await loadValidPlaybook('swarm-ha.yml', io), io).map(({ code }) => code)
  }
  expect(await check({ CI: 'true', CI_PROJECT_DIR: site.folder })).toEqual(['RB0578'])
  mkdirSync(join(site.folder, '.git'))
  expect(await check({ CI: 'true' })).toEqual(['RB0578'])
  expect(await check({})).toEqual([])
  editPlaybook(site, 'directory: backups', 'directory: ../backups')
  expect(await check({ CI: 'true', GITHUB_WORKSPACE: site.folder })).toEqual([])
})

it('restores a backup from before `encrypt`, and encrypts the next with a new key', async () => {
  const plain = 'backup: { to: { directory: backups } }\naccept: [{ code: RB0523, reason: no key yet }]\n'
  const site = await installForTest('swarm-ha', plain)
  await succeed(site, BACK_UP(site, 'old'))
  rmSync(join(site.folder, 'backup.agekey'))
  await expectExit(site, 'new key', exits.ok, 'keep a copy of it elsewhere', ENCRYPT)
  editPlaybook(site, plain, BACKUP)
  await succeed(site, BACK_UP(site, 'new'))
  expect(readFileSync(join(site.folder, 'backups/new/swarm.tar'), 'latin1')).toMatch(/^age-encryption/)
  await expectExit(site, 'new key', exits.ok, 'kept backup.agekey')
  await expectExit(site, 'backup verify FILE --backup new', exits.ok)
  site.reinstall(Object.keys(site.topology.hosts))
  await expectExit(site, 'restore FILE --backup old --yes-name swarm-ha', exits.ok)
})
