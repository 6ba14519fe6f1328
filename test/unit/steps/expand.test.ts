import { beforeAll, expect, it } from 'vitest'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'

beforeAll(loadStepTools)

it('makes the steps once for what is known of the machines, and anew when they say something else', () => {
  const text = [
    'runbook: 1',
    'name: x',
    'hosts: { a: { address: 198.51.100.1 } }',
    'steps:',
    "  - { name: Say, file: { path: /srv/x, content: '${{ machine.hostname }}' } }",
  ].join('\n')
  const { topology } = readPlaybook(text, 'x.yml', () => 'missing')
  if (topology === undefined) throw new Error('not a good playbook')
  const observe = (hostname: string) => new Map([['os.machine@a', { hostname }]])
  const first = expandSteps(topology, observe('one'))
  expect(expandSteps(topology, new Map([...observe('one'), ['os.path@a', null]]))).toBe(first)
  expect(first.selectedEntries[0]?.steps[0]?.run).toMatchObject([{ content: 'one' }])
  expect(expandSteps(topology, new Map()).undecided).toHaveLength(1)
  expect(expandSteps(topology, observe('two')).selectedEntries[0]?.steps[0]?.run).toMatchObject([
    { content: 'two' },
  ])
  expect(expandSteps(topology, observe('one'))).toEqual(first)
})
