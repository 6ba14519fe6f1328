// Shell code that is used both to back up Docker volumes and to back up the systemd services in the playbook's `services:`.
import { embedScript } from '../../embed/script.ts'
import { CHANGED_DURING_COPY, DATABASE_CHANGED, UNCHECKED_PIPE } from '../../findings/volumes.ts'
import { CHECKS_ITS_PIPES } from '../../plan/strictScript.ts'

/**
 * Shell code that runs the user's command `$1` with `pipefail`, so that a pipeline fails if any command in it fails.
 * BusyBox supports `pipefail`, but Debian 12's dash does not. If no shell supports it, an unchecked pipe causes a warning.
 * This code contains no single quotes, so that it can be passed to a shell inside a container.
 */
export const RUN_USER_COMMAND = `if command -v bash >/dev/null; then bash -o pipefail -c "$1"
elif sh -o pipefail -c : 2>/dev/null; then sh -o pipefail -c "$1"
else
  case $1 in "${CHECKS_ITS_PIPES}"*) ;; *[!\\|]\\|[!\\|]*) echo "warning[${UNCHECKED_PIPE}] a command uses a pipe, but this shell has no pipefail, so a failure before the pipe is not noticed. Write A >FILE && B <FILE instead of A | B, or install bash" >&2 ;; esac
  sh -c "$1"
fi`

export const WARN_OF_CHANGES = embedScript('products/backupSets/warnOfChanges.sh', {
  CHANGED_DURING_COPY,
  DATABASE_CHANGED,
})
