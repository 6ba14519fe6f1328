import { loadCronMatcher } from './dbos.ts'

/** Returns the first time after `afterMs` at which a schedule is due. */
export type NextDueTime = (afterMs: number) => number

/** Parses a crontab time in UTC, with an optional field for seconds in front. @throws Error if it is invalid */
export function parseCron(expression: string): NextDueTime {
  const CronMatcher = loadCronMatcher()
  const matchers = splitDayFields(expression).map(part => new CronMatcher(part, 'UTC'))
  return afterMs => Math.min(...matchers.map(matcher => matcher.nextWakeupTime(afterMs).getTime()))
}

/**
 * Splits a cron expression by its two day fields.
 * Per crontab(5) either may match if neither begins with '*', but the library requires both.
 */
function splitDayFields(expression: string): readonly string[] {
  const fields = expression.trim().split(/\s+/)
  const [dayOfMonth = '*', month = '*', weekday = '*'] = fields.slice(-3)
  if (fields.length < 5 || /^[*?]/.test(dayOfMonth) || /^[*?]/.test(weekday)) return [expression]
  const time = fields.slice(0, -3).join(' ')
  return [`${time} ${dayOfMonth} ${month} *`, `${time} * ${month} ${weekday}`]
}

/**
 * Returns the last due time after `sinceMs` and up to `nowMs`.
 * Searches backwards, since a long gap may contain millions of due times.
 */
export function findLastDueTime(next: NextDueTime, sinceMs: number, nowMs: number): number | undefined {
  for (let spanMs = 1000; ; spanMs *= 2) {
    const fromMs = Math.max(sinceMs, nowMs - spanMs)
    let last: number | undefined
    for (let due = next(fromMs); due <= nowMs; due = next(due)) last = due
    if (last !== undefined || fromMs === sinceMs) return last
  }
}
