# shellcheck shell=sh disable=SC1007,SC1010,SC2016,SC2034,SC2086,SC2154
# The host's half of a batch (batch.ts), for the same plain `sh` as base.sh: each step
# looks, acts, looks again, and the first that does not come to its end halts all that follow.
# Commands run in this shell and not as jobs of their own, so only short ones are sent so; they have
# the same names, tokens and traces as jobs. The shell dies of the first word it cannot say to a
# line that is gone, after it has noted how its command ended.
#
# A process costs a host more than all else here, and a copy of this shell about as much as a
# program. So nothing forks that need not: that nothing is at a path the shell sees by itself, one
# program by itself is run by this very shell (rb_plain, simpleCommand.ts), which then forgets where it
# found it, as the next step may install another; and another script for `sh` runs in a fork of it
# (rb_bare), unless it asks for what only a process of its own has.
#
# The time limit of all commands is kept by one watcher a shell (rb_watching), which looks once a
# second at what is under way: `rb_current` says since when, until when and under which name. It
# ends what the command began, whether or not that is still its child: what has begun since in this
# session and is below this shell or below none. Once the command has ended, what is below this
# shell is the shell's own. It does so too where the command was aborted (abort.ts) or this shell
# has died. It says `struck` when it is done, for which the shell waits, so that nothing that comes
# later is hit; where even that the command ended cannot be noted (no file more can be made),
# `rb_current` is emptied for it. Where nothing is left to end and the shell still has no answer, it
# hangs itself, on a file that cannot be opened, and is ended too.
#
# rb_go: `look` before the effects of a step, `act` while they are done, `skip` when there was nothing to
# do, `halt` for the rest. What is told goes out in one piece before each effect (rb_flush), on
# standard output alone.

rb_go=halt rb_me= rb_watcher= rb_told= rb_wrote= rb_here=
rb_say() {
  rb_told="$rb_told\\0001$rb_nonce w $*\\n"
}
rb_flush() {
  if [ -n "$rb_told" ]; then printf %b "$rb_told"; fi
  rb_told=
}
rb_stands() {
  [ -z "$rb_me" ] || return 0
  [ -n "$rb_timeout" ] && read -r rb_boot </proc/sys/kernel/random/boot_id && read -r rb_stat </proc/$$/stat || return 1
  set -- "$1" ${rb_stat##*) }
  rb_me="$$ ${21} $rb_boot" rb_current=$1now.$$ rb_look_err=$1err.$$ rb_look_out=$1out.$$
}
rb_batch() {
  rb_go=halt rb_guarded= rb_one=${1:+$1/}
  rb_stands "$rb_jobs/${rb_one:-.}" || set --
  for rb_one do
    shift
    [ -d "$rb_jobs/$rb_one" ] || set -- "$@" "$rb_jobs/$rb_one"
  done
  [ -d "$rb_jobs" ] || set -- "$rb_jobs" "$@"
  if [ -n "$rb_me" ] && { [ $# = 0 ] || rb_private "$@"; }; then
    rb_go=skip
    rb_prune
  else
    rb_say unable
  fi
}
rb_step() {
  if [ $rb_go = act ]; then rb_say done; fi
  if [ $rb_go != halt ]; then rb_go=look; fi
  rb_need= rb_begun=
}
rb_finds() {
  case $1.$2 in
  *.holds) ;;
  goal.lacks) rb_need=1 ;;
  after.*) rb_go=halt && rb_say halt goal ;;
  *) rb_go=halt && rb_say halt look ;;
  esac
}
rb_lies() {
  if [ -e "$1" ] || [ -L "$1" ] || { true <"$1"; } 2>"$rb_look_err"; then return 0; fi
  read -r rb_line <"$rb_look_err"
  case $rb_line in
  *': No such file' | *': No such file or directory' | *': no such file') return 1 ;;
  *) return 2 ;;
  esac
}
rb_there() {
  case $rb_go.$1 in look.needs | look.goal | act.after) ;; *) return ;; esac
  rb_lies "$2"
  case $? in
  0)
    if [ "$1" != needs ]; then rb_say there; fi
    rb_finds "$1" holds
    ;;
  1) rb_finds "$1" lacks ;;
  *) rb_finds "$1" unknown ;;
  esac
}
rb_judge() {
  rb_found=unknown
  case $rb_rc in
  124 | 137) ;;
  *)
    # shellcheck disable=SC2254 # patterns, as they are meant
    case "$rb_rc|$rb_out|$rb_line" in
    $rb_holds) rb_found=holds ;;
    $rb_known | $rb_other) rb_found=lacks ;;
    esac
    ;;
  esac
  if [ $1.$rb_found = goal.holds ] || [ $1.$rb_found = after.holds ]; then
    rb_say seen $rb_rc
    rb_flush
    [ -z "$rb_out" ] || printf '%s\n' "$rb_out"
    if [ -n "$rb_line" ]; then
      rb_say noted
      rb_flush
      printf '%s\n' "$rb_line"
    fi
  fi
  rb_finds $1 $rb_found
}
rb_glance() {
  case $rb_go.$1 in look.needs | look.goal | act.after) ;; *) return ;; esac
  rb_role=$1 rb_seconds=$2 rb_holds=$3 rb_known=$4 rb_other=$5 rb_in=$6 rb_then=rb_shielded
  shift 6
  [ -n "$rb_guarded" ] || rb_guards
  if [ "$rb_seconds" != 0 ]; then rb_flush; fi
  case $rb_in in
  -) rb_out=$(rb_env "$@" </dev/null 2>"$rb_look_err") ;;
  *) rb_out=$(printf %b "$rb_in" | (rb_env "$@") 2>"$rb_look_err") ;;
  esac
  rb_rc=$? rb_line=
  if [ -s "$rb_look_err" ]; then read -r rb_line <"$rb_look_err"; fi
  rb_judge $rb_role
}
rb_see() {
  case $rb_go.$1 in look.needs | look.goal | act.after) ;; *) return ;; esac
  rb_holds=$3 rb_known=$4 rb_other=$5 rb_out= rb_line= rb_sum=
  rb_lies "$6"
  rb_rc=$?
  if [ $rb_rc = 0 ]; then
    command stat -c '%F|%a|%U|%G' -- "$6" >"$rb_look_out" 2>"$rb_look_err"
    rb_rc=$?
    IFS= read -r rb_out <"$rb_look_out"
    if [ $rb_rc = 0 ] && [ "$2" = file ] && [ -f "$6" ]; then
      if [ -n "$rb_timeout" ] && [ "$rb_wrote" != "$6" ]; then
        command "$rb_timeout" -k 2 30 sha256sum <"$6" >"$rb_look_out" 2>"$rb_look_err"
      else
        command sha256sum <"$6" >"$rb_look_out" 2>"$rb_look_err"
      fi
      rb_rc=$?
      IFS= read -r rb_sum <"$rb_look_out"
      rb_out="$rb_out
$rb_sum"
    fi
    if [ -s "$rb_look_err" ]; then read -r rb_line <"$rb_look_err"; fi
  else
    rb_line=
    if [ $rb_rc = 1 ]; then rb_line="stat: cannot stat '$6': No such file or directory"; fi
  fi
  rb_judge "$1"
}
rb_act() {
  [ $rb_go = look ] || return
  if [ -n "$rb_need$1" ]; then
    rb_go=act
  else
    rb_go=skip
    rb_say already
  fi
}
rb_begins() {
  if ! rb_ours; then
    rb_go=halt
    rb_say fenced
    return 1
  fi
  if [ -z "$rb_begun" ]; then rb_say begun; fi
  rb_begun=1
  rb_flush
}
rb_watched() {
  [ ! -e "$rb_dir/late" ] && [ ! -e "$rb_dir/aborted" ] && return
  rb_n=30
  while [ ! -e "$rb_dir/struck" ] && [ $rb_n -gt 0 ]; do
    rb_n=$((rb_n - 1))
    sleep 1
  done
  rb_ended
}
rb_under_way() {
  rb_was=
  { read -r rb_was <"$rb_current" && read -r rb_since rb_until rb_dir <"$rb_current"; } 2>/dev/null
  [ "$rb_was" = "$rb_since $rb_until $rb_dir" ] && [ ! -e "$rb_dir/struck" ]
}
rb_still() {
  read -r rb_was <"$rb_current"
  [ "$rb_was" = "$rb_since $rb_until $rb_dir" ]
}
rb_theirs() {
  rb_all= rb_tree=" 1 " rb_them=
  rb_ended || rb_tree=" $$ 1 "
  rb_still || return
  rb_stats=$(cat /proc/[0-9]*/stat)
  set -f
  IFS='
'
  for rb_one in $rb_stats; do
    unset IFS
    set -- "${rb_one%% *}" ${rb_one##*) }
    if [ "$5" = "$rb_sid" ] && [ "${21}" -ge "$rb_since" ] && [ "$2" != Z ] && [ "$1" != "$rb_self" ] && [ "$3" != "$rb_self" ]; then
      rb_all="$rb_all $1:$3"
    fi
  done
  unset IFS
  set +f
  rb_more=1
  while [ -n "$rb_more" ]; do
    rb_more=
    for rb_one in $rb_all; do
      case $rb_tree in
      *" ${rb_one%:*} "*) ;;
      *" ${rb_one#*:} "*) rb_more=1 rb_tree="$rb_tree${rb_one%:*} " rb_them="$rb_them ${rb_one%:*}" ;;
      esac
    done
  done
  [ -n "$rb_them" ]
}
rb_strikes() {
  if rb_theirs; then kill -TERM $rb_them; fi
  for rb_n do
    rb_theirs || break
    sleep "$rb_n"
  done
  if rb_theirs; then kill -KILL $rb_them; fi
}
rb_hangs() {
  rb_ended || sleep 1
  rb_ended && return
  rb_still || return
  rb_note rc.143
  kill -KILL $$
}
rb_watching() {
  read -r rb_stat </proc/self/stat
  rb_self=${rb_stat%% *}
  set -- ${rb_stat##*) }
  rb_sid=$4 rb_gone=
  while [ -z "$rb_gone" ]; do
    sleep 1
    kill -0 $$ || rb_gone=1
    rb_under_way || continue
    read -r rb_up rb_x </proc/uptime
    if rb_ended; then
      [ ! -e "$rb_dir/late" ] && [ ! -e "$rb_dir/aborted" ] && continue
    elif [ -n "$rb_gone" ] || [ -e "$rb_dir/aborted" ]; then
      rb_strikes 0.1 1 1 1 1 1 1 1 1 1 1
      [ -n "$rb_gone" ] || rb_hangs
    elif [ "${rb_up%.*}${rb_up#*.}" -ge "$rb_until" ]; then
      rb_note late
      if rb_ended; then rm -f "$rb_dir/late"; else rb_strikes 0.1 1 1; fi
      rb_hangs
    else
      continue
    fi
    rb_note struck
  done
}
rb_waits() {
  rb_n=0
  while
    rb_look
    [ "$rb_state" = run ] || { [ "$rb_state" = gone ] && [ ! -s "$rb_dir/sup" ] && [ $rb_n = 0 ]; }
  do
    [ $rb_n -lt $((rb_seconds + 15)) ] || break
    rb_n=$((rb_n + 1))
    sleep 1
  done
}
rb_effect_files() { rb_room && true >>"$rb_dir/out" && true >>"$rb_dir/err" && true >>"$rb_current"; }
rb_effect() {
  [ $rb_go = act ] && rb_begins || return
  rb_dir=$rb_jobs/$1 rb_seconds=$2 rb_in=$3 rb_then=rb_bare rb_none= rb_wrote= rb_guarded=
  shift 3
  ${rb_fence:+rb_with_room} rb_effect_files 2>/dev/null
  rb_won=$?
  if [ $rb_won = 0 ]; then
    set -C
    { printf '%s\n' "$rb_me" >"$rb_dir/sup"; } 2>/dev/null
    rb_won=$?
    set +C
  fi
  if [ $rb_won = 0 ]; then
    read -r rb_up rb_x </proc/uptime
    rb_up=${rb_up%.*}${rb_up#*.}
    printf '%s\n' "$rb_up $((rb_up + 100 * rb_seconds)) $rb_dir" >"$rb_current"
    if [ -z "$rb_watcher" ] || ! kill -0 "$rb_watcher" 2>/dev/null; then
      rb_watching </dev/null >/dev/null 2>&1 &
      rb_watcher=$!
    fi
    case $rb_here.$rb_in in
    here.-)
      shift
      case $1.$2 in
      sh.-c)
        # busybox gives up opening a pipe when a child ends, so a shell without any does that.
        if [ -p "${3##*[ >]}" ]; then (eval "$3"); else eval "$3"; fi
        ;;
      *) command "$@" ;;
      esac </dev/null >"$rb_dir/out" 2>"$rb_dir/err"
      ;;
    .-) (rb_env "$@") </dev/null >"$rb_dir/out" 2>"$rb_dir/err" ;;
    *) printf %b "$rb_in" 2>/dev/null | (rb_env "$@") >"$rb_dir/out" 2>"$rb_dir/err" ;;
    esac
    rb_rc=$?
    rb_note "rc.$rb_rc" || echo >"$rb_current"
    rb_state="rc $rb_rc"
    rb_watched
  elif [ -e "$rb_dir/sup" ]; then
    rb_waits
  else
    rb_state=none
  fi
  for rb_one in out err; do
    if [ -s "$rb_dir/$rb_one" ]; then
      rb_say $rb_one
      rb_flush
      cat "$rb_dir/$rb_one"
    fi
  done
  rb_say ended $rb_state
  if [ "$rb_state" != 'rc 0' ]; then rb_go=halt; fi
}
rb_plain() {
  rb_here=here
  rb_effect "$@"
  rb_here=
  hash -r
}
. ./chooseMode.sh
rb_puts() {
  if [ -d "$1" ]; then
    echo "$1 is a directory" >&2
    return 1
  fi
  [ -d "${1%/*}/" ] || mkdir -p "${1%/*}/" || return
  [ ! -e "$rb_file" ] || rm -f "$rb_file"
  umask 077
  printf %b "$3" >"$rb_file"
  rb_bad=$?
  umask 022
  [ ! -f "$1" ] || { chown --reference="$1" "$rb_file" || chown "$(stat -L -c %u:%g "$1")" "$rb_file"; chcon --reference="$1" "$rb_file"; } 2>/dev/null
  if [ $rb_bad = 0 ] && rb_choose_mode "$2" "$1" && chmod "$rb_mode" "$rb_file" && mv -f "$rb_file" "$1"; then
    rb_settle "$1"
    return 0
  fi
  rm -f "$rb_file"
  return 1
}
rb_put() {
  [ $rb_go = act ] && rb_begins || return
  rb_file=${1%/*}/.runbook.$$.tmp
  if rb_puts "$@" 2>"$rb_look_err"; then
    rb_wrote=$1
    rb_say ended rc 0
  else
    rb_go=halt
    rb_say err
    rb_flush
    cat "$rb_look_err"
    rb_say ended rc 1
  fi
  rb_file=
}
rb_over() {
  if [ $rb_go = act ]; then rb_say done; fi
  rb_go=halt rb_fence=
  rb_say over
  rb_flush
}
