// Shell code that the backups of volumes and of declared services share.
import { embedScript } from '../../embed/script.ts'
import { CHANGED_DURING_COPY, DATABASE_CHANGED, UNCHECKED_PIPE } from '../../findings/volumes.ts'
import { CHECKS_ITS_PIPES } from '../../plan/strictScript.ts'

/**
 * Runs the user's command in `$1`, so that a pipeline fails with any of its parts even if the command does not check that itself.
 * BusyBox has `pipefail`, and Debian 12's dash
 * has not. The code has no single quote, so that it can be passed to the shell of a container.
 */
export const RUN_USER_COMMAND = `if command -v bash >/dev/null; then bash -o pipefail -c "$1"
elif sh -o pipefail -c : 2>/dev/null; then sh -o pipefail -c "$1"
else
  case $1 in "${CHECKS_ITS_PIPES}"*) ;; *[!\\|]\\|[!\\|]*) echo "warning[${UNCHECKED_PIPE}] a command has a pipe, and this shell has no pipefail, so a failure before the pipe goes unseen. Write A >FILE && B <FILE in place of A | B, or install bash" >&2 ;; esac
  sh -c "$1"
fi`

export const WARN_OF_CHANGES = embedScript('products/backupSets/warnOfChanges.sh', {
  CHANGED_DURING_COPY,
  DATABASE_CHANGED,
})
