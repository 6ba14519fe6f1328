// The shell scripts that find and replace volumes on their nodes, and stop and start their services on a manager.
import { embedScript } from '../../embed/script.ts'
import { CAUSE_PREFIX } from '../../plan/failureCause.ts'
import {
  CHANGED_DURING_COPY,
  COPY_DIFFERS,
  DATABASE_CHANGED,
  COPY_HAS_LESS,
  COUNT_FAILED,
  DUMP_LACKS,
  LOAD_COMPLAINED,
  NEW_SERVER,
  LOGIN_REFUSED,
  MAY_NOT_FIT,
} from '../../findings/volumes.ts'
import { STORE_ERROR_PREFIX, WORKING_LINE } from '../../plan/progressLines.ts'
import { RUN_USER_COMMAND } from '../backupSets/dataScripts.ts'
import { SPARE_MB } from '../backupSets/scripts.ts'
import { NOT_WHOLE } from '../backupSets/trials.ts'
import { SOCKET_CURL } from '../docker/engineApi.ts'
import { STACK_LABEL } from '../stacks/compose/spec.ts'
import { API, SEND_REQUESTS, SHOW_FAILED_TASK } from '../stacks/scripts.ts'
import { NO_STACK } from './declared.ts'
import { VOLUME_MB } from './room.ts'

/** The label of the swarm configs that record which node has a volume. Its value is the volume's name. */
export const VOLUME_RECORD_LABEL = 'runbook.volume'
/**
 * The label that marks a service as stopped by runbook. Its value, `REPLICAS HOST`, gives the replica count
 * and the node for the restart.
 */
export const RESTART_LABEL = 'runbook.held'

export const SERVICE_LABEL = 'com.docker.swarm.service.name'

export const VOLUME_CONSTANTS = {
  ...{ SOCKET_CURL, RUN_USER_COMMAND, SPARE_MB, VOLUME_MB, STORE_ERROR_PREFIX, WORKING_LINE },
  ...{ STACK_LABEL, SERVICE_LABEL, HOME_LABEL: VOLUME_RECORD_LABEL, NO_STACK },
  ...{ CHANGED_DURING_COPY, DATABASE_CHANGED, COPY_HAS_LESS, COUNT_FAILED, LOAD_COMPLAINED },
  ...{ DUMP_LACKS, COPY_DIFFERS, NEW_SERVER, LOGIN_REFUSED, MAY_NOT_FIT, NOT_WHOLE },
}

export const VOLUMES = embedScript('products/volumes/volumes.sh', VOLUME_CONSTANTS)
export const copiesScript = embedScript('products/volumes/listCopies.sh', VOLUME_CONSTANTS)
export const ANONYMOUS = embedScript('products/volumes/anonymous.sh', VOLUME_CONSTANTS)

/**
 * Prints the anonymous volumes of the stacks' tasks on this host. A first request finds out which stacks have such volumes, so
 * that the other stacks can be skipped. Arguments: the names of the stacks.
 */
export const anonymousScript = `${VOLUMES}
${ANONYMOUS}
all=$(api --fail "http://localhost/containers/json?all=1&$(filter ${STACK_LABEL})") || exit
owners=$(printf '%s\\n' "$all" | sed 's/{"Id":"/\\n/g' | sed -n '/"Name":"[0-9a-f]\\{64\\}"/p') || exit
for stack; do
  case $owners in *"\\"${STACK_LABEL}\\":\\"$stack\\""*) list_anonymous "${STACK_LABEL}=$stack" ;; esac
done`

export const setAsideScript = embedScript('products/volumes/setAside.sh', VOLUME_CONSTANTS)

/**
 * Prints one line of JSON each for the nodes, the configs with the volume locations, and each stack's services and tasks.
 * Arguments: the names of the stacks.
 */
export const usesScript = `${API}
for stack; do
  shift
  set -- "$@" "http://localhost/services?$(filter "${STACK_LABEL}=$stack")" "http://localhost/tasks?$(filter "${STACK_LABEL}=$stack")"
done
api http://localhost/nodes "http://localhost/configs?$(filter ${VOLUME_RECORD_LABEL})" "$@"`

export const recordScript = embedScript('products/volumes/recordHome.sh', VOLUME_CONSTANTS)

/**
 * Prevents tasks from starting on this host with an empty volume. Arguments: the names of the volumes.
 * Each missing volume is created without its data folder, so that mounting it fails.
 */
export const barScript = `${VOLUMES}
for name; do
  find_volume "$name" || { docker volume create "$name" >/dev/null && find_volume "$name" && rmdir "$data"; } || exit
done`

export const LOADER_NAME = embedScript('products/volumes/loaderName.sh')

/**
 * Runs `usesScript`, and then prints the name of the temporary service that loads dumps for SERVICE. Arguments: SERVICE STACK…
 */
export const userSpecsScript = `${LOADER_NAME}
name=$1
shift
${usesScript} || exit
name_loader`

/**
 * Removes any temporary dump-loading copies of the given services, and then sends the service updates from standard input.
 * Arguments: the services to stop or start.
 */
export const changeScript = `${SEND_REQUESTS}
${LOADER_NAME}
for name; do api --output /dev/null --request DELETE "http://localhost/services/$(name_loader)" || exit; done
send_requests`

/**
 * Updates the services (`changeScript`), and then saves the volume's new location from `$RECORD` (`recordScript`). Both run as a
 * single command on the host, so that an interrupted run cannot stop between them.
 */
export const rehomeScript = `${changeScript}
printf %s "$RECORD" | (
${recordScript}
)`

/**
 * Reports a service that failed to start, with its task's logs. Standard input: `TASK-ID REASON`, or an empty
 * line if nothing failed.
 */
export const reportStartScript = `read -r task reason
[ -n "$task" ] || exit 0
echo "${CAUSE_PREFIX}$reason" >&2
${SHOW_FAILED_TASK}`

export const roomScript = embedScript('products/volumes/checkRoom.sh', VOLUME_CONSTANTS)

/**
 * Deletes the staging volume and archive that an earlier attempt may have left, and then checks the free disk space.
 * Arguments: the six arguments that `roomScript` takes for one volume.
 */
export const clearStagingAndCheckSpaceScript = `${VOLUMES}
remove_volume "$1" && { [ -n "$KEEPS_ARCHIVE" ] || rm -f "$2"; } && (umask 077 && mkdir -p "\${2%/*}") || exit
${roomScript}`

export const swapScript = embedScript('products/volumes/swap.sh', VOLUME_CONSTANTS)
