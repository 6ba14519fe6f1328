import { describe, expect, it, onTestFinished } from 'vitest'
import { operate } from './operated.ts'

const BACKUP = 'backup: { to: { directory: backups }, images: { elsewhere: snapshots of the filer } }\n'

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
    expect(text).not.toContain("add a 'backup' section")
  })
})
