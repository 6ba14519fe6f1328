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
  expect(old.map(({ name }) => name)).toEqual(['r:5000/shop@sha256:1', 'r:5000/shop:0'])
})

// As Engine 29.7.2 lists what a swarm has pulled into the containerd store, with shorter digests.
const PULLED_BY_A_SWARM = `d4e0abcabcba r:5001/web latest sha256:d4e0
09269a48e485 r:5001/web latest sha256:0926
4bec4d70ec37 r:5001/web local sha256:4bec
r:5001/web:latest@sha256:0926
r:5001/web:latest@sha256:d4e0
`

it('removes by digest, and also the earlier images of a tag that has moved', () => {
  expect(listOldImages(PULLED_BY_A_SWARM, ['r:5001/web:latest@sha256:d4e0'], ['r:5001/web'])).toEqual([
    { name: 'r:5001/web@sha256:0926', reference: 'r:5001/web@sha256:0926' },
    { name: 'r:5001/web:local', reference: 'r:5001/web@sha256:4bec' },
  ])
})
