# Backs up UCP through its API. Stdin: the login, then the request, one line each. UCP writes
# the file itself, into a folder that must be owned by the user `nobody`.
# Arguments: PORT FOLDER [COMMAND...]. The command makes the backup on this manager if UCP has chosen another one, or tells no known state.
set -u; umask 077
port=$1 folder=$2
IFS= read -r body
IFS= read -r want
made=$folder/ucp
group=nogroup
grep -q '^nogroup:' /etc/group || group=nobody
mkdir -p "$made" && chown "nobody:$group" "$made" && rm -f "$made"/* || exit
asked=$(mktemp) || exit
trap 'rm -f "$asked"' EXIT
trap 'exit 143' TERM INT HUP
printf '%s' "$want" >"$asked"
. ../ucp/logIn.sh
shift 2
said=$(as_admin -X POST -H 'Content-Type: application/json' --data-binary "@$asked" "$url/api/ucp/backup") || exit
field() { printf '%s' "$said" | sed -n 's/.*"'"$1"'" *: *"\([^"]*\)".*/\1/p'; }
id=$(field backupId)
[ -n "$id" ] || id=$(field id)
[ -n "$id" ] || id=$(printf '%s' "$said" | tr -d '" \n')
case $id in '' | *[!A-Za-z0-9_-]*) echo "runbook: UCP returned no backup id: $said" >&2; exit 1 ;; esac
unknown_states=0
while [ $unknown_states -lt 60 ]; do
  said=$(as_admin "$url/api/ucp/backup/$id") || exit
  state=$(field backupState)
  case $state in SUCCESS | FAILED) break ;; IN_PROGRESS) ;; *) unknown_states=$((unknown_states + 1)) ;; esac
  sleep 3
done
node=$(field nodeLocation)
problem=
if [ $unknown_states -ge 60 ]; then
  problem="UCP has not said for three minutes whether its backup runs or has ended: $said"
elif [ ! -s "$made/ucp.tar" ] && [ -n "$node" ] && here=$(docker info --format '{{.Name}}') && [ "$node" != "$here" ]; then
  problem="UCP ran its backup on $node, not on $here. Delete $made there, since it may hold UCP's keys"
fi
if [ -n "$problem" ]; then
  printf 'runbook: %s\n' "$problem" >&2
  [ $# -eq 0 ] || { rm -rf "$made" && "$@"; exit; }
  echo "runbook: replace backup.passphrase by backup.encrypt, and back up again. UCP's installer can then make the backup on this manager" >&2
  exit 1
fi
[ "$state" = SUCCESS ] || { printf 'runbook: UCP could not make its backup: %s\n' "$said" >&2; exit 1; }
[ -s "$made/ucp.tar" ] || { echo "runbook: UCP reports a finished backup${node:+ on $node}, but this host has no $made/ucp.tar" >&2; exit 1; }
chown 0:0 "$made/ucp.tar" && chmod 0600 "$made/ucp.tar" && mv -f "$made/ucp.tar" "$folder/ucp.tar" && rm -rf "$made"
