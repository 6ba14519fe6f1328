import { getOwn } from './collections.ts'
import type { Step } from './step.ts'

/** How long steps of one kind took in earlier runs, as multiples of the built-in estimate (`takes.p50Seconds`). */
export interface Pace {
  readonly p50: number
  readonly p90: number
  /** Number of steps that were measured. */
  readonly steps: number
}

export type Paces = { readonly [kind: string]: Pace }

/** The measured duration of one step. `share` is the ratio of the actual time to the estimated time. */
export interface DurationSample {
  readonly kind: string
  readonly share: number
}

const MIN_SAMPLES = 3

export function computeActualToEstimateRatiosByKind(samples: readonly DurationSample[]): Paces {
  return Object.fromEntries(
    [...Map.groupBy(samples, sample => sample.kind)]
      .filter(([, samplesOfKind]) => samplesOfKind.length >= MIN_SAMPLES)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([kind, samplesOfKind]) => {
        const ratios = samplesOfKind.map(sample => sample.share).sort((a, b) => a - b)
        return [kind, { p50: percentile(ratios, 0.5), p90: percentile(ratios, 0.9), steps: ratios.length }]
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
  { kind, takes: defaultEstimate }: { readonly kind: string } & Pick<Step, 'takes'>,
  historyByKind: Paces = {},
): Step['takes'] {
  const measuredRatio = getOwn(historyByKind, kind)
  if (measuredRatio === undefined) return defaultEstimate
  const scaleEstimate = (factor: number): number => Math.round(defaultEstimate.p50Seconds * factor * 10) / 10
  return {
    p50Seconds: scaleEstimate(measuredRatio.p50),
    p90Seconds: scaleEstimate(Math.max(measuredRatio.p50, measuredRatio.p90)),
  }
}
