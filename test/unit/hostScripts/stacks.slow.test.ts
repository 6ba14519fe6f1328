import * as scripts from '../../../src/products/stacks/scripts.ts'
import { deleteUndoRecordScript, undoScript } from '../../../src/products/stacks/undoScripts.ts'
import { findProgram } from '../../support/programs.ts'
import { script, tryWithEachFailure } from './failingPrograms.ts'

/** A swarm whose services and configs are files. It refuses an update that is not made from version 7. */
const standIns = {
  curl: `for url; do :; done
path=\${url#http://localhost/}
case "$* " in
*' DELETE '*) /bin/rm "$HOST/$path" ;;
*'/configs/create '*) body=$(/bin/cat) && echo "$body" >"$HOST/configs/$(echo "$body" | cut -d '"' -f 4)" ;;
*'/configs?'*) /bin/cat $HOST/configs/* ;;
*'/update?version=7 '*) /bin/cat >"$HOST/\${path%/*}" ;;
*/update*) echo '{"message":"update out of sequence"}' ;;
*) echo '[]' ;;
esac`,
  docker: 'case $1 in stack) /bin/rm -r $HOST/services ;; *) /bin/rm "$HOST/services/$3" ;; esac',
  sleep: '',
  ...Object.fromEntries(['cat', 'gzip', 'base64'].map(name => [name, `exec ${findProgram(name)} "$@"`])),
}

const withInput = (text: string, ...args: readonly string[]) => script(`exec <input 2>err\n${text}`, ...args)

const NOTES = 'var/lib/runbook/undo/shop'
const record = (suffix: string, data = ''): string =>
  `put configs/shop_release_${suffix} '{"Name":"shop_release_${suffix}","Data":"${data}"}'`
const unzip = (suffix: string): string =>
  `sed 's/.*"Data":"//; s/".*//' configs/shop_release_${suffix} | base64 -d | gzip -d`

tryWithEachFailure('the specs of a stack are saved in place of the undo record before', {
  command: withInput(scripts.noteScript, 'shop/2', 'shop', 'run-2'),
  standIns,
  given: `put ${NOTES}/1/shop_web.json older; put input 'shop_web {"a b":"\\\\n"}\nshop_db {}'`,
  done: `has ${NOTES}/2/shop_web.json '{"a b":"\\n"}'; has ${NOTES}/2/shop_db.json {}; has ${NOTES}/2/run run-2
[ -e ${NOTES}/2/unfinished ]; [ ! -e ${NOTES}/1 ]`,
})

tryWithEachFailure('a resumed deployment keeps the undo record that its run has made', {
  command: withInput(scripts.noteScript, 'shop/1', 'shop', 'run-1'),
  standIns,
  given: `put ${NOTES}/1/shop_web.json healthy; put ${NOTES}/1/run run-1; put ${NOTES}/1/unfinished ''; put input 'shop_web new'`,
  done: `has ${NOTES}/1/shop_web.json healthy`,
})

tryWithEachFailure('the undo record of an unfinished release is carried on', {
  command: withInput(`UNREADY=shop_web\n${scripts.noteScript}`, 'shop/1', 'shop', 'run-2'),
  standIns,
  given: `put ${NOTES}/1/shop_web.json healthy; put ${NOTES}/1/unfinished ''; put input 'shop_web broken'`,
  done: `has ${NOTES}/1/shop_web.json healthy; has ${NOTES}/1/run run-2`,
  keeps: ['healthy'],
})

tryWithEachFailure('all specs of an undo record are read, since a service that lacks one is removed', {
  command: script(scripts.specsScript, 'shop', '/host/stack', 'shop', 'shop/1', ''),
  standIns,
  given: `put ${NOTES}/1/shop_db.json db; put ${NOTES}/1/shop_web.json web`,
  done: '[ "$(head -n 4 out | xargs)" = "db web --" ]',
})

tryWithEachFailure('a release is undone', {
  command: withInput(undoScript, 'shop/1', 'shop', '/host/stack'),
  standIns,
  given: `${record('1')}; put ${NOTES}/1/shop_web.json healthy; put ${NOTES}/1/run run-1
put services/shop_web broken; put services/shop_new new; put input 'remove shop_new\nupdate shop_web 7 {"a":  "b"}'`,
  done: `has services/shop_web '{"a":  "b"}'; [ ! -e services/shop_new ]`,
  keeps: ['healthy'],
})

tryWithEachFailure("a stack's first release is undone", {
  command: withInput(undoScript, 'shop/1', 'shop', '/host/stack'),
  standIns,
  given: `${record('1')}; put ${NOTES}/1/run run-1; put services/shop_web new; : >input`,
  done: '[ ! -e services ]',
})

tryWithEachFailure('an undo record is dropped', {
  command: withInput(deleteUndoRecordScript, 'shop/1'),
  standIns,
  given: `put ${NOTES}/1/shop_web.json saved; put services/shop_web edited; put input 'update shop_web 7 own'`,
  done: `has services/shop_web own; [ ! -e ${NOTES} ]`,
})

tryWithEachFailure('a stack returns to a kept release', {
  command: withInput(scripts.returnScript, 'shop', '/host/stack'),
  standIns,
  given:
    "put services/shop_web newer; put services/shop_new new; put input 'remove shop_new\nupdate shop_web 7 kept'",
  done: 'has services/shop_web kept; [ ! -e services/shop_new ]; [ -s stack/deployed ]',
})

tryWithEachFailure('a release is begun, and the oldest goes unless it is spared', {
  command: withInput(scripts.beginScript, 'shop', 'run-13', '2'),
  standIns,
  given: `${record('1_done')}; ${record('2_done', 'spared')}; ${record('12_done', 'newest')}; put input operator`,
  done: `[ "$(${unzip('13')})" = operator ]; [ ! -e configs/shop_release_1_done ]`,
  keeps: ['spared', 'newest'],
  // The next release removes the old record.
  optional: ['curl.3'],
})

tryWithEachFailure('the specs of a release are kept, unless a warning says that they are not', {
  command: withInput(scripts.finishScript, 'shop/1', 'shop', 'run-1'),
  standIns,
  given: `${record('1')}; put ${NOTES}/1/shop_web.json saved; put ${NOTES}/1/unfinished ''; put input specs`,
  done: `[ ! -e ${NOTES}/1/unfinished ]
if [ -e configs/shop_release_1_done ]; then [ "$(${unzip('1_done')})" = specs ]; else grep -q 'has not recorded' err; fi`,
  keeps: ['saved'],
})
