import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { getFindingDoc } from '../../../src/findings/registry.ts'
import type { StatusReport } from '../../../src/views/status.ts'
import { editPlaybook, installForTest, type Operated, succeed } from './operated.ts'

const doc = getFindingDoc('RB0523')

const ACCEPTANCE = 'accept: [{ code: RB0523, reason: the disk is encrypted }]'
const PLAYBOOK = `
runbook: 1
name: risky
hosts: { m1: 198.51.100.11, w1: 198.51.100.31 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1] }
backup: { to: { directory: backups } }
${ACCEPTANCE}
`

/** Returns a running swarm whose playbook has a risk, as after an upgrade of runbook. */
async function installWithRisk(): Promise<Operated> {
  const site = await installForTest('risky', PLAYBOOK)
  editPlaybook(site, ACCEPTANCE, '# no acceptance')
  return site
}

async function expectRiskAfter(site: Operated, command: string): Promise<string> {
  const { code, text } = await site.type(command)
  expect(code, text).toBe(exits.atRisk)
  expect(text).toMatch(/AT RISK.*RB0523.*encrypt/)
  return text
}

describe('an error that is a risk', () => {
  it.each(['validate risky.yml', 'plan risky.yml', 'apply risky.yml --yes'])('refuses %s', async command => {
    const { code, text } = await (await installWithRisk()).type(`runbook ${command}`)
    expect([code, text]).toEqual([exits.invalid, expect.stringContaining('RB0523')])
  })

  it('stops no backup of a playbook with custom steps, which is checked twice', async () => {
    const site = await installWithRisk()
    editPlaybook(site, '# no acceptance', 'steps: [{ name: Tools, package: curl }]')
    await expectRiskAfter(site, 'runbook backup create risky.yml --yes')
  })

  it('stops no backup of a playbook that accepts a code which has been withdrawn', async () => {
    const site = await installForTest('risky', PLAYBOOK)
    editPlaybook(site, 'encrypted }]', 'encrypted }, { code: RB1279, reason: an old answer }]')
    const { code, text } = await site.type('runbook backup create risky.yml --yes')
    expect([code, text]).toEqual([exits.atRisk, expect.stringContaining('RB0209')])
  })

  it('keeps the verdict from ok until it is accepted, and status names its fix', async () => {
    const site = await installWithRisk()
    await expectRiskAfter(site, 'runbook backup create risky.yml --yes')
    const { code, text } = await site.type('runbook status risky.yml')
    expect(code).toBe(exits.unsteady)
    expect(text).toMatch(/^risky: AT RISK\..*unencrypted private keys \(RB0523\).*RB0523: .*encrypt/)
    expect(text).not.toContain('runbook repair')
    expect((await site.type('runbook status risky.yml --check')).code).toBe(1)
    const report = JSON.parse((await site.type('runbook status risky.yml --json')).stdout) as StatusReport
    expect(report.risks).toMatchObject([{ code: 'RB0523', severity: 'error' }])
    editPlaybook(site, '# no acceptance', ACCEPTANCE)
    expect((await succeed(site, 'runbook status risky.yml')).text).toContain('risky: ok')
  })

  it('lets a backup be made and restored', async () => {
    const site = await installWithRisk()
    await succeed(site, 'runbook backup create risky.yml --dry-run')
    await expectRiskAfter(site, 'runbook backup create risky.yml --yes --backup night')
    await succeed(site, 'runbook backup verify risky.yml')
    site.reinstall(['m1', 'w1'])
    await expectRiskAfter(site, 'runbook restore risky.yml --yes-name risky')
    await expectRiskAfter(site, 'runbook resume')
    editPlaybook(site, '# no acceptance', ACCEPTANCE)
    await succeed(site, 'runbook backup create risky.yml --yes')
    await succeed(site, 'runbook status risky.yml')
  })

  it.each(['repair risky.yml --yes', 'recover worker-loss risky.yml --yes'])(
    'lets %s do its work',
    async command => {
      const site = await installWithRisk()
      await expectRiskAfter(site, 'runbook backup create risky.yml --yes')
      site.reinstall(['w1'])
      await expectRiskAfter(site, `runbook ${command}`)
      const again = await expectRiskAfter(site, 'runbook repair risky.yml --yes')
      expect(again).toContain('Nothing needs to be repaired.')
    },
  )

  it('refuses the work that its doc says it blocks', async () => {
    const site = await installWithRisk()
    await expectRiskAfter(site, 'runbook backup create risky.yml --yes')
    site.reinstall(['m1', 'w1'])
    Object.assign(doc, { blocks: ['apply', 'restore'] })
    onTestFinished(() => void Object.assign(doc, { blocks: undefined }))
    const { code, text } = await site.type('runbook restore risky.yml --yes-name risky')
    expect([code, text]).toEqual([exits.refused, expect.stringContaining('RB0523')])
  })

  it('lets a run and a release be rolled back', async () => {
    const site = await installForTest('risky', PLAYBOOK)
    const release = (tag: string) => {
      writeFileSync(
        join(site.folder, 'web.yml'),
        `{ version: '3.8', services: { web: { image: 'nginx:${tag}' } } }`,
      )
      return succeed(site, 'runbook apply risky.yml --yes')
    }
    editPlaybook(site, 'backup:', 'stacks: { web: { files: [web.yml] } }\nbackup:')
    for (const tag of ['1.25', '1.26', '1.27']) await release(tag)
    editPlaybook(site, ACCEPTANCE, '')
    await expectRiskAfter(site, 'runbook rollback --yes')
    await expectRiskAfter(site, 'runbook rollback risky.yml --stack web --to 1 --yes')
  })
})
