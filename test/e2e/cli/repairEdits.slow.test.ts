import { execSync } from 'node:child_process'
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { changeStores, powerOff, stopService } from '../../../src/simulated/faults/damage.ts'
import { editPlaybook, installForTest } from './operated.ts'

const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { elsewhere: snapshots of the filer } }\n'
const MOTD = `${BACKUP}steps: [{ name: motd, hosts: [m1], file: { path: /etc/motd, content: old } }]\n`

it('restores DTR, and leaves settings, certificates and custom steps of healthy managers', async () => {
  const site = await installForTest('dtr-ha', MOTD)
  await site.type('runbook backup create dtr-ha.yml --yes')
  const settings = [
    'certificates: { ca: files/ca.pem, cert: files/ucp-cert.pem, key: file:files/ucp-key.pem }',
    'config: { auth: { default_new_user_role: viewonly } }',
  ]
  editPlaybook(site, 'adminUsername: admin', settings.join('\n  '))
  editPlaybook(site, 'content: old', 'content: new')
  chmodSync(join(site.folder, 'files/ucp-key.pem'), 0o600)
  site.reinstall(['d1', 'd2', 'd3'])
  const { code, text } = await site.type('runbook repair dtr-ha.yml --commands')
  expect(text).toContain("Restore DTR's metadata")
  expect(text).not.toMatch(/default_new_user_role|Switch UCP to the playbook's certificate|motd/)
  expect(code, text).toBe(0)
})

it('advises no apply during an outage if a custom step may have been edited', async () => {
  const site = await installForTest('dtr-ha', MOTD)
  editPlaybook(site, 'content: old', 'content: new')
  site.reinstall(['lb1'])
  expect(await site.adviseByHand()).toEqual(['runbook repair dtr-ha.yml'])
})

it('promotes no worker that an edit puts in the place of a lost manager', async () => {
  const site = await installForTest('dtr-ha', MOTD)
  editPlaybook(site, 'managers: [m1, m2, m3]', 'managers: [m1, m2, w2]')
  editPlaybook(site, 'workers: [w1, w2]', 'workers: [w1]')
  editPlaybook(site, 'storage:', 'absent: { nodes: [m3] }\nstorage:')
  powerOff(site.simulation, 'm3')
  const recipe = await site.type('runbook recover ucp-manager-loss dtr-ha.yml --give-up m3 --dry-run')
  expect(recipe.text).toContain('Remove m3 from')
  expect(recipe.text).not.toContain('and wait until its UCP is healthy')
  expect(recipe.text).toContain('ignores your edit of ucp.managers')
})

it.each([
  ['another export', '{ kind: nfs, url: nfs://198.51.100.41/export/registry }'],
  ['a folder', '{ kind: path, path: /mnt/images }'],
])('gives a wiped member the export that the others serve, while a move to %s waits', async (_, storage) => {
  const site = await installForTest('registry-ha')
  editPlaybook(site, /^storage:\n( {2}.*\n)+/m, `storage: ${storage}\n`)
  site.reinstall(['r2'])
  const { code, text } = await site.type('runbook repair registry-ha.yml --yes --commands')
  expect(text).toMatch(/Mount 198.51.100.40:\/export\/registry \[r2\].*A playbook edit is waiting: storage/)
  expect(code, text).toBe(0)
})

it('names the storage and the host if both are away, and tries no stage', async () => {
  const site = await installForTest('dtr-ha', MOTD)
  changeStores(site.simulation, { down: true })
  powerOff(site.simulation, 'd2')
  const { text } = await site.type('runbook repair dtr-ha.yml --yes --give-up d2')
  expect(text).toMatch(/Repair the storage.*Also bring d2 back/)
  expect(text).not.toContain('Stage')
})

it('needs approvals for its stages', async () => {
  const site = await installForTest('registry-ha')
  const rules = 'people: { ann: ssh-ed25519 AAAA }\napprovals: { changes: { count: 1, of: [ann] } }\n'
  writeFileSync(join(site.folder, 'approvals.yml'), rules)
  const commit = 'git -c user.name=t -c user.email=t@example.com commit -qm rules'
  execSync(`git init -q -b main . && git add approvals.yml && ${commit}`, { cwd: site.folder })
  site.reinstall(['r2'])
  const repair = () => site.type('runbook repair registry-ha.yml --yes --approvals-from main')
  expect((await repair()).text).toMatch(/Stage 1: start anything that has stopped.* is not approved/)
  await site.type('runbook repair registry-ha.yml --yes')
  stopService(site.simulation, 'r1', 'docker-registry')
  powerOff(site.simulation, 'r3')
  expect((await repair()).text).toContain('is not approved')
})
