# Must follow every `--force-new-cluster`: it waits for the leader, then forces a Raft snapshot.
# The last snapshot still names the old managers. A restart would bring them back, and a manager that joins
# would ignore a leader that is not among them, which costs the quorum.
i=0
until docker node ls >/dev/null 2>&1 && old=$(docker info --format '{{.Swarm.Cluster.Spec.Raft.SnapshotInterval}}'); do
  i=$((i+1)); [ "$i" -lt 120 ] || { echo 'no leader two minutes after --force-new-cluster' >&2; exit 1; }; sleep 1
done
# Wraps `docker`, so that it repeats a command for up to two minutes while the engine says that it is no manager.
# An engine says so, and does nothing, while it restarts its swarm node after an error (moby, daemon/cluster/noderunner.go).
# The pause before each restart doubles, up to 30 s.
docker() {
  repeats=0
  until { refusal=$(command docker "$@" 2>&1 >&3); } 3>&1; do
    docker_code=$? repeats=$((repeats+1))
    case $refusal in *'not a swarm manager'*) [ "$repeats" -gt 120 ] || { sleep 1; continue; } ;; esac
    printf '%s\n' "$refusal" >&2; return "$docker_code"
  done
}
[ "$old" -gt 1 ] 2>/dev/null || old=10000
docker swarm update --snapshot-interval 1 >/dev/null || exit
docker network rm runbook-temporary >/dev/null 2>&1
docker network create --driver overlay runbook-temporary >/dev/null && docker network rm runbook-temporary >/dev/null
made=$?
docker swarm update --snapshot-interval "$old" >/dev/null || exit
[ "$made" = 0 ] || exit "$made"
