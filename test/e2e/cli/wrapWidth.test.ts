import { expect, it } from 'vitest'
import { getWrapWidth } from '../../../src/adapters/terminal/width.ts'

it.each([
  [{ isTTY: true, columns: 110 }, 110],
  [{ isTTY: true, columns: 300 }, 160],
  [{ isTTY: true, columns: 20 }, 40],
  [{ isTTY: true, columns: 0 }, 80],
  [{ isTTY: false, columns: 110 }, 80],
])('text for %o wraps at %i', (stream, width) => {
  expect(getWrapWidth(stream)).toBe(width)
})
