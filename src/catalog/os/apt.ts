/**
 * Shell function `apt`, which runs apt-get and retries for two minutes while another process holds a lock. `DPkg::Lock::Timeout` alone covers
 * only dpkg's lock, not the list and archive locks that a fresh machine's timers hold. Older releases ignore that option.
 */
export const APT = `apt() {
  tries=0
  while :; do
    said=$(LC_ALL=C apt-get -o DPkg::Lock::Timeout=120 "$@" 2>&1 >&3)
    code=$?
    [ -z "$said" ] || printf '%s\\n' "$said" >&2
    case $code$said in 100*'Could not get lock'*) tries=$((tries + 1)) ;; *) return "$code" ;; esac
    [ "$tries" -lt 24 ] || return "$code"
    sleep 5
  done
} 3>&1`

/** Runs apt-get with the given arguments, retrying while it is locked. */
export const aptScript = `${APT}
apt "$@"`
