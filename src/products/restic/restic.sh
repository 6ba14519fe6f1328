# Functions that run restic. `buildResticCommand` gives it the repository and the password, in the environment.
# - `try_restic ARGUMENT…` returns restic's exit code. If the repository is locked, it removes stale locks, and waits for the others.
#   `$as_user` is a command to run restic with, and `$time_limit` one for the first attempt. restic does not end at SIGTERM while NFS hangs.
# - `explain_failure CODE` ends the script with restic's errors, and with what to do about them.
# - `run_restic ARGUMENT…` does both, and `run_briefly` does so for a command whose time does not grow with the data.
# - `describe_snapshots` prints a line of JSON for each snapshot, of which `pick_ids` keeps the ids.
# - `follow_progress` reads restic's status lines, JSON or text. It prints an empty line for each advance, so that a long copy is not taken for a stalled one.
# Messages stay in the job's files, and so name the repository by `$RB_RESTIC_LOCATION`, which has no password.
# The exit codes: https://restic.readthedocs.io/en/stable/075_scripting.html#exit-codes
# shellcheck disable=SC2086,SC2120,SC2154
PATH=@PROGRAM_FOLDER@:$PATH
home=$RB_RESTIC_FOLDER options=$RB_RESTIC_OPTIONS as_user='' time_limit=''
# Variables of the host's own restic jobs would override the playbook. Only those for the cache and for reaching a server are kept.
host_password_file=$RESTIC_PASSWORD_FILE host_password_command=$RESTIC_PASSWORD_COMMAND uses_host_password=''
for variable in $(env | sed -n 's/^\(RESTIC_[A-Z0-9_]*\)=.*/\1/p'); do
  case ${variable#RESTIC_} in REPOSITORY | PASSWORD | CACHE_DIR | CACERT | TLS_CLIENT_CERT | REST_*) continue ;; esac
  case " $RB_RESTIC_SECRETS " in *" $variable "*) ;; *) unset "$variable" ;; esac
done
export RESTIC_CACHE_DIR="${RESTIC_CACHE_DIR:-$home/cache}"
fail() { echo "runbook: $*" >&2; exit 3; }
(umask 077 && mkdir -p "$home") && notes=$(mktemp -d) || exit
trap 'rm -rf "$notes"' EXIT
trap 'exit 143' TERM INT HUP PIPE
try_restic() {
  $time_limit $as_user restic $options --retry-lock 0s "$@" 2>"$notes/errors"
  code=$?
  [ $code != 137 ] || [ -z "$time_limit" ] || code=124
  [ $code = 11 ] || return $code
  restic $options unlock >/dev/null 2>&1
  $as_user restic --retry-lock "${RB_RESTIC_LOCK_WAIT:-2m}" $options "$@" 2>"$notes/errors"
}
signs_of_damage='ciphertext verification failed|invalid data returned|not found in (the )?(index|repo)|missing from the (index|repository)|index is not complete|packs from index missing|pack size does not match|data/[0-9a-f]{10}.*(no such file|does not exist|too short)'
# restic repeats a request for 15 minutes even after these answers of S3.
missing_bucket='specified bucket does not exist'
refused_keys='signature we calculated does not match|Access Key Id you provided does not exist|Access Denied'
explain_failure() {
  tail -n 8 "$notes/errors" | sed 's/^{.*"message":"\(\([^"\\]\|\\.\)*\)".*/\1/; s/\\n/ /g; s/\\"/"/g; s/\\u003c/</g; s/\\u003e/>/g; s/repository does not exist: //' >&2
  case $1 in
  10) fail "this host finds no restic repository at $RB_RESTIC_LOCATION. Check backup.restic.repository; a folder must be mounted on every host that has data. If the repository is lost for good, create it again with \`restic init\`" ;;
  11) fail "another job has locked the restic repository. Wait until that job has ended, and try again; a backup waits as long as its --lock-timeout. The lock of a job that died on another host is removed after 30 minutes" ;;
  12) fail "backup.restic.password does not open the restic repository at $RB_RESTIC_LOCATION. Give its present password, also if that was changed with \`restic key passwd\`" ;;
  124)
    ! grep -q "$missing_bucket" "$notes/errors" ||
      fail "the bucket of the restic repository at $RB_RESTIC_LOCATION does not exist, and runbook creates none. Create it, or correct backup.restic.repository"
    ! grep -Eq "$refused_keys" "$notes/errors" ||
      fail "the store of the restic repository at $RB_RESTIC_LOCATION refuses the keys. Check the variables under backup.restic.env, and the keys' rights"
    fail "the restic repository at $RB_RESTIC_LOCATION does not answer. Check that this host reaches it, and the variables under backup.restic.env" ;;
  esac
  ! grep -Eiq 'no space left|quota|insufficient storage|minimum free' "$notes/errors" ||
    fail "the disk or bucket that restic writes to is full. No earlier backup was changed. Make room there, and try again"
  ! grep -Eq "$signs_of_damage" "$notes/errors" || fail '@DAMAGE_MESSAGE@'
  fail "restic has failed with exit code $1"
}
run_restic() { try_restic "$@" || explain_failure $?; }
short_limit='timeout -k 10 90'
run_briefly() { time_limit=$short_limit; run_restic "$@"; time_limit=; }
split_snapshots() { sed 's/,{"time":/\n&/g' "$notes/json"; }
describe_snapshots() { run_briefly snapshots --json --no-lock "$@" >"$notes/json"; split_snapshots; }
pick_ids() { grep -o '"id":"[0-9a-f]\{64\}"' | cut -d '"' -f 4; }
# open.sh has noted the id that the snapshot has in this repository.
RB_RESTIC_SNAPSHOT=$(cat "$home/found/${RB_RESTIC_SNAPSHOT%:*}" 2>/dev/null || echo "${RB_RESTIC_SNAPSHOT%:*}")
follow_progress() {
  last=0 advances=0
  while IFS= read -r line; do
    case $line in
    *'"message_type":"summary"'* | 'total prune:'*) printf '%s\n' "$line" >"$notes/summary" ;;
    *'"bytes_done":'* | *'"bytes_restored":'*)
      bytes=${line#*\"bytes_done\":} && bytes=${bytes#*\"bytes_restored\":} && bytes=${bytes%%[!0-9]*}
      [ "$bytes" != "$last" ] || continue
      last=$bytes advances=$((advances + 1))
      [ $((advances % 6)) != 0 ] || echo "restic: $((bytes / 1048576)) MB so far" >&2
      echo ;;
    '['*) [ "${line#*]}" = "$last" ] || echo; last=${line#*]} ;;
    esac
  done
}
# Runs restic with a status line every ten seconds, and returns its exit code.
try_with_progress() {
  (export RESTIC_PROGRESS_FPS=0.1; try_restic "$@"; echo $? >"$notes/code") | follow_progress || exit
  return "$(cat "$notes/code")"
}
# A repository that 0.5.0 has created may open only with the host's password.
if [ -n "$host_password_file$host_password_command" ]; then
  try_password() { $short_limit restic $options cat config --no-lock </dev/null >/dev/null 2>&1; }
  use_host_password() { export RESTIC_PASSWORD_FILE="$host_password_file" RESTIC_PASSWORD_COMMAND="$host_password_command"; }
  try_password
  if [ $? = 12 ] && (use_host_password && try_password); then use_host_password && uses_host_password=yes; fi
fi
