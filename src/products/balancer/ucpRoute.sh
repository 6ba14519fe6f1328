# Tries UCP's balanced name the way DTR's containers would, and prints the result. Arguments: ADDRESS DNS_NAME, the latter empty
# for an IP address. After `open`, it prints the CA that it was given.
# Containers read neither the host's /etc/hosts nor a resolver on its loopback, which may answer from that file.
# Managers have different CAs while the CA is replaced, so each try trusts all CAs seen so far.
url=https://$1 name=$2
ask() { curl -s --noproxy '*' --connect-timeout 3 --max-time 8 "$@"; }
say() { echo "$1"; exit 0; }
if [ -n "$name" ] && sed 's/#.*//' /etc/hosts | tr -s ' \t' '\n\n' | grep -qixF -- "$name"; then
  if grep -q '^nameserver[[:space:]]*127\.' /etc/resolv.conf || ! getent -s dns ahosts "$name" >/dev/null; then say hosts-file; fi
fi
trusted=
for try in 1 2 3 4; do
  ca=$(ask -k --fail "$url/ca")
  case $? in 0) ;; 6) say unresolved ;; 7|28) say unreachable ;; 127) exit 127 ;; *) result=unhealthy; continue ;; esac
  trusted="$trusted$ca
"
  ask --fail --cacert /dev/stdin -o /dev/null "$url/_ping" <<END
$trusted
END
  case $? in 0) say "open
$ca" ;; 51|60|77) result=untrusted ;; 28) say unhealthy ;; *) result=unhealthy ;; esac
done
say "$result"
