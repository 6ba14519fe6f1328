# Runs the removal command only if DTR's database lists the replica. Arguments: PORT ID COMMAND...
port=$1 id=$2
shift 2
known() (
. ./assertNotMember.sh
)
why=$(known "$port" "$id" 2>&1)
case $? in
  0) exit 0 ;;
  3) exec "$@" ;;
  *) printf '%s\n' "$why" >&2; exit 22 ;;
esac
