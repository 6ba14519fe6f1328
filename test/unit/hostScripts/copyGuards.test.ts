import { claimScript, storageScript, wipeScript } from '../../../src/products/copy/scripts.ts'
import { script, tryWithEachFailure } from './failingPrograms.ts'
import { tryCases } from './shellCases.ts'

/** An engine without containers, whose volumes are files. */
const docker = `cd "$HOME/volumes"; case "$1 $2 $3" in
info*) echo inactive ;;
'volume ls --format') ls | sed 's/^/holds volume /' ;;
'volume ls'*) ls ;;
'volume rm'*) shift 3; /bin/rm "$@" ;;
esac`

const programs = {
  claim: `set -- spare drill1 /host/data\n${claimScript}`,
  wipe: `set -- spare /host/spool /host/data\n${wipeScript}`,
  storage: `set -- "$1" spare /host/images '' ''\n${storageScript}`,
  unshare: 'shift; exec "$@"',
  systemctl: '',
  docker,
}

tryCases('a spare host', programs, 'mkdir volumes data images', {
  'loses what came after its claim':
    'claim; put volumes/db rows; put data/a rows; claim; wipe; gone volumes/db data/a',
  'is not wiped without a claim': 'put volumes/db rows; ends 3 wipe; has volumes/db rows',
  "is not wiped by another's claim": `put /var/lib/runbook/copy/claim 'other drill'; put volumes/db rows; ends 3 wipe; has volumes/db rows`,
  'is not claimed with a volume': `put volumes/db rows; ends 3 claim; says 'volume db'`,
  'is not claimed with files in a folder': `put data/a rows; ends 3 claim; says 'holds files'`,
  'is not claimed with the data of a silent engine': `put /var/lib/docker/volumes/db/a rows; stub docker 'exit 1'; ends 3 claim`,
  'keeps a folder that was mounted since': `claim; put data/a rows; stub df 'echo; echo nas:/live'; ends 3 claim; ends 3 wipe; has data/a rows`,
  'loses the images of a claimed storage':
    'storage claim; put images/docker/a layer; storage wipe; gone images/docker',
  'keeps images that were there before':
    'put images/docker/a layer; ends 3 storage claim; storage wipe; has images/docker/a layer',
  'keeps a storage that another cluster has taken': `storage claim; put images/.runbook-shop.d1 'runbook shop d1'; put images/docker/a layer
ends 3 storage wipe; has images/docker/a layer`,
})

tryWithEachFailure("a drill's copy is wiped", {
  command: script(wipeScript, 'spare', '/host/spool'),
  standIns: { docker, sleep: '' },
  given: `put /var/lib/runbook/copy/claim 'spare drill'; put volumes/db rows; put spool/restore-a/dump rows; put spool/other kept`,
  done: '[ ! -e volumes/db ]; [ ! -e spool/restore-a ]',
  keeps: ['kept'],
})
