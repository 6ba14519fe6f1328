# Runs `handOver` if this member leads, then waits until it no longer does. The fourth argument describes the service to simulated hosts.
# A member with a unit that does not run leads nothing, whatever `leader` says of it.
hand_over=$1 leader=$2 name=$3 seconds=$5; shift 5
for unit do systemctl is-active --quiet "$unit" || exit 0; done
leads() { timeout -k 1 @COMMAND_TIMEOUT_SECONDS@ sh -c "$leader" </dev/null >/dev/null 2>&1; }
leads || exit 0
end=$(($(date +%s) + seconds))
sh -c "$hand_over" || { echo "this member is the leader of $name, and 'handOver' failed, so it was not taken down" >&2; exit 1; }
while leads; do
  [ "$(date +%s)" -lt "$end" ] || { echo "this member still leads $name after 'handOver', so it was not taken down" >&2; exit 1; }
  sleep 1
done
