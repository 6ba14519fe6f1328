import * as open from '../../../src/products/backupSets/openScripts.ts'
import * as scripts from '../../../src/products/backupSets/scripts.ts'
import { buildCopyScript } from '../../../src/products/storage/copyScripts.ts'
import { OWNER, script, tryWithEachFailure } from './failingPrograms.ts'

const engine = {
  docker: `case $* in
*DockerRootDir*) echo $HOST/root ;;
*LocalNodeState*) echo inactive ;;
'swarm ca') echo authority ;;
'swarm unlock-key'*) echo key ;;
'volume inspect'*) echo $HOST/ca ;;
esac`,
  systemctl: '',
  sleep: '',
}
/** Everything stays with this user, who need not be root. */
const setpriv = 'shift 3; exec "$@"'
const unpack = (archive: string): string => `mkdir back; tar -C back -xf ${archive}`

tryWithEachFailure("the swarm's state is archived", {
  command: script(scripts.ARCHIVE_SWARM, '/host/set'),
  standIns: engine,
  given: 'put root/swarm/raft/wal entries',
  done: `${unpack('set/swarm.tar')}; has back/swarm/raft/wal entries`,
  keeps: ['entries'],
})

tryWithEachFailure("the swarm's state is put back, without what was there", {
  command: script(scripts.RESTORE_SWARM, '/host/set', '192.0.2.1'),
  standIns: engine,
  given:
    'put swarm/wal entries; mkdir set; tar -cf set/swarm.tar swarm; rm -r swarm; put root/swarm/stale old',
  done: 'has root/swarm/wal entries; [ ! -e root/swarm/stale ]',
  keeps: ['entries'],
})

tryWithEachFailure("a plain swarm's state is put back, without what was there", {
  command: script(scripts.RESTORE_PLAIN_SWARM, '/host/set', '192.0.2.1'),
  standIns: engine,
  given:
    'put swarm/wal entries; mkdir set; tar -cf set/swarm.tar swarm; rm -r swarm; put root/swarm/stale old',
  done: 'has root/swarm/wal entries; [ ! -e root/swarm/stale ]; [ ! -e set/.restoring ]',
  keeps: ['entries'],
})

tryWithEachFailure('the backup that UCP writes itself is moved into the set', {
  command: script(scripts.BACK_UP_UCP_BY_API, '443', '/host/set'),
  standIns: {
    chown: '',
    curl: `case $* in
*/auth/login) echo '{"auth_token": "t"} 200' ;;
*POST*) echo archive >$HOST/set/ucp/ucp.tar; echo '{"backupId": "1"}' ;;
*) echo '{"backupState": "SUCCESS"}' ;;
esac`,
  },
  given: 'put /etc/group nogroup:x; put set/ucp/ucp.tar unfinished',
  done: 'has set/ucp.tar archive; [ $(stat -c %a set/ucp.tar) = 600 ]',
})

tryWithEachFailure("the swarm's papers are archived", {
  command: script(scripts.ARCHIVE_SWARM_CONFIG, '/host/set'),
  standIns: engine,
  given: 'put set/papers/site.yml playbook',
  done: `${unpack('set/papers.tar')}; has back/site.yml playbook; has back/swarm-ca.pem authority; has back/unlock-key key`,
  keeps: ['playbook'],
})

tryWithEachFailure('the unlock key is taken from the papers', {
  command: script(scripts.EXTRACT_UNLOCK_KEY, '/host/set'),
  given: 'put unlock-key SWMKEY; mkdir set; tar -cf set/papers.tar unlock-key; rm unlock-key',
  done: 'has set/unlock-key SWMKEY',
  keeps: ['SWMKEY'],
})

tryWithEachFailure("an installer's output becomes an archive", {
  command: script(scripts.SAVE_STDOUT, '/host/set', 'ucp.tar', 'installer'),
  standIns: { installer: 'echo archive' },
  given: '',
  done: 'has set/ucp.tar archive',
})

tryWithEachFailure('an archive is fed to an installer', {
  command: script(scripts.FEED_ARCHIVE, '/host/ucp.tar', 'installer'),
  standIns: { installer: 'cat' },
  given: 'put ucp.tar archive',
  done: 'has out archive',
  keeps: ['archive'],
})

const DIGEST = 'a'.repeat(64)
const V2 = 'docker/registry/v2'
const [BLOB, TAG] = [
  `${V2}/blobs/sha256/aa/${DIGEST}/data`,
  `${V2}/repositories/shop/_manifests/tags/1/current/link`,
]
const REVISION = `${V2}/repositories/shop/_manifests/revisions/sha256/${DIGEST}/link`
const putImage = (at: string): string =>
  `put ${at}/${BLOB} layer; put ${at}/${TAG} sha256:${DIGEST}; put ${at}/${REVISION} sha256:${DIGEST}`
const hasImage = (at: string): string =>
  `has ${at}/${BLOB} layer; has ${at}/${TAG} sha256:${DIGEST}; has ${at}/${REVISION} sha256:${DIGEST}`
/** The storage has a layer that was cut short, and one that the archive lacks. */
const BEFORE_RESTORE = `${putImage('old')}; mkdir set ca; tar -C old -cf set/images.tar docker; rm -r old
put store/${BLOB} l; put store/${V2}/blobs/later pushed`

tryWithEachFailure("DTR's images are archived", {
  command: script(scripts.ARCHIVE_DTR_IMAGES, '/host/spool/set', 'id', '/host/store', 'shared'),
  given: putImage('store'),
  done: `${unpack('spool/set/images.tar')}; ${hasImage('back')}`,
  keeps: ['layer'],
})

tryWithEachFailure("DTR's images are put back", {
  command: script(scripts.RESTORE_IMAGES, '/host/set', 'id', '/host/store'),
  standIns: engine,
  given: `${BEFORE_RESTORE}; mkdir x; tar -C x -xf set/images.tar; tar -C x -cf set/images.tar .; rm -r x`,
  done: `${hasImage('store')}; [ -e set/images.restored.kept ]`,
  keeps: ['layer', 'pushed'],
})

tryWithEachFailure("the open registry's papers are archived", {
  command: script(open.ARCHIVE_REGISTRY_CONFIG, '/host/set'),
  given: 'put set/papers/site.yml playbook; put /etc/docker/registry/users hashes',
  done: `${unpack('set/papers.tar')}; has back/site.yml playbook; has back/users hashes`,
  keeps: ['playbook', 'hashes'],
})

tryWithEachFailure("the open registry's images are archived", {
  command: script(open.ARCHIVE_REGISTRY_IMAGES, '/host/spool/set', '/host/store', '0'),
  given: putImage('store'),
  done: `${unpack('spool/set/images.tar')}; ${hasImage('back')}`,
  keeps: ['layer'],
})

tryWithEachFailure("the open registry's images are put back", {
  command: script(open.RESTORE_OPEN_IMAGES, '/host/set', '/host/store', String(OWNER)),
  standIns: { setpriv },
  given: BEFORE_RESTORE,
  done: `${hasImage('store')}; [ -e store/.runbook-set ]`,
  keeps: ['layer', 'pushed'],
})

tryWithEachFailure('images are copied to another storage', {
  command: script(buildCopyScript('old=/host/store'), 'folder', '/host/new', '', '', 'all'),
  given: `${putImage('store')}; put new/${BLOB} l`,
  done: `${hasImage('new')}; ${hasImage('store')}`,
  keeps: ['layer'],
})
