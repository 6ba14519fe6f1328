import { expect, it } from 'vitest'
import { withLaterDeadReplicas } from '../../../../src/products/dtr/storedRemovals.ts'

const steps = [
  { id: 'dtr.remove@d1:a', kind: 'dtr.remove', title: 'Remove failed replica a on d5 for good' },
  { id: 'dtr.remove@d1:b', kind: 'dtr.remove', title: 'Remove ghost replica b on d4 for good' },
  { id: 'dtr.remove@d1:c', kind: 'dtr.remove', title: 'Remove replica c on d3 for good' },
] as const

it.each([
  ['a', 'a,b'],
  ['b', 'b'],
  ['c', 'c'],
])('resumes the stored removal of %s as one of %s', (stored, named) => {
  const command = ['docker', 'run', 'dtr:2.10.0', 'remove', '--replica-ids']
  expect(withLaterDeadReplicas([...command, stored], steps)).toEqual([...command, named])
})
