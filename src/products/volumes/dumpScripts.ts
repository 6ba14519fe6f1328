// The shell scripts that dump and load a database. A dump runs in the live service. Loading happens in a "loader", which is a
// temporary copy of the service that no client can reach.
import { embedScript } from '../../embed/script.ts'
import { SERVER_CONSTANTS } from './compareWithLive.ts'
import { VOLUME_CONSTANTS } from './scripts.ts'

const LOADER_CONSTANTS = { ...VOLUME_CONSTANTS, ...SERVER_CONSTANTS }

export const dumpScript = embedScript('products/volumes/dump.sh', VOLUME_CONSTANTS)
export const seedScript = embedScript('products/volumes/seed.sh', VOLUME_CONSTANTS)
export const startLoaderScript = embedScript('products/volumes/startLoader.sh', VOLUME_CONSTANTS)
export const configureScript = embedScript('products/volumes/configure.sh', LOADER_CONSTANTS)
export const loadScript = embedScript('products/volumes/restoreLoad.sh', LOADER_CONSTANTS)
export const checkScript = embedScript('products/volumes/restoreCheck.sh', LOADER_CONSTANTS)
export const countScript = embedScript('products/volumes/count.sh', VOLUME_CONSTANTS)
