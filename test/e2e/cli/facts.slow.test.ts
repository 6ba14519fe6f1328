import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { checkStepsAgainstFacts } from '../../../src/procedures/customSteps/rules.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { simulatePlaybook, type DirectCluster } from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

/** One story on two pretend hosts. Each test goes on where the one before ended. */

const playbook = `runbook: 1
name: facts
hosts:
  k1: { address: 198.51.100.11 }
  w1: { address: 198.51.100.12 }
facts:
  release: { host: k1, argv: [cat, /srv/release] }
  token: { host: k1, argv: [cat, /srv/token], secret: true }
steps:
  - { name: Machine, hosts: [k1], file: { path: /srv/cpus, content: "\${{ machine.cpus }}" } }
  - { name: Release, hosts: [w1], file: { path: /srv/release, content: "\${{ facts.release }}" } }
  - { name: Token, hosts: [w1], file: { path: /srv/token, content: "\${{ facts.token }}" } }
`
const folder = createTempFolder()
let output = ''
let cluster: DirectCluster

beforeAll(async () => {
  writeFileSync(join(folder, 'site.yml'), playbook)
  const { io } = captureIo(folder, { out: text => void (output += text), err: text => void (output += text) })
  cluster = await simulatePlaybook('site.yml', io)
})

const put = (path: string, content: string): void => {
  const on = cluster.simulation.hosts['k1']
  if (on) on.files[path] = { content, mode: '0600' }
}
const running = { output: 'plain' as const, parallel: 10, runsDir: 'runs', dryRun: false, yes: true }
const applying = (file: string, only?: string): Promise<number> =>
  apply({ ...running, file, ...(only && { only }) }, cluster.io)

it('refuses a plan for which a fact has no value', async () => {
  await expect(applying('site.yml')).rejects.toMatchObject({
    exit: 'refused',
    message: expect.stringContaining("'cat /srv/release' ended with 1 on k1: cat: /srv/release") as string,
  })
})

it('does not apply a saved plan when a fact has changed', async () => {
  put('/srv/release', 'r3\n')
  put('/srv/token', 'very-secret-token\n')
  const saved = { file: 'site.yml', format: 'text' as const, offline: false, detailedExitcode: false }
  expect(await plan({ ...saved, out: 'plan.json' }, cluster.io)).toBe(0)
  put('/srv/release', 'r4\n')
  await expect(applying('plan.json')).rejects.toMatchObject({ exit: 'stale' })
})

it('asks the host that tells a fact, though it was not chosen', async () => {
  expect(await applying('site.yml', 'w1')).toBe(0)
  expect(cluster.simulation.hosts['w1']?.files['/srv/token']?.content).toBe('very-secret-token')
})

it('asks nothing for hosts that were not chosen', async () => {
  const machines = playbook
    .replace(/facts:\n[^]*steps:\n/, 'steps:\n')
    .replaceAll(/facts\.\w+/g, 'machine.cpus')
  writeFileSync(join(folder, 'machines.yml'), machines)
  expect(await applying('machines.yml', 'w1')).toBe(0)
})

it('keeps secret ones out of all that it writes', async () => {
  expect(await applying('site.yml')).toBe(0)
  expect(cluster.simulation.hosts['w1']?.files['/srv/token']?.content).toBe('very-secret-token')
  const written = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(one => one.isFile())
    .map(one => readFileSync(join(one.parentPath, one.name), 'utf8'))
  expect(written.length).toBeGreaterThan(2)
  expect([...written, output].join('\n')).not.toContain('very-secret')
})

it.each([
  ['text', true],
  ['text', false],
  ['md', true],
  ['md', false],
  ['html', false],
] as const)('shows the commands of facts in a plan as %s (offline: %s)', async (format, offline) => {
  const more = `facts:
  unused: { shell: touch /srv/unused }
  later: { argv: [cat, /srv/later], after: Machine }
`
  const lastStep = `  - { name: Later, hosts: [k1], when: facts.later == "x", file: { path: /x, content: x } }\n`
  writeFileSync(join(folder, 'more.yml'), playbook.replace('facts:\n', more) + lastStep)
  output = ''
  await plan({ file: 'more.yml', format, offline, detailedExitcode: false }, cluster.io)
  expect(output).toContain('k1, w1')
  for (const command of ['touch /srv/unused', 'cat /srv/release', 'cat /srv/token', 'cat /srv/later'])
    expect(output).toContain(command)
})

it('names a command that ran without an answer, since no plan records it', async () => {
  const { topology } = await loadValidPlaybook('site.yml', cluster.io)
  const listMessages = (facts: Parameters<typeof checkStepsAgainstFacts>[1]) =>
    checkStepsAgainstFacts(topology, facts).flatMap(({ code, message }) => (code === 'RB0964' ? message : []))
  expect(listMessages(new Map([['os.machine@k1', null]]))).toEqual([
    "the command of 'facts.release' gave no answer on k1: cat /srv/release",
  ])
  expect(listMessages(new Map())).toEqual([])
})
