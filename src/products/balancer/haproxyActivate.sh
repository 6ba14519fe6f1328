# Loads HAProxy's new configuration. It fails if no IP address is known for the DNS name of a backend server.
set -u
unit=haproxy cfg=@haproxyPaths.config@ new=@haproxyPaths.candidate@
. ./haproxyRuntime.sh
. ./selinux.sh
prepare() {
  resolved=
  for name in $(sed -n 's/^ *server [^ ]* \([^ :]*[A-Za-z][^ :]*\):[0-9].*/\1/p' "$1" | sort -u); do
    if timeout 5 getent ahosts "$name" >/dev/null; then resolved="$resolved $name"
    elif grep -qs "^[^ ]* [^ ]* [^ ]* [^ ]* [^-].* $name " @haproxyPaths.state@; then echo "runbook: $name does not resolve on this host and keeps its last address" >&2
    elif getent ahosts "$name" >/dev/null; then resolved="$resolved $name"
    else echo "runbook: $name does not resolve on this host; add it to DNS or /etc/hosts" >&2; return 1; fi
  done
  save_state "$1" "$resolved" && { ! enforced || allow haproxy_connect_any; }
}
worker() { runtime 'show info' 2>/dev/null | sed -n 's/^Pid: *//p'; }
old=$(worker)
is_loaded() { now=$(worker); [ -n "$now" ] && [ "$now" != "$old" ]; }
. ./swapAndLoad.sh
save_state "$cfg"
