import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, it, onTestFinished } from 'vitest'
import { forgetSetValues } from '../../../src/adapters/terminal/setValues.ts'
import { operate, rewritePlaybook } from './operated.ts'

const HEAD = 'runbook: 1\nname: move\nprocedure: true\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }\n'
const INPUTS = `inputs:
  ticket: { description: Change ticket, pattern: 'OPS-[0-9]+' }
  to: { description: New primary }
  workers: { description: Workers, type: integer, default: 8 }
  note: { description: Note, default: none }
steps:
  - { name: Say, hosts: '\${{ vars.to }}', command: 'echo \${{ vars.workers + 1 }} \${{ vars.note }}' }
  - { name: Confirm, pause: Go on? }
`
const NO_TERMINAL = new Error('there is no terminal')

beforeEach(forgetSetValues)

async function open() {
  const site = await operate('move', `${HEAD}steps: [{ name: Say, show: nothing }]`)
  onTestFinished(site.close)
  rewritePlaybook(site, () => HEAD + INPUTS)
  return site
}

it('lists the missing inputs to a script, but not to commands that need none', async () => {
  const site = await open()
  const { code, text } = await site.type('runbook apply move.yml --yes', NO_TERMINAL)
  expect(code).toBe(10)
  expect(text).toMatch(/'ticket' has no value: Change ticket.*--set ticket=VALUE.*'to' has no value/)
  expect(text).not.toContain('input-to')
  for (const command of ['validate', 'history', 'status'])
    expect(await site.type(`runbook ${command} move.yml`, NO_TERMINAL)).toMatchObject({
      code: 0,
      text: expect.not.stringContaining('RB0') as string,
    })
})

it.each([
  ['ticket=xOPS-1', "matches OPS-[0-9]+, but the given value is 'xOPS-1'"],
  ['workers=1.5', 'should be a whole number'],
  [`'note=\${{ secret("env:HOME") }}'`, 'an input is data'],
])('refuses --set %s', async (assignment, message) => {
  const site = await open()
  const { code, text } = await site.type(
    `runbook plan move.yml --set ticket=OPS-1 --set to=h1 --set ${assignment}`,
  )
  expect([code, text]).toEqual([10, expect.stringContaining(message)])
})

it('asks a terminal for a missing input, and advises a command that has it', async () => {
  const site = await open()
  const { code, next } = await site.type('runbook plan move.yml --set to=h2', 'OPS-7')
  expect([code, next.join()]).toEqual([0, expect.stringContaining('--set to=h2 --set ticket=OPS-7')])
})

it('passes an input to a script as data, keeps it for a resume, and reports it', async () => {
  const site = await open()
  const values = '--set ticket=OPS-7 --set to=h2'
  const plan = await site.type(`runbook plan move.yml --format json ${values} --set 'note=a; reboot'`)
  expect(plan.stdout).toContain("echo 9 'a; reboot'")
  expect((await site.type(`runbook apply move.yml --yes ${values}`, NO_TERMINAL)).code).toBe(19)
  forgetSetValues()
  expect((await site.type('runbook resume --answer yes', NO_TERMINAL)).code).toBe(0)
  expect((await site.type('runbook report')).text).toMatch(/\| ticket \| OPS-7 \|.*\| workers \| 8 \|/)
})

it("passes an input as data to the command of a step file's fact", async () => {
  const site = await open()
  const stepFile = `vars: { text: }
facts: { said: { shell: 'echo \${{ vars.text }}' } }
steps: [{ name: Tell, show: '\${{ facts.said }}' }]
`
  writeFileSync(join(site.folder, 'say.steps.yml'), stepFile)
  rewritePlaybook(site, text => `${text}  - { uses: say.steps.yml, with: { text: '\${{ vars.note }}' } }`)
  const { text } = await site.type("runbook plan move.yml --set ticket=OPS-7 --set to=h2 --set 'note=a; b'")
  expect(text).toContain("echo '\\''a; b'\\''")
  expect(text).not.toContain('echo a; b')
})

it('needs no input to resume a run on another machine', async () => {
  const site = await open()
  const apply = 'runbook apply move.yml --yes --set ticket=OPS-7 --set to=h2'
  expect((await site.type(apply, NO_TERMINAL)).code).toBe(19)
  rmSync(join(site.folder, '.runbook'), { recursive: true })
  forgetSetValues()
  const { code, text } = await site.type(
    'runbook resume --from-host h1 move.yml --yes --answer yes',
    NO_TERMINAL,
  )
  expect(code, text).toBe(0)
  expect((await site.type('runbook report')).text).toContain('| ticket | OPS-7 |')
})

it('lists the values in each form of the plan, and hides what looks like a secret', async () => {
  const site = await open()
  rewritePlaybook(site, text =>
    text.replace('inputs:', '$&\n  token: { description: T, default: t0ps3cret }'),
  )
  const plan = 'runbook plan move.yml --set ticket=OPS-7 --set to=h2 --set note=ftp://ann:pa55@h/'
  await site.type(`${plan} --format html -o plan.html`)
  const page = readFileSync(join(site.folder, 'plan.html'), 'utf8')
  expect(page).toMatch(/^<!doctype html>/)
  const print = async (format: string) =>
    (await site.type(`${plan} --format ${format}`)).stdout.replaceAll(/\s+/g, ' ')
  for (const form of [await print('text'), await print('md'), page]) {
    expect(form).toMatch(/inputs: note=\S*ann:\S+ ticket=OPS-7, to=h2, token=\S*hidden\S*, workers=8/)
    expect(form).not.toMatch(/t0ps3cret|note=\S*pa55/)
  }
})

it.each([
  ['default: 8', 'defualt: 8'],
  ['type: integer', 'typ: integer'],
  ['pause: Go on?', 'pause: Go on?, whne: true'],
])('reports only the misspelt key if %s becomes %s', async (right, wrong) => {
  const site = await open()
  rewritePlaybook(site, text => text.replace(right, wrong))
  const { text } = await site.type('runbook validate move.yml')
  expect(text.match(/error\[\w+/g)).toEqual(['error[RB0122'])
})
