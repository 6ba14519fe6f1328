import { expect, it } from 'vitest'
import { assessInventory, hasKeptAtLeastHalfOfTags } from '../../../../src/products/backupSets/assessment.ts'
import {
  compareInventories,
  type Inventory,
  parseInventory,
} from '../../../../src/products/inventory/inventory.ts'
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

it.each(['layer 000', 'manifest 429', 'layer 502', 'layer 503', 'manifest 504', 'layer 401'])(
  'marks no backup set for a tag that could not be checked: %s',
  answer => {
    const read = (line: string) => parseInventory(`runbook.inventory/1\n${line}\nend\n`) as Inventory
    const earlier = { name: 'good', inventory: read('ok team/app:1 sha256:a') }
    const unchecked = read(`broken team/app:1 sha256:a ${answer}`)
    expect(assessInventory(unchecked, earlier).assessment).toEqual({
      format: 'runbook.assessment/1',
      tags: 0,
      unchecked: 1,
    })
    expect(compareInventories(earlier.inventory.tags, unchecked.tags)).toMatchObject({
      missing: [],
      unchecked: [{ tag: 'team/app:1' }],
    })
    const lost = read('broken team/app:1 sha256:a layer 404')
    expect(assessInventory(lost, { name: 'slow', inventory: unchecked }).assessment.marked).toBeDefined()
  },
)

it.each([
  [2, true],
  [1, false],
])('a backup set with %i of 4 earlier tags is sound: %s', (count, isSound) => {
  const tags = ['a:1', 'a:2', 'a:3', 'a:4'].map(tag => ({ tag, digest: '' }))
  const inventory = { tags, isWhole: true }
  const later = { tags: tags.slice(0, count), isWhole: true }
  const { marked } = assessInventory(later, { name: 'earlier', inventory }).assessment
  expect([marked === undefined, hasKeptAtLeastHalfOfTags(later, inventory)]).toEqual([isSound, isSound])
})

it.each(['ok a:1 -\nok a:2 -', 'ok a:1 -\nbrok\nend'])('takes %j for no inventory', lines => {
  expect(parseInventory(`runbook.inventory/1\n${lines}\n`)).toBeUndefined()
})
