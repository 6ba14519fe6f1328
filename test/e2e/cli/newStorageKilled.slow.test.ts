// Kills the controller at every n-th command of a repair. Runs only with KILL_EVERY=n, as in `npm run suite sim/other-machines`.
import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { Operated } from './operated.ts'
import {
  BACKUP,
  formatRepair,
  moveSite,
  openBackedUp,
  replaceMachines,
  replaceStorage,
  request,
  SERVICE,
} from './otherMachines.ts'
import { wrapSessions } from './wrapSessions.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { getServiceKeys } from '../../../src/simulated/state/customServices.ts'
import { ControllerKilled } from '../../../src/simulator/faults.ts'

const STRIDE = Number(process.env['KILL_EVERY'] ?? 0)
/** Above Linux's highest process id. */
const DEAD_PID = 2 ** 22 + 1

/** Types the repair, whose controller dies before it has seen the end of a command, and takes back what it writes after that. */
async function repairUntilKilled(name: string, command: number, lose: (site: Operated) => unknown) {
  let [count, isDead] = [0, false]
  const requireAlive = (): void => {
    if (isDead) throw new ControllerKilled()
  }
  const kill = wrapSessions(session => {
    const methods = Object.entries(session) as [string, (...args: unknown[]) => Promise<unknown>][]
    const guard =
      ([verb, method]: (typeof methods)[number]) =>
      async (...args: unknown[]) => {
        requireAlive()
        const result = await method(...args)
        if ((verb === 'exec' || verb === 'batch') && ++count === command) {
          isDead = true
          cpSync(state, `${state}.then`, { recursive: true })
        }
        requireAlive()
        return result
      }
    return Object.fromEntries(methods.map(entry => [entry[0], guard(entry)]))
  })
  const site = await openBackedUp(name, name === 'site' ? SERVICE : BACKUP, kill)
  const state = join(site.folder, '.runbook')
  getServiceKeys(site.simulation, 'kv').length = 0
  await lose(site)
  await site.type(formatRepair(site), null).catch(() => undefined)
  if (count < command) return undefined
  isDead = false
  rmSync(state, { recursive: true })
  renameSync(`${state}.then`, state)
  for (const lease of Object.values(site.simulation.hosts).flatMap(({ custody }) => custody?.leases ?? []))
    lease.record = lease.record.replaceAll(/"pid":\d+/g, `"pid":${DEAD_PID}`)
  return site
}

const loseSite = (site: Operated) => replaceMachines(site, moveSite)

it.runIf(STRIDE > 0).each<[string, string, (site: Operated) => unknown]>([
  ['dtr-ha', 'storage', replaceStorage],
  ['registry-ha', 'storage', replaceStorage],
  ['registry-ha', 'site', loseSite],
  ['site', 'site', loseSite],
])('%s without its %s: the same command finishes', { timeout: 900_000 }, async (name, _, lose) => {
  for (let command = 1; ; command += STRIDE) {
    const site = await repairUntilKilled(name, command, lose)
    if (!site) return expect(command).toBeGreaterThan(1)
    const { code, text } = await site.type(formatRepair(site), null)
    const isServed =
      name === 'site'
        ? getServiceKeys(site.simulation, 'kv').includes('old') &&
          getOsState(site.simulation, 'new-lb1').services['proxy']?.active
        : request(site, 'pull', 'team/app:1') && request(site, 'push', 'team/app:2')
    expect.soft([code, isServed], `command ${command}: ${text}`).toEqual([0, true])
    await site.close()
  }
})
