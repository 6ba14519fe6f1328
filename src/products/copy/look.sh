# Says whose a host is, and where names lead from here.
cluster=$1 names=$2
shift 2
. ./holdings.sh
. ./resolve.sh
[ "$(id -u)" = 0 ] && addresses=$(ip -o address show scope global) || exit
printf '%s\n' "$addresses" | awk 'NF { sub("/.*", "", $4); print "address", $4 }'
for one in $names; do resolve "$one" | awk -v name="$one" '{ print "name", name, $1 } END { if (!NR) print "unresolved", name }' & done
wait
for record in /var/lib/runbook/applied.*.json; do
  [ ! -e "$record" ] || { record=${record#*/applied.}; echo "cluster ${record%.json}"; }
done
[ -z "$claimant" ] || echo "claim $claimant"
sed -n 's/^./unfinished &/p' /var/lib/runbook/copy/unfinished 2>/dev/null
command -v iptables-restore >/dev/null || echo 'lacks iptables'
list_holdings "$@"
echo end
