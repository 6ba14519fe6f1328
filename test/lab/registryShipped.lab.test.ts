import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { RegistryClient } from './registryClient.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined)('registry-ha.yml as it ships', () => {
  let site: Site
  beforeAll(async () => {
    site = await raiseExample('registry-ha.yml', { quick: true })
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('is installed on plain Debian, serves a client outside, and a second apply changes nothing', async () => {
    await site.done('apply', site.file, '--yes')
    const client = new RegistryClient(site)
    const { pushes, pulls } = await client.during('installed', () =>
      until('three pushes', 60_000, () => Promise.resolve(client.acknowledged[2])),
    )
    expect({ ...pushes.reasons, ...pulls.reasons }).toEqual({})
    expect(client.acknowledged.length).toBeGreaterThan(2)
    expect(await client.findLost()).toEqual([])
    expect(await site.done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  })
})
