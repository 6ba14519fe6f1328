// What a copy or dump tells the controller while its application is stopped.
import { describe } from 'vitest'
import { embedScript } from '../../../src/embed/script.ts'
import { WORKING_LINE } from '../../../src/plan/progressLines.ts'
import { VOLUME_CONSTANTS } from '../../../src/products/volumes/scripts.ts'
import { whyMissing } from '../../support/programs.ts'
import { given, programs } from './resticHost.ts'
import { tryCases } from './shellCases.ts'

/** The watcher looks five times a second. `await COMMAND…` waits until the command succeeds. */
const WATCHING = `export RB_WATCH_WORK=yes; stub sleep 'exec /bin/sleep 0.2'
await() { for _ in $(seq 150); do "$@" && return; /bin/sleep 0.1; done; return 1; }
has_looked() { [ "$(wc -l <err)" -ge "$1" ]; }
stays_silent() { : >err; await has_looked 3; : >err; await has_looked 3; never ${WORKING_LINE} err; }`

// The container is the process in the file `server`, and the stand-in for grep finds it there in place of a control group.
tryCases(
  'a watched dump',
  {
    watched: `${embedScript('products/volumes/startWatching.sh', VOLUME_CONSTANTS)}\neval "$1"`,
    grep: `case "$*" in *0123456789ab*cgroup) echo "/proc/$(cat /host/server)/cgroup" ;; *) exec /bin/grep "$@" ;; esac`,
  },
  `${WATCHING}
  serve() { timeout 15 sh -c 'echo $$ >server; '"$1" & server=$!; }
  dump() { setsid watched "bash -c 'exec -a \\"docker exec --env CONTAINER_ARGUMENTS 0123456789ab sh\\" /bin/sleep 15' & $1; wait" 2>>err & script=$!; }
  trap 'kill $server; kill -KILL -$script' EXIT`,
  {
    'works while its database does': `serve 'while :; do cat /bin/bash >/dev/null; /bin/sleep 0.02; done'; dump :; await says ${WORKING_LINE}`,
    'stands still while its database is idle': `serve 'exec /bin/sleep 15'; dump :; stays_silent`,
    'stands still beside a busy database, if nobody takes its output': `serve 'while :; do cat /bin/bash >/dev/null; /bin/sleep 0.02; done'
      dump 'yes | /bin/sleep 15'; stays_silent`,
  },
)

// A copy of the shell under restic's name stands in for it.
tryCases(
  'a watched upload',
  {
    watched: `notes=/host\n${embedScript('products/volumes/startWatching.sh', VOLUME_CONSTANTS)}\n./restic -c "$1"`,
  },
  `${WATCHING}
  cp /bin/sh restic; seq 5000 >pack; : >errors
  upload() { setsid watched "$1" 2>>err & script=$!; }
  trap 'kill -KILL -$script' EXIT`,
  {
    'works while restic sends': `upload 'while :; do printf %9999s >/dev/null; done'; await says ${WORKING_LINE}`,
    "stands still while Docker's client only reads its processor limit": `cp /bin/bash docker; mkfifo idle; echo -1 >limit
      upload 'exec ./docker -c "while :; do read -r line <limit; read -rt 0.1 <>idle; done"'; stays_silent`,
    'stands still while restic only reads its pack again': `upload 'while :; do read -r line <pack; done'; stays_silent`,
    'stands still while what restic sends is refused': `upload 'while :; do printf %9999s >/dev/null; done'
      echo 'Save(<data/0f4e>) returned error, retrying after 1s: reset' >errors; await says 'store error: Save(<data/0f4e>): reset'
      : >err; await has_looked 4; never ${WORKING_LINE} err`,
  },
)

describe.skipIf(whyMissing('restic') !== undefined)('restic', () => {
  tryCases(
    'with a store that refuses connections',
    programs,
    `${given}\n${WATCHING}\nRESTIC_REPOSITORY=rest:http://127.0.0.1:1/`,
    {
      'shows the error at once, and ends when the controller hangs up': `stub restic 'echo $$ >/host/pid; exec '$real' "$@"'
      timeout 15 save-output a.dump echo rows 2>&1 >out | grep -m 1 '^store error: .*connection refused'
      await gone /proc/$(cat pid)`,
    },
  )

  // The answers are those of restic 0.18.1 with MinIO. It repeats its request until it is ended.
  tryCases(
    'when it opens a bucket',
    programs,
    `${given}
    answer() { stub restic "echo >>/host/calls; echo 'Stat(<config/>) returned error, retrying after 1.35s: Stat: $1' >&2; exit 124"; }`,
    {
      'names a missing bucket after the first attempt': `answer 'The specified bucket does not exist'
      ends 3 open create; says 'bucket of the restic repository .* does not exist'; [ $(wc -l <calls) = 1 ]
      ends 3 open read; says 'bucket of the restic repository .* does not exist'`,
      'names refused keys': `answer 'The request signature we calculated does not match the signature you provided.'
      ends 3 open write; says 'refuses the keys'`,
      'shows another error, and tries for longer': `answer 'connect: connection refused'
      ends 3 open write; says '^store error: Stat: connect: connection refused'; says 'does not answer'; [ $(wc -l <calls) = 2 ]`,
    },
  )
})
