# Counts the data in a loader, and sets `$found`.
. ./inLoader.sh
if [ -n "$restart" ]; then await_loader 'with the loaded data' "${count:-$dump}"; else find_loader; fi
has_enough "$dump" "$count" "$expected" "$unit" || fail "$part has $found after the load, and the backup had $expected"
