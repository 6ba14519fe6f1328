import { expect, it } from 'vitest'
import { writtenPlaybooks } from './written.ts'

const { told } = writtenPlaybooks('runbook: 1\nname: toy\nhosts: { a: { address: 192.0.2.1 } }\n')

const writing = (content: string, more = ''): string =>
  `steps: [{ name: s, ${more} file: { path: /srv/x, content: '${content}' } }]\n`
/** Variables v0 to vN, each made of the one before. */
const chain = (count: number, make: (before: string) => string): string =>
  `vars:\n  v0: xxxxxxxxxx\n${Array.from({ length: count }, (_, i) => `  v${i + 1}: ${make(`vars.v${i}`)}\n`).join('')}`
const doubled = (before: string): string => `'\${{ ${before} }}\${{ ${before} }}'`

it.each([
  [
    'loops in loops',
    `steps: [{ name: g, forEach: '\${{ range(0, 1000) }}', ${writing('x', "forEach: '${{ range(0, 1000) }}',")} }]`,
    "with the loops of 'g' and 's', the playbook expands to more than 200000 steps",
  ],
  [
    'a text that doubles',
    chain(40, doubled) + writing('${{ vars.v40 }}'),
    "vars.v21 }}' is larger than 32 MB",
  ],
  [
    'a list that doubles',
    chain(60, before => `'\${{ [${before}, ${before}] }}'`) + writing('${{ toJson(vars.v60) }}'),
    'is larger than 32 MB',
  ],
  [
    'loops within an expression',
    `vars: { n: '\${{ range(0, 3000) }}' }\n${writing('${{ size(vars.n.map(a, vars.n.map(b, vars.n.map(c, 1)))) }}')}`,
    'iterates over more than 5000000 items',
  ],
  [
    'a large value in many steps',
    chain(20, doubled) + writing('${{ vars.v20 }}', "forEach: '${{ range(0, 5000) }}',"),
    "with the loop of 's', the playbook expands to more than 400 MB",
  ],
])('refuses %s, and names the cause', async (_, playbook, message) => {
  const [error, ...others] = await told(playbook)
  expect(error).toContain('RB0932')
  expect(error).toContain(message)
  expect(others).toEqual([])
})

it('refuses files that include each other a billion times', async () => {
  const uses = (level: number): string =>
    `steps: [${Array.from({ length: 10 }, (_, i) => `{ name: n${i}, uses: f${level}.yml }`).join()}]\n`
  const files = Object.fromEntries(
    Array.from({ length: 9 }, (_, i) => [`f${i}.yml`, i < 8 ? uses(i + 1) : writing('x')]),
  )
  expect(await told(uses(0), files)).toEqual([
    expect.stringContaining("RB0932 with the files that 'n0' uses"),
  ])
})
