# Removes the old managers from a restored swarm's Raft snapshot, then its dead nodes and UCP's leftovers, except the licence.
# Arguments: nodes to keep.
set -u
may_restart=yes
. ../docker/forceRaftSnapshot.sh
names=$(docker service ls --format '{{.Name}}') || exit
for name in $(printf '%s\n' "$names" | grep '^ucp-'); do docker service rm "$name" >/dev/null || exit; done
. ./removeDeadNodes.sh
tries=0
while :; do
  docker ps --all --quiet --filter 'name=^/?(ucp-|k8s_)' | while read -r id; do docker rm --force --volumes "$id" >/dev/null 2>&1; done
  docker volume ls --quiet --filter name=ucp- | grep '^ucp-' | while read -r name; do docker volume rm "$name" >/dev/null 2>&1; done
  left=$(docker ps --all --format '{{.Names}}' --filter 'name=^/?(ucp-|k8s_)'; docker volume ls --quiet --filter name=ucp- | grep '^ucp-')
  [ -n "$left" ] || break
  tries=$((tries + 1))
  [ $tries -lt 15 ] || { echo "runbook: these parts of UCP could not be removed:" $left >&2; exit 1; }
  sleep 2
done
names=$(docker config ls --format '{{.Name}}') || exit
for name in $(printf '%s\n' "$names" | grep '^com\.docker\.ucp\.'); do docker config rm "$name" >/dev/null || exit; done
