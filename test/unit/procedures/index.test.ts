import { expect, test } from 'vitest'
import { products } from '../../../src/procedures/catalog/products.ts'

test('every fact has a name of its own', () => {
  const names = products.flatMap(product => product.facts.map(fact => fact.name))
  expect(names.length).toBeGreaterThan(30)
  expect(new Set(names).size).toBe(names.length)
})
