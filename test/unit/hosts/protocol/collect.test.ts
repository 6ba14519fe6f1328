import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { createOutputBuffer, createLineSplitter } from '../../../../src/hosts/protocol/collect.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

test('keeps the beginning and the end of too much output, and says how much is missing', () => {
  const kept = createOutputBuffer(10)
  for (const part of ['01', '23456', '789abc', 'def', 'ghi']) kept.add(bytes(part))
  expect(kept.text()).toBe('01234\n[runbook: 9 bytes left out]\nefghi')
  expect(kept.size()).toBe(19)
})

test('output that fits is kept whole, whatever its pieces', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string({ unit: 'grapheme' })), parts => {
      const whole = parts.join('')
      const kept = createOutputBuffer(Math.max(2, 2 * bytes(whole).length))
      for (const part of parts) kept.add(bytes(part))
      expect(kept.text()).toBe(whole)
    }),
  )
})

test('memory stays bounded', () => {
  const kept = createOutputBuffer(1000)
  for (let i = 0; i < 10_000; i++) kept.add(new Uint8Array(100).fill(65))
  expect(kept.text().length).toBeLessThan(1100)
})

test('invalid UTF-8 is replaced, a character in two pieces is not', () => {
  const kept = createOutputBuffer()
  const euro = bytes('€')
  kept.add(euro.subarray(0, 1))
  kept.add(euro.subarray(1))
  kept.add(Uint8Array.of(0xff, 0x41))
  expect(kept.text()).toBe('€\uFFFDA')
})

test('lines come whole, without their ends, and at once', () => {
  const lines: string[] = []
  const splitter = createLineSplitter(line => lines.push(line))
  splitter.add(bytes('a\r\nb'))
  expect(lines).toEqual(['a'])
  splitter.add(bytes('c\n\nlast'))
  expect(lines).toEqual(['a', 'bc', ''])
  splitter.end()
  expect(lines).toEqual(['a', 'bc', '', 'last'])
})

test('a long line comes whole, in however many pieces it came: who masks it would not know half a secret', () => {
  const lines: string[] = []
  const splitter = createLineSplitter(line => lines.push(line))
  const long = `${'x'.repeat(65_536 - 13)}a-Passphrase-of-26-letters`
  for (let at = 0; at < long.length; at += 10_000) splitter.add(bytes(long.slice(at, at + 10_000)))
  splitter.add(bytes('\nnext\n'))
  expect(lines).toEqual([long, 'next'])
})

test('a line that is too long to be kept is left out as a whole, and said to be', () => {
  const lines: string[] = []
  const splitter = createLineSplitter(line => lines.push(line), 10)
  for (const part of ['0123456789', 'a', 'b\nnext\n', '0123456789\n0123456789abc']) splitter.add(bytes(part))
  splitter.end()
  const out = (count: number) => `[runbook: a line of ${count} bytes left out]`
  expect(lines).toEqual([out(12), 'next', '0123456789', out(13)])
})
