// The shell scripts of a trial restore. They fill a volume as a restore does, but data that does not come back is a verdict, and
// no failed step: the other volumes are still tried. All take the trial's volume and its archive first. Notes lie beside that archive.
import { embedScript } from '../../embed/script.ts'
import { SERVER_CONSTANTS } from './compareWithLive.ts'
import { SIZE_COPY } from './room.ts'
import { VOLUMES, VOLUME_CONSTANTS } from './scripts.ts'

export const removeLoaderScript = embedScript('products/volumes/removeLoader.sh', VOLUME_CONSTANTS)

export const discardScript = `${VOLUMES}
remove_volume "$1" && rm -rf "\${2%/*}"`

/** Further arguments: the archive's megabytes, the live volume, and the megabytes that its data took or ''. */
export const beginScript = `${discardScript} || exit
${SIZE_COPY}
size_copy "$4" "$5" "$3"
claims=$(claim "$2" "$3" && claim "$volumes" "$size" "$more") && echo "$claims" | require_room 'the trial' || exit
(umask 077 && mkdir -p "\${2%/*}") || exit
date +%s >"$2.began"`

const TRIAL_CONSTANTS = { ...VOLUME_CONSTANTS, ...SERVER_CONSTANTS }

/** The scripts that fill a volume, for a trial. */
export const TRIAL_SCRIPTS = {
  unpack: embedScript('products/volumes/trialUnpack.sh', TRIAL_CONSTANTS),
  configure: embedScript('products/volumes/trialConfigure.sh', TRIAL_CONSTANTS),
  load: embedScript('products/volumes/trialLoad.sh', TRIAL_CONSTANTS),
  check: embedScript('products/volumes/trialCheck.sh', TRIAL_CONSTANTS),
}

/** Prints `passed SECONDS PART: COUNT[, but WARNING]` or `failed SECONDS PART`, or nothing if the trial was cut short. */
export const verdictScript = '[ ! -e "$2.verdict" ] || cat "$2.verdict"'

export function parseVerdict(line: string) {
  const [, seconds, part, count, warning] =
    /^(?:passed|failed) (\d+) (.+?)(?:: (.+?)(?:, but (.+))?)?$/.exec(line) ?? []
  return part === undefined
    ? undefined
    : { part, seconds: Number(seconds), count, warning, hasPassed: line.startsWith('passed') }
}
