# Waits until the replica on this host refuses to begin an upload. It learns of the read-only mode later than DTR's API reports it.
# Stdin: curl config with the login.
set -u
registry=$1 port=$2 most=1 actions=pull,push
config=$(cat)
push() (
. ./logInToLocalReplica.sh
as -X POST -d '' -o /dev/null -w '%{http_code}' "$url/v2/$repository/blobs/uploads/"
)
. ./listRepositories.sh
end=$(($(date +%s) + 120))
until status=$(printf '%s\n' "$config" | push "$registry" "$port" "$names" ''); [ "$status" = 405 ]; do
  [ "$(date +%s)" -lt "$end" ] || { echo "runbook: two minutes after DTR was made read-only, a push to $names gets status ${status:-none} here, not 405" >&2; exit 1; }
  sleep 1
done
