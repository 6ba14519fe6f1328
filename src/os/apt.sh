# Defines `apt`, which runs apt-get and retries for two minutes while another process holds a lock.
# The option `DPkg::Lock::Timeout` is not enough: it misses the lock on the package lists, and old releases ignore it.
# needrestart is suspended, since it would restart services that the plan does not name.
apt() {
  tries=0
  while :; do
    said=$(LC_ALL=C NEEDRESTART_SUSPEND=${NEEDRESTART_SUSPEND-1} apt-get -o DPkg::Lock::Timeout=120 "$@" 2>&1 >&3)
    code=$?
    [ -z "$said" ] || printf '%s\n' "$said" >&2
    case $code$said in 100*'Could not get lock'*) tries=$((tries + 1)) ;; *) return "$code" ;; esac
    [ "$tries" -lt 24 ] || return "$code"
    sleep 5
  done
} 3>&1
