# Loads a dump in a loader, and stops that if a restart follows. Sets `$complaints`.
. ./inLoader.sh
await_loader 'with an empty volume' "$dump"
inventory_bytes=$(cat "$archive.inventory" 2>/dev/null | wc -c)
[ -r "$archive" ] || fail "$archive is gone"
rm -f "$archive.unread"
# A load may end before its input does. The rest is read, so that `head` fails only if the archive cannot be read.
{ head -c "-$inventory_bytes" "$archive" || : >"$archive.unread"; } |
  { run_inside "$load" >/dev/null 2>"$archive.said"; code=$?; cat >/dev/null; exit $code; }
code=$?
[ ! -e "$archive.unread" ] || fail "$archive could not be read to its end"
# A client quotes the statement that has failed, which may have the hash of a password. MariaDB's puts it between two rules.
LC_ALL=C sed -Ei '/^-{14}$/,/^-{14}$/d; s/(SCRAM-SHA-256\$|md5[0-9a-f]{8}|\*[0-9A-F]{16}|\$A\$00)[^ ]*/***/g' "$archive.said"
cat "$archive.said" >&2
[ $code = 0 ] || fail "the load command of $part has failed: $(quote_errors <"$archive.said")"
# What `pg_dumpall` and its load always complain of, and what the comparison with the inventory will name.
known='ERROR: +((role|database) ".*" already exists|current user cannot be dropped)'
! grep -qs '^-- the content of materialized view ' "$archive.inventory" || known="$known|a materialized view stays empty"
complaints=$(grep -aE '\b(ERROR|FATAL)\b|[Ee]rror:' "$archive.said" | grep -aEv "$known" | quote_errors)
[ -z "$complaints" ] || printf '%s\n' "warning[@LOAD_COMPLAINED@] the load of $part continued after errors: $complaints" >&2
rm -f "$archive"
. ./anonymous.sh
find_volume "$staging" || fail "volume $staging is gone"
if [ -z "$(find "$data" ! -type d -print -quit)" ]; then
  loader=$(inspect '{{index .Config.Labels "@SERVICE_LABEL@"}}')
  list_anonymous "@SERVICE_LABEL@=$loader" | sed -n 's/^.* written \(.*\)/runbook: the load has written to \1, which is an anonymous volume/p' >&2
  fail "$part has no file after the load. Mount it at the exact path where the service keeps its data"
fi
if [ "$restart" = ifUnhealthy ] && passes_health_check; then restart=; fi
[ -z "$restart" ] || docker stop --time "$seconds" "$container" >/dev/null || exit
