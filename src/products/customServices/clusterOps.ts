/**
 * Operations for a clustered systemd service: starting it when all members are down, and adding and removing members.
 * Each operation is safe to repeat.
 */
import { embedScript } from '../../embed/script.ts'
import { fileTextFact } from '../../os/facts.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { buildStartOp } from '../../os/unitScripts.ts'
import { factQuery } from '../../plan/fact.ts'
import type { Op, Value } from '../../plan/step.ts'
import { listServiceArgs, SHELL_FUNCTIONS } from './data.ts'
import type { CustomService, ServiceMember } from './declared.ts'
import { buildHealthyCheck, COMMAND_TIMEOUT_SECONDS, describeServiceForSimulator } from './facts.ts'
import { listNameAndAddress, rosterQuery } from './roster.ts'

export const CLUSTER_SCRIPT_PREFIX = 'runbook-service-cluster-'

/**
 * Path of the file that records how recent a member's data is. It is in /run, so that a reboot deletes it.
 * The service may start at boot, which would make the value outdated.
 */
export const getPositionPath = (service: string): string => `/run/runbook-position.${service}`
const POSITION_FILE = getPositionPath('$name')

/**
 * The first three arguments of each script come from `listServiceArgs`. The fourth describes the service, and is used only when
 * runbook simulates the hosts. The comment on each script lists its remaining arguments.
 */
const SCRIPTS = {
  measure: embedScript('products/customServices/measure.sh', { POSITION_FILE, COMMAND_TIMEOUT_SECONDS }),
  /**
   * Runs the user's `bootstrap` command if this member has the most recent data. In a tie, the member listed first wins.
   * Arguments: the `bootstrap` command, this member's number (from 1), and the result of the `measure` script on each member.
   */
  found: `bootstrap=$1 own=$2 number=0 first=1 highest=-1; shift 2
for position do
  number=$((number + 1))
  [ "$position" != healthy ] || exit 0
  if [ "$position" != empty ] && [ "$position" -gt "$highest" ]; then first=$number highest=$position; fi
done
[ "$first" = "$own" ] && ! systemctl is-active --quiet $units || exit 0
echo "this member of $name starts first"
run "$bootstrap" </dev/null || fail "the 'bootstrap' command of $name failed"`,
  /**
   * Adds this member to the cluster, unless the service already lists it. Arguments: the user's `members.add` command or '', this
   * member's name in the service's member list or '-' if it is not listed, and the address of a healthy member.
   */
  add: `systemctl daemon-reload
[ "$2" = - ] || exit 0
[ -n "$1" ] || { stop_units; exit; }
set_aside
export PEER="$3"
run "$1" </dev/null >/dev/null || fail "the 'members.add' command of $name failed"`,
  /**
   * Removes a member from the cluster. Arguments: the user's `members.remove` command, and the member's name in the service's
   * member list, or '-' if it is no longer listed.
   */
  remove: `[ "$2" != - ] || exit 0
export MEMBER="$2"
run "$1" </dev/null >/dev/null || fail "the 'members.remove' command of $name failed"`,
}

const DISCARD_SIMULATOR_ARG = 'shift'

function buildClusterScriptOp(
  scriptName: keyof typeof SCRIPTS,
  service: CustomService,
  member: ServiceMember,
  ...scriptArgs: readonly Value[]
): Op {
  const script = [SHELL_FUNCTIONS, DISCARD_SIMULATOR_ARG, SCRIPTS[scriptName]].join('\n')
  const simulatorArg = describeServiceForSimulator(service)
  const args = [...listServiceArgs(service, member), simulatorArg, ...scriptArgs]
  const command = scriptCommand(script, CLUSTER_SCRIPT_PREFIX + scriptName, args)
  // Double the timeout, because a script may first stop the service and then run a user's command, and both can be slow.
  return { exec: { ...command, env: member.env }, on: member.host, timeoutSeconds: 2 * service.withinSeconds }
}

function buildUnitStartOps({ units, withinSeconds }: CustomService, { host }: ServiceMember): readonly Op[] {
  return units.map(unit => ({ ...buildStartOp(unit, withinSeconds), on: host }))
}

/**
 * Builds the operations that start a clustered service whose members are all down.
 * The member with the most recent data must start first. That can be measured only after the members have been stopped, so the
 * hosts choose that member at run time, and the plan does not name it.
 */
export function buildColdStartOps(service: CustomService, members = service.members): readonly Op[] {
  const { name, withinSeconds } = service
  const positions = members.map(({ host }) => ({
    fact: factQuery(fileTextFact, host, { path: getPositionPath(name) }),
    pick: 'text',
  }))
  return [
    ...members.map(member => {
      const { healthy = '', position = '', identity = '' } = member.commands
      return buildClusterScriptOp('measure', service, member, healthy, position, identity)
    }),
    ...members.map((member, i) => {
      const { bootstrap = '' } = member.commands
      return buildClusterScriptOp('found', service, member, bootstrap, String(i + 1), ...positions)
    }),
    ...members.flatMap(member => buildUnitStartOps(service, member)),
    { await: members.map(member => buildHealthyCheck(service, member)), withinSeconds },
  ]
}

function readNameInMemberList(service: CustomService, peer: ServiceMember, names: readonly string[]): Value {
  return { fact: rosterQuery(service, peer, names), pick: 'listedAs' }
}

export function buildAddAndStartMemberOps(
  service: CustomService,
  healthyPeer: ServiceMember,
  newMember: ServiceMember,
): readonly Op[] {
  const addCommand = newMember.commands['members.add'] ?? ''
  const nameIfAlreadyAdded = readNameInMemberList(service, healthyPeer, listNameAndAddress(newMember))
  return [
    buildClusterScriptOp('add', service, newMember, addCommand, nameIfAlreadyAdded, healthyPeer.address),
    ...buildUnitStartOps(service, newMember),
  ]
}

export function buildRemoveMemberOp(
  service: CustomService,
  peer: ServiceMember,
  namesOfLeavingMember: readonly string[],
): Op {
  const nameIfStillListed = readNameInMemberList(service, peer, namesOfLeavingMember)
  const removeCommand = peer.commands['members.remove'] ?? ''
  return buildClusterScriptOp('remove', service, peer, removeCommand, nameIfStillListed)
}
