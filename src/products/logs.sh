# Prints the host's time, then the log of a unit or of containers: `SOURCE TIME TEXT` for each line.
since=$1 most=$2 unit=$3 filter=$4 now=$(date +%s)
[ "$since" -ge 0 ] || since=$((now + since))
echo "$now"
mark() { awk -v source="$1" '{ print source, $0 }'; }
if [ -n "$unit" ]; then
  if [ "$since" = 0 ]; then limit=--lines=$most; else limit=--since=@$since; fi
  journalctl --quiet --no-pager --utc --output short-iso-precise "$limit" --unit "$unit" 2>&1 |
    tail -n "$most" | sed 's/^\([0-9][^ ]*\) [^ ]*/\1/' | mark "$unit"
else
  names=$(docker ps --all --filter "$filter" --format '{{.Names}}') || exit
  for name in $names; do docker logs --timestamps --since "$since" --tail "$most" "$name" 2>&1 | mark "$name"; done
fi
