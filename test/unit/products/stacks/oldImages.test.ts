import { expect, it } from 'vitest'
import { listOldImages } from '../../../../src/products/stacks/oldImages.ts'

it('keeps the images of releases by tag or digest, and those of other repositories', () => {
  const listing = `a r:5000/shop <none> sha256:3
b r:5000/shop 2 <none>
b r:5000/shop stable <none>
c r:5000/shop <none> sha256:1
d r:5000/shop 0 <none>
e r:5000/shop next <none>
f other 1 <none>
`
  const old = listOldImages(listing, ['r:5000/shop:3@sha256:3', 'r:5000/shop:2'], ['r:5000/shop:next'])
  expect(old).toEqual(['r:5000/shop@sha256:1', 'r:5000/shop:0'])
})
