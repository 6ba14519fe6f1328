// Shell code that the backups of volumes and of declared services share.
import { CHANGED_DURING_COPY, UNCHECKED_PIPE } from '../../findings/volumes.ts'

/**
 * Runs the user's command in `$1`, so that a pipeline fails with any of its parts. BusyBox has `pipefail`, and Debian 12's dash
 * has not. The code has no single quote, so that it can be passed to the shell of a container.
 */
export const RUN_USER_COMMAND = `if command -v bash >/dev/null; then bash -o pipefail -c "$1"
elif sh -o pipefail -c : 2>/dev/null; then sh -o pipefail -c "$1"
else
  case $1 in *[!\\|]\\|[!\\|]*) echo "warning[${UNCHECKED_PIPE}] a command has a pipe, and this shell has no pipefail, so a failure before the pipe goes unseen. Write A >FILE && B <FILE in place of A | B, or install bash" >&2 ;; esac
  sh -c "$1"
fi`

const NAMED_FILES = 5

/**
 * `warn_of_changes NAME FOLDER SINCE` names the files that have changed since that time, or else the folders that have lost a file.
 * tar reports only a file that changes while it is read, and so misses a database that changes between two of its files.
 */
export const WARN_OF_CHANGES = `warn_of_changes() {
  entries=$(find "$2/" -newerct "@$3" -printf '%y./%P\\0' 2>/dev/null | tr '\\n\\0' '?\\n')
  [ -n "$entries" ] || return 0
  changed=$(printf '%s\\n' "$entries" | sed -n 's/^[^d]//p' | sort)
  [ -n "$changed" ] || changed=$(printf '%s\\n' "$entries" | sed 's/^d//' | sort)
  names=$(printf '%s\\n' "$changed" | awk 'NR <= ${NAMED_FILES} { printf "%s%s", (NR > 1 ? ", " : ""), $0 }
    END { if (NR > ${NAMED_FILES}) printf " and %d more", NR - ${NAMED_FILES} }')
  printf '%s\\n' "warning[${CHANGED_DURING_COPY}] $1 changed during its copy: $names. A database in this copy may be corrupt. Add 'stop: true', or use 'dump'" >&2
}`
