import { describe } from 'vitest'
import { copyScript, snapshotScript, unpackScript } from '../../../src/products/volumes/copyScripts.ts'
import { dumpScript, loadScript } from '../../../src/products/volumes/dumpScripts.ts'
import * as scripts from '../../../src/products/volumes/scripts.ts'
import { findProgram, whyMissing } from '../../support/programs.ts'
import { OWNER, script, tryWithEachFailure } from './failingPrograms.ts'

/** An engine whose volumes are folders. The file `task` describes its one container. */
const standIns = {
  curl: `for url; do :; done
folder=$HOST/volumes/\${url##*/}
case $url in
*/containers/*) sed 's/|.*//; s/.*/"Name":"&"/' $HOST/task ;;
*) if [ -d "$folder" ]; then echo '{"Driver":"local","Mountpoint":"'$folder/_data'"} 200'; else echo ' 404'; fi ;;
esac`,
  docker: `for last; do :; done
case "$1 $2" in
'volume create') /bin/mkdir -p "$HOST/volumes/$last/_data" ;;
'volume rm') /bin/rm -r "$HOST/volumes/$last" ;;
info*) echo $HOST ;;
ps*) [ ! -e $HOST/task ] || echo 1 ;;
inspect*) cat $HOST/task ;;
esac`,
}

const fill = (folder: string): string => `put ${folder}/a/order paid; ln -s a/order ${folder}/link
chown ${OWNER} ${folder}/a/order; chmod 640 ${folder}/a/order`
const isFilled = (folder: string): string =>
  `has ${folder}/link paid; [ "$(stat -c '%u %a' ${folder}/a/order)" = '${OWNER} 640' ]`

tryWithEachFailure('a volume is copied', {
  command: script(copyScript, 'db', 'stopped'),
  standIns,
  given: fill('volumes/db/_data'),
  done: `mkdir back; tar -C back -xpf out; ${isFilled('back')}`,
  keeps: ['paid'],
})

tryWithEachFailure('an earlier attempt at a restore is cleared', {
  command: script(
    scripts.clearStagingAndCheckSpaceScript,
    'db.restoring',
    '/host/spool/db.tar',
    '1',
    'db',
    '1',
    '',
  ),
  standIns,
  given: 'put volumes/db.restoring/_data/half half; put spool/db.tar half; put volumes/db/_data/order live',
  done: '[ ! -e volumes/db.restoring ]; [ ! -e spool/db.tar ]',
  keeps: ['live'],
})

tryWithEachFailure('an archive is unpacked with its owners and modes', {
  command: script(unpackScript, 'db.restoring', '/host/db.tar', '2', 'volume db', 'files'),
  standIns,
  given: `${fill('old')}; tar -C old -cf db.tar .; rm -r old`,
  done: isFilled('volumes/db.restoring/_data'),
  keeps: ['paid'],
})

tryWithEachFailure('a restored copy takes the place of the live one, which is set aside', {
  command: script(scripts.swapScript, 'db', 'db.restoring', 'shop', 'id'),
  standIns,
  given: `${fill('volumes/db.restoring/_data')}; put volumes/db/_data/order newer`,
  done: `${isFilled('volumes/db/_data')}; has volumes/db.before-*/_data/order newer`,
  keeps: ['paid', 'newer'],
})

const ANONYMOUS = 'a'.repeat(64)
tryWithEachFailure('an anonymous volume is set aside', {
  command: script(scripts.setAsideScript, 'shop_db'),
  standIns,
  given: `put volumes/${ANONYMOUS}/_data/table rows
put task 'shop|shop_db|true|2020-01-01T00:00:00Z|2020-01-01T00:00:00Z|\n${ANONYMOUS}|/host/volumes/${ANONYMOUS}/_data|/data'`,
  done: 'has volumes/shop_db.*.before-*/_data/table rows',
  keeps: ['rows'],
})

describe.skipIf(whyMissing('sqlite3'))('SQLite', () => {
  const withSqlite = { ...standIns, sqlite3: `exec ${findProgram('sqlite3')} "$@"` }
  const makeDatabase = (folder: string): string => `${fill(folder)}
sqlite3 ${folder}/app.db "create table orders (item); insert into orders values ('milk'), ('tea')"; chown ${OWNER} ${folder}/app.db`
  const hasDatabase = (folder: string): string => `${isFilled(folder)}
[ "$(stat -c %u ${folder}/app.db) $(sqlite3 ${folder}/app.db 'select count(*) from orders')" = '${OWNER} 2' ]`

  tryWithEachFailure(
    'a volume is copied with a snapshot of its database, whose rows are counted or warned of',
    {
      command: script(`exec 2>err\n${snapshotScript}`, 'db'),
      standIns: withSqlite,
      given: makeDatabase('volumes/db/_data'),
      done: `mkdir back; tar -C back -xpf out; ${hasDatabase('back')}; [ "$(tail -n 1 err)" = 'count 2' ] || grep -q 'not all of its tables could be counted' err`,
      keeps: ['paid', 'milk'],
    },
  )

  tryWithEachFailure('a snapshot is unpacked and counted', {
    command: script(unpackScript, 'db.restoring', '/host/db.tar', '2', 'volume db', 'rows'),
    standIns: withSqlite,
    given: `${makeDatabase('old')}; tar -C old -cf db.tar .; rm -r old`,
    done: hasDatabase('volumes/db.restoring/_data'),
    keeps: ['paid', 'milk'],
  })
})

/** An engine with one healthy container, whose commands run in the temporary folder. */
const withContainer = {
  curl: standIns.curl,
  docker: `case $1 in
ps) echo 1 ;;
stop) : >$HOST/stopped ;;
inspect) case $3 in *State.Status*) echo running ;; *Health*) echo healthy ;; esac ;;
exec) case $* in *cmdline*) exit ;; esac; while [ "$1" != sh ]; do shift; done; exec "$@" ;;
esac`,
  sleep: '',
  ...Object.fromEntries(['sed', 'head'].map(name => [name, `exec ${findProgram(name)} "$@"`])),
}

tryWithEachFailure('a database is dumped whole', {
  command: script(dumpScript, 'db', 'shop_db', 'cat volumes/db/_data/table', 'echo 1'),
  standIns: withContainer,
  given: 'put volumes/db/_data/table rows',
  done: 'cmp out volumes/db/_data/table',
  keeps: ['rows'],
})

const TABLE = 'volumes/db.restoring/_data/table'
tryWithEachFailure('a dump is loaded, and its loader stopped', {
  command: script(
    loadScript,
    'db.restoring',
    '/host/dump',
    '1',
    'volume db',
    'true',
    `cat >${TABLE}`,
    '',
    'rows',
    'true',
    '9',
    'restart',
  ),
  standIns: withContainer,
  given: 'put dump rows; mkdir -p volumes/db.restoring/_data',
  done: `has ${TABLE} rows; [ -e stopped ]`,
  keeps: ['rows'],
})
