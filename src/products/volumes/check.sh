# Compares the data in a loader with the backup's inventory, or else with its count, and sets `$found`.
. ./inLoader.sh
. ./compareInventory.sh
if [ -n "$restart" ]; then await_loader 'with the loaded data' "${count:-$dump}"; else find_loader; fi
if [ ! -s "$archive.inventory" ] || ! compare_inventory || [ -n "$HAS_CUSTOM_COUNT" ]; then
  has_enough "$dump" "$count" "$expected" "$unit" || fail "$part has $found after the load, and the backup had $expected"
fi
# A dump of an earlier version has no inventory, but its logins are tried too.
[ -s "$archive.inventory" ] || [ -z "$INVENTORY" ] || copy=$(run_inside "IS_COPY=true; $INVENTORY" </dev/null)
warn_of_refused_logins "$part, as loaded from the backup," "$copy"
warning=${warning:-${refused:+it refuses $refused}}
rm -f "$archive.inventory"
