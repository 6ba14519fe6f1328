# Waits for the restic job of an earlier backup, which goes on when its controller dies.
# restic indexes its uploads only every ten minutes. If that job was cut off, the rest is indexed here, and so is not sent again.
# shellcheck disable=SC2154
exec 9>"$home/lock" || exit
flock -n 9 || { echo 'waiting for the restic job of an earlier backup' >&2 && flock 9; } || exit
if [ -e "$home/unfinished" ] && [ -n "$RB_RESTIC_MAY_DELETE" ]; then
  try_restic repair index >/dev/null && rm -f "$home/unfinished" && echo 'reusing the data that an interrupted backup uploaded' >&2
fi
