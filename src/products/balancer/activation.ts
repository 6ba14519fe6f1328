import { haproxyPaths } from './haproxyConfig.ts'
import { RUNTIME, SAVE_STATE } from './haproxyStateFile.ts'
import { nginxPaths } from './nginxConfig.ts'

/**
 * Shell functions that let the load balancer use its ports under SELinux. Its own configuration test does not notice blocked ports.
 * Based on rhcs.te and apache.te in github.com/fedora-selinux/selinux-policy. Not tested on an enforcing host.
 */
const SELINUX_FUNCTIONS = `enforced() { [ "$(getenforce 2>/dev/null)" = Enforcing ]; }
allow() { case $(getsebool "$1") in *'--> on') ;; *) setsebool -P "$1" on ;; esac }`

/**
 * Shell code that installs the load balancer's new configuration and reloads it. On failure, it restores the old one.
 * A reload reports success even if the ports cannot be bound. So the code also waits until the shell function `is_loaded` has
 * confirmed the new configuration three times in a row.
 * The surrounding script must define `$cfg`, `$new`, `$unit`, `prepare CONFIG` and `is_loaded`.
 */
const SWAP_AND_LOAD = `next=$cfg; [ ! -e "$new" ] || next=$new
prepare "$next" || { [ ! -e "$cfg" ] || prepare "$cfg" >/dev/null 2>&1; exit 1; }
if [ -e "$new" ]; then
  if [ -e "$cfg" ]; then
    cp -p "$cfg" "$cfg.former" || exit 1
    grep -q '^# Written by runbook' "$cfg" || cp -p "$cfg" "$cfg.before-runbook" || exit 1
  fi
  mv -f "$new" "$cfg" || exit 1
fi
systemctl enable "$unit" || exit 1
if systemctl is-active --quiet "$unit"; then undo=reload-or-restart; systemctl reload "$unit" || systemctl restart "$unit"
else undo=stop; systemctl reset-failed "$unit" 2>/dev/null; systemctl restart "$unit"; fi
[ $? = 0 ] && deadline=$(($(date +%s) + 30)) || deadline=0
answers=0
while [ "$answers" -lt 3 ]; do
  if [ "$(date +%s)" -gt "$deadline" ]; then
    [ ! -e "$cfg.former" ] || { mv -f "$cfg.former" "$cfg" && prepare "$cfg"; }
    systemctl "$undo" "$unit"
    echo "runbook: $unit did not load the new configuration, so the former one was put back. See why: journalctl -u $unit" >&2
    exit 1
  fi
  sleep 0.1
  if is_loaded; then answers=$((answers + 1)); else answers=0; fi
done
rm -f "$cfg.former"`

/** Script that loads HAProxy's new configuration. It fails if no IP address is known for the DNS name of a backend server. */
export const haproxyActivate = `set -u
unit=haproxy cfg=${haproxyPaths.config} new=${haproxyPaths.candidate}
${RUNTIME}
${SAVE_STATE}
${SELINUX_FUNCTIONS}
prepare() {
  resolved=
  for name in $(sed -n 's/^ *server [^ ]* \\([^ :]*[A-Za-z][^ :]*\\):[0-9].*/\\1/p' "$1" | sort -u); do
    if timeout 5 getent ahosts "$name" >/dev/null; then resolved="$resolved $name"
    elif grep -qs "^[^ ]* [^ ]* [^ ]* [^ ]* [^-].* $name " ${haproxyPaths.state}; then echo "runbook: $name does not resolve on this host and keeps its last address" >&2
    elif getent ahosts "$name" >/dev/null; then resolved="$resolved $name"
    else echo "runbook: $name does not resolve on this host; add it to DNS or /etc/hosts" >&2; return 1; fi
  done
  save_state "$1" "$resolved" && { ! enforced || allow haproxy_connect_any; }
}
worker() { runtime 'show info' 2>/dev/null | sed -n 's/^Pid: *//p'; }
old=$(worker)
is_loaded() { now=$(worker); [ -n "$now" ] && [ "$now" != "$old" ]; }
${SWAP_AND_LOAD}
save_state "$cfg"`

export const nginxActivate = `set -u
unit=nginx cfg=${nginxPaths.config} new=${nginxPaths.candidate}
${SELINUX_FUNCTIONS}
prepare() {
  ! grep -q '^ *# resolve ' "$1" || { ${nginxPaths.resolveNames} "$1" && systemctl daemon-reload; } || return 1
  enforced || return 0
  allow httpd_can_network_connect || return 1
  command -v semanage >/dev/null || { echo 'runbook: SELinux is enforced; install semanage (policycoreutils-python-utils), then resume' >&2; return 1; }
  for port in $(sed -n 's/^ *listen \\(.*:\\)\\{0,1\\}\\([0-9]*\\)[ ;].*/\\2/p' "$1" | sort -u); do
    semanage port -a -t http_port_t -p tcp "$port" 2>/dev/null || semanage port -m -t http_port_t -p tcp "$port" || return 1
  done
}
is_loaded() { now=$(curl -s --noproxy '*' --max-time 2 http://127.0.0.1:${nginxPaths.statusPort}/) && [ -n "$now" ] && grep -qF "\\"$now" "$cfg"; }
${SWAP_AND_LOAD}`
