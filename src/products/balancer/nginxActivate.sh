# Loads NGINX's new configuration.
set -u
unit=nginx cfg=@nginxPaths.config@ new=@nginxPaths.candidate@
. ./selinux.sh
prepare() {
  ! grep -q '^ *# resolve ' "$1" || { @nginxPaths.resolveNames@ "$1" && systemctl daemon-reload; } || return 1
  enforced || return 0
  allow httpd_can_network_connect || return 1
  command -v semanage >/dev/null || { echo 'runbook: SELinux is enforced; install semanage (policycoreutils-python-utils), then resume' >&2; return 1; }
  for port in $(sed -n 's/^ *listen \(.*:\)\{0,1\}\([0-9]*\)[ ;].*/\2/p' "$1" | sort -u); do
    semanage port -a -t http_port_t -p tcp "$port" 2>/dev/null || semanage port -m -t http_port_t -p tcp "$port" || return 1
  done
}
is_loaded() { now=$(curl -s --noproxy '*' --max-time 2 http://127.0.0.1:@nginxPaths.statusPort@/) && [ -n "$now" ] && grep -qF "\"$now" "$cfg"; }
. ./swapAndLoad.sh
