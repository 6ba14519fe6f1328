import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { Snapshot } from '../../../../src/workflow/plans/snapshot.ts'
import { operateInstalled } from '../../../e2e/cli/operated.ts'

it('a snapshot of balancers with a shared address gives the live plan, and one without volatile facts has no changes either', async () => {
  const site = await operateInstalled('registry-ha', '')
  onTestFinished(site.close)
  const run = async (line: string): Promise<void> => {
    const { code, text } = await site.type(`runbook ${line}`)
    expect(code, text).toBe(0)
  }
  await run('plan registry-ha.yml --detailed-exitcode -o live.json')
  await run('inspect registry-ha.yml -o snapshot.json')
  await run('plan registry-ha.yml --offline --from snapshot.json --detailed-exitcode -o offline.json')
  await run('plan diff live.json offline.json --detailed-exitcode')
  const path = join(site.folder, 'snapshot.json')
  const snapshot = JSON.parse(readFileSync(path, 'utf8')) as Snapshot
  writeFileSync(path, JSON.stringify({ ...snapshot, seen: { at: snapshot.seen.at } }))
  await run('plan registry-ha.yml --offline --from snapshot.json --detailed-exitcode')
})
