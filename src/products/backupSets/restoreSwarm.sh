# Restores the swarm under UCP. removeStaleUcp.sh must follow.
set -u; umask 077
folder=$1 address=$2
. ./loadSwarmState.sh
rm -f "$folder/swarm.tar" "$folder/unlock-key" "$folder/.said" "$folder/@RESTORING_MARKER@"
