import { expect, it } from 'vitest'
import { judgeDataItem, reachVerdict } from '../../../src/diagnosis/verdict.ts'

it.each([
  [['down'], ['absent', 'lost'], 'silent', 'data lost'],
  [['unknown', 'down'], [], 'silent', 'down'],
  [['unknown'], [], 'well', 'cannot tell'],
  [[], [], 'silent', 'cannot tell'],
  [[], [], 'unwell', 'at risk'],
  [[], ['absent'], 'well', 'ok'],
] as const)('with services %j, data %j and %s hosts, the verdict is %s', (served, held, hosts, verdict) => {
  const withoutClients = { state: 'down', hasClients: false }
  const services = [withoutClients, ...served.map(state => ({ state, hasClients: true }))]
  expect(reachVerdict(services as never, held.map(state => ({ state })) as never, hosts)).toBe(verdict)
})

it.each([
  ['unknown', [{ part: 'dtr' }, { part: 'ucp' }], 'lost'],
  ['unknown', [{ part: 'dtr' }], 'unknown'],
  ['absent', [{ part: 'dtr' }], 'lost'],
  ['absent', [{ part: 'ucp', isUnseen: true }], 'absent'],
])("UCP's data that looks %s after the losses %j is %s", (observed, parts, state) => {
  const holding = { lostWith: ['ucp'], judge: () => observed }
  const losses = parts.map(part => ({ is: 'lost', ...part }))
  expect(judgeDataItem(holding as never, new Map(), losses as never).state).toBe(state)
})
