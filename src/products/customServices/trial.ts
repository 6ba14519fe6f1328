// Scripts that test whether a service's dump can be restored. They run the real restore commands on one of the service's hosts,
// but in separate Linux namespaces. There, an empty folder is mounted over the data folder, all other files are read-only, and
// the live processes, sockets and network are not visible.
import { embedScript } from '../../embed/script.ts'
import { RUN_USER_COMMAND } from '../backupSets/dataScripts.ts'
import { COPY_HAS_LESS, COUNT_FAILED } from '../../findings/volumes.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import type { Op } from '../../plan/step.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../backupSets/limits.ts'
import { AWAIT_TRIAL, ROOM } from '../volumes/room.ts'
import { DATA_SCRIPT_PREFIX, listServiceArgs, SHELL_FUNCTIONS, RESTORES_DIR } from './data.ts'
import type { CustomService, ServiceMember } from './declared.ts'

const LOAD_DUMP_AND_COUNT_ROWS = embedScript('products/customServices/loadAndCount.sh', {
  RUN_USER_COMMAND,
  RESTORES_DIR,
  COUNT_FAILED,
  COPY_HAS_LESS,
})

/**
 * The first three arguments of each script come from `listServiceArgs`. The fourth is the working folder of the test restore.
 * The dump is downloaded to `tmp/dump` inside that folder.
 */
const SCRIPTS = {
  /** Further argument: the dump's megabytes. */
  prepare: `${SHELL_FUNCTIONS}
${ROOM}
[ -d "$folder" ] || fail "cannot test-restore $name on this host: there is no folder $folder"
rm -rf "$1" && (umask 077 && mkdir -p "$1/data") && mkdir -m 1777 "$1/tmp" || exit
chown "$(stat -L -c %u:%g "$folder")" "$1/data" && chmod "$(stat -L -c %a "$folder")" "$1/data" || exit
size=$(du -sm "$folder/" 2>/dev/null | cut -f 1)
claims=$(claim "$1" "$2" "$size") && echo "$claims" | require_room 'the trial'`,
  /**
   * Runs `LOAD_DUMP_AND_COUNT_ROWS` in new namespaces, with the same arguments. When that script ends, the test server is killed
   * too.
   * If the dump does not load, this script reports a failed test in its output, but still exits with 0.
   */
  try: `find "$4/data" -mindepth 1 -delete || exit
${AWAIT_TRIAL}
unshare --mount --net --ipc --pid --fork --mount-proc sh -c "$LOAD_AND_COUNT" sh "$@" &
job=$!
end_trial() { grep -ls "^PPid:.$job$" /proc/[0-9]*/status | cut -d / -f 3 | xargs -r kill -KILL; }
await_trial $job "$4"
code=$?
[ $code = 3 ] || exit $code
echo "failed 0 service $1"`,
  discard: 'rm -rf "$4"',
}

export function buildServiceRestoreTrialOp(
  phase: keyof typeof SCRIPTS,
  service: CustomService,
  member: ServiceMember,
  ...args: readonly string[]
): Op {
  const scriptArgs = [...listServiceArgs(service, member), ...args]
  const command = scriptCommand(SCRIPTS[phase], DATA_SCRIPT_PREFIX + phase, scriptArgs)
  const restoresDump = phase === 'try'
  const restoreEnv = { ...member.env, LOAD_AND_COUNT: LOAD_DUMP_AND_COUNT_ROWS }
  const exec = restoresDump ? { ...command, env: restoreEnv } : command
  return { exec, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }
}
