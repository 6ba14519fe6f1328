// The shell scripts that take a release back. Their standard input is that of `SEND_REQUESTS`.
import { embedScript } from '../../embed/script.ts'
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { SEND_REQUESTS, STACK_CONSTANTS } from './scripts.ts'

export const undoScript = embedScript('products/stacks/undo.sh', STACK_CONSTANTS)

/** Argument: undo record. Sends the last requests of the undo, and drops the record. */
export const deleteUndoRecordScript = `${SEND_REQUESTS}
${UNDO_RECORD_FUNCTIONS}
open_note "$1"
send_requests
rm -rf -- "\${note%/*}"`
