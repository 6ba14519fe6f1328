import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { exit } from '../../../src/os/exit.ts'
import {
  type AnswerChange,
  changeAnswers,
  noLicenseConfig,
  noRegistries,
  noStamps,
  noTableStatus,
  noVersionLabel,
  oldStamps,
  replacing,
} from '../../support/changedAnswers.ts'
import { installForTest, operate, type Operated, rewritePlaybook, succeed } from './operated.ts'

const APPLY = 'runbook apply dtr-ha.yml --yes'
const WAIVE = 'runbook resume --waive dtr.reports --reason pulls-work'

const install = (...changes: AnswerChange[]) => installForTest('dtr-ha', '', changeAnswers(...changes).spoil)
const append = (site: Operated, more: string) => rewritePlaybook(site, text => `${text}${more}\n`)
const read = ({ folder }: Operated, file: string) => readFileSync(join(folder, file), 'utf8')

describe('a wrong guess that guards nothing', () => {
  it('warns, and restarts DTR no more once it is accepted', async () => {
    const site = await install(noRegistries, noLicenseConfig, noStamps)
    const { text } = await succeed(site, APPLY)
    for (const start of [
      'UCP does not list',
      'runbook cannot confirm that UCP stored the licence',
      "DTR's health reports",
    ])
      expect(text).toContain(`warning[RB1153] ${start}`)
    append(site, 'accept: [{ code: RB1153, query: dtr.registration, reason: all nodes pull }]')
    expect((await succeed(site, 'runbook plan dtr-ha.yml')).text).not.toContain('Register DTR')
  })

  it('excuses no failed command', async () => {
    const site = await install(noRegistries, { of: /reconfigure/, instead: exit(1, '') })
    expect((await site.type(APPLY)).code).toBe(exits.failed)
  })
})

describe('resume --waive', () => {
  it('lasts for the run, is journaled, and answers no question', async () => {
    const site = await install(oldStamps, noVersionLabel)
    append(site, 'steps: [{ name: Agree, hosts: m1, pause: Ready }]')
    const [, id] = /resume (\S+) --waive/.exec((await site.type(APPLY)).text) ?? []
    expect((await site.type('runbook resume --waive dtr.reports')).code).toBe(exits.usage)
    expect((await site.type(`${WAIVE} --replan`)).code).toBe(exits.usage)
    expect((await site.type('runbook resume --waive dtr.logins --reason no')).code).toBe(exits.refused)
    expect((await site.type(WAIVE)).text).toContain('--waive dtr.version')
    const asked = await site.type('runbook resume --waive dtr.version --reason seen', new Error('nobody'))
    expect(asked.code, asked.text).toBe(exits.unanswered)
    expect((await succeed(site, 'runbook resume --answer yes')).text).toContain('dtr.reports (pulls-work)')
    expect(read(site, `.runbook/runs/${id}/journal.jsonl`)).toContain('"reason":"pulls-work"')
  })

  it("leaves the check of the database's tables", async () => {
    const hosts = changeAnswers(oldStamps)
    const site = await installForTest('dtr-ha', '', hosts.spoil)
    await site.type(APPLY)
    hosts.changes.push(noTableStatus)
    const { code, text } = await site.type(WAIVE)
    expect([code, text]).toEqual([exits.failed, expect.stringContaining('not whole')])
    expect(text).not.toContain('--waive')
  })

  it('is refused if one replica reports a fault', async () => {
    const site = await install({ of: /dtr-cluster/, to: replacing(/"OK"\}/, '"storage fails"}') })
    expect((await site.type(APPLY)).text).not.toContain('--waive')
    expect((await site.type(WAIVE)).code).toBe(exits.refused)
  })

  it('is refused before a step that deletes data', async () => {
    const site = await install(oldStamps)
    rewritePlaybook(site, text => `${text.replace('[w1, w2]', '[w1]')}absent: { nodes: [w2] }\n`)
    expect((await site.type('runbook apply dtr-ha.yml')).text).not.toContain('--waive')
    const { code, text } = await site.type(WAIVE)
    expect([code, text]).toEqual([exits.refused, expect.stringContaining('which may lose data')])
  })
})

describe('inspect --check', () => {
  it('names what an unexpected answer affects, and changes nothing', async () => {
    const site = await install(noRegistries, noVersionLabel, {
      of: /dtr-settings/,
      to: replacing(/nfsHost/, 'nfs'),
    })
    const before = JSON.stringify([site.simulation.hosts, site.simulation.shared])
    const { code, text, lines } = await site.type('runbook inspect dtr-ha.yml --check')
    expect(code).toBe(exits.unsteady)
    expect(text).toContain('backup, status, repair, restore: dtr.replica on d1, d2, d3: no version')
    expect(text).toContain('dtr.registration on m1: not registered')
    expect(text).toContain('storage.kind "local", expected "nfs"')
    expect(lines.length).toBeLessThan(24)
    expect(JSON.stringify([site.simulation.hosts, site.simulation.shared])).toBe(before)
  })

  it('blames a wrong password, and not the answers', async () => {
    const site = await install()
    rewritePlaybook(site, text => text.replace('env:UCP_ADMIN_PASSWORD', 'env:CI_PASSWORD'))
    const { code, text } = await site.type('runbook inspect dtr-ha.yml --check')
    expect([code, text]).toEqual([exits.refused, expect.stringContaining('ucp.adminPassword')])
  })

  it('saves no marker of any secret, name or address', async () => {
    const playbook = `runbook: 1
name: zzcluster
hosts: { zzmanager: { address: 198.51.100.211 }, zzreplica: { address: 198.51.100.212 } }
docker: { version: '19.03', install: { manager: apt, packages: [docker-ee] } }
ucp: { version: 3.2.6, managers: [zzmanager], adminUsername: zzadmin, adminPassword: 'env:UCP_ADMIN_PASSWORD', sans: [zzucp.zzcorp.test], license: files/docker_subscription.lic }
dtr: { version: 2.7.6, externalUrl: 'https://zzdtr.zzcorp.test', replicas: [{ host: zzreplica, id: 'abcdefabcdef' }] }
storage: { kind: nfs, url: 'nfs://198.51.100.213/zzexport' }
`
    const hosts = changeAnswers()
    const site = await operate('zzfile', playbook, hosts.spoil)
    onTestFinished(site.close)
    expect((await site.type('runbook inspect zzfile.yml --check')).text).toContain('no manager runs UCP')
    await succeed(site, 'runbook apply zzfile.yml --yes')
    hosts.changes.push(
      {
        of: /dtr-settings/,
        to: replacing(/^\{/gm, '{"webTLSKey":"zzkey","zzteam":{"secretkey":"zzsecret"},'),
      },
      { of: /config-get/, to: replacing(/^/, 'password = "zzldap"\n') },
      { of: /./, to: answer => ({ ...answer, stderr: 'zzadmin:Pa55-phrase@zzproxy' }) },
    )
    await site.type('runbook inspect zzfile.yml --save-answers answers.json')
    const saved = read(site, 'answers.json')
    expect(saved).toContain('webTLSKey')
    expect(saved).not.toMatch(/zz|Pa55|phrase|198\.|\.21[1-3]\b(?!Z)|abcdef|EXAMPLE/i)
    const { answers } = JSON.parse(saved) as { answers: { fact: string; replays: boolean }[] }
    expect(answers.filter(({ replays }) => !replays).map(({ fact }) => fact)).toEqual(['ucp.license'])
  })
})
