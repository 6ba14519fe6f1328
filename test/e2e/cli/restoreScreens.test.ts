import { describe, expect, it, onTestFinished } from 'vitest'
import { replaceDisk, stopService } from '../../../src/simulated/faults/damage.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { operate, operateInstalled } from './operated.ts'

const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { elsewhere: snapshots of the filer } }\n'

describe('backup create', () => {
  it('shows the section that a playbook lacks', async () => {
    const site = await operate('minimal', '')
    onTestFinished(site.close)
    const { code, text } = await site.type('runbook backup create minimal.yml')
    const [, section] = /such as: (backup: \{.*\})/.exec(text) ?? []
    const mended = await operate('minimal', `${section}\n`)
    onTestFinished(mended.close)
    expect(code).toBe(64)
    expect(await mended.type('runbook backup list minimal.yml')).toMatchObject({ code: 0 })
  })

  it('does not ask for the section that is there', async () => {
    const site = await operate(
      'web',
      `runbook: 1\nname: web\nhosts: { w1: 198.51.100.1 }\nsteps: [{ name: Tools, hosts: [w1], package: { names: [curl] } }]\n${BACKUP}`,
    )
    onTestFinished(site.close)
    const { text } = await site.type('runbook backup create web.yml')
    expect(text).toContain('there is nothing to back up')
    expect(text).not.toContain("has no 'backup' section")
  })
})

describe('restore', () => {
  it('is remembered after any one manager is wiped', async () => {
    const site = await operateInstalled(
      'swarm-ha',
      'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
    )
    onTestFinished(site.close)
    const wipe = (hosts: readonly string[]) => {
      for (const [host, bare] of Object.entries(createBareSimulation(site.topology).hosts))
        if (hosts.includes(host)) replaceDisk(site.simulation, host, bare)
    }
    await site.type('runbook backup create swarm-ha.yml --backup good --yes')
    wipe(Object.keys(site.topology.hosts))
    const { code, text } = await site.type('runbook restore swarm-ha.yml')
    expect(code, text).toBe(0)
    wipe(/only manager for now \[(\w+)\]/.exec(text)?.slice(1) ?? ['m1', 'm2', 'm3'])
    expect((await site.type('runbook status swarm-ha.yml')).text).toContain('none since the restore of good')
  })

  it('opens with what comes back, and names the commands that a surviving replica needs', async () => {
    const site = await operateInstalled('dtr-ha', BACKUP)
    onTestFinished(site.close)
    await site.type('runbook backup create dtr-ha.yml --backup good --yes')
    for (const [host, bare] of Object.entries(createBareSimulation(site.topology).hosts))
      if (host !== 'd3') replaceDisk(site.simulation, host, bare)
    stopService(site.simulation, 'd3', 'docker')

    const { code, text, next } = await site.type('runbook restore dtr-ha.yml')
    const question = text.slice(0, text.search(/run \S+ begins/))
    expect(text).toMatch(/^Restore of backup good, .* comes back: the swarm .*; UCP's users/)
    expect(text).toMatch(/replaced: the leftovers of the lost UCP.* unchanged: DTR's repositories/)
    expect(text).toContain('not in the backup: the images (snapshots of the filer)')
    expect(text).not.toContain('sha256')
    expect(question).not.toContain('Checks during the run')
    expect(text).toMatch(/RB0551.*DTR has only 1 of 3 replicas. `runbook repair dtr-ha.yml` brings DTR back/)
    expect(text).toContain('the swarm and UCP are restored, but DTR does not serve yet')
    expect(text).not.toContain('HTTP 500')
    expect({ code, next }).toEqual({ code: 0, next: ['runbook status dtr-ha.yml'] })
  })
})
