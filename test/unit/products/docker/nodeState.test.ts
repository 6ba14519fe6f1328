import { expect, it } from 'vitest'
import { classifyNodeState } from '../../../../src/products/docker/nodeState.ts'

it.each([
  ['ready', 'reachable', 'up'],
  ['ready', null, 'up'],
  // Without power for some seconds, and for a minute.
  ['ready', 'unreachable', 'down'],
  ['down', 'unreachable', 'down'],
  ['down', null, 'down'],
  ['disconnected', null, 'down'],
  // After a change of leader.
  ['unknown', 'reachable', 'unknown'],
  ['unknown', null, 'unknown'],
  ['ready', 'unknown', 'unknown'],
])('a node that managers call %s and %s is %s', (state, reachability, is) => {
  expect(classifyNodeState({ state, reachability })).toBe(is)
})
