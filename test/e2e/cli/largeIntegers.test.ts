import { expect, it, onTestFinished } from 'vitest'
import { operate } from './operated.ts'

/** As JavaScript numbers, both would be 11417610130674000000. */
const [FIRST, SECOND] = ['11417610130673999598', '11417610130673999599']

const PLAYBOOK = `runbook: 1
name: ids
procedure: true
hosts: { h1: 198.51.100.1 }
facts: { early: { argv: [cat, /etc/members], format: json } }
steps:
  - { name: Early, file: { path: /etc/early, content: '\${{ facts.early[1].id }}' } }
  - { name: List, command: cat /etc/members, register: { name: all, format: json } }
  - { name: Keep, file: { path: /etc/first, content: '\${{ facts.all[0].id }}' } }
  - { name: Compare, assert: 'facts.all[0].id < facts.all[1].id && facts.all[0].id > 1000' }
  - { name: Say, show: 'last is \${{ facts.all.map(m, m.id)[1] }}' }
  - { name: Member, forEach: '\${{ facts.all }}', command: { argv: [echo, 'member \${{ item.id }}'] } }
  - { name: Id, forEach: '\${{ facts.all.map(m, m.id) }}', command: { argv: [echo, 'id \${{ item }}'] } }
`

it('keeps every digit of a large integer in the JSON of facts and registered outputs', async () => {
  const site = await operate('ids', PLAYBOOK)
  onTestFinished(site.close)
  const files = site.simulation.hosts['h1']?.files ?? {}
  Object.assign(files, { '/etc/members': { content: `[{"id":${FIRST}},{"id":${SECOND}}]`, mode: '0644' } })

  const { code, text } = await site.type('runbook apply ids.yml --yes')
  expect(site.simulation.hosts['h1']?.files['/etc/first']?.content).toBe(FIRST)
  expect(site.simulation.hosts['h1']?.files['/etc/early']?.content).toBe(SECOND)
  expect([code, text]).toEqual([0, expect.stringContaining(`last is ${SECOND}`)])
  const report = (await site.type('runbook report')).text
  for (const line of [`member ${FIRST}`, `member ${SECOND}`, `id ${FIRST}`, `id ${SECOND}`])
    expect(report).toContain(line)
})
