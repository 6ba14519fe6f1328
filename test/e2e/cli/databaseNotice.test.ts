import { expect, it, onTestFinished } from 'vitest'
import { operateInstalled } from './operated.ts'

const NOTICE = '"current_issues":[{"type":"memory_error","critical":false,"description":"data was in swap"}]'

it("warns of a notice of DTR's database, and calls the registry ok", async () => {
  const site = await operateInstalled('dtr-ha', '', connect => async host => {
    const session = await connect(host)
    const probe: typeof session.probe = async (lines, options) => {
      const exits = await session.probe(lines, options)
      return exits.map(exit => ({ ...exit, stdout: exit.stdout.replace('"current_issues":[]', NOTICE) }))
    }
    return { ...session, probe }
  })
  onTestFinished(site.close)
  expect((await site.type('runbook plan dtr-ha.yml')).text).toMatch(/RB1149[^]*data was in swap/)
  const status = await site.type('runbook status dtr-ha.yml --verbose')
  expect(status.text).toContain('data was in swap')
  expect(status.code, status.text).toBe(0)
})
