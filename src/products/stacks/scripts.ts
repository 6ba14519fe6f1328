// The shell scripts that read and deploy stacks on a manager. Secrets come in the environment.
import { BINARY_MARK } from '../../plan/exactFile.ts'
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { SOCKET_CURL } from '../docker/engineApi.ts'
import { IS_LOCAL_IMAGE } from '../docker/localImage.ts'
import { getMessagePattern } from '../dockerMessages.ts'
import { STACK_LABEL } from './compose/spec.ts'

/** The label of the secrets and configs that runbook has created. Its value is the playbook's name. */
export const OWNER_LABEL = 'runbook.playbook'

/**
 * Services are read from the Engine API, because `docker service inspect` adds defaults that the swarm does not store.
 * `list_specs KIND LABEL` prints each secret or config with that label in a line, from its name on, faster than Docker's client starts.
 */
export const API = `command -v docker >/dev/null || exit 127
api() { ${SOCKET_CURL} --silent --show-error --globoff "$@"; }
filter() { printf 'filters=%%7B%%22label%%22%%3A%%5B%%22%s%%22%%5D%%7D' "$1"; }
list_specs() {
  objects=$(api --fail "http://localhost/$1s?$(filter "$2")") || return
  printf '%s\\n' "$objects" | sed 's/"Spec":{"Name":/\\n{"Name":/g' | sed 1d
}
list_names() { specs=$(list_specs "$@") && printf %s "$specs" | cut -d '"' -f 4; }`

/**
 * A swarm never gives a secret back. So each has a label with a random salt and the digest of salt and content, and the
 * manager compares it. `list_secrets STACK` prints `NAME ID same|other`, where the content is in `$SECRET_ID`.
 * The salt of an exact copy of a file begins with `x`. Earlier versions dropped a file's final line break, and their secrets stay.
 */
const SECRETS = `sign() { printf '%s:' "$1"; { printf %s "$1"; printenv "SECRET_$2"; } | sha256sum | cut -c -64; }
sign_trimmed() (
  text=$(printenv "SECRET_$2") && export "SECRET_$2=\${text%"$(printf '\\r')"}"
  case $1 in x*) ;; *) sign "$@" ;; esac
)
list_secrets() {
  listed=$(list_specs secret "${STACK_LABEL}=$1") || return
  printf '%s\\n' "$listed" | sed -n 's/^{"Name":"\\([^"]*\\)".*"runbook.check":"\\([^"]*\\)".*"runbook.id":"\\([^"]*\\)".*/\\1 \\3 \\2/p' | while read -r name id check; do
    if [ "$check" = "$(sign "\${check%:*}" "$id")" ] || [ "$check" = "$(sign_trimmed "\${check%:*}" "$id")" ]
    then echo "$name $id same"; else echo "$name $id other"; fi
  done
}`

/** Arguments: stack, then its secret variables. Their values come back, since the services' environments have them anyway. */
export const servicesScript = `${API}
${SECRETS}
api "http://localhost/services?$(filter "${STACK_LABEL}=$1")" http://localhost/networks \\
  'http://localhost/networks/host?scope=swarm' 'http://localhost/networks/bridge?scope=swarm' || exit
secrets=$(list_secrets "$1") && configs=$(list_names config "${STACK_LABEL}=$1%22%2C%22${OWNER_LABEL}") || exit
echo "$secrets" | sed 's/^./secret &/'
echo "$configs" | sed 's/^./config &/'
shift
for name; do echo "variable $name $(printenv "RUNBOOK_VAR_$name" | base64 | tr -d '\\n')"; done`

const PRINT_TASKS = `answers=$(api "http://localhost/services?$(filter "${STACK_LABEL}=$1")" "http://localhost/tasks?$(filter "${STACK_LABEL}=$1")") || exit
printf '%s\\n' "$answers" "$(date +%s.%N) $(cat "$2/deployed" 2>/dev/null)"
open_note "$3"
set -- "$note"/*/unfinished
if [ -e "$1" ]; then echo unfinished; else echo; fi
case $answers in *'"Mode":{"Global'*) api http://localhost/nodes ;; esac`

/**
 * Arguments: stack, its folder, the folder of its undo records. Prints one line each: services, tasks, the present time and that of
 * the last deployment, `unfinished` if that deployment has not come up, and the nodes if a service is global.
 */
export const tasksScript = `${API}
${UNDO_RECORD_FUNCTIONS}
${PRINT_TASKS}`

export const allServicesScript = `${API}
api http://localhost/services http://localhost/networks`

export const nodesScript = `${API}
api http://localhost/nodes`

/** Arguments: `KIND NAME` for each network, secret or config. Prints the status with which the engine answers for each. */
export const externalScript = `${API}
for object; do
  api --output /dev/null --write-out '%{http_code}\\n' "http://localhost/\${object%% *}s/\${object#* }" || exit
done`

/** Argument: the playbook's name. */
export const ownedScript = `${API}
api "http://localhost/secrets?$(filter "${OWNER_LABEL}=$1")"`

/**
 * Arguments: `LOGIN IMAGES` for each batch, where `$LOGIN_N` has login N. The engine asks the registries, for all batches at once.
 * An image that no registry gives is `local` if it was built or loaded on this host.
 */
export const imagesScript = `${API}
${IS_LOCAL_IMAGE}
set -f
api http://localhost/_ping >/dev/null || exit
look_up() {
  printf 'header = "X-Registry-Auth: %s"\\n' "$(printenv "LOGIN_$1" | base64 | tr -d '\\n' | tr +/ -_)" |
    api --config - --max-time 20 --write-out '\\t' $(printf 'http://localhost/distribution/%s/json ' $2) 2>&1 |
    tr '\\n\\t' ' \\n' | for image in $2; do
    read -r answer || exit
    case $answer in *'"Descriptor"'*) ;; *) ! is_local "$image" || answer=local ;; esac
    printf '%s %.600s\\n' "$image" "$answer"
  done
}
while [ $# -gt 0 ]; do
  look_up "$1" "$2" &
  shift 2
done
wait`

export const END_OF_SAVED = '--'

/** Arguments: those of `tasksScript`, then an undo record or '', and a kept release or ''. First prints what that has saved. */
export const specsScript = `${API}
${UNDO_RECORD_FUNCTIONS}
open_note "$4"
[ -z "$4" ] || for file in "$note"/*.json; do [ ! -e "$file" ] || cat -- "$file" || exit; done
[ -z "$5" ] || api --fail "http://localhost/configs/$1_release_$5_done" || exit
printf '\\n%s\\n' ${END_OF_SAVED}
${PRINT_TASKS}`

/** Gives the swarm time to begin an update, so that the old tasks do not pass for the new ones. */
export const LET_UPDATE_BEGIN = 'sleep 1'

/** A script ends with this code if a service has changed since its request was made. */
export const OUTDATED_CODE = 75

/**
 * `send_requests` carries out the lines of its input, and exits if one fails: `update NAME VERSION SPEC`, `create NAME - SPEC`,
 * `remove NAME`, `say TEXT`, and `await NAME` for the end of an update, five minutes at most.
 * Docker's client is no way to send a spec: it would sort the constraints, and so make them differ from the Compose file.
 */
export const SEND_REQUESTS = `${API}
post_spec() {
  answer=$(printf %s "$spec" | api --header 'Content-Type: application/json' --data-binary @- "http://localhost/services/$1") || return
  case $answer in '{"message"'*) echo "Error response from daemon: $name: $answer" >&2 ;; *) return 0 ;; esac
  case $answer in *'${getMessagePattern('updateConflict').source}'*) return ${OUTDATED_CODE} ;; *) return 1 ;; esac
}
is_updating() { api --fail "http://localhost/services/$name" | grep -qE '"UpdateStatus":[{]"State":"(updating|rollback_started)"'; }
send_requests() {
  deadline=
  while read -r verb name version spec; do
    case $verb in
    update) post_spec "$name/update?version=$version" ;;
    create) post_spec create ;;
    remove) docker service rm "$name" ;;
    say) echo "$name $version $spec" ;;
    await)
      [ -n "$deadline" ] || { deadline=$(($(date +%s) + 300)) && ${LET_UPDATE_BEGIN}; }
      while is_updating && [ "$(date +%s)" -lt $deadline ]; do sleep 1; done ;;
    esac || exit
  done
}`

export const sendScript = `${SEND_REQUESTS}
send_requests`

/** The label of the configs in which a swarm keeps a stack's releases. Its value is the stack's name. */
export const RELEASE_LABEL = 'runbook.release'
export const RUN_LABEL = 'runbook.run'
export const KEPT_RELEASES = 10

/**
 * Shell functions for the records of releases. Each is a config with gzipped text, so every manager and every backup has it.
 * `STACK_release_7` is created when release 7 begins, and the same name with `_done`, `_failed` or `_undone` when it ends.
 * - `list_records STACK` sets `$configs`, their `$titles` and the `$last` number.
 * - `end_release STACK OUTCOME RUN` ends the last release, with standard input as the text. Only its own run undoes a done one.
 */
export const RECORDS = `list_records() {
  configs=$(api --fail "http://localhost/configs?$(filter "${RELEASE_LABEL}=$1")") || return
  titles=$(printf %s "$configs" | grep -o '"Name":"[^"]*' | cut -d '"' -f 4)
  last=$(echo "$titles" | sed 's/.*_release_//; s/_.*//' | sort -n | tail -n 1)
}
has_record_of_run() { case $configs in *"\\"${RUN_LABEL}\\":\\"$1\\""*) ;; *) return 1 ;; esac; }
create_record() {
  data=$(gzip | base64 | tr -d '\\n') && printf %s "$data" | base64 -d | gzip -t || return
  printf '{"Name":"%s","Labels":{"${STACK_LABEL}":"%s","${RELEASE_LABEL}":"%s","${RUN_LABEL}":"%s"},"Data":"%s"}' "$1_release_$2" "$1" "$1" "$3" "$data" |
    api --fail --header 'Content-Type: application/json' --data-binary @- http://localhost/configs/create >/dev/null
}
end_release() (
  list_records "$1" || { echo "the swarm has not recorded that the release is $2" >&2; exit 0; }
  [ -n "$last" ] || exit 0
  case $2:$(echo "$titles" | sed -n "s/.*_release_\${last}_//p") in
  *:*undone* | failed:?* | done:*done*) exit 0 ;;
  undone:*done*) has_record_of_run "$3" || exit 0 ;;
  esac
  create_record "$1" "\${last}_$2" "$3" || echo "the swarm has not recorded that release $last is $2" >&2
)`

/** Argument: stack. */
export const releasesScript = `${API}
api "http://localhost/configs?$(filter "${RELEASE_LABEL}=$1")"`

/**
 * Arguments: stack, run, and the number of a release to keep however old it is. Standard input: the operator, and in a
 * second line what is released. Records the next release, once in a run, and removes the oldest.
 */
export const beginScript = `${API}
${RECORDS}
list_records "$1" || exit
! has_record_of_run "$2" || exit 0
next=$((\${last:-0} + 1))
create_record "$1" $next "$2" || exit
echo "Release $next of stack $1"
for title in $titles; do
  number=\${title##*_release_}
  number=\${number%_*}
  [ $((next - number)) -lt ${KEPT_RELEASES} ] || [ "$number" = "$3" ] || api --request DELETE "http://localhost/configs/$title"
done`

/**
 * Arguments: stack, release. Prints one line each: the services, the networks, the swarm's own two networks, and the record of
 * the release's specs. Then `ID NAME` for each secret and config.
 */
export const keptScript = `${API}
api "http://localhost/services?$(filter "${STACK_LABEL}=$1")" http://localhost/networks \\
  'http://localhost/networks/host?scope=swarm' 'http://localhost/networks/bridge?scope=swarm' \\
  "http://localhost/configs/$1_release_$2_done" || exit
docker secret ls --format '{{.ID}} {{.Name}}' && docker config ls --format '{{.ID}} {{.Name}}'`

/**
 * Arguments: undo record, stack, run. Saves the specs of the release that last ran, once in a run, and marks the new release as
 * unfinished. If the release before is unfinished too and `$UNREADY` is set, that release's record is kept and copied.
 * Standard input: `SERVICE SPEC` in each line.
 */
export const noteScript = `${UNDO_RECORD_FUNCTIONS}
open_note "$1"
noted_run=
[ ! -e "$note/run" ] || noted_run=$(cat "$note/run") || exit
[ "$noted_run" != "$3" ] || exit 0
run=$3 records=\${note%/*}
umask 077
rm -rf -- "$records.new" && mkdir -p -- "$records.new" || exit
set -- "$records"/*/unfinished
set -- "\${1%/*}"/*.json
if [ -n "$UNREADY" ] && [ -e "$1" ] && [ -e "\${1%/*}/unfinished" ]; then
  cp -- "$@" "$records.new" || exit
  outdated=$note
else
  while read -r name spec; do printf '%s\\n' "$spec" >"$records.new/$name.json" || exit; done
  outdated=$records
fi
echo "$run" >"$records.new/run" && : >"$records.new/unfinished" || exit
rm -rf -- "$outdated" && mkdir -p -- "$records" && mv -- "$records.new" "$note"`

/** Arguments: undo record, stack, run. Notes that the release has come up, and records its specs: the lines of standard input. */
export const finishScript = `${API}
${UNDO_RECORD_FUNCTIONS}
${RECORDS}
end_release "$2" 'done' "$3"
open_note "$1"
rm -f -- "\${note%/*}"/*/unfinished`

/**
 * Starts new tasks in place of those that the swarm has given up, and leaves the others running. Standard input: an `update` for each service.
 * A swarm refills such slots only during a rollback (`UpdatableTasksInSlot`), so the service is rolled back to the spec that it has.
 * The update before that makes this spec the previous one, and the update after it clears the state of the rollback.
 * A rollback takes back whatever came between, so only the first request is bound to the version that was read.
 * After a restart of the engine, the swarm must first notice that the containers on this host are gone.
 */
export const reviveScript = `${SEND_REQUESTS}
lists_lost_task() {
  for task in $(docker service ps --quiet --no-trunc --filter desired-state=running --filter node=self "$name"); do
    [ -n "$(docker ps --quiet --filter "label=com.docker.swarm.task.id=$task")" ] || return 0
  done
  return 1
}
post_again() {
  for _ in 1 2 3 4 5; do
    ${LET_UPDATE_BEGIN}
    version=$(docker service inspect --format '{{.Version.Index}}' "$name") && post_spec "$name/update?version=$version$1" && return
  done
}
while read -r _ name version spec; do
  for _ in $(seq 30); do lists_lost_task || break; sleep 1; done
  post_spec "$name/update?version=$version" || exit
  post_again '&rollback=previous' && post_again '' || exit 1
  ${LET_UPDATE_BEGIN}
  echo "Started the ended tasks of $name again"
done`

/** Arguments: stack, its folder. Sends the requests that return the stack to a kept release. */
export const returnScript = `${SEND_REQUESTS}
mkdir -p -- "$2" && date +%s >"$2/deployed" || exit
send_requests
${LET_UPDATE_BEGIN}`

/**
 * Arguments: stack, id, name, the Compose file that gets the secret's present name, key, then flags. Creates the next generation
 * unless one has the content. Without a Compose file, nothing uses the secret, and its other generations are removed.
 * A text of several lines gets back the final line break that a reference drops, since keys in PEM form need it.
 * `$EXACT` is `x` if the content is an exact copy of a file.
 */
export const secretScript = `${API}
${SECRETS}
stack=$1 id=$2 base=$3 file=$4 key=$5
shift 5
generations=$(list_secrets "$stack") || exit
current=$(echo "$generations" | sed -n "s/ $id same$//p" | head -n 1)
if [ -z "$current" ]; then
  last=$(docker secret ls --format '{{.Name}}' | sed -n "s/^\${base}_v\\([1-9][0-9]*\\)$/\\1/p" | sort -n | tail -n 1)
  current=\${base}_v$((last + 1))
  check=$(sign "$EXACT$(od -An -N16 -tx1 /dev/urandom | tr -d ' \\n')" "$id")
  eval "content=\\$SECRET_$id"
  case $EXACT:$content in
  x:${BINARY_MARK}*) printf %s "\${content#*:}" | base64 -d ;;
  x:* | *'
') printf %s "$content" ;;
  *'
'*) printf '%s\\n' "$content" ;;
  *) printf %s "$content" ;;
  esac | docker secret create --label "runbook.id=$id" --label "runbook.check=$check" "$@" "$current" - >/dev/null || exit
  echo "Created secret $current"
fi
if [ -n "$file" ]; then
  echo "  \\"$key\\": { external: { name: \\"$current\\" } }" >>"$file"
else
  for name in $(echo "$generations" | sed -n "s/ $id other$//p"); do docker secret rm "$name" || exit; done
fi`

/** Arguments: name, then flags. The content is on standard input. */
export const configScript = `name=$1
shift
docker config inspect "$name" >/dev/null 2>&1 || docker config create "$@" "$name" -`

/** Arguments: `secret NAME` or `config NAME` for each. The swarm keeps what a service of another stack uses. */
export const removeScript = `for object; do docker "\${object% *}" rm "\${object#* }" 2>&1; done
exit 0`

/** Arguments: the stacks. */
export const removeStacksScript = 'docker stack rm "$@"'

/**
 * Arguments: the stack's folder, shell code that passes the variables on, then those of `docker stack deploy`. The client sees
 * no other variable, and has a configuration of its own with `$LOGINS`. The networks of a removed stack vanish only after a while.
 */
export const deployScript = `${API}
${RECORDS}
client=$(command -v docker) && env=$(command -v env) || exit 127
config=$(mktemp -d /run/runbook-login.XXXXXX 2>/dev/null || mktemp -d) || exit
trap 'rm -rf -- "$config"' EXIT
printf %s "$LOGINS" | {
  printf '{"auths":{'
  comma=
  while IFS= read -r login; do
    printf '%s"%s":{"auth":"%s"}' "$comma" "\${login%% *}" "$(printf %s "\${login#* }" | base64 | tr -d '\\n')"
    comma=,
  done
  printf '}}'
} >"$config/config.json"
date +%s >"$1/deployed" || exit
exports=$2
shift 2
deploy() {
  for name in $(env | sed -n '/^RUNBOOK_VAR_/!s/^\\([A-Za-z_][A-Za-z0-9_]*\\)=.*/\\1/p'); do command unset "$name"; done
  eval "shift; $1"
}
for try in $(seq 15); do
  said=$(deploy "$exports" "$client" --host unix:///var/run/docker.sock --config "$config" stack deploy "$@" 2>&1)
  code=$?
  [ $code != 0 ] && printf '%s\\n' "$said" | tail -n 1 | grep -qE '${getMessagePattern('noNetwork').source}|${getMessagePattern('updateConflict').source}' || break
  sleep 2
done
printf '%s\\n' "$said"
for stack; do :; done
[ $code = 0 ] || { printf '%s\\n' "$said" | tail -n 1 | end_release "$stack" failed; exit $code; }
${LET_UPDATE_BEGIN}`

/** Prints the last lines of `$task` and of its health check, and ends with 1. */
export const SHOW_FAILED_TASK = `[ "$task" != - ] || exit 1
timeout 10 docker service logs --raw --tail 10 "$task" >&2
for container in $(docker ps --all --quiet --filter "label=com.docker.swarm.task.id=$task"); do
  docker inspect --format '{{with index .State "Health"}}{{range .Log}}{{if .ExitCode}}{{printf "health check: %.300q\\n" .Output}}{{end}}{{end}}{{end}}' \\
    "$container" | grep . | tail -n 1 >&2
done
exit 1`

/**
 * Argument: stack. Standard input: nothing, or a task's id and why its service has failed. Only a container's own host has its
 * health checks' output.
 */
export const reportScript = `read -r task reason
[ -n "$task" ] || exit 0
${API}
${RECORDS}
echo "$reason" >&2
echo "$reason" | end_release "$1" failed
${SHOW_FAILED_TASK}`
