# Installs keepalived's new configuration, then starts or reloads keepalived.
# Before the first start, it fails if another machine already uses the VRRP router ID or the IP address.
# It deletes the staged copy of the configuration last. If that copy still exists, a later run knows that this one broke off.
# Arguments: IP IP-BYTES ROUTER-ID INTERFACE.
set -u
ip=$1 bytes=$2 id=$3 dev=$4
cfg=@keepalivedPaths.config@ new=@keepalivedPaths.candidate@
ours() { [ -e "$cfg" ] && grep -q '^# Written by runbook' "$cfg"; }
runs() { systemctl is-active --quiet keepalived; }
refuse() { echo "runbook: $1" >&2; exit 4; }
. ./addressInUse.sh
. ./hearVrrp.sh
. ./keepCopy.sh
if ! ours || ! runs; then
  # The lookup of the address takes a second, so it is made during the last of the three.
  heard=$(
    { sleep 2; case $(ip -o address show) in *" $ip/"*) ;; *) echo "used $(used "$ip" "$dev")" ;; esac; } &
    hear "$dev" 3 "$ip"
    wait
  )
  case $heard in *listened*) ;; *) refuse "could not listen for VRRP on $dev, so the address was left alone" ;; esac
  same=$(printf '%s\n' "$heard" | grep "^heard $id ")
  if [ -n "$same" ] && printf '%s\n' "$same" | grep -qvF " $bytes "; then
    refuse "VRRP router ID $id is already used in this network; set loadBalancer.address.routerId to a free ID"
  fi
  if [ -z "$same" ] && printf '%s\n' "$heard" | grep -qx 'used yes'; then
    refuse "another machine has $ip, but no VRRP arrives from it. If it is one of the load balancers, allow IP protocol 112 (VRRP) between them; otherwise choose a free address"
  fi
fi
if [ -e "$new" ]; then
  if [ -e "$cfg" ] && ! ours; then was=foreign; fi
  keep_copy && cp -p "$new" "$cfg.new" && mv -f "$cfg.new" "$cfg" || exit 1
  note_written
fi
if command -v restorecon >/dev/null; then restorecon -R /etc/keepalived /usr/libexec/keepalived; fi
systemctl daemon-reload && systemctl enable keepalived || exit 1
if [ "${was:-}" = foreign ]; then systemctl restart keepalived || exit 1
elif runs; then systemctl reload keepalived || exit 1
else systemctl start keepalived || exit 1; fi
rm -f "$new"
