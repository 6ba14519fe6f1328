import { expect, it } from 'vitest'
import { clusters } from './keys.ts'
import { schemaKeys } from './schemaKeys.ts'

it('has one line for each key of the schema, in test/e2e/changes/keys.ts or a file that it imports', () => {
  const listedKeys = Object.values(clusters).flatMap(({ keys }) => Object.keys(keys))
  expect(schemaKeys.size).toBeGreaterThan(190)
  expect(listedKeys.sort()).toEqual([...schemaKeys.keys()].sort())
})
