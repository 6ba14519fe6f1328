import { expect, it } from 'vitest'
import { inventoryFacts } from '../../../../src/products/inventory/facts.ts'

const parseSample = (...lines: string[]) =>
  inventoryFacts
    .find(({ name }) => name === 'inventory.sample')
    ?.parse({ code: 0, stdout: ['runbook.inventory/1', ...lines, 'sampled\n'].join('\n'), stderr: '' }, {})

it('does not call an image lost for which a slow registry gave no answer', () => {
  expect(parseSample('ok team/app:1 sha256:a', 'broken team/app:2 sha256:b layer 000')).toEqual({
    unlisted: 'the registry did not answer in time for 1 of 2 tags',
    isDenied: false,
  })
})

it('reports a missing layer also beside an image without an answer', () => {
  expect(
    parseSample('broken team/app:1 sha256:a layer 404', 'broken team/app:2 - manifest 000'),
  ).toMatchObject({
    tags: [{ fault: 'a layer is missing' }, { fault: 'for a manifest, the registry does not answer' }],
  })
})
