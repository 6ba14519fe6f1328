# Replaces a service's earlier loader, and waits until the new one has a container. Standard input is its spec, and `$LOGIN` is the registry's.
# `$isolated` is 'isolated' if the loader shall not reach other machines either.
# `$RUNNING` names the container of an earlier loader that needs no new start.
name=$1 host=$2 seconds=$3 isolated=$4
. ../stacks/api.sh
. ./loaderName.sh
read -r spec || { echo "runbook: there is no service $name" >&2; exit 1; }
[ -z "${RUNNING-}" ] || exit 0
loader=$(name_loader)
api --output /dev/null --request DELETE "http://localhost/services/$loader" || exit
[ -z "$isolated" ] || docker network inspect "$loader" >/dev/null 2>&1 || docker network create --driver overlay --internal "$loader" >/dev/null || exit
answer=$(printf %s "$spec" | { printf 'header = "X-Registry-Auth: %s"\n' "$(printenv LOGIN | base64 | tr -d '\n' | tr +/ -_)" |
  api --config - --header 'Content-Type: application/json' --data-binary @/dev/fd/3 http://localhost/services/create; } 3<&0) || exit
case $answer in '{"message"'*) echo "Error response from daemon: $answer" >&2; exit 1 ;; esac
deadline=$(($(date +%s) + $seconds))
while state=$(docker service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' "$loader") && [ "$(date +%s)" -lt $deadline ]; do
  # A container that has run and ended has a log, which the next script quotes. For any other failure, only the task has the reason.
  case $isolated$state in
  *Starting* | *Running* | *Complete* | *Failed*'non-zero exit'*) exit 0 ;;
  *Failed* | *Rejected* | isolatedPending*insufficient*) break ;;
  esac
  sleep 0.25
done
echo "runbook: a copy of service $name does not come up on $host: $state" >&2
exit 1
