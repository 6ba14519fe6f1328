/** Reports keys that are invalid without another key (such as `maxItems` without `forEach`), or that cannot be combined. */
import type { CustomStep } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import type { ActionSpec, StepSpec } from './steps.ts'

export function reportMisplacedGroupKeys(step: CustomStep, path: Path, report: ReportFinding): void {
  const reject = (key: string, message: string, help: string) =>
    report('RB0903', [...path, key], message, help)
  if (step.inherit !== undefined && step.uses === undefined)
    reject(
      'inherit',
      "'inherit' is allowed only with 'uses'",
      "delete it: a group sees its playbook's variables anyway",
    )
  if (step.outputs !== undefined && step.steps === undefined)
    reject(
      'outputs',
      "'outputs' is allowed only with 'steps'",
      'write it on a group, or at the top of the step file',
    )
  if (step.maxItems !== undefined && step.forEach === undefined)
    reject('maxItems', "'maxItems' is allowed only with 'forEach'", 'delete it')
  if (step.continueAfterRescue && !step.rescue?.length)
    reject(
      'continueAfterRescue',
      "'continueAfterRescue' is allowed only with 'rescue'",
      "add a step under 'rescue', such as a 'show'",
    )
  if (step.onChange !== undefined && (step.rescue ?? step.always) !== undefined)
    reject(
      'onChange',
      "a group with 'rescue' or 'always' cannot have 'onChange'",
      "wrap it in another group, and write 'onChange' on the outer group",
    )
}

export function reportMisplacedConfirmation(
  step: CustomStep,
  path: Path,
  isCleanup: boolean,
  report: ReportFinding,
): void {
  if (step.confirm === undefined) return
  const reject = (message: string, help: string) => report('RB0903', [...path, 'confirm'], message, help)
  if (step.steps ?? step.uses)
    reject(
      "a group cannot have 'confirm'",
      "write it on the group's steps, or begin the group with a 'pause'",
    )
  else if (step.pause ?? step.manual)
    reject("a 'pause' or a 'manual' step cannot have 'confirm'", 'remove it')
  else if (isCleanup)
    reject("a step under 'rescue' or 'always' cannot have 'confirm'", "put a 'pause' before it")
}

/** True if the action cannot check whether its work is already done. Examples are a restart and a reboot. */
function actsOnlyWhenTold(action: ActionSpec): boolean {
  if (action.kind === 'service') return action.state !== 'running' && action.state !== 'stopped'
  if (action.kind !== 'command') return action.kind === 'reboot'
  return (action.goal ?? action.creates ?? action.unless ?? action.register) === undefined
}

/**
 * Makes the steps of a group run only when the group's `onChange` is triggered.
 * Actions such as restarts simply inherit the `onChange`. For all other steps, a final "Mark as done" step is added to the group.
 * Those steps run as long as that final step is pending.
 */
export function passOnChangeToSteps(group: StepSpec): StepSpec {
  const { name, hosts, onceAmong, before, after, onChange, steps } = group
  if (onChange === undefined || steps === undefined) return group
  const otherSteps: StepSpec[] = []
  const follow = (spec: StepSpec): StepSpec => {
    const isFree = spec.onChange === undefined && spec.cleanup === undefined
    if (isFree && spec.steps) return { ...spec, steps: spec.steps.map(follow) }
    if (isFree && spec.actions.some(actsOnlyWhenTold)) return { ...spec, onChange, followsGroup: true }
    otherSteps.push(spec)
    return spec
  }
  const followers = steps.map(follow)
  const closing: StepSpec = {
    name: group.uses ? 'Mark as done' : `Mark ${name.replaceAll(/\s*\$\{\{.*?\}\}/g, '')} as done`,
    hosts,
    ...(onceAmong && { onceAmong }),
    ...(before !== undefined && { before }),
    ...(after !== undefined && { after }),
    onChange,
    followsGroup: true,
    closesGroup: true,
    actions: [{ kind: 'command', argv: ['true'], timeoutSeconds: 30 }],
  }
  const isRefused = steps.some(({ cleanup }) => cleanup)
  return { ...group, steps: otherSteps.length > 0 && !isRefused ? [...followers, closing] : followers }
}
