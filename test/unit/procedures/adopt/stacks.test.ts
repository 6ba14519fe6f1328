import { expect, it } from 'vitest'
import { draftStacks } from '../../../../src/procedures/adopt/stacks.ts'

const WEB = { name: 'shop_web', stack: 'shop', image: 'web:1.10@sha256:ab', ports: [], networks: [] }

it.each<[Record<string, string>, string[]]>([
  [{ web: 'web:1.10' }, ['shop']],
  [{ web: 'web:1.1' }, []],
  [{ web: 'web:1.10', db: 'db' }, []],
])('a Compose file with the images %j takes over the stacks %j', (images, names) => {
  expect(Object.keys(draftStacks([WEB], [{ path: 'a.yml', images }], () => undefined))).toEqual(names)
})
