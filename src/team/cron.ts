/** Returns the first time after `afterMs` at which a schedule is due, or Infinity if it never is. */
export type NextDueTime = (afterMs: number) => number

interface Field {
  readonly title: string
  readonly min: number
  readonly max: number
  /** Names of the values from `min` on. The first three letters are enough. */
  readonly names?: string
}

const SECOND = { title: 'second', min: 0, max: 59 }
const MINUTE = { title: 'minute', min: 0, max: 59 }
const HOUR = { title: 'hour', min: 0, max: 23 }
const DAY = { title: 'day of the month', min: 1, max: 31 }
const MONTH = {
  ...{ title: 'month', min: 1, max: 12 },
  names: 'january february march april may june july august september october november december',
}
const WEEKDAY = {
  ...{ title: 'weekday', min: 0, max: 6 },
  names: 'sunday monday tuesday wednesday thursday friday saturday',
}
const NICKNAMES = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
])
const LAST_DAY_SYNTAX = /^l(?:-(0?[1-9]|[12]\d|30))?$/
const LAST_WORKDAY_SYNTAX = 'lw'
const NEAREST_WORKDAY_SYNTAX = /^(\d\d?)w$/
const [SUNDAY, SATURDAY] = [0, 6]
const LEAP_YEAR = 2000
const DAY_MS = 86_400_000
/** The longest wait for a day that exists: 29 February on a given weekday. */
const MAX_WAIT_MS = 40 * 366 * DAY_MS

/**
 * Parses a crontab time in UTC, with an optional field for seconds in front. Stored schedules may use the extensions of
 * node-cron, which other libraries reject: ranges that wrap around, `L`, `W` and `#`. @throws Error if it is invalid
 */
export function parseCron(expression: string): NextDueTime {
  const text = expression.trim().toLowerCase()
  const fields = (NICKNAMES.get(text) ?? text).split(/\s+/)
  if (fields.length !== 5 && fields.length !== 6)
    throw new Error(`expected 5 or 6 fields but got ${fields.length}`)
  const [second = '', minute = '', hour = '', day = '', month = '', weekday = ''] = ['0', ...fields].slice(-6)
  const [seconds, minutes] = [expandCronField(second, SECOND), expandCronField(minute, MINUTE)]
  const timesMs = expandCronField(hour, HOUR).flatMap(h =>
    minutes.flatMap(m => seconds.map(s => (h * 3600 + m * 60 + s) * 1000)),
  )
  const isDueOn = parseCronDateFields(day, month, weekday)
  return afterMs => {
    for (let dayMs = afterMs - (afterMs % DAY_MS); dayMs < afterMs + MAX_WAIT_MS; dayMs += DAY_MS) {
      const timeMs = isDueOn(new Date(dayMs)) ? timesMs.find(ms => dayMs + ms > afterMs) : undefined
      if (timeMs !== undefined) return dayMs + timeMs
    }
    return Infinity
  }
}

type DateTest = (date: Date) => boolean

function parseCronDateFields(day: string, month: string, weekday: string): DateTest {
  const months = expandCronField(month, MONTH)
  const dayTests = splitCronList(day, DAY).map(parseCronDayOfMonth)
  const weekdayTests = splitCronList(weekday, WEEKDAY).map(parseCronWeekday)
  if (isCronDayBeyondEndOfAllMonths(day, months)) throw new Error(`month ${month} has no day ${day}`)
  // As in crontab(5), either is enough if both the day and the weekday are given.
  const isDayOrWeekdayWildcard = /^[*?]/.test(day) || /^[*?]/.test(weekday)
  return date => {
    const matchesMonth = months.includes(date.getUTCMonth() + 1)
    const matchesDay = dayTests.some(test => test(date))
    const matchesWeekday = weekdayTests.some(test => test(date))
    return (
      matchesMonth && (isDayOrWeekdayWildcard ? matchesDay && matchesWeekday : matchesDay || matchesWeekday)
    )
  }
}

const splitCronList = (list: string, field: Field): readonly string[] =>
  list === '?' ? ['*'] : replaceNamesWithNumbers(list, field).split(',')

function isCronDayBeyondEndOfAllMonths(day: string, months: readonly number[]): boolean {
  const usesLastDayOrWorkdaySyntax = /[lw]/.test(day)
  if (usesLastDayOrWorkdaySyntax) return false
  const earliestDay = Math.min(...expandCronField(day.replace('?', '*'), DAY))
  return months.every(month => earliestDay > countDaysInMonth(new Date(Date.UTC(LEAP_YEAR, month - 1))))
}

/** `L` is the last day of the month, `L-3` three days before, and `15W` the day from Monday to Friday nearest to the 15th. */
function parseCronDayOfMonth(item: string): DateTest {
  const [lastDayMatch, daysBeforeLast = '0'] = LAST_DAY_SYNTAX.exec(item) ?? []
  if (lastDayMatch) return date => date.getUTCDate() === countDaysInMonth(date) - Number(daysBeforeLast)
  if (item === LAST_WORKDAY_SYNTAX) return date => isNearestWorkdayInMonth(date, countDaysInMonth(date))
  const [workdayMatch, targetDay] = NEAREST_WORKDAY_SYNTAX.exec(item) ?? []
  const days = expandCronField(targetDay ?? item, DAY)
  if (workdayMatch) return date => days.some(day => isNearestWorkdayInMonth(date, day))
  return date => days.includes(date.getUTCDate())
}

function isNearestWorkdayInMonth(date: Date, targetDay: number): boolean {
  const [day, lastDay] = [date.getUTCDate(), countDaysInMonth(date)]
  if (targetDay > lastDay) return false
  const targetWeekday = new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth(), targetDay)).getUTCDay()
  if (targetWeekday !== SATURDAY && targetWeekday !== SUNDAY) return day === targetDay
  const saturday = targetWeekday === SATURDAY ? targetDay : targetDay - 1
  const [friday, monday] = [saturday - 1, saturday + 2]
  if (targetWeekday === SATURDAY) return day === (friday >= 1 ? friday : monday)
  return day === (monday <= lastDay ? monday : friday)
}

/** `5L` is the last Friday of the month, and `5#2` the second. */
function parseCronWeekday(item: string): DateTest {
  const [, weekday, lastOrNth] = /^(\d)(l|#[1-5])$/.exec(item) ?? []
  const weekdays = expandCronField(weekday ?? item, WEEKDAY).map(value => value % 7)
  const matchesWeekday: DateTest = date => weekdays.includes(date.getUTCDay())
  if (lastOrNth === undefined) return matchesWeekday
  if (lastOrNth === 'l') return date => matchesWeekday(date) && date.getUTCDate() + 7 > countDaysInMonth(date)
  return date => matchesWeekday(date) && lastOrNth === `#${Math.ceil(date.getUTCDate() / 7)}`
}

const countDaysInMonth = (date: Date): number =>
  new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate()

function replaceNamesWithNumbers(text: string, { min, names }: Field): string {
  return (names?.split(' ') ?? []).reduce(
    (replaced, name, i) => replaced.replaceAll(name, `${min + i}`).replaceAll(name.slice(0, 3), `${min + i}`),
    text,
  )
}

/** Expands a list of numbers, names and ranges with steps, in ascending order. */
function expandCronField(list: string, field: Field): readonly number[] {
  const { title, min, max } = field
  const size = max - min + 1
  // Sunday is also 7.
  const highest = field === WEEKDAY ? 7 : max
  const values = new Set<number>()
  for (const item of replaceNamesWithNumbers(list, field).replaceAll('*', `${min}-${max}`).split(',')) {
    const [, from, to = from, step = '1'] = /^(\d+)(?:-(\d+)(?:\/(0*[1-9]\d*))?)?$/.exec(item) ?? []
    const [first, last] = [Number(from), Number(to)]
    const wraps = last < first
    let value = first
    do {
      const wrapped = wraps && value > max ? value - size : value
      if (!(wrapped >= min && wrapped <= highest))
        throw new Error(`expected a ${title} from ${min} to ${highest}, a list or a range, but got '${list}'`)
      values.add(wrapped)
      value += Number(step)
    } while (value <= (wraps ? first + ((((last - first) % size) + size) % size) : last))
  }
  return [...values].sort((a, b) => a - b)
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
