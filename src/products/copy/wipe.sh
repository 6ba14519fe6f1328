# Deletes a drill's copy from a host that the drill has claimed. Packages and pulled images stay.
cluster=$1 spool=$2
shift 2
. ./holdings.sh
[ "$claimant" = "$cluster" ] || fail "no drill of $cluster has claimed this host, so nothing is deleted"
list_remains() {
  docker info --format '{{.Swarm.LocalNodeState}}' | grep -qx inactive || echo swarm
  docker ps --all --quiet && docker volume ls --quiet || echo unknown
}
tries=0
while has_engine && [ -n "$(list_remains)" ]; do
  [ $((tries += 1)) -le 10 ] || fail "Docker still has: $(list_remains | head -n 5 | xargs). Restart it, and run the drill again"
  [ $tries = 1 ] || sleep 3
  docker swarm leave --force
  docker ps --all --quiet | xargs -r docker rm --force
  docker volume ls --quiet | xargs -r docker volume rm --force
done >/dev/null
# An engine that leaves its swarm while tasks start keeps their networks until it restarts, and the next swarm would seem to have them.
# https://github.com/moby/moby/issues/42136
if has_engine; then
  networks=$(docker network ls --quiet --filter scope=swarm) || exit
  [ -z "$networks" ] || systemctl restart docker || exit
  . ../docker/freeGossipPort.sh
fi
for folder; do
  [ -d "$folder" ] || continue
  is_claimed "$folder" || fail "$folder is not the folder that the drill has found empty, and stays as it is"
  find "$folder/" -xdev -mindepth 1 ! -name lost+found -delete || exit
done
cd /var/lib/runbook && rm -rf "${spool:?}"/restore-* backups stacks restored-folders "applied.$cluster.json" "lost-images.$cluster.json"
