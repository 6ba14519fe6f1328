// Dumps and copies that may lack data, and restores that do.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { exit } from '../../../src/os/exit.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { editPlaybook, installForTest, type Operated, succeed } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

const BACK_UP = 'runbook backup create volumes.yml --yes --backup'
const STATUS = 'runbook status volumes.yml'

/** Opens a shop in which one script also prints what `warning` has at that time. */
async function openShop(script: string) {
  const warning = { text: '' }
  const isWarning = ({ argv }: { readonly argv: readonly string[] }) =>
    argv[3] === `runbook-volume-${script}` && warning.text !== ''
  const site = await installForTest(
    'volumes',
    '',
    wrapSessions(session => ({
      async stream(line, output, timeoutMs) {
        const result = (await session.stream?.(line, output, timeoutMs)) ?? exit(1)
        return isWarning(line) ? { ...result, stderr: `${warning.text}\n${result.stderr}` } : result
      },
      exec(line, options) {
        if (isWarning(line)) options.onLine('err', warning.text)
        return session.exec(line, options)
      },
    })),
  )
  addRows(site.simulation, 'shop_orders', ['tea'])
  editPlaybook(site, 'backup:\n', 'backup:\n  keep: 1\n')
  await succeed(site, `${BACK_UP} whole`)
  return { site, warning }
}

const accept = (site: Operated, code: string) =>
  editPlaybook(site, /$/, `accept: [{ code: ${code}, reason: it is known }]\n`)

it.each([
  ['RB1465', 'dump'],
  ['RB1453', 'dump'],
  ['RB1473', 'copy'],
])('a backup with %s replaces no older one, and is a risk until that is accepted', async (code, script) => {
  const { site, warning } = await openShop(script)
  const hasOlder = () => existsSync(join(site.folder, 'backups/whole/set.json'))
  warning.text = `warning[${code}] something`
  await site.sleep(60_000)
  const backup = await site.type(`${BACK_UP} doubtful`)
  expect([backup.code, backup.text, hasOlder()]).toEqual([21, expect.stringContaining(`risk[${code}]`), true])
  expect((await site.type(STATUS)).text).toMatch(new RegExp(`AT RISK.*${code}`))
  expect((await site.type('runbook backup list volumes.yml')).text).toMatch(new RegExp(`marked: .*${code}`))
  const volume = script === 'dump' ? 'orders' : 'uploads'
  expect((await succeed(site, `runbook restore volumes.yml --volume ${volume} --dry-run`)).text).toMatch(
    /^Restore of backup whole.*the newer backup doubtful is used only with --backup/,
  )
  await succeed(site, 'runbook apply volumes.yml --yes')
  accept(site, code)
  await succeed(site, STATUS)
  await succeed(site, `${BACK_UP} accepted`)
  expect(hasOlder()).toBe(false)
})

it('a restore that lacks a table serves the rest, fails, and is a risk until the volume is restored whole', async () => {
  const { site, warning } = await openShop('load')
  const restore = 'runbook restore volumes.yml --volume orders --yes-name volumes'
  warning.text = 'warning[RB1466] volume shop_orders is loaded, but not whole: table notes is missing'
  expect((await site.type(restore)).code).toBe(15)
  expect(listRows(site.simulation, 'shop_orders')).toEqual(['tea'])
  await succeed(site, `${BACK_UP} later`)
  expect((await site.type(STATUS)).text).toMatch(/AT RISK.*RB1466/)
  warning.text = 'warning[RB1466] volume shop_orders is loaded, but view totals was computed anew'
  await succeed(site, restore)
  await succeed(site, STATUS)
})
