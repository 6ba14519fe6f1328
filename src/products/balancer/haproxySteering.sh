# Keeps HAProxy's clients away from DTR replicas while DTR's installer restarts them in an unknown order.
# At first, all new connections go to FIRST-HOST. Once some replicas have restarted, new connections go to those.
# If the chosen replicas are unhealthy, any healthy replica is used.
# The script ends after the last restart, on timeout, or when it is stopped. It then re-enables all replicas.
# Arguments: TIMEOUT-SECONDS FIRST-HOST BACKEND/SERVER…
set -u
seconds=$1 first=$2; shift 2
# Number of consecutive healthy polls (two seconds in all) after which HAProxy sends clients to a restarted DTR replica again.
healthy_polls=8
ask() { echo "$1" | socat -t5 - UNIX-CONNECT:@haproxyPaths.socket@; }
put() { # ready|drain HOST PAIRS…
  state=$1 host=$2; shift 2
  for pair in "$@"; do
    case $pair in */"$host") ask "set server $pair state $state" >/dev/null ;; esac
  done
}
hosts=; for pair in "$@"; do
  case " $hosts " in *" ${pair#*/} "*) ;; *) hosts="$hosts ${pair#*/}" ;; esac
done
back() { for host in $hosts; do put ready "$host" "$@"; done; }
trap 'back "$@"; exit 0' TERM INT
memory=; for host in $hosts; do memory="$memory $host:0:1"; done
pool=${1%%/*} serving=none
end=$(( $(date +%s) + seconds ))
while [ "$(date +%s)" -lt "$end" ]; do
  seen=$(ask "show stat -1 4 -1") || seen=
  said=$(printf '%s\n' "$seen" | awk -F, -v pool="$pool" -v first="$first" -v memory="$memory" -v healthy_polls=$healthy_polls '
    BEGIN {
      n = split(memory, all, " ")
      for (i = 1; i <= n; i++) { split(all[i], part, ":"); name[i] = part[1]; failed[part[1]] = part[2]; looks[part[1]] = part[3] }
    }
    /^# pxname/ { for (i = 1; i <= NF; i++) { if ($i == "status") status = i; if ($i == "check_status") check = i }; next }
    status && $1 == pool && ($2 in failed) && $check ~ /^(\* )?L/ {
      if ($status ~ /^(UP|DRAIN)/ && $check ~ /OK/) looks[$2]++
      else { failed[$2] = 1; looks[$2] = 0 }
    }
    END {
      for (i = 1; i <= n; i++) {
        host = name[i]
        out = out " " host ":" failed[host] ":" looks[host]
        if (looks[host] > 0) well = well " " host
        if (failed[host] && looks[host] >= healthy_polls) { renewed = renewed " " host; done++ }
      }
      serve = renewed != "" ? renewed : looks[first] > 0 ? " " first : well
      print (done == n ? "end" : "go") "|" out "|" serve
    }')
  [ -n "$said" ] || { sleep 0.25; continue; }
  memory=${said#*|}; now=${memory#*|}; memory=${memory%%|*}
  [ "${said%%|*}" = go ] || break
  if [ "$now" != "$serving" ]; then
    echo "new connections go to:${now:- whoever is well}"
    for host in $hosts; do
      case " ${now:-$hosts} " in *" $host "*) put ready "$host" "$@" ;; esac
    done
    for host in $hosts; do
      case " ${now:-$hosts} " in *" $host "*) ;; *) put drain "$host" "$@" ;; esac
    done
    serving=$now
  fi
  sleep 0.25
done
back "$@"
