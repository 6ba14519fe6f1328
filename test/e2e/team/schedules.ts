import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ScheduleStatus } from '../../../src/team/requests.ts'
import { playbook, start } from '../../simulation/faults/processes.ts'
import { team, until } from './team.ts'
import { listStore, writeBackupKey } from '../../support/folders.ts'

export interface SeenSchedules {
  /** What each found while nothing was installed, and after `apply`. */
  readonly bare: readonly ScheduleStatus[]
  readonly applied: readonly ScheduleStatus[]
  /** First lines of what the team's command got. */
  readonly told: readonly string[]
  /** Names of the backups that were made. */
  readonly backups: readonly string[]
}

/** One schedule of each kind that looks at hosts, before the cluster is made and after it. */
export async function watchSchedules(url: string): Promise<SeenSchedules> {
  const here = await team(url, 1)
  const path = (name: string): string => join(here.folder, name)
  const known = ['drift', 'ready', 'backup']
  writeBackupKey(here.folder)
  appendFileSync(
    path(playbook),
    '\nbackup:\n  to: { directory: backups }\n  encrypt: { identity: file:backup.agekey }\n  images: { elsewhere: copied by hand }\n',
  )
  writeFileSync(
    path('drill.yml'),
    `drill: 1
name: replica
cluster: ${playbook}
guards: { require: [quorums-full] }
phases:
  - fault: { faults: [{ do: stop-containers, match: dtr-, on: { host: d1 }, undoAfter: 1h }] }
  - recover: { recipe: apply }
`,
  )
  writeFileSync(
    path('team.yml'),
    `team: 1
tell: [sh, -c, 'head -n 1 >> told']
schedules:
  drift: { drift: ${playbook}, at: '*/5 * * * * *' }
  ready: { readiness: drill.yml, at: '*/15 * * * * *' }
  backup: { backup: ${playbook}, at: '*/15 * * * * *' }
`,
  )
  /** What all of them say once none has still to end what it began before. */
  const waitForSchedules = async (
    isRight: (one: ScheduleStatus) => boolean,
  ): Promise<readonly ScheduleStatus[]> => {
    let found: readonly ScheduleStatus[] = []
    await until('all schedules say so', async () => {
      found = (await here.requests.schedules()).filter(({ name }) => known.includes(name))
      return found.length === known.length && found.every(one => one.code !== undefined && isRight(one))
    })
    return found
  }
  try {
    await here.staff(1)
    const bare = await waitForSchedules(({ wrong = [] }) => wrong.length > 0)
    const applied = start(here.folder, ['apply', playbook, '--yes', '--lock-timeout=10m'])
    const { code } = await applied.ended
    if (code !== 0) throw new Error(applied.output())
    const well = await waitForSchedules(({ wrong = [] }) => wrong.length === 0)
    const readNotices = (): string[] => readFileSync(path('told'), 'utf8').trimEnd().split('\n')
    await until('the team is told', () =>
      known.every(name =>
        readNotices()
          .findLast(line => line.startsWith(name))
          ?.endsWith('again'),
      ),
    )
    return {
      bare,
      applied: well,
      told: readNotices(),
      backups: listStore(path('backups')),
    }
  } finally {
    await here.close()
  }
}
