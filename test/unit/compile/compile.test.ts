import { expect, it } from 'vitest'
import { withoutSecretFacts, withoutVolatileOrSecretFacts } from '../../../src/compile/compile.ts'

const products = [
  {
    facts: [
      { name: 'token', secret: true },
      { name: 'clock', volatile: true },
    ],
  },
] as never
const facts = new Map(['token@m1 "ann@example.com"', 'clock@m1', 'disk@m1'].map(key => [key, 1] as const))

it('neither stores nor digests a secret answer, even if its query has an @', () => {
  expect([...withoutSecretFacts(products, facts).keys()]).toEqual(['clock@m1', 'disk@m1'])
  expect([...withoutVolatileOrSecretFacts(products, facts).keys()]).toEqual(['disk@m1'])
})
