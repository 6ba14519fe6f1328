import { expect, it } from 'vitest'
import { importFiles } from './importFiles.ts'

const importTasks = (...tasks: readonly string[]) =>
  importFiles({
    'site.yml': `- { hosts: all, tasks: [${tasks.join(', ')}], handlers: [{ name: Tell, command: tell }] }`,
  })
const FIND = '{ name: Find, command: /srv/rotate, register: found }'
const LOOP = 'loop: "{{ found.stdout_lines }}"'

it.each(['command: { argv: [drop, "{{ item }}"] }', 'command: "drop {{ item }}"'])(
  'loops over the lines of a result: %s',
  action => {
    const { steps, left } = importTasks(FIND, `{ name: Drop, ${action}, ${LOOP} }`)
    expect([left, steps.at(-1)]).toMatchObject([
      [],
      {
        name: 'Drop',
        forEach: '${{ lines(facts.found_stdout) }}',
        command: { argv: ['drop', '${{ item }}'] },
      },
    ])
  },
)

it.each(['shell: "drop {{ item }} | log"', 'file: { path: "{{ item }}", state: absent }'])(
  'leaves a loop over a result if the plan would need its items: %s',
  action => {
    expect(importTasks(FIND, `{ name: Drop, ${action}, ${LOOP} }`).left).toHaveLength(1)
  },
)

it('goes on after a rescue, whose handlers run', () => {
  const { steps, todos } = importTasks(
    '{ block: [command: try], rescue: [{ name: Mend, command: mend, notify: Tell }] }',
  )
  expect(steps).toMatchObject([{ continueAfterRescue: true }, { name: 'Tell', onChange: ['Mend'] }])
  expect(todos.join()).not.toContain('rescue')
})
