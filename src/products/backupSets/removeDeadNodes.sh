# Demotes and removes the unreachable swarm nodes. Arguments: nodes to wait for and never remove.
tries=0
while [ $tries -lt 15 ] && docker node ls --format '{{.Status}}' | grep -q Unknown; do sleep 3; tries=$((tries + 1)); done
away() { for name; do docker node ls --format '{{.Hostname}} {{.Status}}' | grep -qxF "$name Ready" || return 0; done; return 1; }
tries=0
while [ $tries -lt 100 ] && away "$@"; do sleep 3; tries=$((tries + 1)); done
nodes=$(docker node ls --format '{{.ID}}|{{.Status}}|{{.Hostname}}|{{.ManagerStatus}}') || exit
printf '%s\n' "$nodes" | while IFS='|' read -r id status name manager; do
  [ "$status" != Ready ] || continue
  case " $* " in *" ${name:-$id} "*) continue ;; esac
  [ -z "$manager" ] || docker node demote "$id" >/dev/null || exit
  docker node rm --force "$id" >/dev/null || exit
done || exit
