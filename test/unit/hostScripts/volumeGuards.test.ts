import {
  copyScript,
  snapshotScript,
  unpackBesideScript,
  unpackScript,
} from '../../../src/products/volumes/copyScripts.ts'
import * as dumps from '../../../src/products/volumes/dumpScripts.ts'
import * as scripts from '../../../src/products/volumes/scripts.ts'
import { beginScript, removeLoaderScript, TRIAL_SCRIPTS } from '../../../src/products/volumes/trialScripts.ts'
import { OWNER } from './failingPrograms.ts'
import { tryCases } from './shellCases.ts'

/** An engine whose volumes are the folders in `v`. A container runs with the volume `$USED`. Commands that begin with `$BROKEN` fail. */
const engine = {
  curl: `for url; do :; done; folder=/host/v/\${url##*/}
if [ -d "$folder" ]; then echo '{"Driver":"local","Mountpoint":"'$folder/_data'"'$OPTIONS'} 200'; else echo ' 404'; fi`,
  docker: `for last; do :; done; echo "$*" >>/host/calls
case $* in
"\${BROKEN:-none}"*) exit 1 ;;
'volume create'*) mkdir -p "/host/v/$last/_data" ;;
'volume rm'*) rm -r "/host/v/$last" ;;
'config ls'*) echo older ;;
'config create'*) cat >/host/home ;;
'network inspect'*) exit 1 ;;
'service ps'*) echo "$TASK" ;;
info*) echo /host ;;
diff*) echo "A $WRITTEN" ;;
ps*) case "$* " in *"volume=$USED "*) echo task ;; esac ;;
inspect*State.Status*) echo running ;;
inspect*'Test 0'*) echo CMD-SHELL ;;
inspect*'Test 1'*) printf '%s\\0\\n' "$HEALTH_CHECK" ;;
inspect*Health*) echo "\${HEALTH-healthy}" ;;
inspect*OOMKilled*) echo "$OOM_KILLED" ;;
inspect*.RW*) echo /host/shared ;;
inspect*Destination*) echo /srv/upload ;;
exec*cmdline*) ;;
exec*) while [ "$1" != sh ]; do shift; done; exec "$@" ;;
esac`,
  seq: 'echo 1 2',
}
const LIVE = 'put v/db/_data/table live'

tryCases('the copy of a volume', { ...engine, copy: copyScript, unpack: unpackScript }, LIVE, {
  'needs a stopped volume only if asked to': `export USED=db; ends 3 copy db stopped; has out ''; ends 0 copy db ''`,
  'does not take a silent engine for a stopped volume': 'export BROKEN=ps; ends 1 copy db stopped',
  'fails without the volume': `ends 3 copy other ''`,
  'refuses a volume with driver options': `export OPTIONS=',"Options":{"type":"nfs"}'; ends 3 copy db ''`,
  'keeps holes, hard links and hidden files': `truncate -s 9M v/db/_data/.hole; ln v/db/_data/table v/db/_data/same
copy db '' >a.tar; [ $(wc -c <a.tar) -lt 999999 ]; ends 0 unpack new a.tar 3 db files
[ v/new/_data/table -ef v/new/_data/same ]; gone a.tar`,
  'is refused with fewer or more files than the backup had': `for count in 0 2; do copy db '' >a.tar; ends 3 unpack new a.tar $count db files; done`,
})

const sqlite = {
  snapshot: snapshotScript,
  unpack: unpackScript,
  sqlite3: `case $* in *.backup*) echo copy >snapshot.db; exit \${CODE:-0} ;; *printf*) ;; *) echo 5 ;; esac`,
  df: `echo; echo disk 99999999 0 \${FREE:-99999999} 0 /`,
}
const DATABASE = `file=v/db/_data/a.db; put $file 'SQLite format 3'; truncate -s 512 $file`
tryCases('a snapshot of SQLite', { ...engine, ...sqlite }, DATABASE, {
  "has its database's mode":
    'chmod 600 $file; snapshot db >a.tar; tar -xpf a.tar; has a.db copy; mode a.db 600',
  'is not archived if it broke off': `export CODE=1; ends 3 snapshot db; has out ''`,
  "is not begun on Docker's disk if that is nearly full": `export FREE=1024; ends 3 snapshot db; says 'Free some space'`,
  'must come back with no fewer rows': `tar -C v/db/_data -cf a.tar .; cp a.tar b.tar; ends 3 unpack new a.tar 6 db rows; ends 0 unpack new b.tar 4 db rows`,
})

tryCases(
  'a restored path',
  { ...engine, beside: unpackBesideScript },
  `${LIVE}; tar -C v/db/_data -cf a.tar .`,
  {
    'lies in a volume of its own': 'ends 0 beside new a.tar table; has v/new/_data/table live; gone a.tar',
    'that the archive lacks fails, and leaves no volume': `ends 2 beside new a.tar other; never 'is now in' out; gone v/new`,
  },
)

const { swapScript: swap, clearStagingAndCheckSpaceScript: prepare, copiesScript: copies } = scripts
tryCases(
  'a restore',
  { ...engine, swap, prepare, copies },
  `${LIVE}; put v/new/_data/table saved; put app/.own live`,
  {
    'waits for the loader to end': 'export USED=new; ends 3 swap db new shop id; has v/db/_data/table live',
    'moves nothing without the restored data':
      'rm -r v/new/_data; ends 3 swap db new shop id; has v/db/_data/table live',
    'moves nothing before the data is on disk':
      'stub sync false; ends 1 swap db new shop id; has v/db/_data/table live',
    'creates a lost volume for its stack': `ends 0 swap lost new shop id; has v/lost/_data/table saved
grep -q 'namespace=shop lost' calls; gone v/new v/lost.before-*`,
    'sets a bound folder aside': `ends 0 swap /host/app new shop id; has app/table saved; has app.before-*/.own live; gone app/.own
ends 0 copies /host/app; says 'filled restored$'`,
    'fills a mount point in place': `stub mountpoint true; chmod 750 v/new/_data; chmod 710 app; inode=$(stat -c %i app)
ends 0 swap /host/app new shop id; [ "$(ls -A app) $(stat -c %i app)" = "table $inode" ]
mode app 750; mode app.before-* 710; has app.before-*/.own live`,
    'gives a mount point the owner of the restored folder': `stub mountpoint true; chown ${OWNER} v/new/_data
ends 0 swap /host/app new shop id; [ $(stat -c %u app) = ${OWNER} ]`,
    'tells empty, missing and unknown volumes apart': `rm v/db/_data/table; ends 0 copies db; says ' empty$'
ends 0 copies lost; has out ''; stub curl 'echo {} 500'; ends 3 copies db`,
    "leaves a bound folder alone until the data is on that folder's disk": `stub sync 'case $2 in *.restoring) false ;; esac'
ends 1 swap /host/app new shop id; has app/.own live; gone app.*`,
    'does not count for a bound folder that was made after it': `swap /host/app new shop id
stub stat 'case $2 in %W) echo 201 ;; *) echo 200 ;; esac'; ends 0 copies /host/app; says '201 filled$'`,
    'does not take an unreadable volume for an empty one':
      'stub find false; ends 1 copies db; never empty out',
    'needs room on a mount point': `stub mountpoint true; stub df 'echo; case $2 in */app) echo a 9 0 9 0 /app ;; *) echo b 9 0 99999999 0 / ;; esac'
ends 3 prepare new spool/a 1 /host/app 100 ''; says 'needs 100 MB on /app'`,
    'needs a private spool, and room for archive and data': `stub df 'echo; echo disk 99999999 0 $((1224 * 1024)) 0 /'
ends 0 prepare new spool/a 100 db 100 ''; mode spool 700; ends 3 prepare new spool/a 101 db 100 ''`,
  },
)

const { recordScript: record, barScript: bar, rehomeScript: rehome } = scripts
tryCases("a volume's home", { ...engine, record, bar, rehome }, LIVE, {
  'replaces the older record': `echo db shop h1 5 filled | record; has home 'h1 5 filled'; grep -q 'config rm older' calls`,
  'keeps the older record if the new one fails': `export BROKEN='config create'; echo db shop h1 | ends 1 record; never 'config rm' calls`,
  'can be forgotten': `echo db | record; gone home; grep -q 'config rm older' calls`,
  'bars only a missing volume, until it is recorded': `mkdir -p v/empty/_data; bar db empty lost; gone v/lost/_data; [ -d v/empty/_data ]
echo lost shop h1 | record; [ -d v/lost/_data ]`,
  'moves only with its service': `export RECORD='db shop h2\n' BROKEN='service rm'
echo remove web | ends 1 rehome web; gone home; rehome web; has home h2`,
})

const { dumpScript: dump, countScript: count, startLoaderScript: start } = dumps
tryCases('a dump', { ...engine, dump, count }, `${LIVE}; export USED=db`, {
  'fails although its command has printed rows': `ends 3 dump db web 'echo row; false' ''`,
  'keeps each byte, and is counted': String.raw`printf 'a\0\377\n\nb' >rows; ends 0 dump db web 'cat rows' 'echo " 7"'; cmp out rows; has err 'megabytes 1
count 7'`,
  'is made in its own service, not in another with the volume': `dump db web true ''; grep -q '^ps.*volume=db.*service.name=web$' calls`,
  'is warned of if the inventory before it has failed': `ends 0 dump db web 'echo table >items' '' 'cat items' -- '' ''; says 'RB1464.*the server'`,
  'of a growing table promises only the rows from before it': `put items 'table a\t5'; put later 'table a\t9'
ends 0 dump db web 'cp later items' '' 'cat items' -- '' ''; says '^count 5$'`,
  'that fails leaves a restored copy uncounted': `put v/db/runbook-restored id; chmod u+x v/db/runbook-restored
ends 3 dump db web false ''; mode v/db/runbook-restored 744; dump db web true ''; mode v/db/runbook-restored 644`,
  'must come back with half of its rows': `ends 0 count db web 10 db '' 'echo 5' 0 rows; ends 3 count db web 11 db '' 'echo 5' 0 rows`,
})

const loader = {
  seed: dumps.seedScript,
  configure: dumps.configureScript,
  load: dumps.loadScript,
  check: dumps.checkScript,
}
const DUMPED = `put v/db/_data/VERSION 17; put v/db/_data/my.conf own; chmod 710 v/db/_data; put items 'table a\t8'; export USED=db
dump db web 'echo row' '' 'cat items' -- '-name *.conf' VERSION >a; rm -r v/db; seed new a db '' postgresql ''; USED=new
put v/new/_data/VERSION 17; export VERSION_FILE=VERSION INVENTORY='cat items'; in_loader() { $1 new a 8 db true "$2" "$3" rows true 0 "$4"; }`
tryCases('the volume of a loader', { ...engine, ...loader, dump }, DUMPED, {
  "has the lost volume's mode": 'mode v/new/_data 710',
  'gets its settings in private':
    'in_loader configure; has v/new/_data/my.conf own; mode v/new/_data/my.conf 600; mode a.inventory 600',
  'keeps its server running if it has the same settings': `put v/new/_data/my.conf other; in_loader configure; grep -q ^stop calls
rm calls; in_loader configure; never ^stop calls`,
  'keeps its server running after the load only if that is healthy, and until the check': `cp a b; export HEALTH_CHECK='test -e well'
in_loader load 'touch well' '' ifUnhealthy; never ^stop calls; in_loader check '' 'echo 8' ifUnhealthy; grep -q ^stop calls
rm calls; cp b a; in_loader load 'rm well' '' ifUnhealthy; grep -q ^stop calls`,
  'gets no settings of another major version':
    'put v/new/_data/VERSION 18; in_loader configure; gone v/new/_data/my.conf',
  'gets no settings under a running server':
    'export BROKEN=stop; ends 1 in_loader configure; gone v/new/_data/my.conf',
  'gets no load while its health check is starting': `export HEALTH=starting; ends 3 in_loader load 'touch loaded'; gone loaded`,
  'is loaded without a hash of a password in the log': `put said 'md5abcdef01hash *0123456789ABCDEFhash $A$005$hash\n--------------\nhash\n--------------\nERROR 1064'
ends 3 in_loader load 'cat said >&2; false'; says 'ERROR 1064'; never hash err`,
  "must pass the playbook's own count beside the inventory": `export HAS_CUSTOM_COUNT=yes; ends 3 in_loader check '' 'echo 3'; says 'has 3 rows'`,
})

const curl =
  'echo "$*" >>calls; case $* in *create) cat >header; echo "$ANSWER" ;; *networks*) echo "$ANSWER" ;; esac'
tryCases(
  'a loader',
  { ...engine, curl, start, remove: removeLoaderScript },
  'export TASK=Running LOGIN=secret',
  {
    'of a trial has a closed network, and its login in no argument': `echo {} | start web h1 9 isolated
grep -q 'network create.* --internal' calls; grep -q c2VjcmV0 header; never c2VjcmV0 calls`,
    'that still runs is not replaced': `export RUNNING=task; echo {} | start web h1 9 ''; gone header calls`,
    'does not start without that network': `export BROKEN=network; echo {} | ends 1 start web h1 9 isolated; gone header`,
    'fails if the swarm refuses it': `export ANSWER='{"message":"no"}'; echo {} | ends 1 start web h1 9 ''`,
    'fails if its node rejects it': `TASK=Rejected; echo {} | ends 1 start web h1 9 ''`,
    "fails with the task's error if its container cannot start": `TASK='Failed 1 second ago "starting container failed: no vxlan"'
echo {} | ends 1 start web h1 9 ''; says 'starting container failed: no vxlan'`,
    'leaves a container that has crashed to the script that reads its log': `TASK='Failed 1 second ago "task: non-zero exit (1)"'; echo {} | start web h1 9 ''`,
    'fails if no task comes up in time': `TASK=Pending; echo {} | ends 1 start web h1 0 ''; says 'does not come up'`,
    'is removed only once its network is': `export ANSWER=403; ends 1 remove web; ANSWER=404; remove web; grep -q 'DELETE.*services/runbook-loader-' calls`,
  },
)

const BEGUN = `${LIVE}; put t/a.began 0; put t/a 5; mkdir -p v/new/_data empty; export LIVE=db USED=new
loading() { load new t/a 5 db true "$1" '' rows true 9 ''; }
checking() { check new t/a 10 db true '' "echo $1" rows true 9 '' "$2"; }
unpacking() { tar -C $1 -cf t/a .; unpack new t/a $2 db files "$3"; }
verdict() { grep -q "^$1" t/a.verdict; rm t/a.verdict; }`
tryCases('a trial', { ...engine, ...TRIAL_SCRIPTS, begin: beginScript }, BEGUN, {
  'stays failed after a load that broke off': `loading 'cat >v/new/_data/table; false'; checking 10; verdict failed`,
  'fails with less than half of the rows': 'checking 4; verdict failed; checking 5; verdict passed',
  'fails with its integrity check': "checking 10 'exit 2'; verdict failed; checking 10 true; verdict passed",
  'loads nothing into an unhealthy service': `export HEALTH=unhealthy; loading 'touch loaded'; verdict failed; gone loaded`,
  'loads nothing beside the socket of a live server': `mkdir shared; perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new(Local => "shared/s")'
ends 1 loading 'touch loaded'; gone loaded t/a.verdict`,
  'has no verdict if the engine is down': 'export BROKEN=version; ends 3 checking 0; gone t/a.verdict',
  'has no verdict if memory runs out': 'export OOM_KILLED=true; ends 1 checking 0; gone t/a.verdict',
  'has no verdict if its files are gone': 'rm t/a.began; ends 1 checking 10; gone t/a.verdict',
  'fails for the files of a server only if they changed': `for file in PG_VERSION ibdata1; do rm -r v/new; put $file/$file x
unpacking $file 1 changed; verdict failed; done; unpacking ibdata1 1; verdict passed`,
  'warns of an empty copy, and fails for a mistyped mount': `export USED=db WRITTEN=/srv/cache/a; unpacking empty 0; verdict 'passed.*wrong path'
WRITTEN=/srv/uploads/a; unpacking empty 0; verdict failed`,
  "of a server's own dump warns below nine tenths of the live rows, and fails below half": `put v/db/_data/PG_VERSION 17; put rows.db 1000; mv bin/docker bin/engine
stub docker 'case $* in "ps --quiet"*) echo "\${4#*=}" | tee asked ;; *) exec engine "$@" ;; esac'
export COUNT_redis=unused COUNT_postgresql='cat rows.$(cat asked)' FRESH_UNTIL=9999999999
for row in '890 passed.*rows$' '889 passed.*but' '500 passed.*but' '499 failed'; do put rows.new \${row% *}; checking 10; verdict "\${row#* }"; done`,
  'begins anew, in private, and warns without room for the live size': `USED=; put t/a.verdict passed; stub df 'echo; echo disk 99999999 0 $((1100 * 1024)) 0 /'; stub du 'echo 500'
begin new t/a 1 db 1; gone t/a.verdict v/new; mode t 700; ends 0 begin new t/a 1 db; says 'RB1469.*needs 501 MB'`,
})
