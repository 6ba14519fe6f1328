# Restores a swarm without UCP and removes its dead nodes. The further arguments are the nodes to keep.
# If an earlier attempt has created the swarm, only the rest is done.
set -u; umask 077
folder=$1 address=$2; shift 2
restoring="$folder/@RESTORING_MARKER@" finishing="$folder/@FINISHING_MARKER@"
[ "$(docker info --format '{{.Swarm.LocalNodeState}}')" != inactive ] || rm -f "$finishing"
if [ -e "$restoring" ] && docker node ls >/dev/null 2>&1; then mv "$restoring" "$finishing" || exit; fi
if [ ! -e "$finishing" ]; then
. ./loadSwarmState.sh
mv "$restoring" "$finishing" || exit
fi
rm -f "$folder/swarm.tar" "$folder/unlock-key" "$folder/.said"
may_restart=yes
. ../docker/forceRaftSnapshot.sh
. ./removeDeadNodes.sh
rm -f "$finishing"
