import { sweepScript, wipeScript } from '../../../src/products/dtr/scripts.ts'
import { CLEANUP_SCRIPT } from '../../../src/products/ucp/scripts.ts'
import { script, tryWithEachFailure } from './failingPrograms.ts'

/** An engine without containers, whose volumes are files. */
const docker = `case "$1 $2" in
info*) echo inactive ;;
'volume ls') ls volumes ;;
'volume rm') shift 2; for name; do [ "$name" = --force ] || /bin/rm "volumes/$name" || exit; done ;;
esac`

const [REPLICA, OTHER] = ['dtr-rethink-00000000000a', 'dtr-rethink-00000000000b']
const given = `for name in ${REPLICA} ${OTHER} ucp-kv; do put volumes/$name $name; done; put volumes/my-ucp-db rows`

tryWithEachFailure('the volumes of one DTR replica are deleted', {
  command: script(wipeScript, '00000000000a'),
  standIns: { docker },
  given,
  done: `[ ! -e volumes/${REPLICA} ]`,
  keeps: [OTHER, 'ucp-kv', 'rows'],
})

tryWithEachFailure("all of DTR's volumes are deleted", {
  command: script(sweepScript),
  standIns: { docker },
  given,
  done: '! ls volumes | grep dtr-',
  keeps: ['ucp-kv', 'rows'],
})

tryWithEachFailure("UCP's volumes are deleted", {
  command: script(CLEANUP_SCRIPT),
  standIns: { docker },
  given,
  done: '[ ! -e volumes/ucp-kv ]',
  keeps: [REPLICA, 'rows'],
})
