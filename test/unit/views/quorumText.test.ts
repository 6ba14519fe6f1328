import { expect, it } from 'vitest'
import { formatQuorumTableCell, describeQuorumFailureTolerance } from '../../../src/views/quorumText.ts'

it('calls a majority lost only where somebody said so', () => {
  const silent = { up: 0, members: 3, spare: -2, untold: 3 }
  expect(describeQuorumFailureTolerance(silent)).toBe('3 in an unknown state')
  expect(formatQuorumTableCell(silent, silent)).toBe('0/3 (?)')
  expect(describeQuorumFailureTolerance({ up: 1, members: 3, spare: -1, untold: 1 })).toBe(
    '1 in an unknown state',
  )
  expect(describeQuorumFailureTolerance({ up: 0, members: 3, spare: -2, untold: 1 })).toBe('majority is lost')
  expect(describeQuorumFailureTolerance({ up: 1, members: 3, spare: -1 })).toBe('majority is lost')
  expect(describeQuorumFailureTolerance({ up: 2, members: 3, spare: 0, untold: 1 })).toBe(
    'tolerates no failure',
  )
  expect(describeQuorumFailureTolerance({ up: 0, members: 0, spare: 0 })).toBe('does not exist')
})
