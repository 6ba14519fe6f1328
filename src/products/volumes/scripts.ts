// The shell scripts that find and replace volumes on their nodes, and stop and start their services on a manager.
import { embedScript } from '../../embed/script.ts'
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

/** The label of the configs in which a swarm records where a volume lies. Its value is the volume's name. */
export const VOLUME_RECORD_LABEL = 'runbook.volume'
/** The label of a service that runbook has stopped. Its value is `REPLICAS HOST`: how it starts again. */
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

/** Arguments: the stacks. Prints the anonymous volumes of their tasks on this host. One request tells which stacks have any. */
export const anonymousScript = `${VOLUMES}
${ANONYMOUS}
all=$(api --fail "http://localhost/containers/json?all=1&$(filter ${STACK_LABEL})") || exit
owners=$(printf '%s\\n' "$all" | sed 's/{"Id":"/\\n/g' | sed -n '/"Name":"[0-9a-f]\\{64\\}"/p') || exit
for stack; do
  case $owners in *"\\"${STACK_LABEL}\\":\\"$stack\\""*) list_anonymous "${STACK_LABEL}=$stack" ;; esac
done`

export const setAsideScript = embedScript('products/volumes/setAside.sh', VOLUME_CONSTANTS)

/** Arguments: the stacks. Prints one line each: the nodes, the records of the volumes, and the services and tasks of each stack. */
export const usesScript = `${API}
for stack; do
  shift
  set -- "$@" "http://localhost/services?$(filter "${STACK_LABEL}=$stack")" "http://localhost/tasks?$(filter "${STACK_LABEL}=$stack")"
done
api http://localhost/nodes "http://localhost/configs?$(filter ${VOLUME_RECORD_LABEL})" "$@"`

export const recordScript = embedScript('products/volumes/recordHome.sh', VOLUME_CONSTANTS)

/** Arguments: `VOLUME` for each. Leaves a volume that is missing here without its folder, so that no task can start with it. */
export const barScript = `${VOLUMES}
for name; do
  find_volume "$name" || { docker volume create "$name" >/dev/null && find_volume "$name" && rmdir "$data"; } || exit
done`

export const LOADER_NAME = embedScript('products/volumes/loaderName.sh')

/** Arguments: a service, then those of `usesScript`. Prints the name of the service's loader last. */
export const userSpecsScript = `${LOADER_NAME}
name=$1
shift
${usesScript} || exit
name_loader`

/** Arguments: the services to stop or start. Removes their loaders, and sends the requests on standard input. */
export const changeScript = `${SEND_REQUESTS}
${LOADER_NAME}
for name; do api --output /dev/null --request DELETE "http://localhost/services/$(name_loader)" || exit; done
send_requests`

/** Does what `changeScript` does, then `recordScript` with `$RECORD`. As one job, no interruption comes between the two. */
export const rehomeScript = `${changeScript}
printf %s "$RECORD" | (
${recordScript}
)`

/** Standard input: the member `failure` of `stack.tasks`. */
export const reportStartScript = `read -r task reason
[ -n "$task" ] || exit 0
echo "$reason" >&2
${SHOW_FAILED_TASK}`

export const roomScript = embedScript('products/volumes/checkRoom.sh', VOLUME_CONSTANTS)

/** Takes the arguments of `roomScript` for one volume. Clears what an earlier attempt has left, and checks the room. */
export const clearStagingAndCheckSpaceScript = `${VOLUMES}
remove_volume "$1" && { [ -n "$KEEPS_ARCHIVE" ] || rm -f "$2"; } && (umask 077 && mkdir -p "\${2%/*}") || exit
${roomScript}`

export const swapScript = embedScript('products/volumes/swap.sh', VOLUME_CONSTANTS)
