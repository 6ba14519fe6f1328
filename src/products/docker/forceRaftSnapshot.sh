# Must follow every `--force-new-cluster`: it waits for the leader, then forces a Raft snapshot.
# The last snapshot still names the old managers. A restart would bring them back, and a manager that joins
# would ignore a leader that is not among them, which costs the quorum.
# `--force-new-cluster` can also detach the engine's networking from the swarm until the engine restarts
# (moby, libnetwork/agent.go: the old node's `agentClose` comes late). `may_restart=yes` allows that restart.
. ../docker/unlock.sh
await_leader() {
  i=0
  until command docker node ls >/dev/null 2>&1 && old=$(command docker info --format '{{.Swarm.Cluster.Spec.Raft.SnapshotInterval}}'); do
    i=$((i+1)); [ "$i" -lt 120 ] || { echo 'no leader two minutes after --force-new-cluster' >&2; exit 1; }; sleep 1
  done
}
# Wraps `docker`, so that it repeats a command for up to two minutes while the engine says that it is no manager.
# An engine says so, and does nothing, while it restarts its swarm node after an error (moby, daemon/cluster/noderunner.go).
# The pause before each restart doubles, up to 30 s. A leader that says so of a new network is detached.
# There, engine 26.1 says "no VNI provided" instead.
detached=75
docker() {
  repeats=0
  until { refusal=$(command docker "$@" 2>&1 >&3); } 3>&1; do
    docker_code=$? repeats=$((repeats+1))
    case $refusal in *'not a swarm manager'* | *'no VNI provided'*)
      if [ "$1 $2" = 'network create' ] && [ "$repeats" -gt 5 ] && command docker node ls >/dev/null 2>&1; then return "$detached"; fi
      [ "$repeats" -gt 120 ] || { sleep 1; continue; } ;;
    esac
    printf '%s\n' "$refusal" >&2; return "$docker_code"
  done
}
make_network() {
  docker network rm runbook-temporary >/dev/null 2>&1
  docker network create --driver overlay runbook-temporary >/dev/null && docker network rm runbook-temporary >/dev/null
  made=$?
}
await_leader
[ "$old" -gt 1 ] 2>/dev/null || old=10000
docker swarm update --snapshot-interval 1 >/dev/null || exit
make_network
# Without the network, the snapshot needs another change.
[ "$made" != "$detached" ] || docker swarm update --snapshot-interval 1 >/dev/null || exit
docker swarm update --snapshot-interval "$old" >/dev/null || exit
# An unlock can detach it again.
for _ in 1 2 3 4 5; do
  if [ "$made" != "$detached" ] || [ "${may_restart:-}" != yes ]; then break; fi
  echo 'runbook: Docker cannot create overlay networks after --force-new-cluster; restarting Docker'
  key=$(command docker swarm unlock-key --quiet 2>&1) ||
    case $key in *'no unlock key is set'*) key= ;; *) printf '%s\n' "$key" >&2; exit 1 ;; esac
  systemctl reset-failed docker 2>/dev/null; systemctl restart docker || exit
  unlock || exit
  await_leader; make_network
done
[ "$made" != "$detached" ] || {
  echo 'runbook: Docker cannot create overlay networks after --force-new-cluster. On this host, run: systemctl restart docker' >&2
  echo 'runbook: that restarts its containers. Unlock the swarm if it has autolock, then resume' >&2; exit 1
}
[ "$made" = 0 ] || exit "$made"
