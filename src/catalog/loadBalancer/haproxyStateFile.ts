import { haproxyPaths } from './haproxyConfig.ts'

/** Shell function `runtime COMMAND`, which sends a command to HAProxy's runtime socket. */
export const RUNTIME = `runtime() { echo "$1" | socat -t5 - UNIX-CONNECT:${haproxyPaths.socket}; }`

/**
 * awk program that adapts HAProxy's saved server states (the output of `show servers state`) to a new configuration.
 * Columns: 2 backend, 4 server, 5 address, 6 health (2 up, 0 down), 7 admin state (1 maintenance, 8 drain), 11-12 last check, 18 DNS name, 19
 * port. Columns after 20 are dropped, as they would override the configuration (see HAProxy's server_state.c).
 */
const RECONCILE = `BEGIN { print 1 }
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
}`

/**
 * Shell function `save_state CONFIG [NAMES]`, which writes the state file that HAProxy loads at its next reload or start. Needs `RUNTIME`.
 * That file overrides the configuration, so only the following is kept:
 * - Drain and maintenance states.
 * - The health of servers whose line in CONFIG is unchanged. A changed server starts as up, or as down if it is drained.
 * - The addresses of unchanged DNS names, except for NAMES, which HAProxy resolves again.
 * If HAProxy is not running, the existing file is filtered by the same rules.
 */
export const SAVE_STATE = `save_state() (
  state=${haproxyPaths.state} former=${haproxyPaths.config}
  [ -e "$former" ] || former=/dev/null
  servers=$(runtime 'show servers state' 2>/dev/null)
  [ -n "$servers" ] || servers=$(cat "$state" 2>/dev/null)
  printf '%s\\n' "$servers" | awk -v resolved="\${2:-}" '${RECONCILE}' file=former "$former" file=next "$1" file=state - >"$state.$$" &&
    mv -f "$state.$$" "$state"
)`
