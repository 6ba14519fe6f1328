import { expect, it } from 'vitest'
import { formatHostRanges } from '../../../src/views/hostRanges.ts'

it.each([
  [['w1', 'w2', 'w3'], 'w1 to w3'],
  [['w10', 'w9', 'w8', 'db'], 'db, w8 to w10'],
  [['w08', 'w09', 'w10', 'w11'], 'w08 to w11'],
  [['w1', 'w2'], 'w1, w2'],
  [['w9', 'w010', 'w011'], 'w9, w010, w011'],
  [
    ['a1.example.com', 'a2.example.com', 'a3.example.com', 'a3.example.org'],
    'a1.example.com to a3.example.com, a3.example.org',
  ],
])('%j are %s', (hosts, words) => {
  expect(formatHostRanges(hosts)).toBe(words)
})
