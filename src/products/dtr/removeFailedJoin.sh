# Removes a replica from DTR's database after its join was interrupted. Does nothing if DTR does not list the replica.
# Arguments: STARTED-BY PORT ID REMOVE-COMMAND...
# STARTED-BY is 'ours' if runbook itself started the join. With any other value the script fails instead of removing the replica.
left=$1 port=$2 id=$3
shift 3
known() (
. ./assertNotMember.sh
)
why=$(known "$port" "$id" 2>&1)
code=$?
[ "$code" -ne 0 ] || exit 0
if [ "$code" = 3 ] && [ "$left" = ours ]; then
  echo "runbook: removing replica $id, whose join was interrupted"
  exec "$@"
fi
printf '%s\n' "$why" >&2
exit "$code"
