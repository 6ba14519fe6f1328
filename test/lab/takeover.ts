import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect } from 'vitest'
import { buildCommit } from './buildCommit.ts'
import { labDown } from './harness.ts'
import { pullEverySecond, pushForPulls, tell } from './pulls.ts'
import { outputOf, type RunbookEnd } from './run.ts'
import { raiseExample, type Site } from './shipped.ts'

/** Runs a command of an earlier release on a site's playbook. */
export type RunRelease = (site: Site, ...words: string[]) => Promise<RunbookEnd>

/** Builds a release for the tests of the surrounding `describe`. */
export function useRelease(commit: string): RunRelease {
  let folder: string
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'runbook-release-'))
    await buildCommit(commit, folder)
  })
  afterAll(() => {
    rmSync(folder, { recursive: true, force: true })
  })
  return (site, ...words) => site.run([...words, site.file], { program: join(folder, 'dist/main.cjs') })
}

/** Returns the kinds of the steps that this version would run. `status` must find the cluster healthy as it is. */
export async function planChanges(site: Site): Promise<readonly string[]> {
  console.info(await site.done('plan', site.file))
  const out = await site.done('status', site.file, '--json')
  const { drift } = JSON.parse(out) as { drift: readonly { step: string; will: string }[] }
  return [...new Set(drift.filter(({ will }) => will === 'run').map(({ step }) => step.replace(/@.*/, '')))]
}

export async function expectNothingLeft(site: Site): Promise<void> {
  expect(await site.done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  await site.done('status', site.file)
}

/** A release installs DTR, and this version takes it over while a client pulls. */
export async function takeOverDtr(runRelease: RunRelease): Promise<void> {
  const site = await raiseExample('dtr-ha.yml')
  try {
    await installAndTakeOverDtr(site, runRelease)
  } finally {
    await labDown()
    site.discard()
  }
}

/** Does the work of `takeOverDtr` on hosts that the caller raises and takes down. */
export async function installAndTakeOverDtr(site: Site, runRelease: RunRelease): Promise<void> {
  outputOf(await runRelease(site, 'apply', '--yes'))
  await pushForPulls(site.lab, 'w1')
  const { pulls, done: kinds } = await pullEverySecond(site.lab, 'w1', async () => {
    const planned = await planChanges(site)
    await site.done('apply', site.file, '--yes')
    return planned
  })
  const restartNoReplica = ['loadBalancer.configure', 'dtr.balanceLogins', 'storage.guard']
  expect(kinds.filter(kind => !restartNoReplica.includes(kind))).toEqual([])
  console.info(kinds, tell('this version took over', pulls))
  await expectNothingLeft(site)
  expect(pulls.failed).toEqual([])
}
