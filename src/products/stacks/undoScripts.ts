// The shell scripts that take a release back. Their standard input is that of `SEND_REQUESTS`.
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { LET_UPDATE_BEGIN, RECORDS, SEND_REQUESTS } from './scripts.ts'

/** Arguments: undo record, stack, its folder. A record without specs is that of the stack's first release. */
export const undoScript = `${SEND_REQUESTS}
${UNDO_RECORD_FUNCTIONS}
${RECORDS}
open_note "$1"
[ -d "$note" ] || { echo "the undo record $note is gone" >&2; exit 1; }
mkdir -p -- "$3" && date +%s >"$3/deployed" || exit
end_release "$2" undone "$(cat "$note/run")" </dev/null
for file in "$note"/*.json; do [ -e "$file" ] || exec docker stack rm "$2"; done
send_requests
${LET_UPDATE_BEGIN}`

/** Argument: undo record. Sends the last requests of the undo, and drops the record. */
export const dropNoteScript = `${SEND_REQUESTS}
${UNDO_RECORD_FUNCTIONS}
open_note "$1"
send_requests
rm -rf -- "\${note%/*}"`
