import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { products } from '../../src/catalog/index.ts'
import { formatHostRanges, groupAdjacent } from '../../src/views/groupSteps.ts'
import { noPaint } from '../../src/views/layout.ts'
import { loadValidPlaybook } from '../../src/workflow/reach/load.ts'
import { surveyOffline } from '../../src/workflow/reach/survey.ts'
import type { Io } from '../../src/workflow/terminal/io.ts'
import { renderPlan, buildSavedPlan } from '../../src/workflow/review/planFile.ts'

it.each([
  [['w1', 'w2', 'w3'], 'w1 to w3'],
  [['w10', 'w9', 'w8', 'db'], 'db, w8 to w10'],
  [['w08', 'w09', 'w10', 'w11'], 'w08 to w11'],
  [['w1', 'w2'], 'w1, w2'],
  [['w9', 'w010', 'w011'], 'w9, w010, w011'],
  [
    ['a1.example.com', 'a2.example.com', 'a3.example.com', 'a3.example.org'],
    'a1.example.com to a3.example.com, a3.example.org',
  ],
])('%j are %s', (hosts, words) => {
  expect(formatHostRanges(hosts)).toBe(words)
})

it('puts neighbours together where there are many of them', () => {
  const sizes = (text: string): readonly number[] =>
    groupAdjacent(text.split(''), (a, b) => a === b).map(group => group.length)
  expect(sizes('aaaaaabbbbbc')).toEqual([6, 1, 1, 1, 1, 1, 1])
})

/** A plan of fifty hosts, `w1` to `w50`, and a balancer, as a person reads it. */
async function shown(steps: string, format: 'text' | 'md'): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-alike-'))
  try {
    const hosts = Array.from({ length: 50 }, (_, i) => `  w${i + 1}: { address: 198.51.100.${i + 1} }`)
    const path = join(folder, 'fifty.yml')
    writeFileSync(
      path,
      `runbook: 1\nname: fifty\nroles: { lb: {} }\nhosts:\n${hosts.join('\n')}\n  lb: { address: 198.51.100.99, roles: [lb] }\nsteps:\n${steps}`,
    )
    const io = { cwd: folder, env: {}, err: () => undefined } as unknown as Io
    const playbook = await loadValidPlaybook(path, io)
    const seen = surveyOffline(playbook.topology, playbook.digest, products)
    return await renderPlan(buildSavedPlan(playbook, seen, 'offline'), format, noPaint)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const all = `[${Array.from({ length: 50 }, (_, i) => `w${i + 1}`).join(', ')}]`

it.each(['text', 'md'] as const)('shows what fifty hosts have to do once, as %s', async format => {
  const text = await shown(
    `  - { name: Words, hosts: ${all}, file: { path: /etc/motd, content: "hello\\n" } }
  - { name: Web server, hosts: ${all}, service: { name: nginx, state: restarted }, onChange: [Words] }
  - { name: Who, file: { path: /etc/who, content: "\${{ host.name }}\\n" }, hosts: [w1, w2, w3, w4, w5, w6] }
`,
    format,
  )
  // By host, each of the six that have more to do is told of by itself.
  expect(text.match(/write \/etc\/motd/g)).toHaveLength(format === 'md' ? 7 : 1)
  expect(text).toMatch(/because steps 1 to 50 change Words/)
  expect(text).toContain('w1 to w50')
  // Each of these has other words in it.
  expect(text.match(/^ *\+w\d$/gm)).toHaveLength(6)
})

const release = (atOnce: number, more = ''): string =>
  `  - name: New release
    hosts: ${all}
    atOnce: ${atOnce}
    drain: { on: [lb], haproxy: app }
    steps:
      - { name: Words, file: { path: /etc/motd, content: "hello\\n" } }
      - { name: Web server, service: { name: nginx, state: restarted }, onChange: [Words] }
      - { name: Answers, waitFor: { port: 80 } }
${more}`

it.each(['text', 'md'] as const)(
  'shows the first turn of fifty hosts and who follows, as %s',
  async format => {
    const text = await shown(release(1), format)
    expect(text).toContain('then the same on w2 to w50, one at a time')
    expect(text.match(/write \/etc\/motd/g)).toHaveLength(1)
    expect(text.match(/Take w\d+ out of app/g)?.length).toBeLessThan(3)
    expect(text.match(/interrupts/g)?.length).toBeLessThan(4)
    expect(text.split('\n').length).toBeLessThan(140)
  },
)

it('shows several hosts at once as one turn, and a host that differs by itself', async () => {
  expect(await shown(release(10), 'text')).toContain('then the same on w11 to w50, 10 at a time')
  const text = await shown(
    release(1, '      - { name: Special, hosts: [w20], file: { path: /etc/special, content: x } }\n'),
    'text',
  )
  expect(text).toContain('then the same on w2 to w19, one at a time')
  expect(text).toContain('Special on w20')
  expect(text).toContain('then the same on w22 to w50, one at a time')
})
