import { expect, it } from 'vitest'
import { isIpAddress, normalizeIpAddress } from '../../../../src/catalog/ucp/address.ts'

it.each([
  ['10.0.0.1', true],
  ['fd00::1', true],
  ['m1', false],
  ['m1.example.com', false],
  ['10.0.0', false],
  ['', false],
])('%s is an address: %s', (text, is) => {
  expect(isIpAddress(text)).toBe(is)
})

it('knows an address again however it is written', () => {
  expect(normalizeIpAddress('FD00:0:0::0:1')).toBe(normalizeIpAddress('fd00::1'))
  expect(normalizeIpAddress('fd00::2')).not.toBe(normalizeIpAddress('fd00::1'))
  expect(normalizeIpAddress('10.0.0.1')).toBe('10.0.0.1')
})
