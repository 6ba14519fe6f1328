import type { Step } from './step.ts'

/** How long steps of one kind took in earlier runs, as multiples of the built-in estimate (`takes.p50Seconds`). */
export interface Pace {
  readonly p50: number
  readonly p90: number
  /** Number of steps that were measured. */
  readonly steps: number
}

/** Measured durations by step kind. */
export type Paces = { readonly [kind: string]: Pace }

/** The measured duration of one step, as a multiple (`share`) of the built-in estimate. */
export interface DurationSample {
  readonly kind: string
  readonly share: number
}

const MIN_SAMPLES = 3

/** Returns the median and 90th percentile for each step kind that has enough samples. */
export function computeDurationPercentilesByKind(samples: readonly DurationSample[]): Paces {
  const byKind = new Map<string, number[]>()
  for (const { kind, share } of samples) byKind.set(kind, [...(byKind.get(kind) ?? []), share])
  return Object.fromEntries(
    [...byKind]
      .filter(([, shares]) => shares.length >= MIN_SAMPLES)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([kind, shares]) => {
        const sorted = [...shares].sort((a, b) => a - b)
        return [kind, { p50: percentile(sorted, 0.5), p90: percentile(sorted, 0.9), steps: sorted.length }]
      }),
  )
}

/** Returns the nearest-rank percentile, rounded to two decimals. */
function percentile(sorted: readonly number[], fraction: number): number {
  const index = Math.max(0, Math.ceil(fraction * sorted.length) - 1)
  return Math.round((sorted[index] ?? 0) * 100) / 100
}

/** Estimates a step's duration from earlier runs of its kind, and falls back to the catalog's estimate. */
export function estimateStepDuration(
  { kind, takes }: Pick<Step, 'kind' | 'takes'>,
  paces: Paces = {},
): Step['takes'] {
  const pace = Object.hasOwn(paces, kind) ? paces[kind] : undefined
  if (pace === undefined) return takes
  const seconds = (factor: number): number => Math.round(takes.p50Seconds * factor * 10) / 10
  return { p50Seconds: seconds(pace.p50), p90Seconds: seconds(Math.max(pace.p50, pace.p90)) }
}
