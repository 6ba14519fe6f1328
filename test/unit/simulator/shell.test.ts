import { expect, it } from 'vitest'
import { toyHost } from '../hosts/toySession.ts'
import { simulatorServers } from '../hosts/simulatorServers.ts'

const { serve, session } = simulatorServers()

it('a simulated host with many queries lets the other hosts answer meanwhile', async () => {
  let [callsInTurn, longestTurn] = [0, 0]
  const onCall = (): void => {
    if (callsInTurn === 0) setImmediate(() => (callsInTurn = 0))
    longestTurn = Math.max(longestTurn, ++callsInTurn)
  }
  const host = await session(await serve(toyHost(), { onCall }))
  const lines = Array.from({ length: 300 }, (_, i) => ({ argv: ['echo', String(i)], env: {} }))
  expect(await host.probe(lines, { timeoutMs: 10_000 })).toHaveLength(300)
  expect(longestTurn).toBeLessThanOrEqual(32)
})
