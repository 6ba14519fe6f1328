// Shell functions that keep a copy of data from filling a disk.
import { SPARE_MB } from '../backupSets/scripts.ts'

const LEAST_SPARE_MB = 128
/** The megabytes that the folder `$data` takes on its disk. */
export const VOLUME_MB = '$(du -sm "$data" 2>/dev/null | cut -f 1)'

/**
 * - `claim FOLDER MB` prints a line `MB FREE SPARE DEVICE MOUNT` about the disk on which the folder lies, or will lie.
 *   A tenth of a small disk is to spare.
 * - `require_room WORK` reads such lines, and fails unless each disk has room for all its claims.
 */
export const ROOM = `claim() (
  folder=$1
  until [ -e "$folder" ]; do folder=$(dirname "$folder"); done
  df -Pk "$folder" | awk -v need="$2" 'NR == 2 {
    spare = int($2 / 10240); spare = spare > ${SPARE_MB} ? ${SPARE_MB} : spare < ${LEAST_SPARE_MB} ? ${LEAST_SPARE_MB} : spare
    mount = $6; for (i = 7; i <= NF; i++) mount = mount " " $i
    printf "%.0f %.0f %d %s %s\\n", need, int($4 / 1024), spare, $1 ":" $2, mount
  } END { exit NR < 2 }'
)
require_room() {
  awk -v work="$1" 'NF { need[$4] += $1; free[$4] = $2; spare[$4] = $3; mount[$4] = substr($0, length($1 $2 $3 $4) + 5) } END {
    for (disk in need) if (free[disk] < need[disk] + spare[disk]) {
      printf "runbook: %s needs %.0f MB on %s, and %d MB to spare, but %.0f MB are free. Make room there\\n",
        work, need[disk], mount[disk], spare[disk], free[disk] >"/dev/stderr"
      exit 3
    }
  }'
}`

/**
 * `await_trial JOB FOLDER` waits for a background job, and returns its code. Sizes are estimates, and the live data grows too.
 * So once half of the spare room on the folder's disk is used, it calls `end_trial`, and exits with 1, which is no verdict.
 */
export const AWAIT_TRIAL = `${ROOM}
describe_full_disk() { claim "$1" 0 | { read -r _ free spare _ mount && [ $((free * 2)) -lt "$spare" ] && echo "only $free MB were free on $mount"; }; }
await_trial() {
  full=$(describe_full_disk "$2")
  while [ -z "$full" ] && kill -0 "$1" 2>/dev/null; do sleep 0.2; full=$(describe_full_disk "$2"); done
  [ -n "$full" ] || { wait "$1"; return; }
  end_trial >/dev/null 2>&1
  wait "$1"
  echo "runbook: the trial was ended, since $full. That says nothing about the set. Make room there" >&2
  exit 1
}`

/**
 * Needs `VOLUMES`. Sets `$volumes` to the folder of the engine's volumes, which may be a disk of its own.
 * `size_copy VOLUME MB ARCHIVE_MB` sets `$size` to what a restored copy takes. Without MB, as for an older set's dump, the live volume tells.
 */
export const SIZE_COPY = `${ROOM}
volumes=$(docker info --format '{{.DockerRootDir}}')/volumes || exit
size_copy() {
  size=$2
  if [ -z "$size" ] && find_volume "$1"; then size=${VOLUME_MB}; fi
  [ "\${size:-0}" -gt "$3" ] || size=$3
}`
