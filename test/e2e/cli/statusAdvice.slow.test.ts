import { expect, it } from 'vitest'
import { changeStores, powerOff } from '../../../src/simulated/faults/damage.ts'
import { installForTest, type Operated, rewritePlaybook, succeed } from './operated.ts'
import { replaceHosts } from './replaceHosts.ts'

const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }\n'
const DNS = 'DNS so that ucp.example.com and dtr.example.com point to lb2 (198.51.100.110) instead of lb1'

async function installAndSwitchOff(...hosts: readonly string[]): Promise<Operated> {
  const site = await installForTest('dtr-ha')
  for (const host of hosts) powerOff(site.simulation, host)
  await site.sleep(60_000)
  return site
}

const showStatus = async (site: Operated, flags = '') =>
  (await site.type(`runbook status dtr-ha.yml ${flags}`.trim())).text

it.each(['d3', 'd2,d3'])(
  'still reports that no replica is to spare once %s is declared lost',
  async hosts => {
    const site = await installAndSwitchOff(...hosts.split(','))
    const { text } = await succeed(site, `runbook repair dtr-ha.yml --give-up ${hosts} --yes`)
    const headline = 'dtr-ha: AT RISK. Clients are served, with no replica to spare.'
    expect(text).toContain(`The repair is done. ${headline}`)
    expect(await showStatus(site)).toContain(headline)
    expect(await showStatus(site, '--check')).toContain('WARNING - dtr-ha: AT RISK. Clients are served. d')
  },
)

it('advises to remove both a lost replica and a lost worker', async () => {
  expect(await showStatus(await installAndSwitchOff('d3', 'w1'))).toContain(
    'Only if d3, w1 are gone for good, remove the lost replica and the lost worker from the cluster.',
  )
})

it.each(['d3', 'm3'])(
  'offers a replacement host for %s, but not in the heading of its removal',
  async host => {
    const site = await installAndSwitchOff(host)
    expect(await showStatus(site)).toContain(
      'To replace it instead, first name a replacement host in the playbook',
    )
    expect((await site.type('runbook repair dtr-ha.yml --dry-run')).text).not.toContain('replacement host')
  },
)

it('names all hosts that need a replacement, in the plural', async () => {
  const text = await showStatus(await installAndSwitchOff('d1', 'd2', 'd3'))
  expect(text).toMatch(/new machines at their addresses, or name replacement hosts .* only on their disks/)
  expect(text).toContain('`absent: { nodes: [d1, d2, d3] }`')
})

it('mentions DNS for a lost balancer, and neither data nor swarm nodes', async () => {
  const site = await installAndSwitchOff('lb1')
  const [, advice] = (await showStatus(site)).split('Only if lb1')
  expect(advice).toContain('DNS')
  expect(advice).not.toMatch(/data|absent/i)
  replaceHosts(site, { lb1: 'lb2' })
  expect(await showStatus(site)).toContain(DNS)
  const { text } = await succeed(site, 'runbook repair dtr-ha.yml --give-up lb1 --yes')
  expect(text.split('The repair is done.')[1]).toContain(DNS)
})

it.each([
  [{ lb1: 'lb2' }, 'This declares lb1 lost for good. You have not confirmed that'],
  [{ lb1: 'lb2', w1: 'w3' }, 'lost for good: any data that is only on w1 is lost'],
])('does not warn that a balancer has data, if %j are replaced', async (replacements, warning) => {
  const site = await installForTest('dtr-ha')
  changeStores(site.simulation, { down: true })
  replaceHosts(site, replacements)
  expect((await site.type('runbook repair dtr-ha.yml --yes', null)).text).toContain(warning)
})

it("sets up the only balancer's replacement while the storage is away", async () => {
  const site = await installForTest('dtr-ha')
  changeStores(site.simulation, { down: true })
  replaceHosts(site, { lb1: 'lb2' })
  const { text, code } = await site.type('runbook repair dtr-ha.yml --give-up lb1 --yes')
  expect(text).toMatch(/Stage 2: set up the load balancer.* Repair the storage/)
  expect(code).toBe(18)
  expect(await showStatus(site)).toContain('DOWN. Nobody can pull or push at dtr.example.com. ')
})

it('keeps the warning against apply out of the heading of a restore, and gives the age of the backup', async () => {
  const site = await installForTest('dtr-ha', BACKUP)
  await succeed(site, 'runbook backup create dtr-ha.yml --backup monday --yes')
  site.reinstall(['d1', 'd2', 'd3'])
  expect(await showStatus(site)).toContain('Restore backup monday. Do not run `apply`')
  const { text } = await site.type('runbook repair dtr-ha.yml --yes', null)
  expect(text).toMatch(/Stage 1: restore backup monday comes back.* backup monday \(made \d+ min ago\)/)
})

it('tells a stage that removes a member from one that only starts it', async () => {
  const site = await installForTest('dtr-ha')
  await succeed(site, 'runbook exec d2 -f dtr-ha.yml --write --yes -- systemctl stop docker')
  expect((await succeed(site, 'runbook repair dtr-ha.yml --yes')).text).toContain(
    'Stage 1: start anything that has stopped, and set up anything missing',
  )
  site.reinstall(['d2'])
  expect((await succeed(site, 'runbook repair dtr-ha.yml --yes')).text).toContain(
    'Stage 1: remove the failed members from the cluster, and set up anything missing',
  )
})

it('makes a backup with the section that dtr-ha.yml has as a comment', async () => {
  const site = await installForTest('dtr-ha')
  rewritePlaybook(site, text => text.replace(/^# backup:[^]*/m, section => section.replaceAll(/^# /gm, '')))
  await succeed(site, 'runbook validate dtr-ha.yml')
  await succeed(site, 'runbook backup create dtr-ha.yml --yes')
})
