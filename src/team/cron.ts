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
  const [seconds, minutes] = [listValues(second, SECOND), listValues(minute, MINUTE)]
  const timesMs = listValues(hour, HOUR).flatMap(h =>
    minutes.flatMap(m => seconds.map(s => (h * 3600 + m * 60 + s) * 1000)),
  )
  const isDueOn = parseDates(day, month, weekday)
  return afterMs => {
    for (let dayMs = afterMs - (afterMs % DAY_MS); dayMs < afterMs + MAX_WAIT_MS; dayMs += DAY_MS) {
      const timeMs = isDueOn(new Date(dayMs)) ? timesMs.find(ms => dayMs + ms > afterMs) : undefined
      if (timeMs !== undefined) return dayMs + timeMs
    }
    return Infinity
  }
}

type DateTest = (date: Date) => boolean

function parseDates(day: string, month: string, weekday: string): DateTest {
  const months = listValues(month, MONTH)
  const days = day.replace(/^\?$/, '*').split(',').map(parseDay)
  const weekdays = replaceNames(weekday.replace(/^\?$/, '*'), WEEKDAY).split(',').map(parseWeekday)
  const longestMonth = Math.max(...months.map(number => countDays(new Date(Date.UTC(2000, number - 1)))))
  if (!/[lw]/.test(day) && Math.min(...listValues(day.replace('?', '*'), DAY)) > longestMonth)
    throw new Error(`month ${month} has no day ${day}`)
  // As in crontab(5), either is enough if both the day and the weekday are given.
  const needsBoth = /^[*?]/.test(day) || /^[*?]/.test(weekday)
  return date => {
    const [isDay, isWeekday] = [days, weekdays].map(tests => tests.some(test => test(date)))
    return (
      months.includes(date.getUTCMonth() + 1) &&
      (needsBoth ? isDay && isWeekday : isDay || isWeekday) === true
    )
  }
}

/** `L` is the last day of the month, `L-3` three days before, and `15W` the day from Monday to Friday nearest to the 15th. */
function parseDay(item: string): DateTest {
  const [fromEnd, before = '0'] = /^l(?:-(0?[1-9]|[12]\d|30))?$/.exec(item) ?? []
  if (fromEnd) return date => date.getUTCDate() === countDays(date) - Number(before)
  const [, near] = /^(l|\d\d?)w$/.exec(item) ?? []
  const days = near === 'l' ? [] : listValues(near ?? item, DAY)
  if (near === undefined) return date => days.includes(date.getUTCDate())
  return date => {
    const [day, last] = [date.getUTCDate(), countDays(date)]
    const target = days[0] ?? last
    const weekday = (date.getUTCDay() + 35 + target - day) % 7
    const shift = weekday === 6 ? (target === 1 ? 2 : -1) : weekday === 0 ? (target === last ? -2 : 1) : 0
    return target <= last && day === target + shift
  }
}

/** `5L` is the last Friday of the month, and `5#2` the second. */
function parseWeekday(item: string): DateTest {
  const [, single, which] = /^(\d)(l|#[1-5])$/.exec(item) ?? []
  const weekdays = listValues(single ?? item, WEEKDAY).map(value => value % 7)
  const isInWeek: DateTest = date =>
    which === 'l' ? date.getUTCDate() + 7 > countDays(date) : which === `#${Math.ceil(date.getUTCDate() / 7)}`
  return date => weekdays.includes(date.getUTCDay()) && (which === undefined || isInWeek(date))
}

const countDays = (date: Date): number =>
  new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate()

function replaceNames(text: string, { min, names }: Field): string {
  return (names?.split(' ') ?? []).reduce(
    (replaced, name, i) => replaced.replaceAll(name, `${min + i}`).replaceAll(name.slice(0, 3), `${min + i}`),
    text,
  )
}

/** Expands a list of numbers, names and ranges with steps, in ascending order. */
function listValues(list: string, field: Field): readonly number[] {
  const { title, min, max } = field
  const size = max - min + 1
  // Sunday is also 7.
  const highest = field === WEEKDAY ? 7 : max
  const values = new Set<number>()
  for (const item of replaceNames(list, field).replaceAll('*', `${min}-${max}`).split(',')) {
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
