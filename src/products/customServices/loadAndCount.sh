# Ends with 3 if the dump is at fault. A server that does not start without any data says nothing about the dump.
. ./functions.sh
scratch=$1 address=$2 trial=$3 seconds=$4 load=$5 live=$6 count=$7 expected=$8
# The member's address or name still leads to itself, since its settings may name it. A mount that a later one hides cannot be remounted, nor reached.
isolate() {
  folder=$(readlink -f "$folder") && mount -n --bind "$scratch/data" "$folder" && mount -n --bind "$scratch/tmp" /tmp || return
  mount -n -t tmpfs -o mode=755 tmpfs /run && mount -n -t tmpfs tmpfs /dev/shm || return
  awk '$6 ~ /^rw/ { gsub(/\\/, "&0", $5); print $5 }' /proc/self/mountinfo | while read -r escaped; do
    point=$(printf %b "$escaped")
    case $point/ in "$folder"/* | /tmp/* | /run/* | /dev/* | /proc/* | /sys/*) continue ;; esac
    mount -n -o remount,bind,ro "$point" || ! mountpoint -q "$point" || exit
  done || return
  ip link set lo up && cd / || return
  if ! ip address add "$address" dev lo 2>/dev/null; then
    { echo "127.0.0.1 $address" && cat /etc/hosts; } >/run/hosts && mount -n --bind /run/hosts /etc/hosts || return
  fi
  { echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null || :
}
isolate || { echo "runbook: the test restore of $name cannot be isolated from the live service" >&2; exit 1; }
export DUMP=/tmp/dump
began=$(date +%s)
quote_error() { { grep -aiE -m 1 'error|fatal|denied' /tmp/said || tail -n 1 /tmp/said; } | cut -c 1-400; }
start_server() {
  timeout -k 1 "$seconds" sh -c "$trial" </dev/null >/tmp/said 2>&1 && return
  echo "runbook: the 'trial' command of $name exited with $?: $(quote_error)" >&2
  exit "$1"
}
[ -z "$live" ] || start_server 1
run "$load" <"$DUMP" >/dev/null 2>/tmp/said || fail "'load' of $name has failed: $(quote_error)"
[ -n "$live" ] || start_server 3
count "$count"
[ $((rows * 2)) -ge "$expected" ] || fail "the 'count' command of $name reports $rows after the load, but the backup had $expected"
if [ $((rows * 10)) -lt $((expected * 9)) ]; then
  warning="the backup had $expected"
  echo "warning[@COPY_HAS_LESS@] service $name has $rows rows after the load, and $warning" >&2
fi
echo "passed $(($(date +%s) - began)) service $name: $rows rows${warning:+, but $warning}"
