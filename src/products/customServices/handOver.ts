import { embedScript } from '../../embed/script.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import type { Command, Op } from '../../plan/step.ts'
import { withoutStrictness } from '../../plan/strictScript.ts'
import type { CustomService, ServiceMember } from './declared.ts'
import { COMMAND_TIMEOUT_SECONDS, describeServiceForSimulator } from './facts.ts'

export const HAND_OVER_SCRIPT_NAME = 'runbook-service-hand-over'

const HAND_OVER_SCRIPT = embedScript('products/customServices/handOver.sh', { COMMAND_TIMEOUT_SECONDS })

/**
 * Builds the operation that runs the user's `handOver` command, which moves the leadership to another member.
 * The leader may change after planning, so the script itself checks whether its host is the leader.
 */
export function buildHandOverOps(service: CustomService, { commands, env }: ServiceMember): readonly Op[] {
  const { handOver, leader } = commands
  if (handOver === undefined || leader === undefined || service.members.length < 2) return []
  const { name, withinSeconds } = service
  const cluster = describeServiceForSimulator(service)
  const args = [handOver, leader, name, cluster, String(withinSeconds), ...service.units]
  const exec = { ...scriptCommand(HAND_OVER_SCRIPT, HAND_OVER_SCRIPT_NAME, args), env }
  return [{ exec, timeoutSeconds: withinSeconds + 3 * COMMAND_TIMEOUT_SECONDS }]
}

/** Extracts the user's `handOver` command from an operation built by `buildHandOverOps`. Undefined for any other operation. */
export function readHandOverCommand(op: Op): Command | undefined {
  const [, , , scriptName, command = ''] = 'exec' in op ? op.exec.argv : []
  if (scriptName !== HAND_OVER_SCRIPT_NAME || typeof command !== 'string') return undefined
  return { argv: ['sh', '-c', withoutStrictness(command)] }
}
