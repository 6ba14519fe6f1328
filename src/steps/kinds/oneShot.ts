import { exit } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import { START_UNIT } from '../../os/unitScripts.ts'
import type { Op } from '../../plan/step.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import type { KeyPath } from '../errors.ts'
import { commandKind } from './command.ts'
import type { HostContext, StepDraft } from './stepKind.ts'
import { RELOAD_CHANGED_UNIT } from './unitFiles.ts'

/**
 * Runs a systemd unit to completion. The unit must be of type `oneshot`, because systemctl does not wait for other types.
 * We prefer `start` to `restart`, which would kill a run that a timer has started [systemd.service(5)].
 * A unit that is still active because of RemainAfterExit does need `restart`.
 */
const ONE_SHOT_SCRIPT = `${START_UNIT}
${RELOAD_CHANGED_UNIT}
case $(systemctl show --property=Type "$2") in
  Type=oneshot | Type=) ;;
  *) echo "$2 is not of the type oneshot, so systemd does not tell when it has completed; write 'state: running'" >&2; exit 1 ;;
esac
verb=$1; ! systemctl is-active --quiet "$2" || verb=restart
start_unit $verb "$2"`
const ONE_SHOT_SCRIPT_NAME = 'runbook-step-one-shot'

/**
 * Builds a step that runs a systemd `oneshot` unit. We build it as a `command` step, so that it follows the same rules for
 * repeating, resuming and `onChange`.
 */
export function draftOneShotStep(
  name: string,
  timeoutSeconds: number,
  context: HostContext,
  keyPath: KeyPath,
): StepDraft {
  const argv = ['sh', '-c', ONE_SHOT_SCRIPT, ONE_SHOT_SCRIPT_NAME, 'start', name]
  return commandKind.draft({ kind: 'command', argv, timeoutSeconds }, context, keyPath)
}

export const isOneShot = (op: Op): boolean => 'exec' in op && op.exec.argv.includes(ONE_SHOT_SCRIPT_NAME)

export const simulateOneShot: Simulator = line =>
  parseScriptCall(line)?.name === ONE_SHOT_SCRIPT_NAME ? exit(0) : undefined
