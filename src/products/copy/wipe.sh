# Deletes a drill's copy from a host that the drill has claimed. Packages and pulled images stay.
cluster=$1 spool=$2
shift 2
. ./holdings.sh
[ "$claimant" = "$cluster" ] || fail "no drill of $cluster has reserved this host, so nothing is deleted"
list_remains() {
  docker info --format '{{.Swarm.LocalNodeState}}' | grep -qx inactive || echo swarm
  docker ps --all --quiet && docker volume ls --quiet || echo unknown
}
remove_remains() {
  tries=0
  while [ -n "$(list_remains)" ]; do
    [ $((tries += 1)) -le 10 ] || fail "Docker still has: $(list_remains | head -n 5 | xargs). Restart it, and run the drill again"
    [ $tries = 1 ] || sleep 3
    docker swarm leave --force
    docker ps --all --quiet | xargs -r docker rm --force
    docker volume ls --quiet | xargs -r docker volume rm --force
  done >/dev/null
}
# An engine that leaves its swarm while tasks start keeps their networks until it restarts, and the next swarm would seem to have them.
# https://github.com/moby/moby/issues/42136
# Such a task can also create a network, a container or a volume after they were listed. So the engine of a former swarm
# always restarts, and is cleared again. Docker's unit allows three starts in a minute, and `reset-failed` clears that count.
if has_engine; then
  swarm=$(list_remains | grep -x swarm)
  remove_remains
  networks=$(docker network ls --quiet --filter scope=swarm) || exit
  if [ -n "$swarm$networks" ]; then
    systemctl reset-failed docker 2>/dev/null
    systemctl restart docker || exit
    systemctl reset-failed docker 2>/dev/null
    remove_remains
  fi
  . ../docker/freeGossipPort.sh
fi
sh -c @REMOVE_GUARD@ || exit
for folder; do
  [ -d "$folder" ] || continue
  is_claimed "$folder" || fail "$folder is not the empty folder that the drill reserved, so it is not wiped"
  find "$folder/" -xdev -mindepth 1 ! -name lost+found -delete || exit
done
cd /var/lib/runbook && rm -rf "${spool:?}"/restore-* backups stacks restored-folders "applied.$cluster.json" "lost-images.$cluster.json"
