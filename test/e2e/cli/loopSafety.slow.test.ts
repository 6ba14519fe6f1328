import { readFileSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { openProcedure } from './realShell.ts'

const FIND = '{ name: Find, command: cat @/list, register: found }'
const ITEM = "'${{ item }}'"
const loop = (keys: string) => `{ name: Each, forEach: '\${{ lines(facts.found) }}', ${keys} }`

async function apply(steps: readonly string[], list: string, more = '') {
  const procedure = await openProcedure(steps.map(step => `  - ${step}\n`).join('') + more)
  const setList = (text: string) => writeFileSync(`${procedure.folder}/list`, text)
  setList(list)
  return { ...procedure, setList, ...(await procedure.type('apply site.yml --yes')) }
}

it("does not let an item pass for an option, unless '--' comes before it", async () => {
  const steps = [FIND, loop(`register: out, command: { argv: [note, ${ITEM}] }`)]
  const { code, output, notes, edit, type } = await apply(steps, 'a\n-rf')
  expect([code, notes()]).toEqual([15, ['a']])
  expect(output).toContain('item on w1 is "-rf", which the program would take for an option')
  edit('[note, ', "[note, '--', ")
  expect([(await type('resume --edited --yes')).code, notes()]).toEqual([0, ['a', '-- -rf']])
})

it.each([
  ['"/srv/$NAME"', ''],
  ['/srv/${NAME}/data', '..'],
])('does not let an item in the environment change the path %s', async (path, item) => {
  const command = `command: { shell: 'note ${path}', env: { NAME: ${ITEM} } }`
  const { code, output, notes } = await apply([FIND, loop(command)], `a\n${item}\nb`)
  expect([code, notes().length, output]).toEqual([15, 1, expect.stringContaining('so the path would be')])
})

it('rolls back the edit of each item', async () => {
  const steps = [
    "{ name: Begin, command: 'echo old >@/file' }",
    FIND,
    loop(`line: { path: '@/file', line: ${ITEM} }`),
  ]
  const { folder, type } = await apply(steps, 'a\n- b\nc')
  expect(readFileSync(`${folder}/file`, 'utf8')).toBe('old\na\n- b\nc\n')
  expect([(await type('rollback --yes')).code, readFileSync(`${folder}/file`, 'utf8')]).toEqual([0, 'old\n'])
})

it('neither forgets nor skips an item that has left the list of a repeated group', async () => {
  const undone = `command: { shell: 'test $I != bad; note $I', env: { I: ${ITEM} }, undo: { shell: 'note undo $I' } }`
  const wait = '{ name: Begin, show: hi }'
  const group = `{ name: Group, steps: [${wait}, ${loop(undone)}], always: [{ name: Close, show: bye }] }`
  const facts = 'facts: { found: { shell: cat @/list, after: Begin } }'
  const { type, notes, setList } = await apply([group], 'a\nb\nbad', facts)
  setList('c\nbad')
  await type('resume')
  setList('a')
  expect([(await type('resume')).code, notes()]).toEqual([0, ['a', 'b', 'c', 'a']])
  await type('rollback --yes')
  expect(notes().slice(4)).toEqual(['undo a', 'undo bad', 'undo c', 'undo b'])
})
