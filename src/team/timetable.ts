import type { Database, Dbos } from './dbos.ts'
import { type Commit, type Schedule, type SettingsSource, TEAM_FILE } from './settings.ts'
import { readRowsIfTableExists } from './tables.ts'

/** The list of scheduled tasks that all workers share, as stored in the database. */
export interface Timetable {
  /** The commit that the schedules come from. Absent as long as team.yml is not committed. */
  readonly commit?: Commit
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

/** The DBOS workflow engine, or a client of it. Older versions of runbook stored the schedules in its tables. */
type LegacyStore = Pick<Dbos['DBOS'], 'listSchedules'>

/**
 * Reads the team's schedules. Older versions of runbook stored them in the tables of the workflow engine (DBOS), so fall back
 * to those tables until a newer worker has migrated them.
 */
export async function readSchedules(
  database: Database,
  engine: LegacyStore,
): Promise<Timetable['schedules']> {
  const timetable = await readTimetable(database)
  if (timetable) return timetable.schedules
  return (await engine.listSchedules()).map(({ context, lastFiredAt }) => ({
    ...(context as Schedule),
    sinceMs: lastFiredAt === null ? Date.now() : Date.parse(lastFiredAt),
  }))
}

/**
 * Creates the database row with the team's schedules, unless it exists. Moves any schedules that older versions of runbook
 * stored in the workflow engine (DBOS) into that row.
 */
export async function initTimetableFromLegacySchedules(database: Database, { DBOS }: Dbos): Promise<void> {
  await database.query('INSERT INTO runbook.timetable VALUES (1, $1) ON CONFLICT DO NOTHING', [
    JSON.stringify({ schedules: await readSchedules(database, DBOS) }),
  ])
  for (const { scheduleName } of await DBOS.listSchedules()) await DBOS.deleteSchedule(scheduleName)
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
 * commit win, and an uncommitted schedule never replaces a committed schedule. An uncommitted schedule is removed when it
 * disappears from the team.yml that defined it, or when a newer commit arrives.
 */
export function mergeTimetable(
  stored: Timetable,
  offered: readonly Schedule[],
  source: SettingsSource,
  nowMs: number,
): { readonly timetable: Timetable; readonly remarks: readonly string[] } {
  const withStartTime = (schedule: Schedule): StoredSchedule => ({
    ...schedule,
    sinceMs: findIdenticalSchedule(stored.schedules, schedule)?.sinceMs ?? nowMs,
  })
  const hasNewestCommit =
    'commit' in source && (stored.commit === undefined || source.isSameOrNewerThan(stored.commit))
  const commit = hasNewestCommit ? source.commit : stored.commit
  const storedCommitted = stored.schedules.filter(({ folder }) => stored.commit && folder === undefined)
  const committed = hasNewestCommit ? offered.map(withStartTime) : storedCommitted
  const wholeLocalFile =
    'folder' in source && !commit ? { folder: source.folder, schedules: offered } : undefined
  const local = 'commit' in source ? source.local : wholeLocalFile
  const localSchedules =
    local?.schedules.map(schedule => ({ ...withStartTime(schedule), folder: local.folder })) ?? []
  const ofOtherWorkers = stored.schedules.filter(
    schedule =>
      commit?.hash === stored.commit?.hash &&
      !storedCommitted.includes(schedule) &&
      (local === undefined || schedule.folder !== local.folder),
  )
  const schedules = [...committed, ...localSchedules, ...ofOtherWorkers].filter(
    ({ name }, i, all) => all.findIndex(other => other.name === name) === i,
  )
  const removed = stored.schedules.filter(({ name }) => !schedules.some(other => other.name === name))
  const staying = ofOtherWorkers.filter(schedule => schedules.includes(schedule))
  const matchesCommitted =
    offered.length === committed.length &&
    offered.every(schedule => findIdenticalSchedule(committed, schedule))
  const remarks: string[] = []
  if (commit && !matchesCommitted) {
    const advice = 'commit' in source ? 'this checkout is older: update it with git pull' : 'commit it'
    remarks.push(
      `the schedules of commit ${commit.hash.slice(0, 12)} stay active (${listNames(committed)}), and this ${TEAM_FILE} is ignored; ${advice}`,
    )
  }
  if (removed.length > 0)
    remarks.push(`removed the schedules that are no longer in ${TEAM_FILE}: ${listNames(removed)}`)
  if (staying.length > 0)
    remarks.push(
      `other workers' schedules stay active, although they are not in this ${TEAM_FILE}: ${listNames(staying)}; to remove them, commit ${TEAM_FILE}`,
    )
  return { timetable: { ...(commit && { commit }), schedules }, remarks }
}

function findIdenticalSchedule(
  schedules: readonly StoredSchedule[],
  { name, at, does, file, inventory }: Schedule,
): StoredSchedule | undefined {
  return schedules.find(
    other =>
      other.name === name &&
      other.at === at &&
      other.does === does &&
      other.file === file &&
      other.inventory === inventory,
  )
}

const listNames = (schedules: readonly Schedule[]): string =>
  schedules.map(({ name }) => name).join(', ') || 'none'
