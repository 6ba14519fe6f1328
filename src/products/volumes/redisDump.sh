# On standard output, the client would leave the end mark of the transfer in the dump.
. ./redis.sh
file=$(mktemp)
trap 'rm -f "$file"' EXIT
trap 'exit 143' TERM INT HUP
if said=$(cli --rdb "$file" 2>&1); then cat "$file"; exit; fi
# Valkey 9 sends its client an older format, which cannot hold hash fields that expire. The server's own file can.
echo "$said" >&2
is_saving() { cli info persistence | grep -Eq '^(rdb_bgsave|aof_rewrite)_in_progress:1'; }
while is_saving; do sleep 1; done
cli bgsave | grep -q started
while is_saving; do sleep 1; done
cli info persistence | grep -q '^rdb_last_bgsave_status:ok' || { echo 'BGSAVE has failed too: see the log of the server' >&2; exit 1; }
cat "$(config dir)/$(config dbfilename)"
