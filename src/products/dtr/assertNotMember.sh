# Exits with 3 if DTR's database still lists the replica. This protects a cluster member's data from deletion.
set -u
port=$1 id=$2
answer=$(curl -sS -k --max-time 20 --config - -w '\n%{http_code}' "https://127.0.0.1:$port/api/v0/meta/cluster_status") || exit
code=${answer##*
}
[ "$code" = 200 ] || { printf '%s\n' "$answer" | tail -c 400 >&2; exit 22; }
health=$(printf '%s' "$answer" | tr -d '\n' | grep -oE '"replica_health": *[{]("([^"\\]|\\.)*"|[^"}])*[}]')
case $health in
  '' | *'{}') echo 'runbook: DTR returned an empty list of replicas' >&2; exit 1 ;;
  *"\"$id\""*)
    echo "runbook: the registry already knows replica $id, and it is not healthy. Bring its host and containers back," >&2
    echo "runbook: or let runbook resume --replan remove the replica and join it again." >&2
    exit 3 ;;
esac
