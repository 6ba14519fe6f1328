import { rmSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { decodeJournalCopy } from '../../../src/run/replicate.ts'
import { operate, rewritePlaybook } from './operated.ts'

const HEAD = `runbook: 1\nname: loop\nprocedure: true\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }\nsteps:
  - { name: Find, command: cat /etc/list, register: found }\n`
const OVER = "forEach: '${{ lines(facts.found) }}'"
const loop = (keys: string) => `  - { name: Each, ${OVER}, ${keys} }\n`
const CHECK = "command: { argv: [grep, -q, '${{ item }}', /etc/known] }"

async function open(steps: string, lists: { readonly [host: string]: string } = { h1: 'a\nb', h2: 'b' }) {
  const site = await operate('loop', HEAD + steps)
  onTestFinished(site.close)
  const put = (host: string, name: string, content: string) =>
    Object.assign(site.simulation.hosts[host]?.files ?? {}, { [`/etc/${name}`]: { content, mode: '0644' } })
  for (const [host, list] of Object.entries(lists)) {
    put(host, 'list', list)
    put(host, 'known', 'a b')
  }
  return { site, put, type: (line: string) => site.type(`runbook ${line}`) }
}

it('gives each host its own items, and lets the others go on if one may fail', async () => {
  const after = '  - { name: After, risk: irreversible, file: { path: /etc/after, content: x } }\n'
  const { site, put, type } = await open(loop(CHECK) + after, { h1: 'a\nz\nb', h2: 'b' })
  const hasEnded = (host: string) => '/etc/after' in (site.simulation.hosts[host]?.files ?? {})
  expect((await type('apply loop.yml --yes --may-fail 1')).text).toContain('failed: Each z on h1')
  expect([hasEnded('h1'), hasEnded('h2')]).toEqual([false, true])
  put('h1', 'known', 'b z')
  expect([(await type('resume')).code, hasEnded('h1')]).toEqual([0, true])
})

it('names the items in the progress lines, and keeps the numbers of the plan in a resume', async () => {
  const done = '  - { name: Known, file: { path: /etc/known, content: a b } }\n'
  const each = loop("command: { argv: [grep, -q, '${{ item }}', /etc/more] }")
  const { put, type } = await open(each + done + "  - { name: Last, command: 'true' }\n", {
    h1: 'a\nz',
    h2: 'b',
  })
  for (const host of ['h1', 'h2']) put(host, 'more', 'a b')
  const failed = (await type('apply loop.yml --yes')).text
  expect(failed).toMatch(/:\d\d 3 +Each z \[h1\] FAILED/)
  put('h1', 'more', 'a z')
  const resumed = (await type('resume')).text
  expect(resumed).toMatch(/:\d\d 3 +Each a, z \[h1\]/)
  expect(resumed).toMatch(/:\d\d 5,6 +Last \[h1, h2\]/)
})

it('runs no cleanup of an item if the list is refused', async () => {
  const mend = 'rescue: [{ name: Mend, file: { path: /etc/mended, content: x } }]'
  const body = `maxItems: 1, steps: [{ name: Check, ${CHECK} }], ${mend}`
  const { site, type } = await open(loop(body))
  const { code, text } = await type('apply loop.yml --yes')
  expect([code, text]).toEqual([15, expect.stringContaining('no item was started')])
  expect(site.simulation.hosts['h1']?.files).not.toHaveProperty(['/etc/mended'])
})

it("does not plan anew from a host's copy of the journal that ends before the list", async () => {
  const { site, type } = await open(loop(CHECK), { h1: 'a\nz', h2: 'b' })
  await type('apply loop.yml --yes')
  rmSync(`${site.folder}/.runbook`, { recursive: true })
  for (const { custody: { kept = {} } = {} } of Object.values(site.simulation.hosts))
    for (const [path, copy] of Object.entries(kept).filter(([name]) => name.endsWith('journal.kept'))) {
      const lines = decodeJournalCopy(Buffer.from(copy, 'latin1'))
        .toString()
        .split(/(?<=\n)/)
      const beginning = lines.slice(
        0,
        lines.findIndex(line => line.includes('"items-listed"')),
      )
      kept[path] = `${gzipSync(beginning.join('')).toString('base64')}\n`
    }
  const { code, text } = await type('resume --from-host h1 loop.yml --edited --yes')
  expect([code, text]).toEqual([12, expect.stringContaining('does not say which items')])
  expect((await type('resume --yes')).text).toContain('failed: Each z on h1')
})

it('refuses a list that has a secret of the playbook', async () => {
  const over = 'lines(facts.found).map(x, [x, vars.password])'
  const vars = `vars: { password: '\${{ secret("env:CI_PASSWORD") }}' }`
  const { type } = await open(loop('show: hi').replace('lines(facts.found)', over) + vars)
  const { code, text } = await type('apply loop.yml --yes')
  expect([code, text]).toEqual([15, expect.stringContaining('the items contain a secret')])
})

it('is rehearsed and exported, except as a shell script', async () => {
  const { site, type } = await open('')
  const body = loop("maxItems: 7, when: item != 'c', command: { argv: [drop, '${{ item }}'] }")
  for (const finder of ['echo a', 'list-slots']) {
    rewritePlaybook(site, () => HEAD.replace('cat /etc/list', finder) + body)
    const { code, text } = await type('rehearse loop.yml')
    expect(code, text).toBe(0)
  }
  for (const format of ['md', 'html', 'runbook.md'])
    expect((await type(`plan loop.yml --format ${format}`)).text).toMatch(
      /for each item of lines.* where .*at most 7/,
    )
  expect(await type('plan loop.yml --format bash')).toMatchObject({ code: 64, stdout: '' })
})

it.each(["argv: [rm, -rf, '${{ item }}']", `shell: 'rm -r "$F"', env: { F: '\${{ item }}' }`])(
  'rates the deletion of an item irreversible: %s',
  async command => {
    const { type } = await open(loop(`command: { ${command} }`))
    expect((await type('plan loop.yml')).text).toContain('cannot be undone')
  },
)

it('refuses what an item could misuse, and what the loop cannot do', async () => {
  const { site, type } = await open('')
  const cases = {
    [loop("command: { argv: [sh, -c, 'echo ${{ item }}'] }")]: 'RB0968',
    [loop("command: { argv: [sh, -c, 'echo ${{ item.key }}'] }")]: 'RB0968',
    [loop("command: { shell: 'echo ${{ item }}' }")]: 'RB0921',
    [loop("file: { path: '/srv/${{ item }}', state: absent }")]: 'RB0921',
    [loop("once: true, http: { from: controller, url: 'https://${{ item.host }}/a' }")]:
      'must not select the server',
    [loop('command: { argv: [echo, "${{ item + item }}"] }')]: "compute in 'forEach'",
    [loop(CHECK).replace('lines(facts.found)', 'facts.found')]: 'write ${{ lines(facts.found) }}',
    [loop(`steps: [{ name: Inner, ${OVER}, ${CHECK} }]`)]: 'nested in another such loop',
    [loop(`steps: [{ name: Inner, hosts: h1, ${CHECK} }]`)]: 'cannot select its own hosts',
    [loop('pause: Go?')]: 'asks once for all hosts',
    [`${loop(`${CHECK}, register: out`)}  - { name: Say, show: '\${{ facts.out }}' }`]:
      'cannot be used outside that loop',
    [`  - { name: Group, retries: 1, steps: [{ name: Inner, ${OVER}, ${CHECK} }] }`]:
      "in a group with 'retries'",
  }
  for (const [steps, expected] of Object.entries(cases)) {
    rewritePlaybook(site, () => HEAD + steps)
    const { code, text } = await type('validate loop.yml')
    expect([code, text], steps).toEqual([10, expect.stringContaining(expected)])
  }
})

it('refuses a loop whose item may name the unit of a member', async () => {
  const steps = `steps:\n  - { name: Find, command: cat /etc/list, register: found }\n${loop("command: { argv: [systemctl, restart, '${{ item }}'] }")}`
  const site = await operate('minimal', steps)
  onTestFinished(site.close)
  const { code, text } = await site.type('runbook apply minimal.yml --yes')
  expect([code === 0, text]).toEqual([false, expect.stringContaining("'Each' may take a member down on")])
})
