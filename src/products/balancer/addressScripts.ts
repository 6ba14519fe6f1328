import { keepalivedPaths } from './keepalivedConfig.ts'

/** Script that lists the host's IP addresses. It ignores its argument, the shared IP address, which only simulated hosts need. */
export const listAddressesScript = 'exec ip -o address show'

/** Script that resolves the DNS name $1. It ignores $2, the shared IP address, which only simulated hosts need. */
export const resolveNameScript = 'exec getent ahosts "$1"'

/** Prints keepalived's configuration and the host's IP addresses. Exit 3: there is no configuration. */
export const readKeepalivedScript = `[ -e ${keepalivedPaths.config} ] || exit 3
cat ${keepalivedPaths.config} && echo && ip -o address show`

/**
 * Defines the shell function `hear INTERFACE SECONDS IP`, which listens for VRRP advertisements of other virtual routers.
 * It prints `heard ROUTER-ID ADDRESS…` for each router, and `listened` if it could listen for the whole time.
 * An advertisement has an 8-byte header, then the addresses, and in VRRP 2 an 8-byte password.
 */
const VRRP_LISTENER_FUNCTION = `hear() {
  case $3 in
    *:*) size=16 from="IP6-RECV:112,ipv6-join-group=[ff02::12]:$1" ;;
    *) size=4 from="IP4-RECV:112,ip-add-membership=224.0.0.18:$1" ;;
  esac
  { timeout "$2" socat -u "$from" - 2>/dev/null; [ $? != 124 ] || printf end; } | od -An -v -tu1 | awk -v size="$size" '
    { for (i = 1; i <= NF; i++) byte[n++] = $i }
    END {
      if (n < 3 || byte[n - 3] != 101 || byte[n - 2] != 110 || byte[n - 1] != 100) exit
      for (at = 0; at + 8 <= n - 3; at += 8 + count * size + (byte[at] < 48 ? 8 : 0)) {
        count = byte[at + 3]
        line = "heard " byte[at + 1] " "
        for (i = 0; i < count * size; i++) line = line byte[at + 8 + i] (i % size == size - 1 ? " " : ".")
        print line
      }
      print "listened"
    }' | sort -u
}`

/**
 * Defines the shell function `used IP INTERFACE`, which prints 'yes' if another machine has that IP address, and 'no' if none has.
 * It uses an ARP or NDP lookup, which also finds machines that ignore ping. The kernel's cached answer is dropped first, because
 * it stays REACHABLE for up to 45 seconds after a machine has given up the address.
 */
const ADDRESS_IN_USE_FUNCTION = `used() {
  ip neigh flush to "$1" dev "$2" >/dev/null 2>&1
  bash -c 'echo >"/dev/udp/$0/9"' "$1" 2>/dev/null
  tries=0
  while [ $tries -lt 100 ]; do
    case $(ip -o neigh show to "$1" dev "$2") in
      *REACHABLE*) echo yes; return ;;
      *FAILED*) echo no; return ;;
      *INCOMPLETE*) [ $tries -lt 10 ] || { echo no; return; } ;;
      '') return ;;
    esac
    sleep 0.1; tries=$((tries + 1))
  done
}`

/**
 * Script that checks whether the load balancers can use IP as their shared address. Arguments: IP INTERFACE (may be empty).
 * It prints the hardware vendor (some clouds do not support VRRP), whether IP is in use, and the network's other VRRP routers.
 * If runbook has already set up keepalived for IP, it skips these checks and prints 'ours'.
 */
export const surveyNetworkScript = `set -u
ip=$1 dev=$2
if grep -qs "^# Written by runbook for .*: $ip\\. " ${keepalivedPaths.config}; then echo ours; exit; fi
echo "machine $(cat /sys/class/dmi/id/sys_vendor /sys/class/dmi/id/chassis_asset_tag 2>/dev/null | tr '\\n' ' ')"
route=$(ip -o route get "$ip" 2>/dev/null)
case $route in local*|'') exit ;; *' via '*) echo routed; exit ;; esac
[ -n "$dev" ] || dev=$(printf '%s\\n' "$route" | sed -n 's/.* dev \\([^ ]*\\) .*/\\1/p')
${ADDRESS_IN_USE_FUNCTION}
${VRRP_LISTENER_FUNCTION}
echo "used $(used "$ip" "$dev")"
hear "$dev" 3 "$ip"`

/**
 * Script that validates a keepalived configuration file. Does nothing before keepalived 2.0, which has no such test.
 * It tests a copy with `script_user root`, because with any other user keepalived 2.2 kills its own test.
 */
export const testKeepalivedScript = `keepalived --help 2>&1 | grep -q -e --config-test || exit 0
trap 'rm -f "$1.test"' EXIT
sed 's/^    script_user .*/    script_user root/' "$1" >"$1.test" && keepalived --config-test --use-file="$1.test"`

/**
 * Script that installs keepalived's new configuration, then starts or reloads keepalived.
 * Before the first start, it fails if another machine already uses the VRRP router ID or the IP address.
 * It deletes the staged copy of the configuration last. If that copy still exists, a later run knows that this one broke off.
 * Arguments: IP IP-BYTES ROUTER-ID INTERFACE.
 */
export const activateKeepalivedScript = `set -u
ip=$1 bytes=$2 id=$3 dev=$4
cfg=${keepalivedPaths.config} new=${keepalivedPaths.candidate}
ours() { [ -e "$cfg" ] && grep -q '^# Written by runbook' "$cfg"; }
runs() { systemctl is-active --quiet keepalived; }
refuse() { echo "runbook: $1" >&2; exit 4; }
${ADDRESS_IN_USE_FUNCTION}
${VRRP_LISTENER_FUNCTION}
if ! ours || ! runs; then
  heard=$(hear "$dev" 3 "$ip")
  case $heard in *listened*) ;; *) refuse "could not listen for VRRP on $dev, so the address was left alone" ;; esac
  same=$(printf '%s\\n' "$heard" | grep "^heard $id ")
  if [ -n "$same" ] && printf '%s\\n' "$same" | grep -qvF " $bytes "; then
    refuse "another virtual router of this network has the number $id; set loadBalancer.address.routerId to a free one"
  fi
  case $(ip -o address show) in *" $ip/"*) has=own ;; *) has=$(used "$ip" "$dev") ;; esac
  if [ -z "$same" ] && [ "$has" = yes ]; then
    refuse "somebody has $ip and is not heard here. Another balancer: let IP protocol 112 (VRRP) pass between them. Another machine: take a free address"
  fi
fi
if [ -e "$new" ]; then
  if [ -e "$cfg" ] && ! ours; then cp -p "$cfg" "$cfg.before-runbook" || exit 1; was=foreign; fi
  cp -p "$new" "$cfg.new" && mv -f "$cfg.new" "$cfg" || exit 1
fi
if command -v restorecon >/dev/null; then restorecon -R /etc/keepalived /usr/libexec/keepalived; fi
systemctl daemon-reload && systemctl enable keepalived || exit 1
if [ "\${was:-}" = foreign ]; then systemctl restart keepalived || exit 1
elif runs; then systemctl reload keepalived || exit 1
else systemctl start keepalived || exit 1; fi
rm -f "$new"`

/** Disables keepalived and deletes runbook's files for it. The package stays installed. */
export const removeKeepalivedScript = `set -u
systemctl disable --now keepalived || exit 1
rm -f ${Object.values(keepalivedPaths).join(' ')}
rmdir ${keepalivedPaths.unit.slice(0, keepalivedPaths.unit.lastIndexOf('/'))} 2>/dev/null
systemctl daemon-reload`
