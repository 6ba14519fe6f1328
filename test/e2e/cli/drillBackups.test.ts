import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { editFile, editPlaybook, installForTest, type Operated, succeed } from './operated.ts'

const DTR = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, d1: 198.51.100.21 }
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.7.6, replicas: [d1], externalUrl: https://198.51.100.21 }
storage: { kind: nfs, url: nfs://198.51.100.40/export/dtr }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
`
const SERVICE = `runbook: 1
name: kv
hosts: { e1: 192.0.2.1, e2: 192.0.2.2, e3: 192.0.2.3 }
services:
  kv: { hosts: [e1, e2, e3], unit: kv, healthy: kv-health, data: { copy: /var/lib/kv, stop: true } }
steps: [{ name: kv package, package: kv-server }, { name: kv service, service: kv }]
`
const BACKUP = 'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n'
const PLAYBOOKS: Record<string, string> = { site: DTR, 'registry-ha': BACKUP, kv: SERVICE + BACKUP }
const LOSE_DTR = 'do: lose-data, on: { host: d1 }'
const READINESS = 'runbook drill run drill.yml --mode readiness'
const LIVE = 'runbook drill run drill.yml --mode live --yes'

function writeDrill({ folder, name }: Operated, fault: string, recipe = 'repair'): void {
  const canaries = ['volumes', 'kv'].includes(name) ? "url: 'http://192.0.2.1/'" : 'pull: 20s, push: 20s'
  const drill = `drill: 1
name: restore
cluster: ${name}.yml
objectives: { rpo: { images: 30m } }
guards: { require: [quorums-full] }
canaries: { ${canaries} }
phases:
  - fault: { faults: [{ ${fault} }] }
  - recover: { recipe: ${recipe} }
  - verify: { within: 5m }
`
  writeFileSync(join(folder, 'drill.yml'), drill)
}

async function openBackedUpDtr(): Promise<Operated> {
  const site = await installForTest('site', DTR)
  await succeed(site, 'runbook backup create site.yml --yes --backup night')
  const record = readdirSync(join(site.folder, 'backups/night')).find(name => name.startsWith('set.json.'))
  const threeHoursAgo = new Date(site.simulation.clockMs - 3 * 3_600_000).toISOString()
  editFile(site, `backups/night/${record}`, /(?<="keptAt": ")[^"]*/, threeHoursAgo)
  writeDrill(site, LOSE_DTR)
  return site
}

async function expectRefusal(site: Operated, reason: RegExp): Promise<void> {
  for (const line of [READINESS, LIVE]) {
    const { code, text } = await site.type(line)
    expect([code, text]).toEqual([exits.refused, expect.stringMatching(reason)])
    expect(text).not.toContain('== fault')
  }
}

describe('a drill that destroys data', () => {
  it.each([
    ["DTR's database", 'site', LOSE_DTR],
    ["UCP's state", 'site', 'do: lose-data, on: { host: m1 }'],
    ['images', 'registry-ha', 'do: lose-images, on: { host: r1 }'],
    ['volume shop_orders', 'volumes', 'do: lose-data, on: { host: w1 }'],
    ['service kv', 'kv', 'do: lose-service, service: kv, on: { hosts: [e1, e2, e3] }'],
  ])('needs a backup of %s', async (data, name, fault) => {
    const site = await installForTest(name, PLAYBOOKS[name])
    writeDrill(site, fault)
    await expectRefusal(site, new RegExp(`destroys ${data}.*contains no backup.*backup create`))
    await succeed(site, `runbook backup create ${name}.yml --yes`)
    await succeed(site, READINESS)
  })

  it('is refused if the set is damaged', async () => {
    const site = await openBackedUpDtr()
    writeFileSync(join(site.folder, 'backups/night/ucp.tar'), 'rot')
    await expectRefusal(site, /backup night cannot be restored/)
  })

  it('is refused if the set is of another version', async () => {
    const site = await openBackedUpDtr()
    editPlaybook(site, '2.7.6', '2.7.7')
    await succeed(site, 'runbook apply site.yml --yes')
    await expectRefusal(site, /RB0531.*2\.7\.6/)
  })

  it('needs no set if it moves the data back, or makes one first', async () => {
    const site = await installForTest('site', DTR)
    writeDrill(site, LOSE_DTR, 'undo')
    await succeed(site, READINESS)
    writeDrill(site, LOSE_DTR)
    editFile(site, 'drill.yml', 'phases:', 'phases:\n  - backup: {}')
    await succeed(site, READINESS)
  })

  it('needs no set while enough members keep the data', async () => {
    const site = await installForTest('kv', PLAYBOOKS['kv'])
    writeDrill(site, 'do: lose-service, service: kv, on: { host: e1 }')
    await succeed(site, READINESS)
  })

  it('is refused if the playbook has no backups', async () => {
    const site = await installForTest('site', DTR)
    editPlaybook(site, /backup:.*/, '')
    writeDrill(site, LOSE_DTR)
    await expectRefusal(site, /backs up no copy of DTR's database/)
  })

  it('is refused as isolated, since it has no spare hosts', async () => {
    const site = await openBackedUpDtr()
    const { code, text } = await site.type(LIVE.replace('live', 'isolated'))
    expect([code, text]).toEqual([exits.refused, expect.stringMatching(/needs spare hosts.*--mode live/)])
    await succeed(site, 'runbook status site.yml')
  })

  it('says before the confirmation what would be lost', async () => {
    const site = await openBackedUpDtr()
    const { code, text } = await site.type('runbook drill run drill.yml --mode live', 'no')
    expect(code).toBe(exits.unanswered)
    expect(text).toMatch(/destroys DTR's database.*backup night, made 3h/)
  })
})

describe('a drill of an existing backup', () => {
  it("pulls the set's tags, and counts the RPO from the set", async () => {
    const site = await openBackedUpDtr()
    const { code, text } = await site.type(LIVE)
    expect(text).toMatch(/verify done.*compared with backup night/)
    expect([code, text]).toEqual([exits.unsteady, expect.stringMatching(/RPO images MISSED 3h/)])
    expect((await site.type('runbook drill report --format json')).text).not.toContain('disposable')
  })

  it('is rehearsed with a set of unknown age', async () => {
    const site = await installForTest('site', DTR)
    writeDrill(site, LOSE_DTR)
    expect((await succeed(site, 'runbook drill run drill.yml')).text).toContain('RPO images unknown')
  })
})
