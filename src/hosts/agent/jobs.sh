# shellcheck shell=sh disable=SC1007,SC1010,SC2015,SC2016,SC2034,SC2086,SC2154
# Starts jobs, and tells what has become of them. A job is a sequence of steps that runner.sh works through.
#
# Under systemd, a job of root is a scope unit, so that neither the end of a login nor a stop of sshd takes it along. Before
# version 236, systemd-run does not know --collect. Where it does not start the job, and everywhere else, setsid does.
# The runner gets its text and its steps through a pipe. They are never on disk or on a command line, where systemd-run
# would replace variables from version 258 on.
#
# On a full disk, a job under a lease has its folder in memory (fullDisk.sh). Otherwise nothing begins but what undoes a drill's
# fault, which may be what filled it: that job has its folder in /run, and a link in its place.
# Jobs of more than 90 days ago are forgotten, which every tenth lease sees to.
#
# States at the end of a `follow`: `rc N` ended, `late N` ended by the time limit, `aborted` ended by a person (abort.ts), `run`
# still running (`run late`: although the time limit has struck), `wait` about to start, `gone` started and now neither running nor
# ended with a known code (`gone N`: the host has rebooted since, N seconds ago), `none` not started (why is on stderr),
# `fenced` not started because the lease that it was sent under is over (lease.ts).

. ./jobState.sh
rb_prune() {
  [ -z "$rb_pruned" ] || return
  rb_pruned=1
  case $rb_epoch in *[1-9]) return ;; esac
  find "$rb_jobs" -mindepth 1 -maxdepth 1 -mtime +90 -exec rm -rf {} + >/dev/null 2>&1 </dev/null &
}
rb_alive() {
  [ -e "$1" ] && read -r rb_pid rb_since rb_boot <"$1" && read -r rb_now </proc/sys/kernel/random/boot_id || return 1
  [ "$rb_now" = "$rb_boot" ] && [ -e "/proc/$rb_pid/stat" ] || return 1
  { read -r rb_stat <"/proc/$rb_pid/stat"; } 2>/dev/null || return 1
  rb_stat=${rb_stat##*) }
  case $rb_stat in Z*) return 1 ;; esac
  set -- $rb_stat
  shift 19
  [ "$1" = "$rb_since" ]
}
rb_look() {
  rb_state=run
  rb_ended && return
  if [ ! -e "$rb_dir/sup" ]; then
    rb_state=${rb_none:-wait}
    return
  fi
  # The token is created first, and filled then.
  [ -s "$rb_dir/sup" ] || sleep 1
  rb_alive "$rb_dir/sup" && return
  rb_alive "$rb_dir/pid" && return
  rb_ended || rb_state=gone
}
# Runs the steps in $rb_steps for the job $rb_name in the unit $1, by the command that follows. The braces keep half a text from running.
rb_feed() {
  rb_one=$1
  shift
  printf '%s\n' "{ $rb_runner" "rb_steps() { $rb_steps }" "rb_supervise '$rb_name' '$rb_one' '$rb_nonce' '$rb_uid' '$rb_fence' '$rb_token'; }" |
    rb_given=$rb_guard "$@" setsid sh -s runbook-job 2>/dev/null
}
# Returns when the job has ended, or has come to a slow command, which is its last.
rb_start() {
  rb_prune
  if [ "$rb_uid" = 0 ] && [ -d /run/systemd/system ] && command -v systemd-run >/dev/null; then
    rb_unit=runbook-$(printf %s "$rb_name" | tr '@%' ':_').scope
    for rb_flag in --collect --scope; do
      rb_feed "$rb_unit" systemd-run --quiet --scope $rb_flag --slice=system.slice --unit="$rb_unit" --description="runbook job"
      [ ! -e "$rb_jobs/$rb_name/now" ] || return
    done
  fi
  rb_feed '' command
}
rb_aside() {
  [ "$rb_uid" = 0 ] || return
  rm -f "$rb_dir/out" "$rb_dir/err" "$rb_dir/room"
  [ ! -e "$rb_dir" ] || rmdir "$rb_dir" || return
  rb_one=/run/runbook/${rb_dir##*/}
  rb_private "$rb_one" && ln -sfn "$rb_one" "$rb_dir" && rb_room
}
rb_job_files() { rb_private "$rb_jobs" "$rb_dir" && rb_room; }
# A sequence of one command, whose folder is also that of the job. `follow` reports on it.
rb_job() {
  rb_name=$2 rb_dir=$rb_jobs/$2 rb_steps=$3 rb_none=
  rb_mark b "$1"
  if [ -e "$rb_dir/sup" ]; then
    :
  elif ! rb_ours; then
    rb_none=fenced
  elif ! command -v setsid >/dev/null; then
    rb_none=none
    echo 'setsid was not found on the host (it is part of util-linux and of busybox)' >&2
  elif ${rb_fence:+rb_with_room} rb_job_files || { [ -n "$4" ] && rb_aside; }; then
    rb_start >/dev/null
  else
    rb_none=none
    echo "nothing could be written to $rb_dir (is the disk full?)" >&2
  fi
  rb_fence= rb_steps=
  rb_mark e "$1" 0
}
# A sequence that reports by itself. The arguments after its steps name the folders of its commands.
rb_sequence() {
  rb_name=$1 rb_dir=$rb_jobs/$1 rb_steps=$2
  shift 2
  if read -r rb_boot </proc/sys/kernel/random/boot_id && { [ -d "$rb_jobs" ] || rb_private "$rb_jobs"; } &&
    (cd "$rb_jobs" && rb_private -- "$rb_name" "$@") && rb_new "$rb_dir/log" "$rb_boot\n"; then
    rb_start
    rb_note stop
  fi 2>/dev/null
  rb_fence= rb_steps=
  printf '\001%s w over\n' "$rb_nonce"
}
# Keeps a sequence from beginning anything more, and prints its log. That is `whole` unless a reboot may have cost it its end.
# With `none`, the host has no log, although it still has the lease.
rb_recall() {
  rb_dir=$rb_jobs/$2 rb_state=partial rb_boot=
  rb_mark b "$1"
  if rb_private "$rb_dir" && rb_note stop && read -r rb_now </proc/sys/kernel/random/boot_id; then
    [ ! -s "$rb_dir/log" ] || read -r rb_boot <"$rb_dir/log"
    if [ "$rb_boot" = "$rb_now" ]; then rb_state=whole; elif [ -z "$rb_boot" ] && rb_ours; then rb_state=none; fi
  fi
  [ ! -s "$rb_dir/log" ] || tail -n +2 "$rb_dir/log" || rb_state=partial
  rb_fence=
  rb_mark e "$1" $rb_state
}
rb_follow() {
  rb_id=$1 rb_dir=$rb_jobs/$2 rb_out=$3 rb_err=$4
  shift 4
  rb_mark b "$rb_id"
  while :; do
    rb_look
    case $rb_state in run | wait) rb_is_over= ;; *) rb_is_over=1 ;; esac
    rb_copy "$rb_dir/out" "$rb_out" $rb_is_over
    rb_out=$rb_size
    rb_copy "$rb_dir/err" "$rb_err" $rb_is_over >&2
    rb_err=$rb_size
    [ -z "$rb_is_over" ] && [ $# -gt 0 ] || break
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
