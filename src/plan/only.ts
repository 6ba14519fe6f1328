import type { StepForecast } from './forecast.ts'
import type { ChangeHandler, HostName, Plan, Step } from './step.ts'

/** True for a step from the playbook's `steps:` and its helper steps, such as drains and barriers. */
export function comesFromPlaybook({ kind }: Pick<Step, 'kind'>): boolean {
  return /^steps?\./.test(kind)
}

/** True if the step belongs to a one-off task (`procedure: true`). Such a step is not reported as drift when it is pending. */
export function isPartOfProcedure({ procedure }: Pick<Plan, 'procedure'>, step: Pick<Step, 'kind'>): boolean {
  return procedure === true && comesFromPlaybook(step)
}

/** True if the user's selection includes the built-in steps. They have no names or tags, so selecting by name or tag omits them. */
export function selectsUntaggedBuiltInSteps({
  steps,
  startAt,
  tags = ['all'],
  skippedTags = [],
}: { readonly [Key in 'steps' | 'tags' | 'skippedTags']?: readonly string[] } & {
  readonly startAt?: string
} = {}): boolean {
  const coversUntaggedSteps = (tag: string): boolean => tag === 'all' || tag === 'untagged'
  return (
    (steps ?? startAt) === undefined &&
    tags.some(coversUntaggedSteps) &&
    !skippedTags.some(coversUntaggedSteps)
  )
}

/** Returns the hosts that are excluded from the plan for a reason other than `--only`, such as `--without`. */
export function listMissingHosts({ without, only }: Pick<Plan, 'without' | 'only'>): readonly HostName[] {
  const hosts = without?.hosts ?? []
  return only === undefined ? hosts : hosts.filter(host => only.hosts.includes(host))
}

/** Returns the `onChange` handlers that this plan will or may trigger, but will not run because of `--only`. */
export function listPendingHandlers(
  { only, steps }: Pick<Plan, 'only' | 'steps'>,
  forecasts: readonly StepForecast[],
): { readonly sure: readonly ChangeHandler[]; readonly may: readonly ChangeHandler[] } {
  const forecastByStep = new Map(forecasts.map(forecast => [forecast.step, forecast.will]))
  const markersWrittenBy = (forecast: StepForecast['will']): ReadonlySet<string> =>
    new Set(
      steps
        .filter(({ id }) => forecastByStep.get(id) === forecast)
        .flatMap(({ leaves = [] }) => leaves.map(({ args }) => readStepArgument(args))),
    )
  const [certainMarkers, possibleMarkers] = [markersWrittenBy('run'), markersWrittenBy('depend')]
  const isSure = ({ owed, since }: ChangeHandler): boolean => since !== undefined || certainMarkers.has(owed)
  const followers = only?.follow ?? []
  return {
    sure: followers.filter(isSure),
    may: followers.filter(follower => !isSure(follower) && possibleMarkers.has(follower.owed)),
  }
}

function readStepArgument(args: unknown): string {
  return typeof args === 'object' && args !== null && 'step' in args ? String(args.step) : ''
}
