import { expect, it, onTestFinished } from 'vitest'
import { operate } from './operated.ts'

const HEAD =
  'runbook: 1\nname: mend\nprocedure: true\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }\nsteps:\n'
const write = (name: string, keys = '') =>
  `{ name: ${name}, ${keys}file: { path: /etc/${name}, content: x } }`
const FAIL_ON_H1 = '{ name: Try, assert: host.name != "h1" }'
const group = (steps: readonly string[], rescue = write('mended')) =>
  `  - { name: Group, continueAfterRescue: true, steps: [${steps.join()}], rescue: [${rescue}], always: [${write('closed')}] }\n  - ${write('later')}\n`

async function open(steps: string) {
  const site = await operate('mend', HEAD + steps)
  onTestFinished(site.close)
  const listFiles = (host: string) =>
    ['first', 'rest', 'mended', 'closed', 'later'].filter(
      name => site.simulation.hosts[host]?.files[`/etc/${name}`],
    )
  return { site, listFiles, ...(await site.type('runbook apply mend.yml --yes')) }
}

it('goes on after the rescue, which only the failed host runs', async () => {
  const { site, code, text, listFiles } = await open(group([FAIL_ON_H1, write('rest')]))
  expect([code, listFiles('h1'), listFiles('h2')]).toEqual([
    0,
    ['mended', 'closed', 'later'],
    ['rest', 'closed', 'later'],
  ])
  expect(text).toMatch(/mend: done, .*1 rescued.* rescued: Try on h1 failed: the condition is false/)
  expect((await site.type('runbook report')).text).toContain('| Try on h1 | h1 | failed, and rescued')
})

it('cuts short a host that waits for work which only the failed host does', async () => {
  const steps = [write('first'), FAIL_ON_H1.replace('Try,', 'Try, hosts: h1,'), write('rest', 'hosts: h2, ')]
  const { code, listFiles } = await open(group(steps))
  expect([code, listFiles('h2')]).toEqual([0, ['first', 'mended', 'closed', 'later']])
})

it('fails if the rescue fails, and a resume begins the group again', async () => {
  const { site, code, text, listFiles } = await open(
    group([FAIL_ON_H1], '{ name: Mend, command: grep -q a /etc/flag }'),
  )
  expect([code, listFiles('h1')]).toEqual([15, ['closed']])
  expect(text).toContain('not rescued: Try on h1 failed')
  Object.assign(site.simulation.hosts['h1']?.files ?? {}, { '/etc/flag': { content: 'a', mode: '0644' } })
  const resumed = await site.type('runbook resume')
  expect([resumed.code, resumed.text, listFiles('h1')]).toEqual([
    0,
    expect.stringContaining('1 rescued'),
    ['closed', 'later'],
  ])
})

it('rescues in the innermost group that has the key, after the cleanups inside it', async () => {
  const inner = `{ name: Inner, steps: [${FAIL_ON_H1}], rescue: [${write('first')}] }`
  const unbegun = `{ name: Unbegun, steps: [{ name: Say, show: hi }], always: [${write('rest')}] }`
  const { code, listFiles } = await open(group([inner, unbegun]))
  expect([code, listFiles('h1')]).toEqual([0, ['first', 'mended', 'closed', 'later']])
})

it('does not go on if a rescue step lacks the output of the failed step', async () => {
  const save = '{ name: Save, command: grep a /etc/flag, register: saved }'
  const restore = "{ name: Restore, file: { path: /etc/mended, content: '${{ facts.saved }}' } }"
  const { site, code, text, listFiles } = await open(group([save], restore))
  expect([code, listFiles('h1')]).toEqual([15, ['closed']])
  expect(text).toContain('not rescued: Save on h1 failed')
  for (const { files } of Object.values(site.simulation.hosts))
    Object.assign(files, { '/etc/flag': { content: 'a', mode: '0644' } })
  expect([(await site.type('runbook resume')).code, listFiles('h1')]).toEqual([0, ['closed', 'later']])
})
