import { embedScript } from '../../../src/embed/script.ts'
import { FORCE_NEW_CLUSTER_SCRIPT, STOP_ENGINE_SCRIPT } from '../../../src/products/docker/forceNewCluster.ts'
import { READ_DATA_FOLDER_SCRIPT } from '../../../src/products/docker/stoppedEngine.ts'
import { SET_AUTOLOCK_SCRIPT } from '../../../src/products/docker/unlock.ts'
import * as dtr from '../../../src/products/dtr/scripts.ts'
import { memberScript } from '../../../src/products/registry/scripts.ts'
import { REBUILD_ETCD_SCRIPT } from '../../../src/products/ucp/repair.ts'
import * as ucp from '../../../src/products/ucp/scripts.ts'
import { OWNER } from './failingPrograms.ts'
import { tryCases } from './shellCases.ts'

const engine = { halt: STOP_ENGINE_SCRIPT, look: READ_DATA_FOLDER_SCRIPT, autolock: SET_AUTOLOCK_SCRIPT }
tryCases('an engine', engine, 'root=/var/lib/docker', {
  'is stopped after the socket that would start it again': `stub systemctl 'echo $2; exit 5'; ends 5 halt; has out 'docker.socket\ndocker'`,
  'does not show its new unlock key': `stub docker 'echo SWMKEY'; ends 0 autolock true; never SWMKEY out; never SWMKEY err`,
  'is a manager on disk only with a Raft log': `mkdir -p $root/containers $root/swarm/raft; put $root/swarm/docker-state.json {}
ends 0 look; has out 'member\nend'; put $root/swarm/raft/wal a; ends 0 look; says manager`,
  'is not taken for empty if its own data folder has unknown content': `put /etc/docker/daemon.json '{"data-root": "/host/data"}'
ends 0 look; has out end; put data/other a; ends 0 look; says unreadable`,
  'is not taken for one without autolock if its key file cannot be read': `mkdir -p $root/containers $root/swarm/certificates/swarm-node.key
ends 0 look; says unreadable`,
})

const controller = {
  put_certificate: ucp.CERTIFICATE_PUT,
  put_licence: ucp.LICENSE_PUT,
  configure: ucp.CONFIG_SET,
  count_running: ucp.COUNT_RUNNING_SCRIPT,
  read_licence: ucp.READ_LICENSE_SCRIPT,
  release: ucp.RELEASE_WORKER_SCRIPT,
  curl: `cat >/dev/null; case $* in
*auth/login) printf '{"auth_token":"t"}\\n200' ;;
*Accept*) exit \${READING:-0} ;;
*) : >sent ;;
esac`,
}
tryCases('UCP', controller, '', {
  'gets its key in private, and never half of one': `stub docker 'echo /host'; echo whole | put_certificate key.pem; mode key.pem 600
stub cat 'echo half; exit 1'; ends 1 put_certificate key.pem; grep -q whole key.pem`,
  'can read a renewed certificate as it could the old one': `stub docker 'echo /host'; put cert.pem old; chown ${OWNER} cert.pem; chmod 640 cert.pem
echo new | put_certificate cert.pem; has cert.pem new; mode cert.pem 640; [ $(stat -c %u cert.pem) = ${OWNER} ]`,
  'gets no configuration if the present one cannot be read':
    'export READING=22; ends 22 configure 1 a b c; gone sent',
  'leaves no copy of its configuration or licence':
    'configure 1 a b c; rm sent; put_licence 1; rm sent; gone tmp.*',
  'is not called stopped, unlicensed or released if the engine fails':
    'ends 99 count_running; ends 99 read_licence; ends 99 release node',
})

const replica = {
  undo_join: dtr.removeFailedJoinScript,
  remove_listed: dtr.removeListedScript,
  is_stranger: dtr.assertNotMemberScript,
  whose: dtr.readMarkerScript,
  finish: dtr.finishInstallScript,
  run: dtr.guardedRunScript,
  sweep: dtr.sweepScript,
  remove_helper: dtr.removeHelperScript,
  curl: 'cat answer',
}
const MEMBER = `put answer '{"replica_health":{"a":"down"}}\n200'; mark=/run/runbook-dtr-a; put $mark ''`
tryCases('a DTR replica', replica, MEMBER, {
  'is taken out only if it is listed and runbook began its join': `ends 3 undo_join none 1 a touch removed; undo_join ours 1 b touch removed; gone removed
undo_join ours 1 a touch removed; [ -e removed ]`,
  'is named in a repeated removal only if DTR still lists it': `ends 0 remove_listed 1 b,a echo 'two words' b,a </dev/null; has out 'two words a'
remove_listed 1 b,c touch removed </dev/null; put answer 503; ends 22 remove_listed 1 a,b touch removed </dev/null; gone removed`,
  'is not taken out if DTR cannot answer':
    'put answer 503; ends 22 undo_join ours 1 a touch removed; gone removed',
  'is not taken for a stranger if DTR names no replicas': `for body in {} '{"replica_health":{}}'; do put answer "$body\n200"; ends 1 is_stranger 1 a; done`,
  "counts as runbook's attempt for one day": `ends 0 whose a; has out ours; touch -d '25 hours ago' $mark; ends 0 whose a; has out none`,
  'counts as an attempt until its installation is finished':
    'ends 1 finish a false; [ -e $mark ]; finish a true; gone $mark',
  'is not installed over parts that cannot be listed': `for verb in ps volume; do stub docker "[ \\$1 != $verb ]"; ends 1 run b touch installed; done; gone installed`,
  'is left alone while an installer runs': `stub docker 'echo $1 >>calls; echo true'; ends 3 sweep; ends 3 remove_helper; has calls 'inspect\ninspect'`,
})

const install = embedScript('products/docker/installPackages.sh')
const BUNDLE = `put bundle/a.deb a; sum=$(cd bundle; sha256sum a.deb); stub apt-get 'echo "$*" >/host/apt; exit $CODE'`
tryCases("an engine's bundle", { install_bundle: install }, BUNDLE, {
  'is not installed if a package is damaged': `put bundle/a.deb b; ends 1 install_bundle apt /host/bundle yes "$sum"; gone apt`,
  'removes no other package, and fails with apt': `export CODE=100; ends 100 install_bundle apt /host/bundle yes "$sum"; grep -q no-remove apt`,
})

tryCases('a recovery', { refound: FORCE_NEW_CLUSTER_SCRIPT, rebuild: REBUILD_ETCD_SCRIPT }, '', {
  'does not keep the snapshot interval of an interrupted one': `stub docker 'echo "$*" >last; echo 1'; refound a run
has last 'swarm update --snapshot-interval 10000'`,
  'starts no second etcd unless the agent is paused and the first has stopped': `for verb in node stop; do
stub docker "echo \\$1 >>calls; echo ready to serve client requests; [ \\$1 != $verb ]"; ends 1 rebuild etcd; done; never run calls`,
})

tryCases('a member of the open registry', { look: memberScript }, 'put /run/docker-registry/image 2.8', {
  'is read-only by the configuration that it has loaded': `on='readonly: { enabled: true }'; put /etc/docker/registry/config.yml "$on"
ends 0 look 1 http; says readonly=no; put /run/docker-registry/config.yml "$on"; ends 0 look 1 http; says readonly=yes`,
})
