import { paths } from './keepalivedConfig.ts'

/** Shell texts for the address that balancers share, each named by the word that follows it in argv. */

/** Read-only. Word: the virtual address, which only pretended hosts look at. */
export const addresses = 'exec ip -o address show'

/** Read-only. Words: NAME and the virtual address, which only pretended hosts look at. */
export const resolve = 'exec getent ahosts "$1"'

/** Read-only: keepalived's configuration, and the addresses of the host. Exit 3: it has none. */
export const configured = `[ -e ${paths.config} ] || exit 3
cat ${paths.config} && echo && ip -o address show`

/**
 * hear INTERFACE SECONDS IP: a line for each virtual router that speaks there, 'heard', its number, and its addresses, each as its bytes with a
 * space after it. Then 'listened', where it could listen all the time: without it silence is no answer. An advertisement has 8 bytes, then the
 * addresses; in VRRP 2 a password follows.
 */
const HEAR = `hear() {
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
 * used IP INTERFACE: 'yes' or 'no' when somebody or nobody there has the address. A datagram to it makes the kernel look for its owner, which tells
 * also of machines that answer no ping. An entry from before may be of one that is gone: then the kernel takes up to ten seconds.
 */
const USED = `used() {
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

/** Read-only. Words: IP INTERFACE, the latter may be ''. Who else is there, before keepalived of ours is: whose machine it is, \`used\` and \`hear\`. */
export const look = `set -u
ip=$1 dev=$2
if grep -qs "^# Written by runbook for .*: $ip\\. " ${paths.config}; then echo ours; exit; fi
echo "machine $(cat /sys/class/dmi/id/sys_vendor /sys/class/dmi/id/chassis_asset_tag 2>/dev/null | tr '\\n' ' ')"
route=$(ip -o route get "$ip" 2>/dev/null)
case $route in local*|'') exit ;; *' via '*) echo routed; exit ;; esac
[ -n "$dev" ] || dev=$(printf '%s\\n' "$route" | sed -n 's/.* dev \\([^ ]*\\) .*/\\1/p')
${USED}
${HEAR}
echo "used $(used "$ip" "$dev")"
hear "$dev" 3 "$ip"`

/**
 * Word: a file. Releases before 2.0 cannot test a configuration. 2.2 ends its test by SIGTERM where scripts have a user of their own: it looks at them
 * as that user, and then takes whoever has started it for lost. So the test has root in that place.
 */
export const test = `keepalived --help 2>&1 | grep -q -e --config-test || exit 0
trap 'rm -f "$1.test"' EXIT
sed 's/^    script_user .*/    script_user root/' "$1" >"$1.test" && keepalived --config-test --use-file="$1.test"`

/**
 * Words: IP, its bytes, ROUTER, INTERFACE. Puts the tested candidate in place and keepalived to work. Before it first starts it listens: no other virtual
 * router may have the number, and who has the address has to be heard, or both would have it. The candidate stays until keepalived has read it, so
 * a run that was cut off is seen to be unfinished. What stood there before and was not ours is kept beside it.
 */
export const activate = `set -u
ip=$1 bytes=$2 id=$3 dev=$4
cfg=${paths.config} new=${paths.candidate}
ours() { [ -e "$cfg" ] && grep -q '^# Written by runbook' "$cfg"; }
runs() { systemctl is-active --quiet keepalived; }
refuse() { echo "runbook: $1" >&2; exit 4; }
${USED}
${HEAR}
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

/** The address is gone from the host, and nothing of ours is left of it but the package. */
export const gone = `set -u
systemctl disable --now keepalived || exit 1
rm -f ${Object.values(paths).join(' ')}
rmdir ${paths.unit.slice(0, paths.unit.lastIndexOf('/'))} 2>/dev/null
systemctl daemon-reload`
