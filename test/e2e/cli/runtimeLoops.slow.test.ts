import { writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { openProcedure } from './realShell.ts'

const find = (command: string, format = 'text') =>
  `  - { name: Find, command: { shell: ${JSON.stringify(command)} }, register: { name: found, format: ${format} } }\n`
const LOOP = `  - name: Note
    forEach: \${{ lines(facts.found) }}
    command: { argv: [note, '\${{ item }}'] }
`
const END = '  - { name: End, command: note end }\n'
const APPLY = 'apply site.yml --yes'

it('runs each item as data, in one sequence, and shows the body once', async () => {
  const items = ['a', '$(note injected)', "b'c", 'a', '${{ item }} @START-YYYY@']
  const { folder, type, notes } = await openProcedure(find('cat @/list') + LOOP + END)
  writeFileSync(`${folder}/list`, items.join('\n'))
  expect((await type('plan site.yml')).output).toContain('for each item of lines(facts.found), at most 100')
  const { code, output } = await type(`${APPLY} --output json`)
  expect([code, notes()]).toEqual([0, [...items, 'end']])
  expect(output).toMatch(/"sent-ahead"[^\]]*note-item--a-[^\]]*note-item--b-c-/)
  expect((await type('report')).output).toContain("Note b'c")
})

it('refuses too many items before the first, and keeps the list and the finished items across edits', async () => {
  const body = LOOP.replace(
    "argv: [note, '${{ item }}']",
    "shell: 'test $I != 3; note $I', env: { I: '${{ item }}' }",
  )
  const facts = 'facts: { found: { shell: cat @/list, after: Find } }'
  const { folder, type, edit, notes } = await openProcedure(
    `  - { name: Find, command: seq 4 >@/list }\n${body}    maxItems: 3\n${END}${facts}`,
  )
  const tooMany = await type(APPLY)
  expect([tooMany.code, notes()]).toEqual([15, []])
  expect(tooMany.output).toContain('has 4 items, and the plan allows 3')
  edit('maxItems: 3', 'maxItems: 4')
  expect((await type('resume --edited --yes')).output).toContain('failed: Note 3')
  writeFileSync(`${folder}/list`, 'other')
  expect((await type('resume')).output).toContain('failed: Note 3')
  edit('test $I != 3; ', '')
  expect([(await type('resume --edited --yes')).code, notes()]).toEqual([0, ['1', '2', '3', '4', 'end']])
})

it('selects and confirms the objects of a list, and stops at one that would change a path', async () => {
  const list =
    '[{"name":"a","n":1},{"name":"b","n":0},{"name":"c","n":2},{"name":"..","n":3,"secret":"cmd:false"}]'
  const { type, edit, notes } =
    await openProcedure(`${find(`echo '${list}'`, 'json')}  - name: Drop \${{ item.name }}
    forEach: \${{ facts.found }}
    when: item.n > 0
    confirm: Drop \${{ item.name }}?
    command: { argv: [note, '/srv/\${{ item.name }}', '\${{ item.n }}'] }
`)
  const { code, output } = await type(APPLY)
  expect([code, output]).toEqual([19, expect.stringContaining('Drop a?')])
  expect((await type('resume --answer skip')).output).toContain('Drop c?')
  await type('resume --answer yes')
  const unsafe = await type('resume --answer yes')
  expect([unsafe.code, unsafe.output]).toEqual([15, expect.stringContaining('item.name on w1 is ".."')])
  edit('item.n > 0', 'item.n > 0 && item.name != ".."')
  expect([(await type('resume --edited --yes')).code, notes()]).toEqual([0, ['/srv/c 2']])
})

it('gives each item of a group its own output and rescue, and takes an empty list for a success', async () => {
  const { type, notes } = await openProcedure(`${find('seq 3')}  - name: Each
    forEach: \${{ lines(facts.found) }}
    continueAfterRescue: true
    steps:
      - { name: Double, when: item != "3", command: { argv: [expr, '\${{ item }}', '*', '2'] }, register: { name: double, default: none } }
      - { name: Check, assert: facts.double != "4" }
      - { name: Use, command: { argv: [note, '\${{ facts.double }}'] } }
    rescue: [{ name: Mend, command: { argv: [note, mend, '\${{ item }}'] } }]
    always: [{ name: Close, command: note close }]
  - { name: None, forEach: '\${{ lines(facts.found).filter(x, false) }}', command: note never }
`)
  const { code, output } = await type(APPLY)
  expect([code, notes()]).toEqual([0, ['2', 'close', 'mend 2', 'close', 'none', 'close']])
  expect(output).toContain('rescued: Check 2 failed')
})

it('reads the list anew when its group begins again after a cleanup', async () => {
  const { folder, type, notes } = await openProcedure(`  - name: Group
    steps:
      - { name: Find, command: cat @/list, register: found }
      - { name: Note, forEach: '\${{ lines(facts.found) }}', command: { shell: 'test $I != bad; note $I', env: { I: '\${{ item }}' } } }
    always: [{ name: Close, command: note close }]
`)
  writeFileSync(`${folder}/list`, 'a\nbad\nc')
  expect((await type(APPLY)).code).toBe(15)
  writeFileSync(`${folder}/list`, 'c\nd')
  expect([(await type('resume')).code, notes()]).toEqual([0, ['a', 'close', 'c', 'd', 'close']])
})
