// The shell scripts that bring services out of a broken or jammed update.
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { STACK_LABEL } from './compose/spec.ts'
import { API, LET_UPDATE_BEGIN, RECORDS, SPECS } from './scripts.ts'

/** Returns the command of `sed` that changes one setting in a spec's `UpdateConfig`. */
const renderUpdateEdit = (key: string, from: string, to: string): string =>
  `s/\\("UpdateConfig":{[^}]*"${key}":"\\)${from}/\\1${to}/`

const STOP_OLD_TASKS_FIRST = renderUpdateEdit('Order', 'start-first', 'stop-first')
/** Keeps the swarm from answering a failure on the way back with a rollback, which would bring the broken release again. */
const FORBID_ROLLBACK = renderUpdateEdit('FailureAction', 'rollback', 'pause')

/**
 * Shell functions for updates in the order stop-first, which needs no spare place and leaves no surplus task.
 * `post_stop_first` sends `$spec` for the service `$name` in that order. `finish_updates NAME…` waits for the end of these services'
 * updates, and gives them their own `UpdateConfig` back. A paused update stays as it is, since it would stop one more task.
 */
const STOP_FIRST = `edited=
post_stop_first() {
  own=$spec
  spec=$(cut_text "$own" '${STOP_OLD_TASKS_FIRST}; ${FORBID_ROLLBACK}')
  [ "$spec" = "$own" ] || edited="$edited $name=$(cut_update_config "$own")"
  post_spec "$name/update?version=$version" && ${LET_UPDATE_BEGIN}
}
is_updating() { read_service "$1" && case $update in updating | rollback_started) ;; *) false ;; esac; }
finish_updates() {
  deadline=$(($(date +%s) + 300))
  for name; do
    while is_updating "\${name%=*}" && [ "$(date +%s)" -lt $deadline ]; do sleep 1; done
  done
  for edit in $edited; do
    name=\${edit%=*}
    read_service "$name" || return
    [ "$update" = paused ] || post_update_config "\${edit#*=}" || return
  done
}`

/**
 * Gives each service in `$REVERTS` the spec of its healthy tasks, and waits until that update ends. A swarm updates tasks in any
 * order, so a second broken release would otherwise stop a healthy task while the first still keeps one down.
 * The deployment goes on if the earlier release does not come up either, since it may be the repair.
 * The updates of the services in `$BUSY` are awaited too.
 */
export const revertScript = `${API}
${SPECS}
${STOP_FIRST}
for revert in $REVERTS; do
  name=\${revert%=*}
  read_service "$name" && revert_spec "\${revert#*=}" && post_stop_first || exit
  echo "Returning $name to the release that last ran"
done
for name in $BUSY; do echo "Waiting for the swarm to finish its update of $name"; done
finish_updates $REVERTS $BUSY`

/**
 * Finishes the updates of the services in `$JAMS`. Another update looks at all slots anew, and stops their surplus tasks.
 * The swarm no longer places a pending task once its service has changed (`noSuitableNode`), so then all tasks are replaced.
 */
export const unjamScript = `${API}
${SPECS}
${STOP_FIRST}
for jam in $JAMS; do
  name=\${jam%=*}
  read_service "$name" || exit
  count=$(cut_text "$spec" 's/.*"ForceUpdate":\\([0-9]*\\).*/\\1/')
  [ "$jam" = "$name" ] || spec=$(cut_text "$spec" "s/\\"ForceUpdate\\":$count/\\"ForceUpdate\\":$((count + 1))/")
  post_stop_first || exit
  echo "Finishing the update of $name with stop-first, since the swarm does not go on"
done
finish_updates $JAMS`

/**
 * Arguments: undo record, stack, its folder. A paused update to the saved spec stays paused, since it would stop one more task.
 * `$CROWDED` is the member of `stack.tasks`.
 */
export const undoScript = `${API}
${UNDO_RECORD_FUNCTIONS}
${SPECS}
${RECORDS}
open_note "$1"
[ -d "$note" ] || { echo "the undo record $note is gone" >&2; exit 1; }
names=$(list_names service "${STACK_LABEL}=$2") || exit
mkdir -p -- "$3" && date +%s >"$3/deployed" || exit
end_release "$2" undone "$(cat "$note/run")" </dev/null
for name in $names; do [ -e "$note/$name.json" ] || docker service rm "$name" || exit; done
for file in "$note"/*.json; do
  [ -e "$file" ] || exec docker stack rm "$2"
  name=$(basename "$file" .json)
  saved=$(sed '${FORBID_ROLLBACK}' "$file") || exit
  case " $CROWDED " in *" $name "*) saved=$(cut_text "$saved" '${STOP_OLD_TASKS_FIRST}') ;; esac
  path=create
  if echo "$names" | grep -qxF "$name"; then
    read_service "$name" || exit
    keep_replicas
    saved=$(keep_pin "$spec" "$saved")
    [ "$update" != paused ] || [ "$(set_update_config "$spec")" != "$(set_update_config "$saved")" ] || continue
    path=$name/update?version=$version
  fi
  spec=$saved && post_spec "$path" || exit
done
${LET_UPDATE_BEGIN}`

/** Argument: undo record. Gives the services the `UpdateConfig` back that their undo has edited, and drops the record. */
export const dropNoteScript = `${API}
${UNDO_RECORD_FUNCTIONS}
${SPECS}
open_note "$1"
for file in "$note"/*.json; do
  grep -qsE '"UpdateConfig":[{][^}]*"(rollback|start-first)"' "$file" || continue
  name=$(basename "$file" .json)
  read_service "$name" && post_update_config "$(cut_update_config "$(cat "$file")")" || exit
done
rm -rf -- "\${note%/*}"`
