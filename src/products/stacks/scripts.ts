// The shell scripts that read and deploy stacks on a manager. Secrets come in the environment.
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { SOCKET_CURL } from '../docker/engineApi.ts'
import { STACK_LABEL } from './compose/spec.ts'

/** The label of the secrets and configs that runbook has created. Its value is the playbook's name. */
export const OWNER_LABEL = 'runbook.playbook'

/** Services are read from the Engine API, because `docker service inspect` adds defaults that the swarm does not store. */
const API = `command -v docker >/dev/null || exit 127
api() { ${SOCKET_CURL} --silent --show-error --globoff "$@"; }
filter() { printf 'filters=%%7B%%22label%%22%%3A%%5B%%22%s%%22%%5D%%7D' "$1"; }`

/**
 * A swarm never gives a secret back. So each has a label with a random salt and the digest of salt and content, and the
 * manager compares it. `list_secrets STACK` prints `NAME ID same|other`, where the content is in `$SECRET_ID`.
 */
const SECRETS = `sign() { printf '%s:' "$1"; { printf %s "$1"; printenv "SECRET_$2"; } | sha256sum | cut -c -64; }
list_secrets() {
  listed=$(docker secret ls --filter "label=${STACK_LABEL}=$1" --filter label=${OWNER_LABEL} \\
    --format '{{.Name}} {{.Label "runbook.id"}} {{.Label "runbook.check"}}') || return
  [ -z "$listed" ] || echo "$listed" | while read -r name id check; do
    if [ "$check" = "$(sign "\${check%:*}" "$id")" ]; then echo "$name $id same"; else echo "$name $id other"; fi
  done
}`

/** Arguments: stack, then its secret variables. Their values come back, since the services' environments have them anyway. */
export const servicesScript = `${API}
${SECRETS}
secrets=$(list_secrets "$1") || exit
configs=$(docker config ls --filter "label=${STACK_LABEL}=$1" --filter label=${OWNER_LABEL} --format '{{.Name}}') || exit
api "http://localhost/services?$(filter "${STACK_LABEL}=$1")" http://localhost/networks \\
  'http://localhost/networks/host?scope=swarm' 'http://localhost/networks/bridge?scope=swarm' || exit
echo "$secrets" | sed 's/^./secret &/'
echo "$configs" | sed 's/^./config &/'
shift
for name; do echo "variable $name $(printenv "RUNBOOK_VAR_$name" | base64 | tr -d '\\n')"; done`

/** Arguments: stack, its folder. The last line has the present time and that of the last deployment. */
export const tasksScript = `${API}
api "http://localhost/services?$(filter "${STACK_LABEL}=$1")" "http://localhost/tasks?$(filter "${STACK_LABEL}=$1")" || exit
echo "$(date +%s) $(cat "$2/deployed" 2>/dev/null)"`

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
set -f
api http://localhost/_ping >/dev/null || exit
look_up() {
  printf 'header = "X-Registry-Auth: %s"\\n' "$(printenv "LOGIN_$1" | base64 | tr -d '\\n' | tr +/ -_)" |
    api --config - --max-time 20 --write-out '\\t' $(printf 'http://localhost/distribution/%s/json ' $2) 2>&1 |
    tr '\\n\\t' ' \\n' | for image in $2; do
    read -r answer || exit
    case $answer in *'"Descriptor"'*) ;; *)
      case $(api "http://localhost/images/$image/json" | grep -oE '"RepoDigests":(null|[^]]*)') in
      '' | *"\\"\${image%:*}@"*) ;;
      *) answer=local ;;
      esac ;;
    esac
    printf '%s %.600s\\n' "$image" "$answer"
  done
}
while [ $# -gt 0 ]; do
  look_up "$1" "$2" &
  shift 2
done
wait`

/** Arguments: undo record, stack, run. Saves the services' specs as the swarm stores them, once in a run. */
export const noteScript = `${API}
${UNDO_RECORD_FUNCTIONS}
open_note "$1"
[ "$(cat "$note/run" 2>/dev/null)" != "$3" ] || exit 0
names=$(docker service ls --filter "label=${STACK_LABEL}=$2" --format '{{.Name}}') || exit
umask 077
rm -rf -- "\${note%/*}" && mkdir -p -- "$note.new" || exit
for name in $names; do
  service=$(api --fail "http://localhost/services/$name") || exit
  printf '%s\\n' "$service" |
    sed 's/,"PreviousSpec":{.*//; s/,"Endpoint":{.*//; s/^.*"UpdatedAt":"[^"]*","Spec"://' >"$note.new/$name.json" || exit
done
echo "$3" >"$note.new/run" && mv -- "$note.new" "$note"`

/** Gives the swarm time to begin an update, so that the old tasks do not pass for the new ones. */
const LET_UPDATE_BEGIN = 'sleep 1'

/** Arguments: undo record, stack, its folder. */
export const undoScript = `${API}
${UNDO_RECORD_FUNCTIONS}
open_note "$1"
[ -d "$note" ] || exit 0
names=$(docker service ls --filter "label=${STACK_LABEL}=$2" --format '{{.Name}}') || exit
mkdir -p -- "$3" && date +%s >"$3/deployed" || exit
for name in $names; do [ -e "$note/$name.json" ] || docker service rm "$name" || exit; done
for file in "$note"/*.json; do
  [ -e "$file" ] || exec docker stack rm "$2"
  name=$(basename "$file" .json)
  path=create
  if echo "$names" | grep -qxF "$name"; then
    path=$name/update?version=$(docker service inspect --format '{{.Version.Index}}' "$name") || exit
  fi
  answer=$(api --header 'Content-Type: application/json' --data-binary "@$file" "http://localhost/services/$path") || exit
  case $answer in '{"message"'*) echo "Error response from daemon: $name: $answer" >&2; exit 1 ;; esac
done
${LET_UPDATE_BEGIN}`

/** Argument: undo record. */
export const dropNoteScript = `${UNDO_RECORD_FUNCTIONS}
open_note "$1"
rm -rf -- "\${note%/*}"`

/**
 * Arguments: stack, id, name, the Compose file that gets the secret's present name, key, then flags. Creates the next generation
 * unless one has the content. Without a Compose file, nothing uses the secret, and its other generations are removed.
 * A text of several lines gets back the final line break that a reference drops, since keys in PEM form need it.
 */
export const secretScript = `${SECRETS}
stack=$1 id=$2 base=$3 file=$4 key=$5
shift 5
generations=$(list_secrets "$stack") || exit
current=$(echo "$generations" | sed -n "s/ $id same$//p" | head -n 1)
if [ -z "$current" ]; then
  last=$(docker secret ls --format '{{.Name}}' | sed -n "s/^\${base}_v\\([1-9][0-9]*\\)$/\\1/p" | sort -n | tail -n 1)
  current=\${base}_v$((last + 1))
  check=$(sign "$(od -An -N16 -tx1 /dev/urandom | tr -d ' \\n')" "$id")
  eval "content=\\$SECRET_$id"
  case $content in *'
') end= ;; *'
'*) end='\\n' ;; *) end= ;; esac
  printf "%s$end" "$content" |
    docker secret create --label "runbook.id=$id" --label "runbook.check=$check" "$@" "$current" - >/dev/null || exit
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
 * Arguments: the stack's folder, shell code that exports the variables, then those of `docker stack deploy`. The client sees
 * no other variable, and has a configuration of its own with `$LOGINS`. The networks of a removed stack vanish only after a while.
 */
export const deployScript = `client=$(command -v docker) || exit 127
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
  eval "$1"
  shift
  exec "$@"
}
for try in $(seq 15); do
  said=$(deploy "$exports" "$client" --host unix:///var/run/docker.sock --config "$config" stack deploy "$@" 2>&1)
  code=$?
  [ $code != 0 ] && printf '%s\\n' "$said" | tail -n 1 | grep -qE 'network .* not found|update out of sequence' || break
  sleep 2
done
printf '%s\\n' "$said"
[ $code = 0 ] || exit $code
${LET_UPDATE_BEGIN}`

/** Standard input: nothing, or a task's id and why its service has failed. */
export const reportScript = `read -r task reason
[ -n "$task" ] || exit 0
echo "$reason" >&2
[ "$task" = - ] || timeout 10 docker service logs --raw --tail 10 "$task" >&2
exit 1`
