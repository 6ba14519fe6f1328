import * as open from '../../../src/products/backupSets/openScripts.ts'
import * as scripts from '../../../src/products/backupSets/scripts.ts'
import * as registry from '../../../src/products/registry/scripts.ts'
import { buildCompareScript, buildCopyScript } from '../../../src/products/storage/copyScripts.ts'
import { tryCases } from './shellCases.ts'

const swarm = {
  archive: scripts.ARCHIVE_SWARM,
  restore: scripts.RESTORE_SWARM,
  papers: scripts.ARCHIVE_SWARM_CONFIG,
  save: scripts.SAVE_STDOUT,
  note_reset: scripts.NOTE_RESET,
  systemctl: 'case $1 in start | stop) echo $1 >>/host/calls ;; esac; [ "$1" != "$BROKEN" ]',
  docker: `case $* in
"\${BROKEN:-none}"*) exit 1 ;;
*RootDir*) echo /host ;;
*NodeState*) echo "\${STATE:-inactive}" ;;
'swarm unlock') cat >given ;;
esac`,
}
tryCases(
  "a swarm's backup",
  swarm,
  'put swarm/wal saved; mkdir set; tar -cf set/swarm.tar swarm; put swarm/wal live',
  {
    'is read while the engine is stopped': `stub tar 'echo tar >>calls; : >$4'; archive new; has calls 'stop\ntar\nstart'`,
    'is neither made nor restored under a running engine': `export BROKEN=stop; ends 1 archive new; gone new/*; ends 1 restore set h1; has swarm/wal live`,
    'fails if the engine does not come back': 'export BROKEN=start; ends 1 archive new',
    'replaces no locked or leaderless swarm':
      'for STATE in locked pending error; do export STATE; ends 3 restore set h1; done; has swarm/wal live',
    'is restored again after a failure, and leaves no unlock key': `put set/unlock-key key; export BROKEN='swarm init'; ends 1 restore set h1
BROKEN= STATE=locked restore set h1; has given key; rmdir set`,
    'has private archives, and no half ones': `put set/papers/a a; papers set; mode set/papers.tar 600; save set ucp.tar echo a; mode set/ucp.tar 600
ends 1 save new ucp.tar false; rmdir new`,
    'notes a reset once in each record': `put set/a.json '{"a":1}'; note_reset set; put set/b.json '{"a":1}'; note_reset set
for file in set/*.json; do has $file '{"reset":true,"a":1}'; done`,
  },
)

const images = {
  archive: open.ARCHIVE_REGISTRY_IMAGES,
  archive_dtr: scripts.ARCHIVE_DTR_IMAGES,
  papers: open.ARCHIVE_REGISTRY_CONFIG,
  compare: `set -- folder /host/new '' ''\n${buildCompareScript('old=/host/old')}`,
  copy: `set -- folder /host/new '' '' "$1"\n${buildCopyScript('old=/host/old')}`,
}
const IMAGE = `old=old/docker/registry/v2 new=new/docker/registry/v2 tags=repositories/shop/_manifests/tags
tag() { put $1/$tags/$2/current/link sha256:$(printf %064d $3); }
put $old/blobs/a/data layer; tag $old 1 1`
tryCases("a registry's images", images, IMAGE, {
  'are archived in private, without the tag of a deleted image': `archive /host/set old 0; mode set/images.tar 600
ends 0 tar -tf set/images.tar; says blobs/a/data; never current out; archive_dtr dtr id /host/old ''; mode dtr/images.tar 600`,
  'keep the tags of an image that is there, also if their files are hard links': `tag $old 10 2; mkdir -p $old/$tags/11/current; ln $old/$tags/10/current/link $old/$tags/11/current
put $old/\${tags%/*}/revisions/sha256/$(printf %064d 2)/link a; archive /host/set old 0; mkdir new; tar -C new -xf set/images.tar
gone $new/$tags/1; for name in 10 11; do cmp $old/$tags/10/current/link $new/$tags/$name/current/link; done`,
  'have their key and certificate in private papers': `put set/papers/a a; for name in key cert; do put /etc/docker/registry/$name.pem a; done
papers set; mode set/papers.tar 600; gone set/papers; tar -tf set/papers.tar key.pem cert.pem`,
  "are not archived onto a full disk, where only runbook's remains go": `put mine/images.tar a; put stale/images.tar a; : >stale/images.tar.begun
stub df 'echo; echo disk 0 0 1024000'; ends 3 archive /host/set old 0; has mine/images.tar a; gone stale/*`,
  'are not archived with a half-written tag':
    'put $old/$tags/1/current/link sha; ends 1 archive /host/set old 0; gone set/images.tar set/tags',
  'differ by cut layers, moved tags and extra tags, which a copy keeps': `put $new/blobs/a/data l; tag $new 1 2; tag $new 2 2
ends 0 compare; has out 'files=2 missing=1 moved=1 extra=1'; copy all; ends 0 compare; has out 'files=2 missing=0 moved=0 extra=1'`,
  'are copied ahead without their tags': 'copy layers; has $new/blobs/a/data layer; gone $new/$tags tmp.*',
  'are not copied from an empty folder': 'rm -r old/docker; ends 1 copy all',
  'are not compared if unreadable': `stub ls 'echo Stale file handle; exit 2'; ends 1 compare`,
})

const member = {
  set_users: registry.setUsersScript,
  begin: registry.beginRestartScript,
  finish: registry.finishRestartScript,
  belongs: registry.belongsScript,
  pull: registry.readScript,
}
tryCases('a registry', member, 'put /etc/docker/registry/image id', {
  'keeps its users private, and as they are if a password is missing': `echo a | set_users users ann; mode users 600; cp users before
echo b | set_users users ann bob || : >refused; [ -e refused ]; cmp users before`,
  'has not restarted while it crashes': `begin; stub systemctl 'echo NRestarts=$N'; export N=1; ends 1 finish; ls etc/docker/registry/restart-*
N=0; finish; gone etc/docker/registry/restart-*`,
  'does not belong to a playbook whose name only begins alike': `put /etc/systemd/system/docker-registry.service '# Written by runbook for shop2. Do not edit.'
[ "$(belongs shop) $(belongs shop2)" = 'no yes' ]`,
  'gives a whole image only if both digests fit': `stub curl 'echo a; echo $CODE'; sum=sha256:$(printf a | sha256sum | cut -c -64)
[ "$(CODE=200 pull 1 http $sum $sum) $(CODE=200 pull 1 http $sum sha256:0) $(CODE=500 pull 1 http $sum $sum)" = 'whole broken down' ]`,
})
