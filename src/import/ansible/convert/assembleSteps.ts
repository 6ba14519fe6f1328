import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { allOf, rejectOverlongExpressions } from '../celValue.ts'
import type { ModuleCall } from '../keywords.ts'
import { appendLoopLabel, type Loop } from '../loops.ts'
import type { ImportReport } from '../report.ts'
import { type ConvertedStep, omitUndefined, type TaskContext, shellScript } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import type { Variant } from '../variants.ts'
import { isCommandModule } from './outcomes.ts'
import { withRuntimeItem } from '../facts.ts'

function canFollowChange({ command, reboot }: ConvertedStep): boolean {
  return (command ?? reboot) !== undefined
}

/** True if the step neither deletes nor overwrites content, so that it is safe to run on every apply. */
function isNonDestructiveStep(step: ConvertedStep): boolean {
  const { waitFor, download, permissions, package: packages, file } = step
  if (typeof packages === 'object') return packages.names !== undefined && packages.state !== 'absent'
  if (typeof file === 'object') return file.state === 'directory' || file.state === 'link'
  return (waitFor ?? download ?? permissions) !== undefined
}

/** Throws if runbook would reject the converted step, for example because it would expose a secret. */
export function checkStep(
  step: ConvertedStep,
  { isHandler, env, scope }: TaskContext,
  call: ModuleCall,
): ConvertedStep {
  if (isHandler && !canFollowChange(step)) {
    if (!isNonDestructiveStep(step))
      throw new UnsupportedError('only commands, restarts and reboots can be handlers')
    scope.warn("this handler's step is checked in every run, not only when notified")
  }
  const mayHoldSecret = (key: string): boolean =>
    ['env', 'stdin', 'password'].includes(key) || (key === 'content' && step.file !== undefined)
  const visibleParts = JSON.stringify(step, (key, value: unknown) => (mayHoldSecret(key) ? undefined : value))
  if (visibleParts.includes('secret(\\"env:'))
    throw new UnsupportedError(
      "a secret would be visible here: only a file's content, a password, and a command's env and stdin can contain one",
    )
  const passesEnv = isCommandModule(call) || (typeof step.command === 'object' && 'env' in step.command)
  if (env !== undefined && !passesEnv) scope.warn("runbook applies 'environment' only to commands")
  const { facts } = scope.fields.store
  const { shell = '', ...command } = typeof step.command === 'object' ? step.command : {}
  // runbook's `shell` key cannot contain the output of an earlier step, but `argv` can. So use `sh -c SCRIPT` in `argv`.
  const checked = facts.usesSavedResult(shell)
    ? { ...step, command: { argv: shellScript(shell), ...command } }
    : step
  facts.rejectEarlyUse(checked)
  return checked
}

interface CommonParts {
  readonly title: string
  readonly when: string
  readonly loop: Loop | undefined
  readonly causes: readonly string[] | undefined
  readonly keys: Pick<CustomStep, 'retries' | 'retryDelaySeconds' | 'tags'>
}

export function assembleSteps(
  variants: readonly Variant[],
  { title, when, loop, causes, keys }: CommonParts,
  report: ImportReport,
): readonly CustomStep[] {
  return variants.flatMap(variant => {
    let previous = ''
    return variant.steps.map(
      ({ purpose, followsChange, when: actionCondition = 'true', ...converted }): CustomStep => {
        const action = loop?.isReadDuringRun ? withRuntimeItem(converted) : converted
        const labels = [...variant.labels, ...(purpose === undefined ? [] : [purpose])]
        const base = report.takeName(labels.length === 0 ? title : `${title} (${labels.join(', ')})`)
        const name = loop === undefined ? base : appendLoopLabel(base, loop)
        const condition = allOf([when, variant.when, actionCondition])
        const triggers = canFollowChange(action) ? causes && [...causes] : undefined
        const onChange = followsChange ? [previous] : triggers
        previous = name
        const stepWhen = condition === 'true' ? undefined : condition
        const control = omitUndefined({ ...keys, when: stepWhen, forEach: loop?.forEach, onChange })
        rejectOverlongExpressions([`\${{ ${condition} }}`, control, action])
        return { name, ...control, ...action } as CustomStep
      },
    )
  })
}
