# Backs up UCP through its API. Stdin: the login, then the request, one line each. UCP writes
# the file itself, into a folder that must be owned by the user `nobody`.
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
printf '%s' "$want" >"$asked"
. ../ucp/logIn.sh
said=$(as_admin -X POST -H 'Content-Type: application/json' --data-binary "@$asked" "$url/api/ucp/backup") || exit
id=$(printf '%s' "$said" | sed -n 's/.*"id": *"\([^"]*\)".*/\1/p')
[ -n "$id" ] || id=$(printf '%s' "$said" | tr -d '" \n')
case $id in '' | *[!A-Za-z0-9_-]*) echo "runbook: UCP named no backup: $said" >&2; exit 1 ;; esac
while :; do
  said=$(as_admin "$url/api/ucp/backup/$id") || exit
  case $(printf '%s' "$said" | sed -n 's/.*"backupState": *"\([^"]*\)".*/\1/p') in
    SUCCESS) break ;;
    FAILED) printf 'runbook: UCP could not make its backup: %s\n' "$said" >&2; exit 1 ;;
  esac
  sleep 3
done
[ -s "$made/ucp.tar" ] || { echo "runbook: UCP says that its backup is made, and $made/ucp.tar is not there" >&2; exit 1; }
chown 0:0 "$made/ucp.tar" && chmod 0600 "$made/ucp.tar" && mv -f "$made/ucp.tar" "$folder/ucp.tar" && rm -rf "$made"
