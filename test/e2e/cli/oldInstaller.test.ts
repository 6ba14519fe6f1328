// Engine 29 refuses the API version that the installer of DTR 2.9 speaks.
import { expect, it, onTestFinished } from 'vitest'
import { getEngineVersion } from '../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { editPlaybook, installForTest, operate, type Operated, rewritePlaybook, succeed } from './operated.ts'

const PLAYBOOK = `runbook: 1
name: pair
hosts: { m1: 198.51.100.11, d1: 198.51.100.21 }
docker: { version: '25.0', install: { manager: apt, packages: ['docker-ee=5:25.0.13-1'] } }
ucp: { version: 3.8.11, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.9.28, replicas: [d1], externalUrl: https://dtr.example.com }
storage: { kind: nfs, url: nfs://198.51.100.40/export/images }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
`
const APPLY = 'runbook apply pair.yml --yes'
const BACKUP = 'runbook backup create pair.yml --yes'
const withEngine29 = (text: string): string => text.replace("'25.0'", "'29.2'").replace('25.0.13', '29.2.1')

async function backUpAndRaiseEngine(): Promise<Operated> {
  const site = await installForTest('pair', PLAYBOOK)
  await succeed(site, BACKUP)
  rewritePlaybook(site, withEngine29)
  return site
}

it('refuses to upgrade the engines alone, and upgrades them after DTR', async () => {
  const site = await backUpAndRaiseEngine()
  const { code, text } = await site.type(APPLY)
  expect([code, text]).toEqual([12, expect.stringMatching(/RB0408 .* could not be installed, backed up/)])
  expect(getEngineVersion(site.simulation, 'd1')).toBe('25.0.13')
  await succeed(site, BACKUP)

  editPlaybook(site, '2.9.28', '2.10.0')
  await succeed(site, APPLY)
  expect(getSimulatedDtr(site.simulation)?.version).toBe('2.10.0')
  expect(getEngineVersion(site.simulation, 'd1')).toBe('29.2.1')
})

it.each([
  ['DTR', withEngine29(PLAYBOOK)],
  ['UCP', withEngine29(PLAYBOOK).replace('2.9.28', '2.10.0').replace('3.8.11', '3.8.8')],
])('refuses to install a %s that is too old', async (product, playbook) => {
  const site = await operate('pair', playbook)
  onTestFinished(site.close)
  const { code, text } = await site.type(APPLY)
  expect([code, text]).toEqual([12, expect.stringMatching(`refused the plan: RB0408 .*${product} \\d`)])
  expect(getEngineVersion(site.simulation, 'd1')).toBeUndefined()
})

it('refuses no command where the pair runs, although the installer fails', async () => {
  const site = await backUpAndRaiseEngine()
  rewritePlaybook(site, text => `${text}accept: [{ code: RB0408, reason: by mistake }]\n`)
  await succeed(site, APPLY)
  editPlaybook(site, /accept: .*/, '')
  await succeed(site, APPLY)
  expect((await site.type('runbook status pair.yml')).text).toMatch(/clients are served/i)
  for (const command of ['repair pair.yml --yes', 'restore pair.yml --dry-run'])
    expect((await site.type(`runbook ${command}`)).text).not.toMatch(/error\W*RB0408/)
  const { code, text } = await site.type(BACKUP)
  expect([code, text]).toEqual([15, expect.stringContaining('client version 1.24 is too old')])

  const setting = { content: '[Service]\nEnvironment=DOCKER_MIN_API_VERSION=1.24\n', mode: '0644' }
  for (const { files } of Object.values(site.simulation.hosts))
    files['/etc/systemd/system/docker.service.d/api.conf'] = setting
  await succeed(site, BACKUP)
})
