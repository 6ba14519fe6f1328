import { injectFaultScript, undoScript } from '../../../src/procedures/faults/scripts.ts'
import { OWNER, script, tryWithEachFailure } from './failingPrograms.ts'

const standIns = {
  docker: 'echo $HOST/root',
  systemctl: '',
  'systemd-run': '',
  setsid: '',
  /** Everything stays with this user, who need not be root. */
  setpriv: 'shift 3; exec "$@"',
}
const SYSTEMD = 'mkdir -p /run/systemd/system'

/** Injects a fault, runs the shell line `meanwhile`, and undoes the fault. After a failure it undoes it again, as `drill stop` does. */
function injectAndUndo(meanwhile: string, ...fault: readonly string[]) {
  const text = `inject() (${injectFaultScript}\n)
undo() (${undoScript}\n)
inject "$@" && ${meanwhile} && undo f1 drill || { [ -n "$FAILING" ] && undo f1 stop; }`
  return script(text, 'f1', '600', ...fault)
}

tryWithEachFailure("a drill sets an engine's data aside and puts it back", {
  command: injectAndUndo('[ ! -e root/volumes ] && [ ! -e root/swarm ]', 'lose-data'),
  standIns,
  given: `${SYSTEMD}; put root/swarm/wal entries; put root/containers/1 config; put root/volumes/db rows`,
  done: 'has root/swarm/wal entries; has root/containers/1 config; has root/volumes/db rows',
  keeps: ['entries', 'config', 'rows'],
})

const REPOSITORIES = 'store/docker/registry/v2/repositories'
tryWithEachFailure('a drill sets the images aside and puts them back, beside those pushed meanwhile', {
  command: injectAndUndo(
    `[ ! -e store/docker ] && /bin/mkdir -p ${REPOSITORIES} && /bin/mv later ${REPOSITORIES}`,
    'lose-images',
    '/host/store',
    String(OWNER),
  ),
  standIns,
  given: `${SYSTEMD}; put ${REPOSITORIES}/shop layer; put later pushed`,
  done: `has ${REPOSITORIES}/shop layer; [ -e later ] || has ${REPOSITORIES}/later pushed`,
  keeps: ['layer', 'pushed'],
})

tryWithEachFailure("a drill sets a service's folder aside and puts it back", {
  command: injectAndUndo('[ -z "$(ls -A data)" ]', 'lose-service', '/host/data', 'db'),
  standIns,
  given: `${SYSTEMD}; put data/base/table rows; put data/.state position`,
  done: 'has data/base/table rows; has data/.state position',
  keeps: ['rows', 'position'],
})

tryWithEachFailure('a drill replaces a certificate by an expired one and puts it back', {
  command: injectAndUndo('grep -q expired tls/cert.pem', 'expire-certificate', '/host/tls', 'true'),
  standIns: {
    ...standIns,
    openssl: 'for word; do case $flag in -out | -keyout) echo expired >"$word" ;; esac; flag=$word; done',
  },
  given: `${SYSTEMD}; put tls/cert.pem valid; put tls/key.pem private`,
  done: 'has tls/cert.pem valid; has tls/key.pem private',
  keeps: ['valid', 'private'],
})
