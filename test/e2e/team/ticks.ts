import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DBOSClient } from '@dbos-inc/dbos-sdk'
import { playbook } from '../../simulation/faults/processes.ts'
import type { TestServer } from './server.ts'
import { team, until } from './team.ts'

export interface Ticks {
  /** The longest time between two runs, in seconds. */
  readonly longestGap: number
  /** Times that are on record and over. */
  readonly ran: number
  /** Processes that were started for them. */
  readonly started: number
  /** Reports that the team's command got. */
  readonly told: number
}

/**
 * A schedule that is due every second, with two workers.
 * @param awayMs in the middle the database is stopped for so long
 */
export async function ticks(server: TestServer, most: number, awayMs = 0): Promise<Ticks> {
  const here = await team(server.url, 1)
  const log = join(here.folder, 'started')
  const told = join(here.folder, 'told')
  const settings = "team: 1\ntell: [sh, -c, 'head -n 1 >> told']\n"
  writeFileSync(
    join(here.folder, 'team.yml'),
    `${settings}schedules:\n  late: { drills: drill.yml, at: '* * * * * *' }\n`,
  )
  writeFileSync(
    join(here.folder, 'drill.yml'),
    `drill: 1\nname: never\ncluster: ${playbook}\ncadence: 1d\nphases: [{ recover: { recipe: apply } }]\n`,
  )
  const client = await DBOSClient.create({
    systemDatabaseUrl: server.url,
    applicationName: 'runbook',
    logger: { info: mute, debug: mute, warn: mute, error: mute },
  })
  const all = () => client.listWorkflows({ queueName: 'schedule late', loadInput: true })
  const lines = (path: string): number =>
    existsSync(path) ? readFileSync(path, 'utf8').trimEnd().split('\n').length : 0
  try {
    const noting = `;import { appendFileSync } from 'node:fs';if (process.argv.includes('check')) appendFileSync(${JSON.stringify(log)}, 'x\\n')`
    here.commit('team.yml')
    await here.staff(2, noting)
    if (awayMs > 0) {
      await until('half of the times', async () => (await all()).length >= most / 2, 200)
      server.stop()
      await sleep(awayMs)
      await server.start()
    }
    await until('all times', async () => (await all()).length >= most, 200)
    writeFileSync(join(here.folder, 'team.yml'), settings)
    here.commit()
    await until(
      'the commit has ended the schedule',
      async () => (await here.requests.schedules()).length === 0,
    )
    // A worker may just be starting the last time.
    await sleep(1500)
    await until(
      'all runs',
      async () => (await all()).every(({ status }) => status === 'SUCCESS'),
      500,
      900_000,
    )
    await until('the team is told', () => lines(told) > 0)
    const found = await all()
    const times = found.map(({ input }) => (input?.[0] as Date).getTime() / 1000).sort((a, b) => a - b)
    return {
      longestGap: Math.max(...times.slice(1).map((time, i) => time - (times[i] ?? 0))),
      ran: new Set(times).size,
      started: lines(log),
      told: lines(told),
    }
  } finally {
    await client.destroy()
    await here.close()
  }
}

const mute = (): void => undefined
