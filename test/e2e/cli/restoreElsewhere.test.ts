import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { installForTest, operate, rewritePlaybook, succeed } from './operated.ts'
import { acceptOpenRegistry } from '../../support/openRegistry.ts'

const HOSTS = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, w1: 198.51.100.21, w2: 198.51.100.22 }
`
const UCP = `${HOSTS}docker: { version: '19.03', install: { manager: apt, packages: [docker-ee] } }
ucp: { version: 3.2.6, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD }
`
const SWARM = `${HOSTS}docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1] }
`
const BACKUP = 'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n'
const IMAGES = `storage: { kind: nfs, url: nfs://198.51.100.40/export/images }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
`
const DTR = `dtr: { version: 2.7.6, replicas: [w1], externalUrl: https://198.51.100.21 }\n${IMAGES}`
const REGISTRY = `${acceptOpenRegistry()}registry: { version: '2.8', hosts: [w2], secret: env:REGISTRY_SECRET }\n${IMAGES}`
const STACK = `stacks: { shop: { files: [shop.yml], volumes: { orders: { copy: true } } } }\n${BACKUP}`
const COMPOSE = `version: '3.8'
services: { db: { image: 'db:1', volumes: ['orders:/data'], deploy: { placement: { constraints: [node.role == worker] } } } }
volumes: { orders: {} }
`

const asSpareHosts = (text: string): string =>
  text.replaceAll('198.51.100', '203.0.113').replaceAll(/\b[mw]\d\b/g, 'spare-$&')

/** Backs up a cluster with an addition. Returns bare hosts with that backup, whose playbook is `move(cluster)`. */
async function openSecondSite(cluster: string, addition: string, move = (text: string) => text) {
  const [first, second] = [await installForTest('site', cluster), await operate('site', move(cluster))]
  onTestFinished(second.close)
  for (const { folder } of [first, second]) writeFileSync(join(folder, 'shop.yml'), COMPOSE)
  rewritePlaybook(first, text => text + addition)
  await succeed(first, 'runbook apply site.yml --yes')
  await succeed(first, 'runbook backup create site.yml --yes')
  cpSync(join(first.folder, 'backups'), join(second.folder, 'backups'), { recursive: true })
  return second
}

it.each([
  ["DTR's repositories", UCP, DTR, undefined],
  ['the images', SWARM, REGISTRY, undefined],
  ['volume shop_orders', SWARM, STACK, asSpareHosts],
])(
  'a restore brings back %s, though the hosts have no record of them',
  async (data, cluster, addition, move) => {
    const site = await openSecondSite(cluster, addition, move)
    await succeed(site, 'runbook apply site.yml --yes')
    rewritePlaybook(site, text => text + addition)
    const { text } = await succeed(site, 'runbook restore site.yml --yes-name site')
    expect(text).toContain(`comes back: ${data}`)
    expect(text).toContain('RB1284')
    expect(text.includes('compared with backup')).toBe(addition !== STACK)
    expect((await site.type('runbook status site.yml')).text).toContain(
      addition === STACK ? 'The swarm reports that the tasks are running' : 'Clients are served',
    )
  },
)

it('a restore that changes nothing claims nothing, and leaves out a DTR that its set lacks', async () => {
  const site = await installForTest('site', UCP + BACKUP)
  await succeed(site, 'runbook backup create site.yml --yes')
  rewritePlaybook(site, () => UCP + DTR)
  const { text } = await succeed(site, 'runbook restore site.yml --yes-name site')
  expect(text).toMatch(/comes back: nothing.*ignores your edit of dtr/)
  expect(text).not.toContain('restored')
})
