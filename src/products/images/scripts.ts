import { embedScript } from '../../embed/script.ts'
import { getMessagePattern } from '../dockerMessages.ts'

export const FIND_IMAGE_LIST = embedScript('products/images/imageList.sh')

/** Prints how many images installer $1 needs, then one line per image that the host has. Exits with 3 if no image list is cached. */
export const listScript = `${FIND_IMAGE_LIST}
[ -f "$list" ] || exit 3
echo "listed=$(grep -c . "$list")"
xargs docker image inspect --format there <"$list"`

const NO_IMAGE = getMessagePattern('noImage').source

export const pullScript = embedScript('products/images/pull.sh', { NO_IMAGE })
export const loadScript = embedScript('products/images/load.sh', { NO_IMAGE })
