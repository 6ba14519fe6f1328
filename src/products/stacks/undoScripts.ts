// The shell scripts that undo a release. They read service updates from standard input, in the format that
// sendRequests.sh describes.
import { embedScript } from '../../embed/script.ts'
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { SEND_REQUESTS, STACK_CONSTANTS } from './scripts.ts'

export const undoScript = embedScript('products/stacks/undo.sh', STACK_CONSTANTS)

/**
 * Sends the final service updates of an undo, and then deletes the undo record with the saved specs. Argument: the record's path.
 */
export const deleteUndoRecordScript = `${SEND_REQUESTS}
${UNDO_RECORD_FUNCTIONS}
open_note "$1"
send_requests
rm -rf -- "\${note%/*}"`
