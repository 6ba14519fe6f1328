// The shell scripts that read and deploy stacks on a manager. Secrets are passed in environment variables.
import { CAUSE_PREFIX } from '../../plan/failureCause.ts'
import { embedScript } from '../../embed/script.ts'
import { BINARY_MARK } from '../../plan/exactFile.ts'
import type { Op } from '../../plan/step.ts'
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { SOCKET_CURL } from '../docker/engineApi.ts'
import { getMessagePattern } from '../dockerMessages.ts'
import { STACK_LABEL } from './compose/spec.ts'

/** The label of the secrets and configs that runbook has created. Its value is the playbook's name. */
export const OWNER_LABEL = 'runbook.playbook'
/** The label of the configs in which a swarm keeps a stack's releases. Its value is the stack's name. */
export const RELEASE_LABEL = 'runbook.release'
export const RUN_LABEL = 'runbook.run'
/** The name of the temporary service that runs a `beforeRelease` command, without the stack prefix. */
export const COMMAND_SERVICE = 'runbook-command'
export const RETAINED_RELEASES = 10
export const CURRENT_RUN_ID = { run: 'id' } as const
/** A script ends with this code if a service has changed since its request was made. */
export const OUTDATED_CODE = 75

export const withRetryOnVersionConflict = (op: Op): Op => ({ ...op, outdatedCode: OUTDATED_CODE })

export const STACK_CONSTANTS = {
  ...{ SOCKET_CURL, BINARY_MARK, KEPT_RELEASES: RETAINED_RELEASES, OUTDATED_CODE },
  ...{ STACK_LABEL, OWNER_LABEL, RELEASE_LABEL, RUN_LABEL, COMMAND_SERVICE },
  UPDATE_CONFLICT: getMessagePattern('updateConflict').source,
  NO_NETWORK: getMessagePattern('noNetwork').source,
}

export const API = embedScript('products/stacks/api.sh', STACK_CONSTANTS)
export const servicesScript = embedScript('products/stacks/listServices.sh', STACK_CONSTANTS)

const PRINT_TASKS = `answers=$(api "http://localhost/services?$(filter "${STACK_LABEL}=$1")" "http://localhost/tasks?$(filter "${STACK_LABEL}=$1")") || exit
printf '%s\\n' "$answers" "$(date +%s.%N) $(cat "$2/deployed" 2>/dev/null)"
open_note "$3"
set -- "$note"/*/unfinished
if [ -e "$1" ]; then echo unfinished; else echo; fi
case $answers in *'"Mode":{"Global'*) api http://localhost/nodes ;; esac`

/**
 * Prints the state of a stack. Arguments: STACK STACK-FOLDER UNDO-FOLDER. The output has one line each for:
 * - the services, and the tasks
 * - the current time with the time of the last deployment
 * - the word `unfinished`, if that deployment never became healthy
 * - the nodes, if a service is global
 */
export const tasksScript = `${API}
${UNDO_RECORD_FUNCTIONS}
${PRINT_TASKS}`

export const allServicesScript = `${API}
api http://localhost/services http://localhost/networks`

export const nodesScript = `${API}
api http://localhost/nodes`

/**
 * Prints the HTTP status with which the Engine API answers for each object, such as 404. Each argument is an object, such as
 * `network proxy` or `secret db`.
 */
export const externalScript = `${API}
for object; do
  api --output /dev/null --write-out '%{http_code}\\n' "http://localhost/\${object%% *}s/\${object#* }" || exit
done`

/** Argument: the playbook's name. */
export const ownedScript = `${API}
api "http://localhost/secrets?$(filter "${OWNER_LABEL}=$1")"`

export const imagesScript = embedScript('products/stacks/lookUpImages.sh', STACK_CONSTANTS)

export const END_OF_SAVED = '--'

/**
 * Prints the service specs that are saved in an undo record or in an earlier release, followed by the output of `tasksScript`.
 * Arguments: the three arguments of `tasksScript`, the path of the undo record or '', and the release number or ''.
 */
export const specsScript = `${API}
${UNDO_RECORD_FUNCTIONS}
open_note "$4"
[ -z "$4" ] || for file in "$note"/*.json; do [ ! -e "$file" ] || cat -- "$file" || exit; done
[ -z "$5" ] || api --fail "http://localhost/configs/$1_release_$5_done" || exit
printf '\\n%s\\n' ${END_OF_SAVED}
${PRINT_TASKS}`

export const SEND_REQUESTS = embedScript('products/stacks/sendRequests.sh', STACK_CONSTANTS)

export const sendScript = `${SEND_REQUESTS}
send_requests`

export const RECORDS = embedScript('products/stacks/releaseRecords.sh', STACK_CONSTANTS)

/** Argument: stack. */
export const releasesScript = `${API}
api "http://localhost/configs?$(filter "${RELEASE_LABEL}=$1")"`

/**
 * Attaches standard input to the stack's latest release, as a swarm config named
 * `STACK_release_NUMBER_SUFFIX`. Arguments: STACK SUFFIX.
 */
export const restoredScript = `${API}
${RECORDS}
list_records "$1" || exit
[ -n "$last" ] || exit 0
api --request DELETE "http://localhost/configs/$1_release_\${last}_$2" >/dev/null
create_record "$1" "\${last}_$2" ''`

export const beginScript = embedScript('products/stacks/beginRelease.sh', STACK_CONSTANTS)

/**
 * Prints the data for comparing a stack with an earlier release. Arguments: STACK RELEASE-NUMBER.
 * The output has one line each for the services, the networks, the `host` network, the `bridge` network, and the config with the
 * release's specs. Then it has a line `ID NAME` for each secret and config.
 */
export const retainedReleaseScript = `${API}
api "http://localhost/services?$(filter "${STACK_LABEL}=$1")" http://localhost/networks \\
  'http://localhost/networks/host?scope=swarm' 'http://localhost/networks/bridge?scope=swarm' \\
  "http://localhost/configs/$1_release_$2_done" || exit
docker secret ls --format '{{.ID}} {{.Name}}' && docker config ls --format '{{.ID}} {{.Name}}'`

export const noteScript = embedScript('products/stacks/saveUndoRecord.sh')

/**
 * Marks a release as successful, and saves its service specs, which come on standard input. Arguments: UNDO-RECORD STACK RUN-ID.
 */
export const finishScript = `${API}
${UNDO_RECORD_FUNCTIONS}
${RECORDS}
end_release "$2" 'done' "$3"
open_note "$1"
rm -f -- "\${note%/*}"/*/unfinished`

export const reviveScript = embedScript('products/stacks/revive.sh', STACK_CONSTANTS)

/**
 * Rolls a stack back to an earlier release, by sending the service updates from standard input. Arguments: STACK STACK-FOLDER.
 */
export const returnScript = `${SEND_REQUESTS}
mkdir -p -- "$2" && date +%s >"$2/deployed" || exit
send_requests
let_update_begin`

export const secretScript = embedScript('products/stacks/createSecret.sh', STACK_CONSTANTS)

/** Creates a swarm config from standard input, unless the config exists. Arguments: NAME FLAG… */
export const configScript = `name=$1
shift
docker config inspect "$name" >/dev/null 2>&1 || docker config create "$@" "$name" -`

/**
 * Removes secrets and configs. Each argument is `secret NAME` or `config NAME`. Errors are ignored, because the swarm refuses to
 * remove an object that another stack still uses.
 */
export const removeScript = `for object; do docker "\${object% *}" rm "\${object#* }" 2>&1; done
exit 0`

/** Arguments: the stacks. */
export const removeStacksScript = 'docker stack rm "$@"'

export const deployScript = embedScript('products/stacks/deploy.sh', STACK_CONSTANTS)

export const beforeReleaseScript = embedScript('products/stacks/beforeRelease.sh', STACK_CONSTANTS)

/** Prints the last log lines of the task `$task` and the output of its failed health check. Always exits with 1. */
export const SHOW_FAILED_TASK = `[ "$task" != - ] || exit 1
timeout 10 docker service logs --raw --tail 10 "$task" >&2
for container in $(docker ps --all --quiet --filter "label=com.docker.swarm.task.id=$task"); do
  docker inspect --format '{{with index .State "Health"}}{{range .Log}}{{if .ExitCode}}{{printf "health check: %.300q\\n" .Output}}{{end}}{{end}}{{end}}' \\
    "$container" | grep . | tail -n 1 >&2
done
exit 1`

/**
 * Marks a release as failed, and prints the logs of the failed task. The output of a failed health check is included only if the
 * container ran on this host. Argument: STACK. Standard input: `TASK-ID REASON`, or nothing if the release has not failed.
 */
export const reportScript = `read -r task reason
[ -n "$task" ] || exit 0
${API}
${RECORDS}
echo "${CAUSE_PREFIX}$reason" >&2
echo "$reason" | end_release "$1" failed
${SHOW_FAILED_TASK}`
