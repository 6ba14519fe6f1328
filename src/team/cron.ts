import { loadCronMatcher } from './dbos.ts'

/** Returns the first time after `afterMs` at which a schedule is due. */
export type NextDueTime = (afterMs: number) => number

/** Parses a crontab time in UTC, with an optional field for seconds in front. @throws Error if it is invalid */
export function parseCron(expression: string): NextDueTime {
  const CronMatcher = loadCronMatcher()
  const matchers = splitCronIntoMonthDayAndWeekday(expression).map(part => new CronMatcher(part, 'UTC'))
  return afterMs => Math.min(...matchers.map(matcher => matcher.nextWakeupTime(afterMs).getTime()))
}

/**
 * Splits a cron expression that sets both a day of month and a weekday into two expressions, one for each. Standard cron
 * runs when either field matches, but the cron library used here would require both to match.
 */
function splitCronIntoMonthDayAndWeekday(expression: string): readonly string[] {
  const fields = expression.trim().split(/\s+/)
  const [dayOfMonth = '*', month = '*', weekday = '*'] = fields.slice(-3)
  if (fields.length < 5 || /^[*?]/.test(dayOfMonth) || /^[*?]/.test(weekday)) return [expression]
  const time = fields.slice(0, -3).join(' ')
  return [`${time} ${dayOfMonth} ${month} *`, `${time} * ${month} ${weekday}`]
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
