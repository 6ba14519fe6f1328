// Holds a trial's copy against the live service. A backup's own count comes from the commands that made it, and shares their mistakes.
// A function that only warns also sets `$warning`, for the verdict.
import { COPY_HAS_LESS, COUNT_FAILED } from '../../findings/volumes.ts'
import { SQLITE_FILES } from './copyScripts.ts'
import { SERVERS } from './databases.ts'

/** Up to this age of a set, growth cannot explain why the live service has twice its data. */
const FRESH_SECONDS = 3600

const RECOGNIZED_SERVERS = Object.entries(SERVERS).filter(([, { files }]) => files.length > 0)
const SERVER_BRANCHES = RECOGNIZED_SERVERS.map(
  ([name, { files }]) => `has_file ${files.join(' || has_file ')}; then kind=${name}`,
).join('\n  elif ')

/** The variables of the shell functions below. @param keptAt the time of the set, in RFC 3339 format */
export function buildComparisonEnv(volume: string, keptAt: string | undefined, hasOwnDump: boolean) {
  const countCommands = RECOGNIZED_SERVERS.map(([name, { commands }]) => [`COUNT_${name}`, commands.count])
  const backupSeconds = Math.floor(Date.parse(keptAt ?? '') / 1000)
  const freshUntilSeconds = Number.isNaN(backupSeconds) ? 0 : backupSeconds + FRESH_SECONDS
  return {
    LIVE: volume,
    FRESH_UNTIL: String(freshUntilSeconds),
    ...(hasOwnDump && (Object.fromEntries(countCommands) as Record<string, string>)),
  }
}

/** `compare_database PART` counts all data of a known database in the loader and in the live service, if own commands have dumped it. */
export const COMPARE_DATABASE = `${SQLITE_FILES}
has_file() { [ -n "$(find "$data" -maxdepth 3 -name "$1" -print -quit 2>/dev/null)" ]; }
count_all() (
  find_volume "$1" || exit
  sqlite3() { command sqlite3 -readonly -cmd '.timeout 10000' "$@"; }
  if [ "$kind" = sqlite ]; then count_sqlite "$data" && echo "$rows"; exit; fi
  for id in $(docker ps --quiet --filter "volume=$1"); do
    use_container "$id" && rows=$(run_inside "$(printenv "COUNT_$kind")" </dev/null) && echo "$rows" && exit
  done
) 2>/dev/null
compare_database() {
  [ -n "\${COUNT_redis:-}" ] && find_volume "$LIVE" || return 0
  if ${SERVER_BRANCHES}
  else kind=sqlite
  fi
  in_live=$(count_all "$LIVE") in_copy=$(count_all "$staging")
  case $in_live in '' | *[!0-9]*) warning='the live service could not be counted' ;; esac
  case $in_copy in '' | *[!0-9]*) warning='its whole copy could not be counted' ;; esac
  [ -z "$warning" ] || { echo "warning[${COUNT_FAILED}] $1 was not compared with the live service: $warning" >&2; return; }
  [ $((in_copy * 10 + 100)) -lt $((in_live * 9)) ] || return 0
  words="$1 has $in_copy rows or keys in all, and the live service has $in_live. Does 'dump' leave some out? 'database: $kind' takes all"
  [ $((in_copy * 2)) -ge "$in_live" ] || [ "$(date +%s)" -gt "$FRESH_UNTIL" ] || fail "$words"
  warning="the live service has $in_live in all, and the copy $in_copy"
  echo "warning[${COPY_HAS_LESS}] $words" >&2
}`

/**
 * `compare_empty_copy PART` warns of an empty copy. It fails if a service has written files into its container beside the volume's
 * mount, below a name that begins with the same three letters: that is a mistyped path.
 */
export const COMPARE_EMPTY_COPY = `compare_empty_copy() {
  for id in $(docker ps --quiet --filter "volume=$LIVE"); do
    target=$(docker inspect --format "{{range .Mounts}}{{if eq (or .Name .Source) \\"$LIVE\\"}}{{.Destination}}{{end}}{{end}}" "$id")
    beginning=\${target%/*}/$(printf %.3s "\${target##*/}")
    stray=$(docker diff "$id" | sed -n 's/^A //p' | while IFS= read -r path; do
      case $path in "$target"/*) ;; "$beginning"*/*) printf '%s\\n' "$path" && break ;; esac
    done)
    [ -z "$target" ] || [ -z "$stray" ] || fail "$1 is empty at $target, while its service has written $stray, which is in no volume"
  done
  warning='the volume may be mounted at the wrong path'
  echo "warning[${COPY_HAS_LESS}] $1 is empty. If its service has data, that lies outside of the volume" >&2
}`
