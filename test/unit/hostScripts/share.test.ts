import { spawnSync } from 'node:child_process'
import { describe } from 'vitest'
import {
  copyLocalFilesScript,
  enableGuardScript,
  guardScript,
  mountShareScript,
  readShareScript,
  removeGuardScript,
  rescueScript,
} from '../../../src/products/storage/share.ts'
import { OWNER, script, tryWithEachFailure } from './failingPrograms.ts'
import { tryCases } from './shellCases.ts'

/** The folder `own` has what was pushed after the marker was written. `at DAYS FILE` dates a file, counted from today. */
const PUSHED = `v2=docker/registry/v2 tags=docker/registry/v2/repositories/app/_manifests/tags
at() { touch -d "$1 days" "$2"; }
put share/.runbook-shop.d3 'runbook shop d3'
put own/$v2/blobs/sha256/aa/aa1/data 'local layer'; at 1 own/$v2/blobs/sha256/aa
put own/$tags/1/current/link 'local tag'; at 1 own/$tags/1/current/link`
const copy = `own=/host/own folder=/host/share marker=/host/share/.runbook-shop.d3\n${copyLocalFilesScript}`

describe('the copy of what a member wrote to its own disk', () => {
  tryWithEachFailure('adds layers and tags to the share', {
    command: script(copy),
    given: `${PUSHED}; put share/$v2/blobs/sha256/bb/bb1/data 'shared layer'`,
    done: `v2=docker/registry/v2; has share/$v2/blobs/sha256/aa/aa1/data 'local layer'
has share/$v2/repositories/app/_manifests/tags/1/current/link 'local tag'; [ ! -e own/docker ]`,
    keeps: ['local layer', 'local tag', 'shared layer'],
  })
})

tryCases('the copy of local files', { copy }, PUSHED, {
  'lets the later push of a tag count': `put own/$tags/2/current/link 'local tag'; at 3 own/$tags/2/current/link
for tag in 1 2; do put share/$tags/$tag/current/link 'shared tag'; at 2 share/$tags/$tag/current/link; done
ends 0 copy; has share/$tags/1/current/link 'shared tag'; has share/$tags/2/current/link 'local tag'`,
  'replaces no layer, however old': `put share/$v2/blobs/sha256/aa/aa1/data shared; at -9 share/$v2/blobs/sha256/aa/aa1/data
ends 0 copy; has share/$v2/blobs/sha256/aa/aa1/data shared`,
  'brings back no tag from before the share, and no upload': `put own/$tags/old/current/link deleted; at -1 own/$tags/old/current/link
put own/$v2/repositories/app/_uploads/1/data half; ends 0 copy; gone share/$tags/old share/$v2/repositories/app/_uploads`,
  'writes no tag before its layers': `stub cat '[ "$(head -c 20)" = "local tag" ]'; ends 1 copy; gone share/$tags/1/current/link`,
  'keeps the originals, and sets a marker aside with them': `put own/.runbook-shop.d3 stray; ends 0 copy; gone own/.runbook-shop.d3
has own/copied-to-share.*/$tags/1/current/link 'local tag'; ends 0 copy; says 'copied 0'`,
  'copies nothing into a folder that is not the share': 'rm share/.runbook-*; ends 1 copy; gone share/docker',
  "writes as the storage's owner": `chmod 755 /host; chown ${OWNER} share; ends 0 copy; [ "$(stat -c %u share/$tags/1/current/link)" = ${OWNER} ]`,
})

/** Docker runs one replica, whose container has the folder `seen` at /storage. */
const replica = {
  guard: guardScript,
  enable_guard: enableGuardScript,
  remove_guard: removeGuardScript,
  systemctl: 'echo "$*" >>/host/calls',
  docker: `case $1 in
ps) [ -e /host/stopped ] || printf 'dtr-%s-d3\\n' nginx registry rethinkdb ;;
events) eval "$EVENTS" ;;
container) printf '%s\\t/host/seen\\n' "\${SOURCE:-/host/share}" ;;
*) echo "$*" >>/host/calls; : >/host/stopped ;;
esac`,
}
const GUARDED = `mkdir -p share seen /etc/runbook; : >calls; marker=.runbook-shop.d3
note() { printf '%s\\n' /host/share /host/share/$marker "$1" >/etc/runbook/share-guard; }; note /host/share
stub sleep 'echo mounted >>/host/calls; : >/host/share/.runbook-shop.d3'`
tryCases("the guard of DTR's share", replica, GUARDED, {
  'stops all that serves until the share is there, and leaves the database': `ends 0 guard
has calls 'stop dtr-nginx-d3 dtr-registry-d3\nmounted\nstart dtr-nginx-d3 dtr-registry-d3'; gone /etc/runbook/share-guard.stopped`,
  'restarts a replica that has started just before the mount': `: >share/$marker; ends 0 guard; grep -q ^stop calls; grep -q ^start calls`,
  'stops a replica that starts later, when the share has gone': `: >share/$marker; : >seen/$marker; stub docker "$(sed 's,^container),& : >/host/checked;,' bin/docker)"
export EVENTS='until [ -e /host/checked ]; do :; done; /bin/sleep 1; rm /host/share/.runbook-*; echo dtr-registry-d3'
ends 0 guard; grep -q ^stop calls`,
  'leaves a replica with its share alone': `: >share/$marker; : >seen/$marker; ends 0 guard; has calls ''`,
  'leaves a replica with another storage alone': 'export SOURCE=/elsewhere; ends 0 guard; has calls mounted',
  "never stops a replica on a host's own folder, even if that is wiped": `ends 0 enable_guard /host/share shop d3; ends 0 guard; never stop calls`,
  'starts what it has stopped before a reboot': `echo dtr-nginx-d3 >/etc/runbook/share-guard.stopped; : >stopped; : >share/$marker
ends 0 guard; has calls 'start dtr-nginx-d3'`,
  'is removed whole': `: >/etc/runbook/share-guard.sh; ends 0 remove_guard; [ -z "$(ls /etc/runbook)" ]`,
})

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0
if (!canMount) process.stderr.write('the share: real mounts are not tried, since that needs root\n')

/** `mounted COMMAND…` runs with the folder `share` mounted over `own`. Docker's container has the folder `seen`. */
const host = {
  look: readShareScript,
  rescue: rescueScript,
  mount_share: mountShareScript,
  mounted: `exec unshare --mount sh -c 'mount --bind /host/share /host/own && "$@"' - "$@"`,
  docker: `printf '/host/own\\t/host/seen\\n'`,
}
describe.skipIf(!canMount)('on real mounts', () => {
  const cases = {
    'hides files until they are copied': `look_at mounted; says 'sees d3'; says hidden=yes
ends 0 mounted rescue /host/own shop d3; has share/$tags/1/current/link 'local tag'; look_at mounted; says hidden=no`,
    'hides nothing if it is mounted onto itself': `mv share/.runbook-* own; sed -i s,/share,/own, bin/mounted; look_at mounted; says hidden=no
ends 0 mounted rescue /host/own shop d3; has own/$tags/1/current/link 'local tag'; gone own/copied-*`,
    'may hide what is older than its use': 'at -1 own/$v2/blobs/sha256/aa; look_at mounted; says hidden=no',
    'is not what the container has': `mkdir seen; look_at mounted; says unshared; cp share/.runbook-* seen; look_at mounted; never unshared out`,
    'is missing, with files in its place': `look_at; says ^files; never sees out; never declared out`,
    'is mounted by its unit': `unit=$(systemd-escape --path --suffix=mount /host/own); put "/etc/systemd/system/$unit" ''; look_at; says 'declared /host/own'
stub systemctl 'echo "$*" >>calls'; ends 0 mount_share /host/own; grep -qxF "start $unit" calls`,
  }
  // The scripts mount over /dev/shm, where no host has its storage, but where TMPDIR may be.
  tryCases(
    'a share',
    host,
    `${PUSHED}; look_at() { ends 0 $1 look /host/own shop d3 registry; }`,
    cases,
    '/var/tmp',
  )
})
