/**
 * Defines the shell function `apt`, which runs apt-get and retries for two minutes while another process holds a lock.
 * The option `DPkg::Lock::Timeout` is not enough: it misses the lock on the package lists, and old releases ignore it.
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

export const aptScript = `${APT}
apt "$@"`
