import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { operateInstalled } from './operated.ts'

const PLAYBOOK = `runbook: 1
name: wiki
hosts: { m1: 192.0.2.1, m2: 192.0.2.2, m3: 192.0.2.3, m4: 192.0.2.4, m5: 192.0.2.5 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1, m2, m3] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
`

it("advises the backup that the playbook fits, although a former manager's record does not", async () => {
  const site = await operateInstalled('wiki', PLAYBOOK)
  onTestFinished(site.close)
  const setManagers = (managers: string) =>
    writeFileSync(join(site.folder, 'wiki.yml'), PLAYBOOK.replace('[m1, m2, m3]', `[${managers}]`))
  const succeed = async (command: string) => {
    const { code, text } = await site.type(`runbook ${command} --yes`)
    expect(code, text).toBe(0)
  }
  await succeed('backup create wiki.yml --backup first')
  setManagers('m2, m3, m4')
  await succeed('apply wiki.yml --prune')
  await succeed('backup create wiki.yml --backup second')
  setManagers('m1, m2, m3, m4, m5')
  site.reinstall(['m2', 'm3', 'm4'])
  expect(await site.adviseByHand()).toEqual(['runbook restore wiki.yml --backup second'])
  await succeed('repair wiki.yml')
})
