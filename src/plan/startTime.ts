/**
 * Lets user-written steps use the start time of the run. A plan must not depend on when it was made, so it contains a placeholder
 * such as `@START-YYYYMMDD@`. The run replaces the placeholder with the timestamp in the run's id.
 */
import type { Plan, Step } from './step.ts'
import { comesFromPlaybook } from './only.ts'

const PLACEHOLDER = /@START-([YMDhms_.:TZ-]+)@/g

export const buildStartTimePlaceholder = (format: string): string => `@START-${format}@`

export const replaceStartTimes = (text: string, replacement: string): string =>
  text.replaceAll(PLACEHOLDER, replacement)

/** Replaces each start time placeholder with a sample value that repeats `digit`, such as '11111111' for YYYYMMDD. */
export const withSampleStartTime = (text: string, digit: string): string =>
  text.replaceAll(PLACEHOLDER, (_, format: string) => format.replaceAll(/[YMDhms]/g, digit))

export function listStartTimeFormats(text: string): readonly string[] {
  return [...text.matchAll(PLACEHOLDER)].map(([, format = '']) => format)
}

/** Returns the start time that a run id begins with, or 0 for any other name. */
export function parseIdTime(id: string): number {
  const [, year, month, day, hour, minute, second] = /^(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)-/.exec(id) ?? []
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`) || 0
}

/** Replaces the start time placeholders in a plan. A plan that continues an earlier run uses the start time of the first run. */
export function withStartTime(plan: Plan, runId: string): Plan {
  const hasPlaceholder = listStartTimeFormats(JSON.stringify(plan.steps.filter(comesFromPlaybook))).length > 0
  return hasPlaceholder ? { ...plan, steps: fillStartTime(plan.steps, plan.continues?.first ?? runId) } : plan
}

export function fillStartTime(steps: readonly Step[], runId: string): readonly Step[] {
  const time = new Date(parseIdTime(runId)).toISOString()
  // The template below lines up with an ISO timestamp, so the position of 'MM' in it is the position of the month.
  const fillPart = (part: string): string =>
    time.slice('YYYY-MM-DD hh:mm:ss'.indexOf(part)).slice(0, part.length)
  const filled = JSON.stringify(steps).replaceAll(PLACEHOLDER, (_, format: string) =>
    format.replaceAll(/YYYY|MM|DD|hh|mm|ss/g, fillPart),
  )
  return JSON.parse(filled) as readonly Step[]
}
