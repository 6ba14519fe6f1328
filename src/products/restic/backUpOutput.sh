# Saves a command's output as the file `$file` of a snapshot. If the command fails, restic makes no snapshot.
# The command gets its own variables (`renameDumpVariables`), and not restic's secrets. Its messages come last, since they end with its count.
# After a failed write, restic 0.18 stops reading and waits for its command for ever (https://github.com/restic/restic/issues/5683).
# So the command runs in the background of a shell that ends at once. restic then closes the pipe, which ends the command.
# If the command fails while restic still reads, restic is cancelled, and is fed until it ends: the end of its input would make a snapshot.
file=$1
shift
. ./takeSnapshot.sh
# shellcheck disable=SC2016
without_secrets='unset $RB_RESTIC_SECRETS
for rb_name in $RB_DUMP_NAMES; do eval "export $rb_name=\"\$RB_DUMP_VALUE_$rb_name\""; done
exec 2>"$0/messages" 9>&- && : >"$0/incomplete" || exit
{
  "$@" && rm "$0/incomplete" && exit
  code=$?
  echo && { echo $code >"$0/failed"; kill $PPID; cat /dev/zero; } 2>/dev/null
} &'
take_snapshot --stdin-filename "$file" --stdin-from-command -- sh -c "$without_secrets" "$notes" "$@"
code=$?
[ ! -e "$notes/messages" ] || cat "$notes/messages" >&2
[ ! -s "$notes/failed" ] || exit "$(cat "$notes/failed")"
! grep -q 'no data read' "$notes/errors" || fail "the command for $file has printed nothing. Let it write to standard output"
[ $code = 0 ] || explain_failure $code
[ ! -e "$notes/incomplete" ] || { echo "runbook: the command for $file was killed. Make another backup" >&2; exit 1; }
print_pointer file "/$file"
