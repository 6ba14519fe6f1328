import { scriptCommand } from '../../os/scriptCall.ts'
import type { Command, Op } from '../../plan/step.ts'
import type { CustomService, ServiceMember } from './declared.ts'
import { COMMAND_TIMEOUT_SECONDS, describeGroup } from './facts.ts'

export const HAND_OVER_SCRIPT_NAME = 'runbook-service-hand-over'

/** Runs $1 if $2 says that this member leads, then waits up to $5 seconds until it no longer does. $3 names the service. */
const HAND_OVER_SCRIPT = `leads() { timeout -k 1 ${COMMAND_TIMEOUT_SECONDS} sh -c "$1" </dev/null >/dev/null 2>&1; }
leads "$2" || exit 0
end=$(($(date +%s) + $5))
sh -c "$1" || { echo "'handOver' of $3 failed, so this member was not taken down" >&2; exit 1; }
while leads "$2"; do
  [ "$(date +%s)" -lt "$end" ] || { echo "this member still leads $3 after 'handOver', so it was not taken down" >&2; exit 1; }
  sleep 1
done`

/** Builds the op that hands the leadership over. The host checks whether it leads, since that may change during a run. */
export function buildHandOverOps(service: CustomService, { commands, env }: ServiceMember): readonly Op[] {
  const { handOver, leader } = commands
  if (handOver === undefined || leader === undefined || service.members.length < 2) return []
  const { name, withinSeconds } = service
  const args = [handOver, leader, name, describeGroup(service), String(withinSeconds)]
  const exec = { ...scriptCommand(HAND_OVER_SCRIPT, HAND_OVER_SCRIPT_NAME, args), env }
  return [{ exec, timeoutSeconds: withinSeconds + 3 * COMMAND_TIMEOUT_SECONDS }]
}

/** Returns the user's command in an operation that hands over, and undefined for any other operation. */
export function readHandOverCommand(op: Op): Command | undefined {
  const [, , script, , command = ''] = 'exec' in op ? op.exec.argv : []
  return script === HAND_OVER_SCRIPT ? { argv: ['sh', '-c', command] } : undefined
}
