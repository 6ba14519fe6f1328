import { beforeAll, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { listSecretReferences } from '../../../../src/adapters/secrets/secrets.ts'
import { made } from '../toy.ts'

beforeAll(loadStepTools)

/** Lists the secrets that are loaded for a file step whose host has not been queried yet. */
function listPreloaded(expression: string, vars = {}): readonly string[] {
  const content = `\${{ machine.cpus }} \${{ ${expression} }}`
  const { goal } = made({ kind: 'file', state: 'file', path: '/x', content }, { vars }, new Map())
  return listSecretReferences(goal)
}

it.each(['env:A', 'file:a.txt', 'age:a.age', "cmd:op read 'a b'", 'prompt:Database password'])(
  'loads %s for a step that awaits its host',
  reference => {
    expect(listPreloaded(`secret("${reference}")`)).toEqual([reference])
  },
)

it('loads an encrypted file that a variable names, and takes no other text for a reference', () => {
  const vars = { key: 'age:a.age', mirror: 'file:///srv/debs', person: 'age: 5', start: 'cmd:run' }
  expect(listPreloaded('secret(vars.key)', vars)).toEqual(['age:a.age'])
})
