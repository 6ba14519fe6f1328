# Archives the swarm state with Docker stopped, and restarts Docker even on failure.
set -u; umask 077
folder=$1
mkdir -p "$folder" || exit
root=$(docker info --format '{{.DockerRootDir}}') || exit
[ -d "$root/swarm" ] || { echo "runbook: there is no $root/swarm" >&2; exit 3; }
. ./stopDocker.sh
tar -C "$root" -cf "$folder/.swarm.tar.tmp" swarm || { rm -f "$folder/.swarm.tar.tmp"; exit 2; }
mv -f "$folder/.swarm.tar.tmp" "$folder/swarm.tar" || exit
trap - EXIT
back
