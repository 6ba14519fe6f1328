// The shell scripts of a test restore. They fill a temporary volume as a real restore would. Data that cannot be restored is
// reported as a result rather than as a failed step, so that the other volumes are still tested.
// The first two arguments of each script are the temporary volume and the path of the archive. The scripts keep their state in
// files next to the archive.
import { embedScript } from '../../embed/script.ts'
import { SERVER_CONSTANTS } from './compareWithLive.ts'
import { SIZE_COPY } from './room.ts'
import { VOLUMES, VOLUME_CONSTANTS } from './scripts.ts'

export const removeLoaderScript = embedScript('products/volumes/removeLoader.sh', VOLUME_CONSTANTS)

export const discardScript = `${VOLUMES}
remove_volume "$1" && rm -rf "\${2%/*}"`

/**
 * Begins a test restore by checking the free disk space. After the two common arguments, it takes the archive's size in MB, the
 * live volume's name, and the size of the backed-up data in MB or ''.
 */
export const beginScript = `${discardScript} || exit
${SIZE_COPY}
size_copy "$4" "$5" "$3"
claims=$(claim "$2" "$3" && claim "$volumes" "$size" "$more") && echo "$claims" | require_room 'the trial' || exit
(umask 077 && mkdir -p "\${2%/*}") || exit
date +%s >"$2.began"`

const TRIAL_CONSTANTS = { ...VOLUME_CONSTANTS, ...SERVER_CONSTANTS }

/** The scripts with which a test restore fills and checks its temporary volume. */
export const TRIAL_SCRIPTS = {
  unpack: embedScript('products/volumes/trialUnpack.sh', TRIAL_CONSTANTS),
  configure: embedScript('products/volumes/trialConfigure.sh', TRIAL_CONSTANTS),
  load: embedScript('products/volumes/trialLoad.sh', TRIAL_CONSTANTS),
  check: embedScript('products/volumes/trialCheck.sh', TRIAL_CONSTANTS),
}

/**
 * Prints the result of a test restore: `passed SECONDS PART: COUNT[, but WARNING]` or `failed SECONDS PART`. Prints nothing if
 * the test was interrupted.
 */
export const verdictScript = '[ ! -e "$2.verdict" ] || cat "$2.verdict"'

export function parseVerdict(line: string) {
  const [, seconds, part, count, warning] =
    /^(?:passed|failed) (\d+) (.+?)(?:: (.+?)(?:, but (.+))?)?$/.exec(line) ?? []
  return part === undefined
    ? undefined
    : { part, seconds: Number(seconds), count, warning, hasPassed: line.startsWith('passed') }
}
