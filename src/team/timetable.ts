import type { Database, Dbos } from './dbos.ts'
import { type Schedule, type SettingsSource, TEAM_FILE } from './settings.ts'
import { readRowsIfTableExists } from './tables.ts'

/** The schedules shared by all workers, as stored in the database. */
export interface Timetable {
  /** The commit that the schedules come from. Absent as long as team.yml is not committed. */
  readonly commit?: { readonly hash: string; readonly atSeconds: number }
  readonly schedules: readonly StoredSchedule[]
}

export interface StoredSchedule extends Schedule {
  /** Time at which the schedule took effect. Due times before that are not treated as missed runs. */
  readonly sinceMs: number
  /** The machine and folder of the uncommitted team.yml that defined the schedule. */
  readonly folder?: string
}

export async function readTimetable(database: Database): Promise<Timetable | undefined> {
  const [row] = await readRowsIfTableExists(database, 'SELECT content FROM runbook.timetable')
  return row === undefined ? undefined : (JSON.parse(String(row['content'])) as Timetable)
}

/** Creates the team's list of schedules, importing any that older runbook versions stored in the workflow engine. */
export async function initTimetableFromLegacySchedules(database: Database, { DBOS }: Dbos): Promise<void> {
  const legacySchedules = await DBOS.listSchedules()
  const schedules = legacySchedules.map(({ context, lastFiredAt }) => ({
    ...(context as Schedule),
    sinceMs: lastFiredAt === null ? Date.now() : Date.parse(lastFiredAt),
  }))
  await database.query('INSERT INTO runbook.timetable VALUES (1, $1) ON CONFLICT DO NOTHING', [
    JSON.stringify({ schedules }),
  ])
  for (const { scheduleName } of legacySchedules) await DBOS.deleteSchedule(scheduleName)
}

/** Merges this worker's schedules into the shared database. Returns log messages about removed or ignored schedules. */
export async function mergeSchedulesIntoDatabase(
  database: Database,
  workerSchedules: readonly Schedule[],
  source: SettingsSource,
): Promise<readonly string[]> {
  for (;;) {
    const stored = (await readTimetable(database)) ?? { schedules: [] }
    const { timetable, remarks: logMessages } = mergeTimetable(stored, workerSchedules, source, Date.now())
    const { rows } = await database.query(
      'UPDATE runbook.timetable SET content = $1 WHERE content = $2 RETURNING id',
      [JSON.stringify(timetable), JSON.stringify(stored)],
    )
    // Finish if the update succeeded. Otherwise another worker changed the schedules meanwhile, so merge again.
    if (rows.length > 0) return logMessages
  }
}

/**
 * Merges the schedules from one worker's team.yml into the list that all workers share. The schedules from the newest Git
 * commit win. An uncommitted team.yml never replaces committed schedules, and can remove only the schedules that it added
 * itself.
 */
export function mergeTimetable(
  stored: Timetable,
  offered: readonly Schedule[],
  source: SettingsSource,
  nowMs: number,
): { readonly timetable: Timetable; readonly remarks: readonly string[] } {
  if (stored.commit !== undefined && !('commit' in source && source.isSameOrNewerThan(stored.commit))) {
    const isSame =
      offered.length === stored.schedules.length &&
      offered.every(schedule => findIdenticalSchedule(stored, schedule))
    const advice = 'commit' in source ? 'this checkout is older: update it with git pull' : 'commit it'
    const remark = `the schedules of commit ${stored.commit.hash.slice(0, 12)} stay (${listNames(stored.schedules)}), not those of this ${TEAM_FILE}; ${advice}`
    return { timetable: stored, remarks: isSame ? [] : [remark] }
  }
  const workerSchedules = offered.map(schedule => ({
    ...schedule,
    sinceMs: findIdenticalSchedule(stored, schedule)?.sinceMs ?? nowMs,
    ...('folder' in source && { folder: source.folder }),
  }))
  const others = stored.schedules.filter(({ name }) => !offered.some(schedule => schedule.name === name))
  const foreignSchedules = 'folder' in source ? others.filter(({ folder }) => folder !== source.folder) : []
  const removed = others.filter(schedule => !foreignSchedules.includes(schedule))
  const logMessages: string[] = []
  if (removed.length > 0)
    logMessages.push(`schedules that ${TEAM_FILE} no longer has are ended: ${listNames(removed)}`)
  if (foreignSchedules.length > 0)
    logMessages.push(
      `schedules of other workers stay, although this ${TEAM_FILE} lacks them: ${listNames(foreignSchedules)}; to end them, commit ${TEAM_FILE}`,
    )
  const schedules = [...workerSchedules, ...foreignSchedules]
  return {
    timetable: { ...('commit' in source && { commit: source.commit }), schedules },
    remarks: logMessages,
  }
}

function findIdenticalSchedule(
  { schedules }: Timetable,
  { name, at, does, file }: Schedule,
): StoredSchedule | undefined {
  return schedules.find(
    other => other.name === name && other.at === at && other.does === does && other.file === file,
  )
}

const listNames = (schedules: readonly Schedule[]): string =>
  schedules.map(({ name }) => name).join(', ') || 'none'
