import {
  claimScript,
  emptyShareScript,
  storageScript,
  wipeScript,
} from '../../../src/products/copy/scripts.ts'
import { script, tryWithEachFailure } from './failingPrograms.ts'
import { tryCases } from './shellCases.ts'

/** An engine whose volumes are files, and whose containers are the lines of a file. They are all stopped. */
const docker = `cd "$HOME/volumes"; case "$1 $2 $3" in
info*) echo "\${SWARM:-inactive}" ;;
'ps --all --format') cat ../containers 2>/dev/null | case $4 in holds*) sed 's/^/holds container /' ;; *) cat ;; esac ;;
'volume ls --format') case $4 in holds*) ls | sed 's/^/holds volume /' ;; *) ls | sed "s|.*|& $PWD/&/_data|" ;; esac ;;
'volume ls'*) ls ;;
'volume rm'*) shift 3; /bin/rm "$@" ;;
esac`

const programs = {
  claim: `set -- spare drill1 /host/data\n${claimScript}`,
  wipe: `set -- spare /host/spool /host/data\n${wipeScript}`,
  storage: `set -- "$1" spare /host/images '' ''\n${storageScript}`,
  share: `set -- /host/data\n${emptyShareScript}`,
  unshare: 'shift; exec "$@"',
  systemctl: '',
  docker,
}

tryCases('a spare host', programs, 'mkdir volumes data images', {
  'loses what came after its claim':
    'claim; put volumes/db rows; put data/a rows; claim; wipe; gone volumes/db data/a',
  'keeps a volume that came after the drill had ended': `claim; put volumes/db rows; touch -d '1 hour' volumes/db; ends 3 claim; says 'volume db'`,
  "keeps a container that came after the drill had ended, and does not count the swarm's tasks": `claim; later=$(date -d '1 hour' '+%F %T %z %Z')
put containers "$later shop_web.1.k3 k3"; claim; put containers "$later wiki "; ends 3 claim; says 'container wiki'`,
  'loses what came for as long as the drill held its lock': `claim; put volumes/db rows; put /var/lib/runbook/lease/1.beat 9
touch -d '1 hour' volumes/db /var/lib/runbook/lease/1.beat; claim; wipe; gone volumes/db`,
  'restores into an empty share or a local folder, but not into a share with files': `stub df 'echo; echo nas:/live'; share
put data/a rows; ends 3 share; says 'the share nas:/live'; stub df 'echo; echo /dev/sda1'; share`,
  'has its engine, which is in no swarm, restarted only if that keeps a network of the former swarm': `stub systemctl 'echo "$*" >>/host/called'; claim; wipe; never 'restart docker' called
    stub docker 'case $1 in info) echo inactive ;; network) echo qjk3873ow5rc ;; esac'; wipe; grep -qx 'restart docker' called`,
  'has its engine restarted after a swarm, and loses the volume of a task that was still starting': `claim; put in-swarm active
    stub docker 'cd /host; case "$1 $2" in info*) cat in-swarm ;; swarm*) echo inactive >in-swarm ;; "volume ls") ls volumes ;; "volume rm") rm "volumes/$4" ;; esac'
    stub systemctl 'echo "$*" >>/host/called; [ $1 != restart ] || echo rows >/host/volumes/late'; wipe; gone volumes/late
    grep -B 1 -x 'restart docker' called | grep -qx 'reset-failed docker'`,
  'has its engine restarted if that keeps the gossip port of the former swarm': `stub systemctl 'echo "$*" >>/host/called'; stub sleep ''
    stub grep 'case $* in */proc/net/tcp*) ;; *) exec /bin/grep "$@" ;; esac'; claim; wipe; grep -qx 'restart docker' called`,
  "loses the mount check of the copy's DTR": `put /etc/runbook/share-guard.sh loop; put /etc/systemd/system/runbook-share-guard.service unit
stub systemctl 'echo "$*" >>/host/called'; claim; wipe; grep -qx 'stop runbook-share-guard.service' called
gone /etc/runbook/share-guard.sh /etc/systemd/system/runbook-share-guard.service`,
  'is not wiped without a claim': 'put volumes/db rows; ends 3 wipe; has volumes/db rows',
  "is not wiped by another's claim": `put /var/lib/runbook/copy/claim 'other drill'; put volumes/db rows; ends 3 wipe; has volumes/db rows`,
  'is not claimed with a volume': `put volumes/db rows; ends 3 claim; says 'volume db'`,
  'is not claimed with a stopped container': `put containers wiki; ends 3 claim; says 'container wiki'`,
  'is not claimed in a swarm': `export SWARM=active; ends 3 claim; says 'holds a swarm'`,
  'is not claimed if its containers cannot be listed': `stub docker 'case $1 in info) echo inactive ;; ps) false ;; esac'
ends 1 claim; gone /var/lib/runbook/copy/claim`,
  'is not claimed with files behind a link': `rmdir data; put disk/a rows; ln -s disk data; ends 3 claim; says 'holds files'`,
  'is not claimed with files that the drill of another cluster has claimed': `claim; put data/a rows
sed -i 's/^spare /other /' /var/lib/runbook/copy/claim; ends 3 claim; says 'holds files'`,
  "is not claimed with data in a silent engine's own data-root": `put /etc/docker/daemon.json '{ "data-root": "/host/disk" }'
put disk/volumes/db/a rows; stub docker 'exit 1'; ends 3 claim; says 'the volumes of an engine'`,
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
