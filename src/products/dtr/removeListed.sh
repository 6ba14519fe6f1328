# Runs DTR's `remove` for those replicas that its database still lists, so that a call which failed halfway can be repeated.
# Arguments: PORT IDS COMMAND... The command has the same comma-separated IDS as one of its words.
port=$1 ids=$2
shift 2
login=$(cat)
known() (
. ./assertNotMember.sh
)
listed=
for one in $(printf '%s' "$ids" | tr , ' '); do
  why=$(printf '%s\n' "$login" | known "$port" "$one" 2>&1)
  case $? in
    0) ;;
    3) listed=${listed:+$listed,}$one ;;
    *) printf '%s\n' "$why" >&2; exit 22 ;;
  esac
done
[ -n "$listed" ] || exit 0
for word do
  shift
  [ "$word" != "$ids" ] || word=$listed
  set -- "$@" "$word"
done
exec "$@"
