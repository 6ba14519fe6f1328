import { expect, it } from 'vitest'
import { installForTest, succeed } from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'

const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { elsewhere: snapshots of the filer } }\n'

it('a restore that is stopped before DTR is back ends with the verdict of status', async () => {
  let isArmed = false
  const stopOnce = interceptCommands((_line, _, { job }) => {
    if (isArmed && job.includes('pull')) {
      isArmed = false
      process.emit('SIGINT', 'SIGINT')
    }
    return undefined
  })
  const site = await installForTest('minimal', BACKUP, stopOnce)
  await succeed(site, 'runbook backup create minimal.yml --yes')
  site.reinstall(site.topology.dtr?.replicas.map(({ host }) => host) ?? [])
  isArmed = true
  const { code, text } = await site.type('runbook restore minimal.yml')
  const [verdict = ''] =
    /minimal: DATA LOST.*?Nobody can \w+/.exec((await site.type('runbook status minimal.yml')).text) ?? []
  expect({ code, verdict }, text).toEqual({ code: 130, verdict: expect.stringContaining('DTR') as string })
  expect(text).toContain(`Is the cluster safe? \`runbook status\` reports: ${verdict}`)
})

it("the repair that finishes a stopped restore compares the tags, and tells of DTR's vulnerability database", async () => {
  let isArmed = false
  const stopOnce = interceptCommands((_line, _, { job }) => {
    if (isArmed && job.includes('restore.dtr')) {
      isArmed = false
      process.emit('SIGINT', 'SIGINT')
    }
    return undefined
  })
  const site = await installForTest('dtr-ha', BACKUP, stopOnce)
  await succeed(site, 'runbook backup create dtr-ha.yml --yes')
  site.reinstall(['d1', 'd2', 'd3'])
  isArmed = true
  expect((await site.type('runbook restore dtr-ha.yml')).code).toBe(130)
  const { text } = await succeed(site, 'runbook repair dtr-ha.yml --yes')
  expect(text).toContain('compared with backup')
  expect(text).toContain('download its vulnerability database')
  site.reinstall(['w1'])
  expect((await succeed(site, 'runbook repair dtr-ha.yml --yes')).text).not.toContain('compared with backup')
})
