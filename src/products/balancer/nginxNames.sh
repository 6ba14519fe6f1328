# Resolves the DNS names of NGINX's backend servers. NGINX itself would refuse to start if a name did not resolve.
# The script reads the comments `# resolve POOL NAME PORT OPTIONS` in the nginx.conf that its argument names.
# For each, it writes `server` lines with IP addresses into a file that nginx.conf includes.
# Exits with 1 if a name has never resolved.
# Hosts keep this script as a file, so a change of its code makes `apply` write it anew.
servers=$(sed -n 's/^ *# resolve //p' "$1")
[ -n "$servers" ] || exit 0
mkdir -p @nginxPaths.names@ && cd @nginxPaths.names@ || exit 1
column() { printf '%s\n' "$servers" | cut -d ' ' -f "$1" | sort -u; }
for name in $(column 2); do
  { found=$(timeout 15 getent ahosts "$name") && echo "$found" | cut -d ' ' -f 1 | sort -u >"$name.new" && mv "$name.new" "$name.addresses"; } &
done
wait
for name in $(column 2); do
  [ -s "$name.addresses" ] || { echo "runbook: $name does not resolve on this host; add it to DNS or /etc/hosts" >&2; exit 1; }
done
for pool in $(column 1); do
  printf '%s\n' "$servers" | grep "^$pool " | while read -r _ name port options; do
    sed "/:/s/.*/[&]/; s/.*/server &:$port $options;/" "$name.addresses"
  done >"$pool.new" && mv "$pool.new" "$pool.conf" || exit 1
done
