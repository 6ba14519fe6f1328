import { embedScript } from '../../embed/script.ts'

/**
 * The options of the shell scripts that edit files. They are passed after the positional arguments, as `--NAME=VALUE`. Each
 * option must also be initialized to '' in editStart.sh.
 */
export const EDIT_OPTIONS = [
  'occurrence',
  'before',
  'at',
  'begin',
  'end',
  'mode',
  'owner',
  'group',
  'note',
] as const

export const EDIT_LINES_SCRIPT = embedScript('steps/kinds/editLines.sh')
/**
 * A variant of the line editing script for secrets and run-time values.
 * It takes the line from an environment variable, because other users on the host can see a process's arguments.
 */
export const EDIT_DEFERRED_LINE_SCRIPT = `text=$(printf %s "\${runbook_line:-}") n=0
if [ -z "$text" ] || [ "$(printf %s "$text" | wc -l)" != 0 ]; then
  if [ "$1" = look ]; then echo other; exit; fi
  echo "the value for $2 must be exactly one non-empty line" >&2; exit 1
fi
for word do shift; n=$((n + 1)); [ $n != 10 ] || word=$text; set -- "$@" "$word"; done
${EDIT_LINES_SCRIPT}`
export const REPLACE_TEXT_SCRIPT = embedScript('steps/kinds/editReplace.sh')

/** Restores a file ($1) from its rollback copy, unless the file was changed again after the step. */
export const RESTORE_FILE_SCRIPT = `real=$(readlink -f -- "$1") || exit
if [ -e "$note/after" ] && [ "$(sha256sum <"$real")" = "$(cat "$note/after")" ]; then
  if [ -e "$note/before" ]; then cp -a -- "$note/before" "$2" && mv -f -- "$2" "$real"; else rm -f -- "$real"; fi || exit
elif [ -e "$note/after" ] && [ -e "$real" ] && ! cmp -s -- "$note/before" "$real"; then
  echo "$1 was changed after this step, so it was not restored; the version from before the step is in $note/before" >&2
  exit 1
fi`
