// The shell scripts of a trial restore. They fill a volume as a restore does, but data that does not come back is a verdict, and
// no failed step: the other volumes are still tried. All take the trial's volume and its archive first. Notes lie beside that archive.
import { API } from '../stacks/scripts.ts'
import { COMPARE_DATABASE, COMPARE_EMPTY_COPY } from './compareWithLive.ts'
import { unpackScript } from './copyScripts.ts'
import { SERVERS, SQLITE } from './databases.ts'
import { checkScript, loadScript } from './dumpScripts.ts'
import { AWAIT_TRIAL, SIZE_COPY } from './room.ts'
import { LOADER_NAME, VOLUMES } from './scripts.ts'

/** Argument: the service. Removes its loader, and that loader's network, which is in use until the swarm has told the task to end. */
export const removeLoaderScript = `${API}
${LOADER_NAME}
name=$1
loader=$(name_loader)
api --output /dev/null --request DELETE "http://localhost/services/$loader" || exit
for _ in $(seq 60); do
  case $(api --output /dev/null --write-out '%{http_code}' --request DELETE "http://localhost/networks/$loader") in 404) exit 0 ;; esac
  sleep 1
done
echo "runbook: network $loader cannot be removed" >&2
exit 1`

export const discardScript = `${VOLUMES}
remove_volume "$1" && rm -rf "\${2%/*}"`

/** Further arguments: the archive's megabytes, the live volume, and the megabytes that its data took or ''. */
export const beginScript = `${discardScript} || exit
${SIZE_COPY}
size_copy "$4" "$5" "$3"
claims=$(claim "$2" "$3" && claim "$volumes" "$size") && echo "$claims" | require_room 'the trial' || exit
(umask 077 && mkdir -p "\${2%/*}") || exit
date +%s >"$2.began"`

/** Runs a script unless the trial has failed. Its own failure, which ends with 3, is noted as the verdict if the engine still answers and the disk has room. */
const asPartOfTrial = (script: string): string => `[ ! -e "$2.verdict" ] || exit 0
[ -e "$2.began" ] || { echo "runbook: the trial's files are gone" >&2; exit 1; }
is_trial=true
measure() { took=$(($(date +%s) - $(cat "$1.began"))); }
${VOLUMES}
${AWAIT_TRIAL}
copy=$1 volumes=$(docker info --format '{{.DockerRootDir}}')/volumes || exit
end_trial() {
  docker ps --quiet --filter "volume=$copy" | xargs -r docker kill
  (find_volume "$copy" && rm -rf "$data")
}
(
${script}
) &
await_trial $! "$volumes"
code=$?
[ $code = 3 ] && docker version >/dev/null || exit $code
measure "$2" && echo "failed $took $4" >"$2.verdict"`

const PASS = 'echo "passed $took $4: $found${warning:+, but $warning}" >"$2.verdict"'

/** The test of `find` for the files of servers that must not change during a copy. */
const SERVER_FILES = Object.values(SERVERS)
  .filter(server => !server.allowsLiveCopy)
  .flatMap(server => server.files.map(file => `-name ${file}`))
  .join(' -o ')

/** The scripts that fill a volume, for a trial. `unpack` also takes 'changed' if the volume changed while it was copied, and `check` its command. */
export const TRIAL_SCRIPTS = {
  unpack: asPartOfTrial(`${unpackScript}
measure "$2"
${COMPARE_EMPTY_COPY}
[ "$found $5" != '0 files' ] || compare_empty_copy "$4"
found="$found $5"
if [ -n "$6" ]; then
  database=$({ find "$data" \\( ${SERVER_FILES} \\) -printf '%P\\n' && list_sqlite "$data"; } | sort | tail -n 1)
  [ -z "$database" ] || fail "$4 has a database ($database), and changed during its copy. Write 'database', or add 'stop: true'"
fi
[ "$5" = files ] || list_sqlite "$data" | while IFS= read -r path; do
  file=$data/$path
  report=$(${SQLITE.check} 2>&1 </dev/null)
  [ "$report" = ok ] || fail "database $path of $4 is corrupt: $(printf %s "$report" | tr '\\n' ' ')"
done || exit
${PASS}`),
  load: asPartOfTrial(`${loadScript} || exit
[ -z "$complaints" ] || fail "the load of $4 has skipped what failed: $complaints"`),
  check: asPartOfTrial(`${checkScript}
measure "$2"
[ -z "\${12}" ] || run_inside "\${12}" </dev/null >"$2.said" 2>&1 || fail "$4 fails its integrity check: $(quote_errors <"$2.said")"
${COMPARE_DATABASE}
compare_database "$4"
${PASS}`),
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
