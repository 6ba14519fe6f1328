# `runtime COMMAND` sends a command to HAProxy's runtime socket.
runtime() { echo "$1" | socat -t5 - UNIX-CONNECT:@haproxyPaths.socket@; }
# `save_state CONFIG [NAMES]` saves HAProxy's server states for its next reload or start.
# Saved states override the configuration file CONFIG, so the function saves only:
# - Which servers are drained or in maintenance.
# - The health of each server that CONFIG leaves unchanged. A changed server starts as up, or as down if it is drained.
# - The IP address of each unchanged DNS name. The DNS names in NAMES are left out, so that HAProxy resolves them again.
# If HAProxy is not running, the states come from the previously saved file.
save_state() (
  state=@haproxyPaths.state@ former=@haproxyPaths.config@
  [ -e "$former" ] || former=/dev/null
  servers=$(runtime 'show servers state' 2>/dev/null)
  [ -n "$servers" ] || servers=$(cat "$state" 2>/dev/null)
  # The awk program adapts HAProxy's saved server states (the output of `show servers state`) to a new configuration.
  # It drops the columns after 20, which would override the new configuration (see HAProxy's server_state.c).
  # The columns that it uses:
  # - 2 and 4: names of the backend and the server
  # - 5, 18 and 19: the server's IP address, DNS name and port
  # - 6: health (2 up, 0 down)
  # - 7: state set by an administrator (1 maintenance, 8 drain)
  # - 11 and 12: result of the last health check
  printf '%s\n' "$servers" | awk -v resolved="${2:-}" 'BEGIN { print 1 }
file != "state" && $1 == "backend" { pool = $2 }
file != "state" && $1 == "server" { line[file, pool, $2] = $0; at[file, pool, $2] = $3 }
file == "state" && NF >= 19 && (("next", $2, $4) in line) {
  name = port = at["next", $2, $4]; sub(/:[0-9]*$/, "", name); sub(/.*:/, "", port)
  $7 = $7 % 2 ? 1 : int($7 / 8) % 2 * 8
  if ($19 != port || line["former", $2, $4] != line["next", $2, $4]) { $6 = $7 ? 0 : 2; $11 = 1; $12 = 0 }
  if ($18 != name || index(" " resolved " ", " " name " ")) $5 = "-"
  $19 = port
  for (i = 1; i < NF && i < 20; i++) printf "%s ", $i
  print $i
}' file=former "$former" file=next "$1" file=state - >"$state.$$" &&
    mv -f "$state.$$" "$state"
)
