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
'swarm init'*) cp swarm/wal founded ;;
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
put swarm/wal half; BROKEN= STATE=locked restore set h1; has founded saved; rmdir set`,
    'has private archives, and no half ones': `put set/papers/a a; papers set; mode set/papers.tar 600; save set ucp.tar echo a; mode set/ucp.tar 600
ends 1 save new ucp.tar false; rmdir new`,
    'notes a reset once in each record': `put set/a.json '{"a":1}'; note_reset set; put set/b.json '{"a":1}'; note_reset set
for file in set/*.json; do has $file '{"reset":true,"a":1}'; done`,
  },
)

const cluster = {
  clean: scripts.REMOVE_STALE_UCP,
  back_up_ucp: scripts.BACK_UP_UCP_BY_API,
  docker: `echo "$*" >>calls; case $* in *Snapshot*) echo 5 ;; *ManagerStatus*) cat nodes ;;
*Hostname*) awk -F '|' '{ print $3, $2 }' nodes ;; *.Status*) cut -d '|' -f 2 nodes ;; 'volume ls'*) echo "$LEFT" ;; esac`,
}
tryCases('a restored swarm', cluster, `put nodes 'a|Ready|m1|Leader'`, {
  'keeps a node that has yet to report': `put nodes 'b|Unknown|w1|'; stub sleep 'sed -i s/Unknown/Ready/ nodes'; clean; never 'node rm' calls`,
  'drops a dead node whose name only begins like a living one': `put nodes 'b|Down|w1|\nc|Ready|w10|'; clean w10; grep -q 'node rm --force b' calls`,
  'is not clean while a volume of UCP stays': `export LEFT=ucp-kv; ends 1 clean; says 'could not be removed: ucp-kv'`,
})
tryCases("UCP's backup", cluster, `put /etc/group nogroup:x; stub chown ''`, {
  'is refused if its file is empty': `stub curl ': >set/ucp/ucp.tar; cat answer'; put answer '{"auth_token":"t","id":"1","backupState":"SUCCESS"} 200'
ends 1 back_up_ucp 443 set; says 'but this host has no'; gone set/ucp.tar`,
})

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
  'keep a tag whose image shows only after the wait for NFS': `put late/link a; stub sleep "[ \\$1 != 60 ] || cp -r late $old/\${tags%/*}/revisions/sha256/$(printf %064d 1)"
mkdir -p $old/\${tags%/*}/revisions/sha256; archive /host/set old 60; tar -tf set/images.tar docker/registry/v2/$tags/1/current/link`,
  'are incomplete without the layer of one platform, but not without a foreign one': `id() { printf %064d $1; }; part() { echo '"digest":"sha256:'$(id $1)'"'; }
blob() { put $old/blobs/sha256/00/$(id $1)/data "$2"; put $old/\${tags%/*}/revisions/sha256/$(id $1)/link a; }
blob 1 '{"manifests":[{'$(part 2)'}]}'; blob 2 '{"layers":[{'$(part 9)'}]}'; blob 3 '{"layers":[{'$(part 9)',"urls":[]}]}'; tag $old 3 3
ends 0 archive /host/set old 0; says 'has not all of it: shop/_manifests/tags/1$'; never tags/3 out`,
  "are copied ahead without their manifests' links": `put $old/\${tags%/*}/revisions/sha256/a/link a; copy layers; gone $new/\${tags%/*}`,
  "of DTR are taken from its NFS volume, not from the replica's own": `stub docker 'case $* in *nfs*) echo old ;; *) echo own ;; esac'; mkdir own
archive_dtr dtr id '' ''; tar -tf dtr/images.tar ./docker/registry/v2/blobs/a/data`,
  'are not compared if unreadable': `stub ls 'echo Stale file handle; exit 2'; ends 1 compare`,
})

const restores = {
  restore: `set -- /host/restore-a /host/new 0 "$@"\n${open.RESTORE_OPEN_IMAGES}`,
  state: `set -- /host/new a "$@"\n${open.PRINT_STORAGE_STATE}`,
  restore_dtr: scripts.RESTORE_IMAGES,
  setpriv: 'shift 3; exec "$@"',
}
const SAVED = `${IMAGE}; put $old/\${tags%/*}/revisions/sha256/a/link a; mkdir restore-a new; tar -C old -cf restore-a/images.tar docker`
tryCases('a restore of images', restores, SAVED, {
  'brings no tag before all layers, and is known to have begun': `stub tar "case \\$* in *skip-old*) exit 2 ;; esac; exec $(command -v tar) \\"\\$@\\""
ends 2 restore; has $new/blobs/a/data layer; gone $new/$tags; [ $(state) = begun ]`,
  'of one repository does not count as that of the set': 'restore shop; [ $(state) = some ]',
  'is done although the set has none':
    'tar -C old -cf restore-a/images.tar docker/registry/v2/blobs; restore; [ $(state) = restored ]',
  'keeps a tag that a client is just writing': `link=$new/$tags/1/current/link; put $link ''; : >$link; stub sleep "echo pushed >/host/$link"
restore; has $link pushed`,
  'takes the test images for none, unless they are asked for': `put $new/repositories/runbook/check/_manifests/revisions/a/link a
[ "$(state) $(state tests)" = 'none some' ]`,
  'into DTR is due again once its replica is destroyed': `mkdir ca; stub docker 'echo /host/ca'; restore_dtr /host/restore-a id /host/new
[ -e restore-a/images.restored.kept ]; rm -r ca; gone restore-a/images.restored.kept`,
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
