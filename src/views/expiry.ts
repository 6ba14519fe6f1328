import type { StatusRow } from '../compile/product.ts'
import { isEndingSoon } from '../plan/limits.ts'

export const DAY_MS = 86_400_000

export function isRowEndingSoon({ startsAt, endsAt }: StatusRow, nowMs: number): boolean {
  return (
    endsAt !== undefined && isEndingSoon({ ...(startsAt && { starts: startsAt }), expires: endsAt }, nowMs)
  )
}

export function degradeStatusRowIfExpiringSoon(row: StatusRow, nowMs: number): StatusRow {
  if (row.endsAt === undefined || !isRowEndingSoon(row, nowMs)) return row
  const days = daysUntil(row.endsAt, nowMs)
  return {
    ...row,
    state: row.state === 'ok' ? 'degraded' : row.state,
    detail: `${row.detail}: ${describeExpiry(days)}`,
  }
}

export function daysUntil(endsAt: string, nowMs: number): number {
  return Math.floor((Date.parse(endsAt) - nowMs) / DAY_MS)
}

export function describeExpiry(days: number): string {
  return days < 0 ? `ENDED ${-days} days ago` : `ends in ${days} days`
}
