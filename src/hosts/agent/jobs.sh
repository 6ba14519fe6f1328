# shellcheck shell=sh disable=SC1007,SC1010,SC2016,SC2034,SC2086,SC2154
# Commands as jobs of their own, and files.

# Seconds with a plus sign begin anew while the job's session reads and writes 25 kB a second. A loop that only polls stays below that.
rb_limit='rb_moved() {
  for rb_one in $(grep -lsE "\) . [0-9]+ [0-9]+ $1 " /proc/[0-9]*/stat); do cat "${rb_one%stat}io"; done |
    awk "/^[rw]char/ { sum += \$2 } END { printf \"%.0f\", sum }"
}
rb_before=0
while sleep "${1#+}" && [ "$1" != "${1#+}" ]; do
  rb_now=$(rb_moved "$3")
  [ $((${rb_now:-0} - rb_before)) -ge $(($1 * 25000)) ] || break
  rb_before=$rb_now
done
for rb_rc in "$2"/rc.*; do [ -e "$rb_rc" ] && exit; done
true >"$2/late" || ln "$2/room" "$2/late"
kill -TERM "-$3" || kill -TERM "$3"
sleep 10
for rb_rc in "$2"/rc.*; do [ -e "$rb_rc" ] && exit; done
kill -KILL "-$3"'
rb_supervise='rb_dir=$1 rb_seconds=$2 rb_limit=$3 rb_unit=$4
shift 4
umask 077
rb_since() { read -r rb_stat <"/proc/$1/stat" && rb_stat=${rb_stat##*) } && set -- $rb_stat && shift 19 && rb_start=$1; }
read -r rb_boot </proc/sys/kernel/random/boot_id
rb_since $$ || exit
printf "%s %s %s\n" $$ "$rb_start" "$rb_boot" >"$rb_dir/sup.$$" && ln "$rb_dir/sup.$$" "$rb_dir/sup"
rb_won=$?
rm -f "$rb_dir/sup.$$"
[ $rb_won = 0 ] || exit
printf %99s >"$rb_dir/pid.new"
exec 3<&0 </dev/null
(umask 022 && exec setsid "$@") <&3 3<&- >"$rb_dir/out" 2>"$rb_dir/err" &
rb_pid=$!
exec 3<&-
rb_since $rb_pid && printf "%s %s %s\n" $rb_pid "$rb_start" "$rb_boot" 1<>"$rb_dir/pid.new" && mv -f "$rb_dir/pid.new" "$rb_dir/pid" || rm -f "$rb_dir/pid.new"
setsid sh -c "$rb_limit" runbook-limit "$rb_seconds" "$rb_dir" $rb_pid >/dev/null 2>&1 &
rb_watch=$!
wait $rb_pid
rb_rc=$?
true >"$rb_dir/rc.$rb_rc" || ln "$rb_dir/room" "$rb_dir/rc.$rb_rc"
kill -TERM -$rb_watch 2>/dev/null || kill -TERM $rb_watch
[ -e "$rb_dir/late" ] || exit
sleep 3
kill -KILL "-$rb_pid" 2>/dev/null
[ -z "$rb_unit" ] || exec systemctl kill --signal=KILL "$rb_unit"'
rb_start() {
  if [ "$rb_uid" = 0 ] && [ -d /run/systemd/system ] && command -v systemd-run >/dev/null; then
    rb_unit=runbook-$(printf %s "${rb_dir##*/}" | tr '@%' ':_').scope
    for rb_one in --collect --scope; do
      systemd-run --quiet --scope $rb_one --slice=system.slice --unit="$rb_unit" --description="runbook job" \
        setsid sh -c "$rb_supervise" runbook-job "$rb_dir" "$rb_seconds" "$rb_limit" "$rb_unit" "$@"
      [ -e "$rb_dir/sup" ] && return
    done
  fi
  exec setsid sh -c "$rb_supervise" runbook-job "$rb_dir" "$rb_seconds" "$rb_limit" '' "$@"
}
rb_aside() {
  [ "$rb_uid" = 0 ] || return
  rm -f "$rb_dir/out" "$rb_dir/err" "$rb_dir/room"
  [ ! -e "$rb_dir" ] || rmdir "$rb_dir" || return
  rb_one=/run/runbook/${rb_dir##*/}
  (umask 077 && mkdir -p "$rb_one" && ln -sfn "$rb_one" "$rb_dir" && rb_room)
}
rb_job_files() (umask 077 && mkdir -p "$rb_dir" && : >>"$rb_dir/out" && : >>"$rb_dir/err" && rb_room)
rb_job() {
  rb_id=$1 rb_dir=$rb_jobs/$2 rb_seconds=$3 rb_in=$4 rb_then=rb_start rb_none=
  shift 4
  rb_mark b "$rb_id"
  if [ -e "$rb_dir/sup" ]; then
    :
  elif ! rb_ours; then
    rb_none=fenced
  elif ! command -v setsid >/dev/null; then
    rb_none=none
    echo 'setsid was not found on the host (it is part of util-linux and of busybox)' >&2
  elif ${rb_fence:+rb_with_room} rb_job_files || { [ "$5" = runbook-drill-undo ] && rb_aside; }; then
    rb_prune
    case $rb_in in
    -) (rb_env "$@") </dev/null >/dev/null 2>&1 & ;;
    *) printf %b "$rb_in" 2>/dev/null | (rb_env "$@") >/dev/null 2>&1 & ;;
    esac
  else
    rb_none=none
    echo "nothing could be noted in $rb_dir (is the disk full?)" >&2
  fi
  rb_fence=
  rb_mark e "$rb_id" 0
}
rb_copy() {
  rb_size=$2
  [ -s "$1" ] || return
  rb_size=$(($(wc -c <"$1")))
  if [ "$rb_size" -gt "$2" ]; then tail -c +$(($2 + 1)) "$1" | head -c $((rb_size - $2)); fi
}
rb_follow() {
  rb_id=$1 rb_dir=$rb_jobs/$2 rb_out=$3 rb_err=$4
  shift 4
  rb_mark b "$rb_id"
  while :; do
    rb_look
    rb_copy "$rb_dir/out" "$rb_out"
    rb_out=$rb_size
    rb_copy "$rb_dir/err" "$rb_err" >&2
    rb_err=$rb_size
    case $rb_state in run | wait) [ $# -gt 0 ] || break ;; *) break ;; esac
    sleep "$1" 2>/dev/null || sleep 1
    shift
  done
  rb_none=
  [ "$rb_state" != run ] || [ ! -e "$rb_dir/late" ] || rb_state='run late'
  if [ "$rb_state" = gone ] && read -r rb_now </proc/sys/kernel/random/boot_id && read -r rb_up rb_x </proc/uptime; then
    read -r rb_pid rb_since rb_boot <"$rb_dir/sup"
    [ "$rb_boot" = "$rb_now" ] || rb_state="gone ${rb_up%.*}"
  fi
  rb_mark e "$rb_id" "$rb_state"
}
. ./chooseMode.sh
rb_open() {
  rb_path=$2 rb_wanted=$3 rb_bad=0 rb_file=${2%/*}/.runbook.$$.tmp
  rb_mark b "$1"
  if [ -d "$rb_path" ]; then
    echo "$rb_path is a directory" >&2
    rb_bad=1
  else
    mkdir -p "${2%/*}/" && rm -f "$rb_file" && (umask 077 && : >"$rb_file") || rb_bad=1
    [ ! -f "$rb_path" ] || { chown --reference="$rb_path" "$rb_file" || chown "$(stat -L -c %u:%g "$rb_path")" "$rb_file"; chcon --reference="$rb_path" "$rb_file"; } 2>/dev/null
  fi
  rb_mark e "$1" $rb_bad
}
rb_data() {
  if [ $rb_bad = 0 ]; then printf %b "$1" >>"$rb_file" || rb_bad=short; fi
}
rb_close() {
  rb_mark b "$1"
  if [ $rb_bad != 1 ] && [ $(($(wc -c <"$rb_file"))) != "$2" ]; then
    echo "only $(($(wc -c <"$rb_file"))) of $2 bytes could be written to $rb_file (is the disk full?)" >&2
    rb_bad=1
  fi
  if [ $rb_bad = 0 ]; then rb_choose_mode "$rb_wanted" "$rb_path" && chmod "$rb_mode" "$rb_file" || rb_bad=1; fi
  if [ $rb_bad = 0 ] && ! rb_ours; then rb_bad=97; fi
  rb_fence=
  if [ $rb_bad != 0 ]; then :; elif mv -f "$rb_file" "$rb_path"; then rb_settle "$rb_path"; else rb_bad=1; fi
  if [ $rb_bad != 0 ]; then rm -f "$rb_file"; fi
  rb_file=
  rb_mark e "$1" $rb_bad
}
rb_length() {
  rb_size=$(stat -L -c %s "$1" 2>/dev/null) || rb_size=$(($(wc -c 2>/dev/null <"$1" || echo 0)))
}
rb_read() {
  rb_mark b "$1"
  rb_bad=0 rb_size=0
  if [ -f "$2" ]; then
    rb_length "$2"
    # Without this flag, the dd of uutils 0.0.30 drops what follows a block's last line break. Not every dd has the flag.
    rb_whole=iflag=fullblock
    dd $rb_whole count=0 </dev/null >/dev/null 2>&1 || rb_whole=
    dd $rb_whole if="$2" bs=65536 skip="$3" count="$4" 2>/dev/null || rb_bad=1
  else
    rb_bad=2
  fi
  rb_mark e "$1" $rb_bad "$rb_size"
}
rb_take() {
  rb_bad=0 rb_to=$2 rb_spilt= rb_why=
  rb_ours || rb_bad=97
  rb_fence=
  if [ $rb_bad != 0 ]; then
    :
  elif [ "$3" = 0 ]; then
    rb_why=$({ mkdir -p "${2%/*}/" && rm -f "$2" && umask 077 && : >"$2" && chmod "$4" "$2"; } 2>&1) || rb_bad=1
  else
    rb_length "$2"
    if [ "$rb_size" -lt $(($3 * 65536)) ]; then rb_bad=3; else dd if=/dev/null of="$2" bs=65536 seek="$3" count=0 2>/dev/null || rb_bad=1; fi
  fi
  [ $rb_bad = 0 ] || rb_to=/dev/null
  rb_mark b "$1"
  [ -z "$rb_why" ] || echo "$rb_why" >&2
  if [ "$5" -ge 1000000 ] && dd status=none iflag=fullblock,count_bytes count=0 </dev/null >/dev/null 2>&1; then
    dd status=none bs=65536 iflag=fullblock,count_bytes count="$5"
  else
    head -c "$5"
  fi >>"$rb_to" || rb_bad=1 rb_spilt=1
  rb_length "$2"
  if [ $rb_bad = 0 ] && [ "$rb_size" != $(($3 * 65536 + $5)) ]; then
    echo "only $rb_size of $(($3 * 65536 + $5)) bytes are in $2" >&2
    rb_bad=1
  fi
  rb_mark e "$1" $rb_bad
  [ -z "$rb_spilt" ] || exit
}
# Gives a command the rest of this shell's input, so the shell may never read its script again. It stays until the channel is
# closed, because OpenSSH's client would end with it, and take unread output along.
rb_attach() {
  rb_id=$1
  shift
  rb_mark b "$rb_id"
  "$@"
  rb_mark e "$rb_id" "$?"
  while sleep 1 && echo; do :; done
  exit
}
