import type { StepForecast } from './preview.ts'
import type { Follower, HostName, Plan, Step } from './step.ts'

/** True for a step from the playbook's `steps:` and its helper steps, such as drains and barriers. */
export function comesFromPlaybook({ kind }: Pick<Step, 'kind'>): boolean {
  return /^steps?\./.test(kind)
}

/**
 * Returns the hosts that the plan skips although they should have been included.
 * Hosts that `--only` did not select do not count.
 */
export function listMissingHosts({ without, only }: Pick<Plan, 'without' | 'only'>): readonly HostName[] {
  const hosts = without?.hosts ?? []
  return only === undefined ? hosts : hosts.filter(host => only.hosts.includes(host))
}

/**
 * Returns the `onChange` steps that `--only` excludes and that this plan will trigger, either certainly (`sure`)
 * or possibly (`may`).
 */
export function listPendingFollowers(
  { only, steps }: Pick<Plan, 'only' | 'steps'>,
  outlooks: readonly StepForecast[],
): { readonly sure: readonly Follower[]; readonly may: readonly Follower[] } {
  const will = new Map(outlooks.map(outlook => [outlook.step, outlook.will]))
  const notesLeftBy = (forecast: StepForecast['will']): ReadonlySet<string> =>
    new Set(
      steps
        .filter(({ id }) => will.get(id) === forecast)
        .flatMap(({ leaves = [] }) => leaves.map(({ args }) => readStepArgument(args))),
    )
  const [run, depend] = [notesLeftBy('run'), notesLeftBy('depend')]
  const isSure = ({ owed, since }: Follower): boolean => since !== undefined || run.has(owed)
  const followers = only?.follow ?? []
  return {
    sure: followers.filter(isSure),
    may: followers.filter(follower => !isSure(follower) && depend.has(follower.owed)),
  }
}

function readStepArgument(args: unknown): string {
  return typeof args === 'object' && args !== null && 'step' in args ? String(args.step) : ''
}
