import { expect, it } from 'vitest'
import { shrink } from './shrink.ts'

const numbers = Array.from({ length: 50 }, (_, i) => i)
const failsWith =
  (...needed: readonly number[]) =>
  (items: readonly number[]) =>
    Promise.resolve(needed.every(item => items.includes(item)) ? items : undefined)

it.each([[[]], [[0]], [[49]], [[3, 17, 18, 41]]])(
  'keeps exactly the events that a fault needs: %j',
  async needed => {
    expect(await shrink(numbers, failsWith(...needed))).toEqual(needed)
  },
)
