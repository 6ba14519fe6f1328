import { expect, it, onTestFinished } from 'vitest'
import type { Session } from '../../../src/hosts/session.ts'
import { exit } from '../../../src/os/exit.ts'
import { operateInstalled } from './operated.ts'

it('warns before a cutover and a way back if the images of the services cannot be read', async () => {
  let isListingBroken = false
  const site = await operateInstalled('dtr-ha', '', connect => async host => {
    const session = await connect(host)
    const inner = { ...session }
    const probe: Session['probe'] = async (...args) => {
      const exits = await inner.probe(...args)
      const isBroken = (i: number) => isListingBroken && args[0][i]?.argv.includes('runbook-dtr-used')
      return exits.map((result, i) => (isBroken(i) ? exit(1) : result))
    }
    return Object.assign(session, { probe })
  })
  onTestFinished(site.close)
  const warning = "warning: the manager did not report which images the swarm's services use"
  const plan = (way: string) =>
    site.type(`runbook migrate ${way} dtr-ha.yml --to https://127.0.0.1:1 --dry-run`)
  for (const way of ['cutover', 'back']) {
    for (isListingBroken of [false, true]) {
      const { code, text } = await plan(way)
      expect.soft([code, text.includes(warning)], text).toEqual([0, isListingBroken])
    }
  }
})
