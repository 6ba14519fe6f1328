import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { buildChangeNotice } from '../../../src/team/noticeTexts.ts'
import { labelEnding } from '../../../src/views/failure.ts'
import { describeJobEnding } from '../../../src/workflow/reviews/outcome.ts'
import { loadRun } from '../../../src/workflow/runs/runFolder.ts'
import { operate, rewritePlaybook } from './operated.ts'

const HEAD =
  'runbook: 1\nname: slots\nprocedure: true\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }\nsteps:\n'
const MANUAL = `  - { name: Tell, manual: { prompt: Post it., expect: { link: string, readers: integer } }, register: notice }
  - { name: Keep, file: { path: /etc/notice, content: '\${{ facts.notice.by }} \${{ facts.notice.link }}' } }
`
const CONFIRM = `  - name: Write \${{ item }}
    hosts: h1
    forEach: [a, b, c]
    confirm: Write \${{ item }}?
    file: { path: '/etc/\${{ item }}', content: new }
`
const NO_TERMINAL = new Error('there is no terminal')

async function open(steps: string) {
  const site = await operate('slots', HEAD + steps)
  onTestFinished(site.close)
  const script = (command: string) => site.type(`runbook ${command}`, NO_TERMINAL)
  const read = (host: string, name: string) => site.simulation.hosts[host]?.files[`/etc/${name}`]?.content
  return { site, script, read }
}

it('waits for the evidence of a manual step, and passes it on as data', async () => {
  const { script, read } = await open(MANUAL)
  const { code, text } = await script('apply slots.yml --yes')
  expect([code, text]).toEqual([19, expect.stringContaining('slots: waiting for an answer')])
  expect(text).toMatch(/runbook resume \S+ --answer yes --evidence link=VALUE --evidence readers=VALUE/)
  expect(text).not.toMatch(/failed|next:/i)
  expect((await script('history')).text).toMatch(/^\S+ waiting /)
  for (const flags of ['yes', 'skip', 'yes --evidence link=a --evidence readers=many'])
    expect((await script(`resume --answer ${flags}`)).code).toBe(64)

  const answer = "--answer yes --evidence 'link=$(reboot),a=b' --evidence readers=3 --evidence by=ann"
  expect(await script(`resume ${answer}`)).toMatchObject({ code: 0 })
  expect(read('h2', 'notice')).toBe('ann $(reboot),a=b')
  expect((await script('report')).text).toMatch(/Post it\. \| done by ann; link: .*; readers: 3/)
})

it('asks a terminal for the evidence, and a rehearsal makes it up', async () => {
  const { site, script, read } = await open(MANUAL.replace('integer', 'boolean'))
  expect(await script('rehearse slots.yml')).toMatchObject({ code: 0 })
  expect(await site.type('runbook apply slots.yml --yes', 'y')).toMatchObject({ code: 0 })
  expect(read('h1', 'notice')).toBe('y y')
})

it('confirms each item with yes, skip or stop', async () => {
  const { site, script, read } = await open(CONFIRM)
  expect((await script('apply slots.yml --yes')).text).toMatch(/Write a\?.*--answer skip/)
  expect(await script('resume --answer skip')).toMatchObject({ code: 19 })
  expect(await site.type('runbook resume', 'stop')).toMatchObject({ code: 15 })
  expect(await site.type('runbook resume', 'y')).toMatchObject({ code: 0 })
  expect(['a', 'b', 'c'].map(name => read('h1', name))).toEqual([undefined, 'new', 'new'])
  expect((await script('report')).text).toMatch(/Write b\? \| stop .*\| Write a on h1 \| h1 \| skipped/)
})

it('does not ask again for a confirmed step that has failed', async () => {
  const { site, script } = await open(
    '  - { name: Check, hosts: h1, confirm: Go?, command: grep -q a /etc/flag }',
  )
  expect((await site.type('runbook apply slots.yml --yes', 'yes')).code).toBe(15)
  Object.assign(site.simulation.hosts['h1']?.files ?? {}, { '/etc/flag': { content: 'a', mode: '0644' } })
  expect(await script('resume')).toMatchObject({ code: 0 })
})

it('refuses to confirm the copy of a folder, which is many steps', async () => {
  const { site, script } = await open(CONFIRM)
  mkdirSync(join(site.folder, 'pages'))
  writeFileSync(join(site.folder, 'pages/index.html'), 'new')
  rewritePlaybook(site, () => `${HEAD}  - { name: Copy, confirm: Go?, file: { source: pages, path: /srv } }`)
  const { code, text } = await script('validate slots.yml')
  expect([code, text]).toEqual([
    10,
    expect.stringContaining("a step that copies a folder cannot have 'confirm'"),
  ])
})

it('calls a waiting run failed neither in JSON, nor in its log, a pull request or a notice of team mode', async () => {
  const { site, script } = await open(CONFIRM)
  const { code, stdout: said } = await script('apply slots.yml --yes')
  const events = (await script('resume --json')).stdout.trim().split('\n')
  expect(JSON.parse(events.at(-1) ?? '')).toMatchObject({ kind: 'run-ended', outcome: 'waiting' })
  expect(JSON.parse((await script('history --json')).stdout)).toMatchObject({ outcome: 'waiting' })

  const run = loadRun(join(site.folder, '.runbook/runs'), undefined)
  const log = readFileSync(join(run.at.folder, 'output.log'), 'utf8')
  expect(log).toMatch(/this question was not answered: Write a\?\n.*run ended: waiting\n$/)
  const job = { result: code, run, isContinued: false, seconds: 1, verdict: undefined }
  expect(describeJobEnding(job, 'slots.yml', 'c0ffee')).toMatchObject({
    headline: 'waiting for an answer after 0 changes',
    next: 'answer in a terminal: `runbook resume --from-host h1 slots.yml`',
  })
  const change = {
    kind: 'ended',
    id: 'c1',
    request: { file: 'slots.yml', by: 'ann' },
    code,
    isDropped: false,
  }
  const getEvent = (output: string) => buildChangeNotice({ ...change, said: output } as never).event
  expect([getEvent(said), getEvent('a secret is missing')]).toEqual(['waits', 'failed'])
})

it('offers yes, skip and stop in the Bash export', async () => {
  const { script } = await open(CONFIRM.replace(/file: .*/, () => 'command: echo wrote-${{ item }}'))
  const { stdout: exported } = await script('plan slots.yml --offline --format bash')
  // The operator's answers come from a pipe, and a function stands for the hosts.
  const local = exported.replaceAll('</dev/tty', '').replace(/^host h1 /m, 'on() { echo "${words[*]}"; }\n$&')
  const run = (input: string) => spawnSync('bash', ['-c', local], { input, encoding: 'utf8' })
  const { status, stdout, stderr } = run('skip\nwhat\nyes\nstop\n')
  expect([status, stdout.match(/wrote-./g), stderr]).toEqual([1, ['wrote-b'], 'STOP: not confirmed\n'])
  expect(run('').stdout).not.toContain('wrote-')
})

it('points from the logs of a run to its report', async () => {
  const { script } = await open(CONFIRM)
  const { text } = await script('logs 20260101-000200-slots-1c07e slots.yml')
  expect(text).toContain('is the id of a run')
})

it('lists the waiting run of an earlier version as waiting', async () => {
  const { site, script } = await open(CONFIRM)
  await script('apply slots.yml --yes')
  const { events } = loadRun(join(site.folder, '.runbook/runs'), undefined).past
  expect(labelEnding(events.map(event => ({ ...event, shownAs: undefined }) as never))).toBe('waiting')
})

it('counts a skipped step once, and takes a stop for no mistake in the playbook', async () => {
  const { site } = await open(CONFIRM)
  const { text } = await site.type('runbook apply slots.yml --yes', 'stop')
  expect(text).not.toMatch(/--edited|interrupted on/)
  await site.type('runbook abandon --yes')
  const skipping = await site.type('runbook apply slots.yml --yes', 'skip')
  expect(skipping.text).toMatch(/slots: done, 0 changes, 3 skipped, [\d.]+s next/)
})

it('shows in the plan what a person will be asked', async () => {
  const { script } = await open(`${MANUAL}  - { name: Wait, pause: Is it read? }\n`)
  expect((await script('plan slots.yml')).text).toMatch(/asks: Post it\..*asks: Is it read\?/)
})

it('names a waiting run in status until it is abandoned, and then advises its report', async () => {
  const { script } = await open(MANUAL)
  await script('apply slots.yml --yes')
  const waiting = await script('status slots.yml')
  expect(waiting.text).toMatch(/Resume run (\S+), which waits for an answer.*next: runbook resume \1/)
  expect(waiting.code).toBe(0)
  expect((await script('abandon --yes')).text).toMatch(/(\S+) is abandoned next: runbook report \1/)
  expect((await script('status slots.yml')).text).not.toContain('resume')
})

it('names the failed run of a procedure in status', async () => {
  const { script } = await open('  - { name: Check, command: grep -q a /etc/flag }')
  await script('apply slots.yml --yes')
  expect((await script('status slots.yml')).text).toMatch(/Resume run \S+, which has not finished/)
})
