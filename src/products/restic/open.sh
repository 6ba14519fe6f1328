# Opens the repository before anything depends on it. `$purpose` is `create` (if it is missing), `write` or `read`.
# Further arguments are the snapshots that must be there. Reading takes no lock, so that a full or locked repository can be restored.
purpose=$1
shift
. ./restic.sh
# The playbook's password becomes a further key. A reader writes nothing to the repository.
add_own_key() {
  [ "$purpose" != read ] && printf %s "$RESTIC_PASSWORD" >"$notes/key" &&
    try_restic key add --new-password-file "$notes/key" >/dev/null &&
    echo "added backup.restic.password as a key of the restic repository at $RB_RESTIC_LOCATION"
}
[ -z "$uses_host_password" ] || add_own_key ||
  echo "warning[@PASSWORD_OF_HOST@] backup.restic.password does not open $RB_RESTIC_LOCATION. Only this host's RESTIC_PASSWORD_FILE or RESTIC_PASSWORD_COMMAND does, which is lost with the host. Add the playbook's password there with \`restic key add\`" >&2
# A short first attempt shows the store's errors early. An answer that will not change gets no second one.
try_to_open() {
  time_limit='timeout -k 10 10'
  try_restic "$@" >"$notes/answer"
  code=$?
  [ $code = 124 ] && ! grep -Eq "$missing_bucket|$refused_keys" "$notes/errors" || return $code
  sed -n 's/^.* returned error, retrying after [^ ]* /@STORE_ERROR_PREFIX@/p' "$notes/errors" | tail -n 1 >&2
  time_limit=$short_limit
  try_restic "$@" >"$notes/answer"
}
if [ "$purpose" = read ]; then
  . ./findSnapshot.sh
  try_to_open list snapshots --no-lock || explain_failure $?
  mv "$notes/answer" "$notes/snapshots" || exit
  for reference; do
    find_snapshot "$reference" ||
      fail "the restic repository at $RB_RESTIC_LOCATION has no snapshot ${reference%:*}. Name the repository that this backup was made with or a copy of it, or restore another backup"
    mkdir -p "$home/found" && echo "$found" >"$home/found/${reference%:*}" || exit
  done
  exit 0
fi
try_to_open cat config --cleanup-cache
code=$?
time_limit=$short_limit
if [ $code = 10 ] && [ "$purpose" = create ]; then
  run_restic init >/dev/null
  echo "created the restic repository at $RB_RESTIC_LOCATION. Keep a copy of its password outside the cluster: the repository cannot be opened without it"
elif [ $code != 0 ]; then
  explain_failure $code
fi
. ./sameDisk.sh
warn_of_host_disk
time_limit=
. ./beginBackup.sh
exit 0
