import { CommandError } from './exit.ts'

const SECONDS_PER_UNIT: { readonly [unit: string]: number } = { s: 1, m: 60, h: 3600, d: 86_400 }

/** Parses a duration such as '90s', '10m' or '1h30m' into seconds. */
export function parseDurationFlag(text: string, flag: string): number {
  const parts = [...text.matchAll(/(\d+)([smhd])/g)]
  if (text === '0') return 0
  if (parts.length === 0 || parts.map(([whole]) => whole).join('') !== text)
    throw new CommandError('usage', `${flag} must be a duration such as 90s, 10m or 4h, not '${text}'`)
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (SECONDS_PER_UNIT[unit] ?? 0), 0)
}
