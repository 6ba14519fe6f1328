import { Cron } from 'croner'

/** Returns the first time after `afterMs` at which a schedule is due, or Infinity if it never is. */
export type NextDueTime = (afterMs: number) => number

interface Field {
  readonly min: number
  readonly max: number
  /** Space-separated names for the field's values, starting at `min`. A cron expression may shorten a name to three letters. */
  readonly names?: string
}

const MONTHS = 'january february march april may june july august september october november december'
const FIELDS: readonly Field[] = [
  { min: 0, max: 59 },
  { min: 0, max: 59 },
  { min: 0, max: 23 },
  { min: 1, max: 31 },
  { min: 1, max: 12, names: MONTHS },
  { min: 0, max: 6, names: 'sunday monday tuesday wednesday thursday friday saturday' },
]
const DAYS_BEFORE_LAST = /^l-(0?[1-9]|[12]\d|30)$/
const [DAY, WEEKDAY] = [3, 5]
/** How far ahead to search for the next due time. The rarest date, 29 February on a given weekday, can be 40 years away. */
const MAX_WAIT_MS = 40 * 366 * 86_400_000

/** Parses a crontab time in UTC, with an optional field for seconds in front. @throws Error if it is invalid */
export function parseCron(expression: string): NextDueTime {
  const text = expression.trim().toLowerCase()
  if (text.startsWith('@')) return parsePattern([text], false)
  const written = text.split(/\s+/)
  if (written.length !== 5 && written.length !== 6)
    throw new Error(`expected 5 or 6 fields but got ${written.length}`)
  const withSeconds = ['0', ...written].slice(-6)
  const fields = FIELDS.map((field, i) => withoutExtensions(withSeconds[i] ?? '', field))
  // As in crontab(5): if both the day of the month and the weekday are restricted, a date has to match only one of the two.
  const needsBoth = [withSeconds[DAY], withSeconds[WEEKDAY]].some(field => /^[*?]/.test(field ?? ''))
  const days = fields[DAY]?.split(',') ?? []
  if (!days.some(day => DAYS_BEFORE_LAST.test(day))) return parsePattern(fields, needsBoth)
  // The croner library does not support days such as `L-3` (three days before the month's last day), so handle them here.
  const onWeekdays = parsePattern(fields.with(DAY, '*'), true)
  const onAnyDay = needsBoth ? onWeekdays : parsePattern(fields.with(DAY, '*').with(WEEKDAY, '*'), true)
  const schedules = days.map(day => {
    const [, count] = DAYS_BEFORE_LAST.exec(day) ?? []
    return count ? onlyBeforeLastDay(onAnyDay, Number(count)) : parsePattern(fields.with(DAY, day), needsBoth)
  })
  if (!needsBoth) schedules.push(onWeekdays)
  return afterMs => Math.min(...schedules.map(next => next(afterMs)))
}

function parsePattern(fields: readonly string[], domAndDow: boolean): NextDueTime {
  const cron = new Cron(fields.join(' '), { utcOffset: 0, domAndDow })
  return afterMs => cron.nextRun(new Date(afterMs))?.getTime() ?? Infinity
}

function onlyBeforeLastDay(next: NextDueTime, days: number): NextDueTime {
  return afterMs => {
    for (let dueMs = next(afterMs); dueMs < afterMs + MAX_WAIT_MS;) {
      const date = new Date(dueMs)
      const lastDay = new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate()
      if (date.getUTCDate() + days === lastDay) return dueMs
      dueMs = next(date.setUTCHours(23, 59, 59))
    }
    return Infinity
  }
}

/**
 * Rewrites one field of a cron expression as plain numbers. Stored schedules may use syntax that the croner library rejects:
 * full names (`monday`), ranges that wrap around (`22-2`), and steps that are larger than their range.
 */
function withoutExtensions(text: string, { min, max, names }: Field): string {
  let numeric = text.replaceAll(/[*?]/g, `${min}-${max}`)
  for (const [i, name] of (names?.split(' ') ?? []).entries())
    numeric = numeric.replaceAll(name, `${min + i}`).replaceAll(name.slice(0, 3), `${min + i}`)
  const size = max - min + 1
  return numeric.replaceAll(
    /(?<![^,])0*(\d\d?)-0*(\d\d?)(?:\/0*([1-9]\d*))?(?![^,])/g,
    (_, from, to, step = 1) => {
      const [first, last] = [Number(from), Number(to)]
      const wraps = last < first
      const span = wraps ? (last - first + 2 * size) % size : last - first
      const values = Array.from({ length: span / Number(step) + 1 }, (_, i) => first + i * Number(step))
      return values.map(value => (wraps && value > max ? value - size : value)).join()
    },
  )
}
/**
 * Finds the last time that a schedule was due. Searches backwards from now, because searching forwards from `sinceMs`
 * could mean stepping through millions of due times.
 */
export function findLastDueTime(
  nextDueTime: NextDueTime,
  sinceMs: number,
  nowMs: number,
): number | undefined {
  for (let lookBackMs = 1000; ; lookBackMs *= 2) {
    const fromMs = Math.max(sinceMs, nowMs - lookBackMs)
    let lastDueMs: number | undefined
    for (let dueMs = nextDueTime(fromMs); dueMs <= nowMs; dueMs = nextDueTime(dueMs)) lastDueMs = dueMs
    if (lastDueMs !== undefined || fromMs === sinceMs) return lastDueMs
  }
}
