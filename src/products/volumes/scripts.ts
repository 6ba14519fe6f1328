// The shell scripts that find and replace volumes on their nodes, and stop and start their services on a manager.
import { STACK_LABEL } from '../stacks/compose/spec.ts'
import { API, SEND_REQUESTS, SHOW_FAILED_TASK } from '../stacks/scripts.ts'
import { NO_STACK } from './declared.ts'
import { SIZE_COPY, VOLUME_MB } from './room.ts'

/** The label of the configs in which a swarm records where a volume lies. Its value is the volume's name. */
export const HOME_LABEL = 'runbook.volume'
/** The label of a service that runbook has stopped. Its value is `REPLICAS HOST`: how it starts again. */
export const HELD_LABEL = 'runbook.held'

/**
 * The file beside a volume's data that tells a restored copy from one that a task has created. It goes with the volume.
 * It is executable while the service has not shown the restored data: a second file would change the time of the volume's birth.
 */
const RESTORED_MARK = 'runbook-restored'
/** Where the marks of bind mounts lie. */
const FOLDER_MARKS = '/var/lib/runbook/restored-folders'

/**
 * - `find_volume NAME` sets `$data` to the volume's folder and `$mark` to the path of its mark, or returns 1 if there is none.
 *   A second argument is the engine's answer about it, followed by the status.
 * - `await_unused NAME` waits until no container runs with the volume.
 */
export const VOLUMES = `${API}
fail() { echo "runbook: $*" >&2; exit 3; }
find_volume() {
  case $1 in /*)
    data=$(readlink -m "$1") mark=${FOLDER_MARKS}/$(echo "$1" | cksum | cut -d ' ' -f 1)
    [ -e "$data" ]
    return ;;
  esac
  answer=\${2-}
  [ -n "$answer" ] || answer=$(api --write-out ' %{http_code}' "http://localhost/volumes/$1") || exit
  case $answer in
  *' 404') return 1 ;;
  *'"Options":{"'*) fail "volume $1 has driver options, so its data is no folder on this host" ;;
  *'"Driver":"local"'*'"Mountpoint":"'*' 200') data=\${answer##*'"Mountpoint":"'} && data=\${data%%'"'*} ;;
  *) fail "volume $1 is no local volume: $answer" ;;
  esac
  mark=\${data%/*}/${RESTORED_MARK}
}
is_filled() {
  [ -d "$data" ] || return 1
  first=$(find "$data" -mindepth 1 -print -quit) || [ -n "$first" ] || exit
  [ -n "$first" ]
}
await_unused() {
  for _ in $(seq 120); do
    users=$(docker ps --format '{{.Names}}' --filter "volume=$1") || exit
    [ -n "$users" ] || return 0
    sleep 1
  done
  fail "volume $1 is still in use by $users"
}
remove_volume() {
  await_unused "$1"
  docker ps --all --quiet --filter "volume=$1" | xargs -r docker rm --volumes >/dev/null 2>&1
  ! find_volume "$1" || docker volume rm "$1" >/dev/null
}`

/**
 * Arguments: the volumes. Prints `NAME BORN filled|empty [restored [uncounted]]` for each that this host has. The folder around the data changes
 * only when the volume is created or replaced, so its time tells one copy from another. For a bind mount its own birth time does.
 */
export const copiesScript = `${VOLUMES}
urls=
for name; do case $name in /*) ;; *) urls="$urls http://localhost/volumes/$name" ;; esac; done
[ -z "$urls" ] || answers=$(api --write-out ' %{http_code}\\t' $urls) || exit
tab=$(printf '\\t')
for name; do
  case $name in /*) own= ;; *) own=\${answers%%"$tab"*} answers=\${answers#*"$tab"} ;; esac
  find_volume "$name" "$own" && [ -e "$data" ] || continue
  case $name in /*) born=$(stat -c %W "$data") ;; *) born=$(stat -c %Y "\${data%/*}") ;; esac || exit
  if is_filled; then state=filled; else state=empty; fi
  # A folder's mark outlives it.
  case $name in /*) since=$born ;; *) since=0 ;; esac
  if [ -e "$mark" ] && [ "$(stat -c %Y "$mark")" -ge "$since" ]; then
    state="$state restored"
    [ ! -x "$mark" ] || state="$state uncounted"
  fi
  echo "$name $born $state"
done`

export const SERVICE_LABEL = 'com.docker.swarm.service.name'

/** A template for `docker inspect`: a line about the container, then a line for each of its volumes. */
const TASK_FORMAT = [
  `{{index .Config.Labels "${STACK_LABEL}"}}|{{index .Config.Labels "${SERVICE_LABEL}"}}`,
  '|{{.State.Running}}|{{.Created}}|{{.State.StartedAt}}|{{range .HostConfig.Mounts}}{{.Source}} {{end}}',
  '{{range .Mounts}}{{if .Name}}{{println}}{{.Name}}|{{.Source}}|{{.Destination}}{{end}}{{end}}',
].join('')

/**
 * `list_anonymous LABEL` prints `VOLUME STACK SERVICE current|earlier written|unwritten PATH` for each anonymous volume of the containers
 * with that label. A current task runs, or is the newest of its service.
 * Docker copies the image's files into a new volume before the start, and keeps their times. Those files do not count as written.
 */
export const ANONYMOUS = `list_anonymous() {
  containers=$(api --fail "http://localhost/containers/json?all=1&$(filter "$1")") || exit
  printf %s "$containers" | grep -q '"Name":"[0-9a-f]\\{64\\}"' || return 0
  containers=$(docker ps --all --quiet --filter "label=$1") || exit
  services=
  for id in $containers; do
    lines=$(docker inspect --format '${TASK_FORMAT}' "$id" 2>&1) ||
      case $lines in *[Nn]'o such'*) continue ;; *) fail "$lines" ;; esac
    IFS='|' read -r stack service running created started named <<END
$lines
END
    case "$running$services " in false*" $service "*) task=earlier ;; *) task=current ;; esac
    services="$services $service"
    printf '%s\\n' "$lines" | sed 1d | while IFS='|' read -r volume folder path; do
      case " $named " in *" $volume "*) continue ;; esac
      written=$(find "$folder" -ignore_readdir_race -type f \\( -newermt "$created" -o -newerct "$started" \\) -print -quit 2>/dev/null) ||
        [ ! -d "$folder" ] || written=unknown
      case $started in 0001-*) written= ;; esac
      if [ -n "$written" ]; then state=written; else state=unwritten; fi
      echo "$volume $stack $service $task $state $path"
    done
  done
}`

/** Arguments: the stacks. Prints the anonymous volumes of their tasks on this host. One request tells which stacks have any. */
export const anonymousScript = `${VOLUMES}
${ANONYMOUS}
all=$(api --fail "http://localhost/containers/json?all=1&$(filter ${STACK_LABEL})") || exit
owners=$(printf '%s\\n' "$all" | sed 's/{"Id":"/\\n/g' | sed -n '/"Name":"[0-9a-f]\\{64\\}"/p') || exit
for stack; do
  case $owners in *"\\"${STACK_LABEL}\\":\\"$stack\\""*) list_anonymous "${STACK_LABEL}=$stack" ;; esac
done`

/**
 * Arguments: the services that are about to be stopped. Moves the data of their anonymous volumes into named ones, which the swarm
 * does not delete. A mount follows its folder, so a running task writes on into the named volume until it ends.
 */
export const setAsideScript = `${VOLUMES}
${ANONYMOUS}
for name; do
  volumes=$(list_anonymous "${SERVICE_LABEL}=$name") || exit
  printf '%s\\n' "$volumes" | while read -r volume _ _ task state path; do
    [ "$state" = written ] && find_volume "$volume" || continue
    live=$data aside=$name.$(printf %.12s "$volume").before-$(date -u +%Y%m%dT%H%M%SZ)
    docker volume create "$aside" >/dev/null && find_volume "$aside" && mv -T "$live" "$data" && mkdir "$live" || exit
    echo "$path of the $task task of $name is now volume $aside"
  done || exit
done`

/** Arguments: the stacks. Prints one line each: the nodes, the records of the volumes, and the services and tasks of each stack. */
export const usesScript = `${API}
for stack; do
  shift
  set -- "$@" "http://localhost/services?$(filter "${STACK_LABEL}=$stack")" "http://localhost/tasks?$(filter "${STACK_LABEL}=$stack")"
done
api http://localhost/nodes "http://localhost/configs?$(filter ${HOME_LABEL})" "$@"`

/**
 * Standard input: a line `VOLUME STACK HOST [BORN filled|empty [RESTORE] [former=HOST …]]` for each volume whose home to record, or `VOLUME` alone to
 * forget it. A config cannot change, so the newest counts. A volume that was barred on this host is opened again.
 */
export const recordScript = `${VOLUMES}
while read -r name stack home; do
  [ -n "$name" ] || continue
  older=$(docker config ls --quiet --filter "label=${HOME_LABEL}=$name") || exit
  set -- --label "${HOME_LABEL}=$name"
  [ "$stack" = ${NO_STACK} ] || set -- "$@" --label "${STACK_LABEL}=$stack"
  [ -z "$stack" ] || echo "$home" | docker config create "$@" \\
    "runbook_volume_$(date +%s%N)" - >/dev/null || exit
  echo "$older" | xargs -r docker config rm >/dev/null || exit
  ! find_volume "$name" || mkdir -p "$data" || exit
done`

/** Arguments: `VOLUME` for each. Leaves a volume that is missing here without its folder, so that no task can start with it. */
export const barScript = `${VOLUMES}
for name; do
  find_volume "$name" || { docker volume create "$name" >/dev/null && find_volume "$name" && rmdir "$data"; } || exit
done`

/** `name_loader` prints the name of the loader of the service `$name`. */
export const LOADER_NAME = `name_loader() { echo "runbook-loader-$(echo "$name" | cksum | cut -d ' ' -f 1)"; }`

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

/**
 * Checks the room for the largest archive and all new copies. What an earlier attempt has left counts towards them.
 * Six arguments for each volume: the staging volume, the archive's path, its megabytes, the volume, the megabytes that its data took
 * or '', and the id of its new copy or ''. A copy with that id is in place, and needs no more room.
 * A bind mount's copy goes on to the folder's disk. What a mount point had goes to the disk around it.
 */
export const roomScript = `${VOLUMES}
${SIZE_COPY}
claim_folder() {
  if mountpoint -q "$data"; then
    claim "$data" "$size" && claim "\${data%/*}/" "${VOLUME_MB}"
  elif [ "$(claim "\${data%/*}/" 0 | cut -d ' ' -f 4-)" != "$(claim "$volumes" 0 | cut -d ' ' -f 4-)" ]; then
    claim "\${data%/*}/" "$size"
  fi
}
claims=$(
  spool=\${2%/*} largest=0
  while [ $# -gt 0 ]; do
    staged=0
    ! find_volume "$1" || staged=${VOLUME_MB}
    if ! { find_volume "$4" && grep -qsxF -e "$6" "$mark"; }; then
      [ "$3" -le $largest ] || [ -e "$2" ] || largest=$3
      size_copy "$4" "$5" "$3" && claim "$volumes" $((size - \${staged:-0})) || exit
      [ "$4" = "\${4#/}" ] || claim_folder || exit
    fi
    shift 6
  done
  claim "$spool" $largest
) || exit
echo "$claims" | require_room 'the restore'`

/** Takes the arguments of `roomScript` for one volume. Clears what an earlier attempt has left, and checks the room. */
export const prepareScript = `${VOLUMES}
remove_volume "$1" && rm -f "$2" && (umask 077 && mkdir -p "\${2%/*}") || exit
${roomScript}`

/**
 * Shell functions that put `$staged` in the place of `$live`. A bind mount's data first goes to its own disk. A mount point
 * cannot be renamed, so its entries are.
 */
const SWAPS = `swap_volume() {
  if is_filled; then
    docker volume create "$1" >/dev/null && find_volume "$1" && mv -T "$live" "$data" || exit
    echo "what it replaces is now volume $1"
  fi
  mv -T "$staged" "$live" || exit
}
move_entries() { find "$1" -mindepth 1 -maxdepth 1 ! -name '.runbook-*' -exec mv -t "$2" {} +; }
swap_folder() {
  if mountpoint -q "$live"; then new=$live/.runbook-restoring; else new=$live.restoring; fi
  mkdir -p ${FOLDER_MARKS} && rm -rf "$new" && mv -T "$staged" "$new" && sync -f "$new" || { rm -rf "$new"; exit 1; }
  aside=$live.before-$time
  if mountpoint -q "$live"; then
    old=$live/.runbook-before-$time
    mkdir "$old" && chmod --reference="$live" "$old" && chown --reference="$live" "$old" && move_entries "$live" "$old" || exit
    move_entries "$new" "$live" && chown --reference="$new" "$live" && chmod --reference="$new" "$live" && rmdir "$new" || exit
    mv -T "$old" "$aside" || exit
  else
    mv -T "$live" "$aside" && mv -T "$new" "$live" || exit
  fi
  rmdir "$aside" 2>/dev/null || echo "what it replaces is now $aside"
}`

/**
 * Arguments: volume, the staging volume, the stack, the id of the new copy. Renames folders only, so the volume is never half
 * restored. A copy with that id, which an interrupted attempt has put there, stays if nothing in it has changed since.
 */
export const swapScript = `${VOLUMES}
${SWAPS}
await_unused "$2"
find_volume "$2" && [ -d "$data" ] || fail "volume $2 is gone"
staged=$data
sync -f "$staged" || exit
await_unused "$1"
case $1 in
/*) find_volume "$1" || mkdir -p "$data" ;;
*) find_volume "$1" || { docker volume create --label "${STACK_LABEL}=$3" "$1" >/dev/null && find_volume "$1"; } ;;
esac || exit
live=$data live_mark=$mark time=$(date -u +%Y%m%dT%H%M%SZ)
if [ "$(cat "$mark" 2>/dev/null)" = "$4" ] && changed=$(find "$live" -cnewer "$mark" -print -quit) && [ -z "$changed" ]; then
  remove_volume "$2"
  exit
fi
case $1 in /*) swap_folder ;; *) swap_volume "$1.before-$time" ;; esac
echo "$4" >"$live_mark" && chmod a-x "$live_mark" && sync -f "$live" || exit
remove_volume "$2"`
