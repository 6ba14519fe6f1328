# Tests whether this host can connect to the load balancers' shared IP address.
# Prints 'delivered' if it can, and 'dropped' if it cannot.
# Prints 'untold' if another load balancer is unreachable too, because the shared address may then not be at fault.
# Exits with 3 if keepalived is not set up.
ip=$1 port=$2
grep -qs "^# Written by runbook for .*: $ip\. " @keepalivedPaths.config@ || exit 3
command -v socat >/dev/null || exit 127
arrives() {
  case $1 in *:*) to="[$1]" ;; *) to=$1 ;; esac
  said=$(LC_ALL=C socat -u /dev/null "TCP:$to:$port,connect-timeout=2" 2>&1) || case $said in *refused*) ;; *) return 1 ;; esac
}
if arrives "$ip"; then echo delivered; exit; fi
for peer in $(sed -n '/unicast_peer/,/}/s/^ *\([^ ]*\) # .*/\1/p' @keepalivedPaths.config@); do
  arrives "$peer" || { echo untold; exit; }
done
if arrives "$ip"; then echo delivered; else echo dropped; fi
