# shellcheck shell=sh disable=SC1007,SC1010,SC2016,SC2034,SC2086,SC2154
# The host's half of the protocol of calls.ts: functions for a plain POSIX `sh` (dash, bash and
# busybox are tested).
#
# A channel runs `exec sh`, which means the same to every login shell (also fish and csh), and this
# text is the first thing on its standard input, so it costs no round trip of its own and no secret
# ever stands on a command line. Commands get their standard input from the message or from
# /dev/null, never from the script.
#
# A job lives in a folder of its own under /var/lib/runbook/jobs (root) or ~/.runbook/jobs, mode
# 0700. `sup` (pid, start time and boot id of its supervisor) is the token: it is put there by
# link(2), which only one can win, just before the command starts, so a job starts at most once
# whatever dies when. `pid` is the command, leader of a process group of its own, written over blanks
# that were there before it began, since it may fill the disk at once; `out` and `err`
# are its output; `late` says that the time limit struck; `rc.N` that it ended with N (the name of
# an empty file, so that a full disk cannot swallow it). Where a disk has no place for one more file
# either, such a name is a link to `room`, which was made beforehand; and never does `:` make one,
# since a shell ends when that fails, and with it the time limit. Under systemd a root's job is a
# scope unit named for it, so that neither the end of a login nor a stop of sshd takes it along, and
# the time limit ends everything it started, also what left its process group. Before version 236,
# so on RHEL 7, systemd-run does not know --collect. Where it does not start the job, and everywhere
# else, setsid does, and the token decides. On a full disk, a job under a lease has its folder in
# memory (fullDisk.sh). Otherwise nothing begins but what undoes a drill's fault, which may be what
# filled it: that job has its folder in /run, and a link in its place.
# Standard input comes through a pipe and the environment through the shell: neither is ever on
# disk. Jobs of more than 90 days ago are forgotten, which every tenth lease sees to.
#
# The bytes of a large file come on the channel that this shell reads its script from. Where they
# were not all taken off it, as on a disk that fills up, the shell ends: it would run what is left
# of them. `dd` takes them in larger parts than `head`, where it can count bytes.
#
# A file that was written is on disk, its name too, before that is said: a step that is done is not
# looked at again, and a host that loses its power within half a minute would come back with an
# empty file, or none.
#
# States at the end of a `follow`: `rc N` ended, `late N` ended by the time limit, `aborted` ended
# by a person (abort.ts), `run` still running (`run late`: although the time limit has struck),
# `wait` about to start, `gone` started and now neither running nor ended with a known code (`gone N`: the host has rebooted since, N seconds ago),
# `none` not started (why is on stderr), `fenced` not started because the lease it was sent under is over (lease.ts).
#
# What a login sets must not lead a question elsewhere: nobody is asked about this host through a
# proxy, which would answer for itself and be shown passwords, and `hello` brings variables that
# stand above those of the login.
#
# A question must not change the host by being asked, as one that makes systemd start a service
# would. `hello` brings a guard for that: shell code that is run before the first question of a
# message, and again after each effect of a batch. What it prints, usually nothing, is shell code
# that is run before each question, in the shell of its script (`rb_shield`).
#
# All variables begin with `rb_`, which calls.ts refuses as the name of a command's own variable.

LC_ALL=C PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
case ${no_proxy:=$NO_PROXY} in '*') ;; *) no_proxy=${no_proxy:+$no_proxy,}127.0.0.1,localhost ;; esac
NO_PROXY=$no_proxy
export LC_ALL PATH no_proxy NO_PROXY
unset ENV BASH_ENV CDPATH
umask 022
cd /
rb_file= rb_pruned=
trap '[ -z "$rb_file" ] || rm -f "$rb_file"' EXIT
rb_timeout=
IFS=:
for rb_one in $PATH; do
  if [ -z "$rb_timeout" ] && [ -x "$rb_one/timeout" ]; then rb_timeout=$rb_one/timeout; fi
done
unset IFS
[ -n "$rb_timeout" ] || rb_timeout=$(command -v timeout)
rb_mark() {
  printf '\001%s %s\n' "$rb_nonce" "$*"
  printf '\001%s %s\n' "$rb_nonce" "$*" >&2
}
rb_hello() {
  rb_nonce=$1 rb_uid= rb_guard= rb_shield=
  shift
  # shellcheck disable=SC2163 # NAME=VALUE
  for rb_one do case $rb_one in rb_guard=*) rb_guard=${rb_one#*=} ;; *) export "$rb_one" ;; esac; done
  while [ -z "$rb_uid" ] && read -r rb_one rb_x rb_two rb_three; do
    if [ "$rb_one" = Uid: ]; then rb_uid=$rb_two; fi
  done </proc/$$/status
  [ -n "$rb_uid" ] || rb_uid=$(id -u)
  if [ "$rb_uid" = 0 ]; then rb_jobs=/var/lib/runbook/jobs; else rb_jobs=$HOME/.runbook/jobs; fi
  rb_mark hello "$rb_uid"
}
rb_env() {
  rb_left=$1
  shift
  while [ "$rb_left" -gt 0 ]; do
    export "$1=$2"
    shift 2
    rb_left=$((rb_left - 1))
  done
  "$rb_then" "$@"
}
rb_bare() {
  case $1.$2.$3 in
  sh.-c.*'$$'* | sh.-c.*'$0'* | sh.-c.*PPID* | sh.-c.*rb_*) ;;
  sh.-c.*)
    rb_text=$3
    shift 3
    [ $# = 0 ] || shift
    unset rb_in rb_token rb_nonce
    eval "$rb_text"
    exit
    ;;
  esac
  exec "$@"
}
rb_limited() {
  if [ -n "$rb_timeout" ] && [ "$rb_seconds" != 0 ]; then exec "$rb_timeout" -k 2 "$rb_seconds" "$@"; fi
  rb_bare "$@"
}
rb_guards() {
  [ -z "$rb_guard" ] || rb_shield=$(eval "$rb_guard" </dev/null 2>/dev/null)
  rb_guarded=1
}
rb_shielded() {
  if [ -z "$rb_shield" ]; then
    rb_limited "$@"
  elif [ "$1.$2" = sh.-c ]; then
    rb_text=$3
    shift 3
    rb_limited sh -c "$rb_shield; $rb_text" "$@"
  else
    rb_limited sh -c "$rb_shield; \"\$@\"" sh "$@"
  fi
}
rb_probe() {
  rb_id=$1 rb_seconds=$2 rb_in=$3 rb_then=rb_shielded
  shift 3
  rb_mark b "$rb_id"
  if [ "$rb_id" = 0 ]; then rb_guards; fi
  if [ "$rb_in" != - ]; then
    printf %b "$rb_in" | (rb_env "$@")
  elif [ "$1$rb_shield" = 0 ] && [ "$rb_seconds" != 0 ] && [ -n "$rb_timeout" ]; then
    # Without variables to set, no copy of this shell is needed.
    shift
    "$rb_timeout" -k 2 "$rb_seconds" "$@" </dev/null
  else
    (rb_env "$@") </dev/null
  fi
  rb_probed=$?
  rb_mark e "$rb_id" "$rb_probed"
}
rb_joint() {
  rb_probe "$@"
  rb_joined=$rb_probed
}
rb_fallback() {
  if [ "$rb_joined" = 0 ]; then rb_mark e "$1" skipped; else rb_probe "$@"; fi
}
rb_paths() {
  rb_id=$1 rb_seconds=$2 rb_n=$3
  shift 3
  rb_mark b "$rb_id"
  (rb_limited stat -c '%F|%a|%U|%G|%n' -- "$@") </dev/null
  for rb_one do
    shift
    if [ "$rb_n" -gt 0 ] && [ -f "$rb_one" ]; then set -- "$@" "$rb_one"; fi
    rb_n=$((rb_n - 1))
  done
  if [ $# -gt 0 ]; then (rb_limited sha256sum -- "$@") </dev/null; fi
  rb_mark e "$rb_id" 0
}
rb_more() { eval "$1"; }
