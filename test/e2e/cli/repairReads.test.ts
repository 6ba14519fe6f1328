import { expect, it } from 'vitest'
import { installForTest, succeed } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

it.each([
  ['swarm-ha', ['m2']],
  ['dtr-ha', ['d2', 'd3']],
])('%s: a repair asks each question at most twice before its stage begins', async (name, lost) => {
  const counts = new Map<string, number>()
  let hasBegun = false
  const count = wrapSessions((session, host) => ({
    probe(lines, options) {
      for (const { argv } of hasBegun ? [] : lines) {
        const question = JSON.stringify([host.name, ...(argv[1] === '-c' && argv[3] ? argv.slice(3) : argv)])
        counts.set(question, (counts.get(question) ?? 0) + 1)
      }
      return session.probe(lines, options)
    },
    // The copy of the run is stored just before its first step.
    runStore(request) {
      hasBegun ||= request.verb === 'put'
      return session.runStore?.(request) ?? Promise.resolve(undefined)
    },
  }))
  const site = await installForTest(name, '', count)
  site.reinstall(lost)
  counts.clear()
  hasBegun = false
  await succeed(site, `runbook repair ${name}.yml --yes`)
  expect(counts.size).toBeGreaterThan(20)
  expect([...counts].filter(([, times]) => times > 2)).toEqual([])
})
