// The shell scripts that dump a volume in its service, and load the dump in a loader: a copy of that service which no client reaches.
import { embedScript } from '../../embed/script.ts'
import { VOLUME_MB } from './room.ts'
import { VOLUME_CONSTANTS } from './scripts.ts'

const IN_CONTAINER = embedScript('products/volumes/inContainer.sh', VOLUME_CONSTANTS)

/** Arguments: volume, service, the dump command, and the count command or ''. */
export const dumpScript = `${IN_CONTAINER}
find_container "$1" "$2"
[ -z "$4" ] || count_rows "$4"
print_dump "$3" || fail "the dump of volume $1 has failed, or was cut off"
note_count "$1" a-x
! find_volume "$1" || echo "megabytes ${VOLUME_MB}" >&2
[ -z "$4" ] || echo "count $rows" >&2`

export const startLoaderScript = embedScript('products/volumes/startLoader.sh', VOLUME_CONSTANTS)
export const loadScript = embedScript('products/volumes/load.sh', VOLUME_CONSTANTS)
export const checkScript = embedScript('products/volumes/check.sh', VOLUME_CONSTANTS)
export const countScript = embedScript('products/volumes/count.sh', VOLUME_CONSTANTS)
