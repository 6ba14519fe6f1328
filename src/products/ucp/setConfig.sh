# Sets one configuration key. Stdin has the credentials. The value reaches awk
# through the environment, because `awk -v` would interpret backslashes.
set -u; umask 077
port=$1 section=$2 key=$3 new_value=$4
body=$(cat)
. ./logIn.sh
new=$(mktemp) || exit
trap 'rm -f "$new"' EXIT
trap 'exit 143' TERM INT HUP
. ./readConfig.sh
printf '%s\n' "$all" | value=$new_value awk -v want="[$section]" -v key="$key" '
  BEGIN { value = ENVIRON["value"] }
  { line = $0; gsub(/[ \t\r]/, "", line) }
  line ~ /^\[/ { if (on && !set) { print "  " key " = " value; set = 1 }; on = (line == want); if (on) seen = 1 }
  on && index(line, key "=") == 1 { if (!set) print "  " key " = " value; set = 1; next }
  { print }
  END { if (!set) { if (!seen) print want; print "  " key " = " value } }' > "$new" && [ -s "$new" ] || exit
if [ -n "$name" ]; then
  last=$(docker config ls --format '{{.Name}}' | sed -n "s/^${name%-*}-\([0-9]*\)$/\1/p" | sort -n | tail -n 1)
  next=${name%-*}-$((last + 1))
  docker config create "$next" "$new" >/dev/null || exit
  docker service update --detach --config-rm "$name" --config-add "source=$next,target=/etc/ucp/ucp.toml" ucp-agent >/dev/null
  exit
fi
as_admin -H 'Content-Type: application/toml' --upload-file "$new" "$url/api/ucp/config-toml"
