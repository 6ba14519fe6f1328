# Restores the swarm state and makes this host the only manager. Needs `$folder` and `$address`.
# It refuses to run on a host that is already in a swarm, except to resume its own interrupted run.
# shellcheck disable=SC2154
root=$(docker info --format '{{.DockerRootDir}}') || exit
state=$(docker info --format '{{.Swarm.LocalNodeState}}') || exit
[ "$state" = inactive ] || [ -e "$folder/@RESTORING_MARKER@" ] || { echo "runbook: this host is in a swarm ($state)" >&2; exit 3; }
: >"$folder/@RESTORING_MARKER@" || exit
. ./stopDocker.sh
rm -rf "$root/swarm" && tar -C "$root" -xf "$folder/swarm.tar" || exit
trap - EXIT
back || exit
tries=0
while :; do
  state=$(docker info --format '{{.Swarm.LocalNodeState}}' 2>/dev/null)
  # Without a majority the client waits for a leader, though the engine took the key.
  [ "$state" != locked ] || timeout 30 docker swarm unlock <"$folder/unlock-key" || [ $? = 124 ] || exit
  docker swarm init --force-new-cluster --advertise-addr "$address" >/dev/null 2>"$folder/.said" && break
  tries=$((tries + 1))
  [ $tries -lt 20 ] || { cat "$folder/.said" >&2; exit 1; }
  sleep 3
done
