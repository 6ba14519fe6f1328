# Runs `docker swarm init --force-new-cluster`, unless the swarm gets a leader within 15 s.
# A manager that reaches no other does not wait, because no election can be under way.
# The output is discarded, because it contains the join token.
# shellcheck disable=SC2154
set -u
address=$1 run=$2 may_restart=${3-}
leads() { docker node ls >/dev/null 2>&1; }
# Defines `is_alone`, which succeeds if this manager knows of others and none accepts a connection.
# curl also exits with 28 if a manager accepts and stays silent, but only after the 15 s that an election gets.
is_alone() {
  peers=$(docker info --format '{{$own := .Swarm.NodeID}}{{range .Swarm.RemoteManagers}}{{if ne .NodeID $own}}{{.Addr}} {{end}}{{end}}') &&
    [ -n "$peers" ] && [ -z "$(set -f; for peer in $peers; do
      { curl -q -sg --noproxy '*' --connect-timeout 2 --max-time 15 -o /dev/null "http://$peer"
        case $? in (7 | 28) ;; (*) echo "$peer" ;; esac; } &
    done)" ]
}
i=0
leads || is_alone || until leads; do i=$((i+1)); [ "$i" -lt 4 ] || break; sleep 5; done
@SET_MARKER_FOLDER@
pending=$runbook_owed/@SNAPSHOT_MARKER@
if ! leads; then
  root=$(docker info --format '{{.DockerRootDir}}') || exit
. ./replaceNodeKey.sh
  ! is_node_key_encrypted || replace_node_key || exit
  autolock=$(autolock_flag)
  (umask 077 && mkdir -p "$pending" && echo "$run" >"$pending/refound") || exit
  docker swarm init --force-new-cluster ${autolock:+"$autolock"} --advertise-addr "$address:2377" >/dev/null || exit
fi
. ./forceRaftSnapshot.sh
rm -rf -- "$pending"
