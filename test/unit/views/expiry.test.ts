import { expect, it } from 'vitest'
import type { StatusRow } from '../../../src/compile/product.ts'
import { degradeStatusRowIfExpiringSoon } from '../../../src/views/expiry.ts'

const row: StatusRow = {
  item: 'certificate',
  state: 'ok',
  detail: 'ends 2026-03-01',
  endsAt: '2026-03-01T00:00:00Z',
}

it.each([
  ['2026-01-01', 'ok', 'ends 2026-03-01'],
  ['2026-02-20', 'degraded', 'ends 2026-03-01: ends in 9 days'],
  ['2026-03-04', 'degraded', 'ends 2026-03-01: ENDED 3 days ago'],
])('on %s it is %s', (day, state, detail) => {
  expect(degradeStatusRowIfExpiringSoon(row, Date.parse(day))).toMatchObject({ state, detail })
})

it.each([
  ['2026-02-14', '2026-02-23', 'ok'],
  ['2026-02-14', '2026-02-25', 'degraded'],
  ['2025-03-01', '2026-01-29', 'ok'],
  ['2025-03-01', '2026-01-31', 'degraded'],
])('issued on %s, on %s it is %s', (startsAt, day, state) => {
  expect(degradeStatusRowIfExpiringSoon({ ...row, startsAt }, Date.parse(day)).state).toBe(state)
})

it('leaves a row without an end, and never calls better what is bad', () => {
  const plain: StatusRow = { item: 'x', state: 'ok', detail: '' }
  expect(degradeStatusRowIfExpiringSoon(plain, 0)).toBe(plain)
  expect(degradeStatusRowIfExpiringSoon({ ...row, state: 'unknown' }, Date.parse('2026-04-01')).state).toBe(
    'unknown',
  )
})
