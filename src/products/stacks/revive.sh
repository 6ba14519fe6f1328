# Starts new tasks in place of those that the swarm has given up, and leaves the others running. Standard input: an `update` for each service.
# A swarm refills such slots only during a rollback (`UpdatableTasksInSlot`), so the service is rolled back to the spec that it has.
# The update before that makes this spec the previous one, and the update after it clears the state of the rollback.
# A rollback takes back whatever came between, so only the first request is bound to the version that was read.
# After a restart of the engine, the swarm must first notice that the containers on this host are gone.
. ./sendRequests.sh
lists_lost_task() {
  for task in $(docker service ps --quiet --no-trunc --filter desired-state=running --filter node=self "$name"); do
    [ -n "$(docker ps --quiet --filter "label=com.docker.swarm.task.id=$task")" ] || return 0
  done
  return 1
}
post_again() {
  for _ in 1 2 3 4 5; do
    let_update_begin
    version=$(docker service inspect --format '{{.Version.Index}}' "$name") && post_spec "$name/update?version=$version$1" && return
  done
}
while read -r _ name version spec; do
  for _ in $(seq 30); do lists_lost_task || break; sleep 1; done
  post_spec "$name/update?version=$version" || exit
  post_again '&rollback=previous' && post_again '' || exit 1
  let_update_begin
  echo "Restarted the stopped tasks of $name"
done
