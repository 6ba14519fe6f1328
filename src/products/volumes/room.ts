// Shell functions that keep a copy of data from filling a disk.
import { embedScript } from '../../embed/script.ts'
import { MAY_NOT_FIT } from '../../findings/volumes.ts'
import { SPARE_MB } from '../backupSets/scripts.ts'

/** Shell expression for the disk usage of the folder `$data`, in megabytes. */
export const VOLUME_MB = '$(du -sm "$data" 2>/dev/null | cut -f 1)'

export const ROOM = embedScript('products/volumes/room.sh', { SPARE_MB, MAY_NOT_FIT })
export const AWAIT_TRIAL = embedScript('products/volumes/awaitTrial.sh', { SPARE_MB, MAY_NOT_FIT })
export const SIZE_COPY = embedScript('products/volumes/sizeCopy.sh', { SPARE_MB, MAY_NOT_FIT, VOLUME_MB })
