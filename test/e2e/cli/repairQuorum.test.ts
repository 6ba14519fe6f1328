import { expect, it } from 'vitest'
import type { Exit } from '../../../src/plan/exit.ts'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { expectNoDeletingAdvice, failInOneRun } from './failedRepair.ts'
import { installForTest, rewritePlaybook, succeed } from './operated.ts'
import { replaceHosts } from './replaceHosts.ts'
import { replaceAnswers } from './wrapSessions.ts'

const REPAIR = 'runbook repair dtr-ha.yml --yes'

it.each(['etcd', 'auth'])("a repair stops at UCP's %s, and goes on there even after an apply", async name => {
  const fault = failInOneRun(({ argv }) => argv.includes(`runbook-ucp-${name}-alone`))
  const site = await installForTest('dtr-ha', '', fault.inject)
  site.reinstall(['m2', 'm3'])
  const failed = await site.type(REPAIR)
  expectNoDeletingAdvice(failed)
  expect([failed.code, failed.text.includes('Stage 2')]).toEqual([15, false])
  const applied = await site.type('runbook apply dtr-ha.yml --yes')
  expect(applied.text).toMatch(/RB0809.*runbook repair dtr-ha.yml/)
  expect(applied.text).not.toMatch(/uninstall-ucp|[Ee]very group has its quorum/)
  expectNoDeletingAdvice(await succeed(site, REPAIR))
})

it('a repair that cannot read etcd stops there, and calls no given-up manager back', async () => {
  let refusal: Exit | undefined = { code: 1, stdout: 'conflicting environment variable', stderr: '' }
  const refuse = replaceAnswers(argv => (argv.includes('runbook-ucp-etcd-health') ? refusal : undefined))
  const site = await installForTest('dtr-ha', '', refuse)
  for (const host of ['m2', 'm3']) powerOff(site.simulation, host)
  const failed = await site.type(`${REPAIR} --give-up m2,m3`)
  expect(failed.text).toContain('(ucp.etcd@m1)')
  expect(failed.text).not.toMatch(/Stage 2|rejoin by themselves|node promote/)
  refusal = undefined
  await succeed(site, `${REPAIR} --give-up m2,m3`)
})

it.each([
  ['swarm-ha', { m2: 'm4', m3: 'm5' }, 'm2,m3'],
  ['dtr-ha', { d2: 'd4', d3: 'd5' }, 'd2,d3'],
])(
  '%s: members that the playbook has replaced are given up only by name',
  async (name, successors, hosts) => {
    const site = await installForTest(name)
    replaceHosts(site, successors)
    const names = hosts.replace(',', ', ')
    expect((await site.type(`runbook status ${name}.yml`)).text).toContain(`if ${names} are gone for good`)
    const refused = await site.type(`runbook repair ${name}.yml --yes`, null)
    const command = `runbook repair ${name}.yml --give-up ${hosts} --yes`
    expect(refused.text).toContain(`to agree: ${command}`)
    expect([refused.code, refused.text.includes('Stage 2')]).toEqual([19, false])
    const agreed = await site.type(command, null)
    expect(agreed.text).toMatch(
      new RegExp(`RB0865.*${names} must not come back with the old state.*${name}: done`),
    )
    expect((await site.type(command, null)).text).not.toContain('no host or site named')
  },
)

it('managers whose names have gone to new machines are given up only by their addresses', async () => {
  const site = await installForTest('swarm-ha')
  replaceHosts(site, { m2: 'm2', m3: 'm3' })
  const command = 'runbook repair swarm-ha.yml --give-up 198.51.100.12,198.51.100.13 --yes'
  expect((await site.type('runbook repair swarm-ha.yml --yes', null)).text).toContain(`to agree: ${command}`)
  expect((await site.type(command, null)).text).toContain('The repair is done')
})

it('managers that have only lost their role in the playbook get the same question and warning', async () => {
  const site = await installForTest('swarm-ha')
  rewritePlaybook(site, text =>
    text.replace('m1, m2, m3', 'm1').replaceAll(/ +m[23]: . availability.*\n/g, ''),
  )
  for (const host of ['m2', 'm3']) powerOff(site.simulation, host)
  const { code, text } = await site.type('runbook repair swarm-ha.yml --yes', null)
  expect(text).toMatch(/RB0865. m2, m3(?!.*Stage 2).*--give-up m2,m3/)
  expect(code).toBe(19)
})
