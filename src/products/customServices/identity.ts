/**
 * Finds out which cluster a member of a service belongs to, by running the user's `identity` command.
 * `runbook apply` saves that id on the host for later comparison. The id is a hash of the output; the output itself is not kept.
 */
import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { Check, Command, Json, Op, Value } from '../../plan/step.ts'
import { hasCommand, type CustomService, type ServiceMember } from './declared.ts'
import { getUserCommandArgs, COMMAND_TIMEOUT_SECONDS } from './facts.ts'

/** Folder with one file for each service. The file holds the hash that identifies the cluster, and the time when it was saved. */
export const NOTES_DIR = '/var/lib/runbook/services'
export const IDENTITY_SCRIPT_NAME = 'runbook-service-identity'
export const RECORD_CLUSTER_ID_SCRIPT_NAME = 'runbook-service-note'

/** Placeholder for the cluster id if the `identity` command prints nothing, which means that the member has no data. */
export const ID_OF_EMPTY_MEMBER = 'none'
/** Placeholder for the cluster id if the user's `identity` command fails. */
export const UNKNOWN_ID = 'untold'

/**
 * Shell code that runs the user's `identity` command ($1) and sets `id` to a hash of its output.
 * $2 is the name of the service. $3 describes the service, and is used only when runbook simulates the hosts.
 */
const READ_ID = `note="${NOTES_DIR}/$2"
if ! printed=$(timeout -k 1 ${COMMAND_TIMEOUT_SECONDS} sh -c "$1" </dev/null 2>/dev/null); then id=${UNKNOWN_ID}
elif [ -z "$printed" ]; then id=${ID_OF_EMPTY_MEMBER}
else id=$(printf %s "$printed" | sha256sum | cut -c 1-12); fi`

const IDENTITY_SCRIPT = `${READ_ID}
echo "$id"
[ ! -e "$note" ] || cat "$note"`

/** The id must be $4. */
const RECORD_CLUSTER_ID_SCRIPT = `${READ_ID}
case $id in
${ID_OF_EMPTY_MEMBER} | ${UNKNOWN_ID}) echo "the 'identity' command of $2 fails or prints nothing on this member" >&2; exit 1 ;;
"$4") mkdir -p ${NOTES_DIR} && echo "$id $(date +%s)" >"$note.new" && sync "$note.new" && mv "$note.new" "$note" ;;
*) echo "this member of $2 belongs to another cluster than the others" >&2; exit 1 ;;
esac`

type Identity = {
  readonly id: string
  readonly hasId: boolean
  readonly isNoted: boolean
  readonly note?: { readonly id: string; readonly seconds: number }
}

function buildScriptCallThatReadsClusterId(
  script: string,
  scriptName: string,
  queryArgs: Json | undefined,
  ...extraArgs: Value[]
): Command {
  const userCommandThatPrintsId = requireStringArg(queryArgs, 'command')
  const serviceName = requireStringArg(queryArgs, 'service')
  const simulatorArg = requireStringArg(queryArgs, 'group')
  const env = getProperty(queryArgs, 'env') as Command['env']
  const args = [userCommandThatPrintsId, serviceName, simulatorArg, ...extraArgs]
  return { ...scriptCommand(script, scriptName, args), ...(env && { env }) }
}

export const identityFact: Fact<Identity> = {
  name: 'service.identity',
  about:
    "The id of the cluster that a service's member belongs to, args {service, command, env}: {id, hasId, isNoted, note: {id, seconds}}. id is a digest of the command's output, 'none' if that is empty, or 'untold' if the command fails.",
  scope: 'cluster',
  subject: (args, host) => `the identity of ${requireStringArg(args, 'service')} on ${host}`,
  reason: (identity, host) =>
    identity?.hasId === false
      ? `the 'identity' command fails or prints nothing on ${host}`
      : `the member on ${host} belongs to another cluster than the others`,
  verifiesStepSuccess: true,
  probe: args => buildScriptCallThatReadsClusterId(IDENTITY_SCRIPT, IDENTITY_SCRIPT_NAME, args),
  parse({ code, stdout }, args, _masked, report) {
    const [id = '', notedId, seconds] = stdout.trim().split(/\s+/)
    if (code !== 0 || id === '') return undefined
    const isBadNote = notedId !== undefined && !/^[0-9a-f]{1,12}$/.test(notedId)
    if (isBadNote)
      report?.(`${NOTES_DIR}/${requireStringArg(args, 'service')}`, 'does not begin with a digest')
    const note = notedId !== undefined && !isBadNote && { id: notedId, seconds: Number(seconds) || 0 }
    return {
      id,
      hasId: id !== ID_OF_EMPTY_MEMBER && id !== UNKNOWN_ID,
      isNoted: id === notedId,
      ...(note && { note }),
    }
  },
}

export function identityQuery(service: CustomService, member: ServiceMember) {
  return factQuery(identityFact, member.host, getUserCommandArgs(service, member, 'identity'))
}

/** Returns a check that the user's `identity` command prints a cluster id on this member. Empty if there is no such command. */
export function listHasIdChecks(service: CustomService, member: ServiceMember): readonly Check[] {
  return hasCommand(service, 'identity') ? [{ ...identityQuery(service, member), is: { hasId: true } }] : []
}

/** Returns a placeholder for the member's cluster id. The id is read from the host when the step runs. */
export function readIdAtRunTime(service: CustomService, member: ServiceMember): Value {
  return { fact: identityQuery(service, member), pick: 'id' }
}

export function buildRecordClusterIdOp(service: CustomService, member: ServiceMember, clusterId: Value): Op {
  const args = getUserCommandArgs(service, member, 'identity')
  const exec = buildScriptCallThatReadsClusterId(
    RECORD_CLUSTER_ID_SCRIPT,
    RECORD_CLUSTER_ID_SCRIPT_NAME,
    args,
    clusterId,
  )
  return { exec, on: member.host, timeoutSeconds: 3 * COMMAND_TIMEOUT_SECONDS }
}
