# Counts the restored data in the service that clients use. Without a health check, that may still be starting for so many seconds.
# `$expected` is the backup's count, `$dump` and `$count` are commands, and `$REPLICAS` are the service's.
volume=$1 service=$2 expected=$3 part=$4 dump=$5 count=$6 seconds=$7 unit=$8
. ./inContainer.sh
[ "$REPLICAS" != 0 ] || { echo "$part was not counted in service $service, which is scaled to 0"; exit 0; }
deadline=$(($(date +%s) + seconds))
note_count "$volume" u+x
until find_container "$volume" "$service" && has_enough "$dump" "$count" "$expected" "$unit"; do
  [ "$(read_health)" != healthy ] && [ "$(date +%s)" -lt $deadline ] ||
    fail "$part has $found in service $service, and the backup had $expected. Does the service keep its data in this volume? 'docker volume ls --filter name=.before-' lists what the restore has set aside"
  sleep 2
done
note_count "$volume" a-x
[ "$rows" != 1 ] || found=${found%s}
echo "$part: $found in service $service; the backup had $expected"
