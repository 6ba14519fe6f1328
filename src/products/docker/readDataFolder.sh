# Reads swarm membership and the UCP and DTR containers from the data folder of a stopped Docker Engine.
. ./dataRoot.sh
if [ ! -r "$root/containers" ]; then
  [ ! -e "$root" ] || [ -z "$(ls -A "$root" 2>&1)" ] || echo unreadable
  echo end; exit 0
fi
[ ! -e "$root/swarm/docker-state.json" ] || echo member
[ -z "$(ls -A "$root/swarm/raft" 2>/dev/null)" ] || echo manager
node_key=$root/swarm/certificates/swarm-node.key
[ ! -e "$node_key" ] || cat "$node_key" >/dev/null || echo unreadable
! grep -qs ENCRYPTED "$node_key" || echo autolock
grep -soE '"addr":"[^"]+' "$root/swarm/state.json" | sed 's/^"addr":"/peer /'
find "$root"/volumes/dtr-rethink-*/_data -type f ! -name log_file ! -name '*metadata' ! -path '*/_data/*tmp/*' -exec stat -c 'written %Y' {} + 2>/dev/null | sort | tail -n 1
grep -lsE '"Name":"/(ucp-controller|dtr-[a-z-]+-[0-9a-f]{12})"' "$root"/containers/*/config.v2.json | while read -r file; do
  name=$(grep -oE '"Name":"/[^"]+"' "$file" | tail -n 1 | cut -d '"' -f 4)
  image=$(grep -oE '"Image":"[^"]+"' "$file" | head -n 1 | cut -d '"' -f 4)
  port=$(grep -soE '"443/tcp":.[^]]*"HostPort":"[0-9]+' "${file%/*}/hostconfig.json" | sed 's/.*"//')
  echo "container ${name#/} $image $port"
done
echo end
