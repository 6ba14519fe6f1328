import { haproxyActivate, nginxActivate } from '../../../src/products/balancer/activation.ts'
import { activateKeepalivedScript } from '../../../src/products/balancer/addressScripts.ts'
import {
  BACKUP_CERTIFICATE_SCRIPT,
  RESTORE_CERTIFICATE_SCRIPT,
} from '../../../src/products/ucp/customCertificate.ts'
import { MOUNT_SCRIPT } from '../../../src/steps/kinds/mount.ts'
import { script, tryWithEachFailure } from './failingPrograms.ts'

/** A configuration that somebody wrote by hand is replaced, and stays beside the new one. */
const replacing = (path: string) => ({
  given: `put ${path} by-hand; put ${path}.runbook '"generated"'; mkdir -p /var/lib/haproxy`,
  done: `has ${path} '"generated"'; has ${path}.before-runbook by-hand`,
  keeps: ['by-hand'],
})
const daemons = { systemctl: '', sleep: '', getenforce: '', restorecon: '' }

tryWithEachFailure("HAProxy's configuration is replaced", {
  command: script(haproxyActivate),
  standIns: { ...daemons, socat: 'echo "Pid: $$"' },
  ...replacing('/etc/haproxy/haproxy.cfg'),
})

tryWithEachFailure("NGINX's configuration is replaced", {
  command: script(nginxActivate),
  standIns: { ...daemons, curl: 'echo generated' },
  ...replacing('/etc/nginx/nginx.conf'),
})

tryWithEachFailure("keepalived's configuration is replaced", {
  command: script(activateKeepalivedScript, '192.0.2.9', 'c0000209', '51', 'eth0'),
  standIns: { ...daemons, ip: 'echo " 192.0.2.9/24"', timeout: 'exit 124' },
  ...replacing('/etc/keepalived/keepalived.conf'),
})

const certificateVolume = { docker: 'echo $HOST/certs' }
const forEachFile = (line: string): string => `for name in ca cert key; do ${line}; done`

tryWithEachFailure("UCP's certificates are kept before they are replaced", {
  command: script(BACKUP_CERTIFICATE_SCRIPT, 'new'),
  standIns: certificateVolume,
  given: `${forEachFile('put certs/$name.pem own-$name')}; put certs/.before-old.key.pem retired`,
  done: forEachFile('has certs/.before-new.$name.pem own-$name'),
  keeps: ['own-ca', 'own-cert', 'own-key'],
})

tryWithEachFailure("UCP's certificates are put back", {
  command: script(RESTORE_CERTIFICATE_SCRIPT, 'new'),
  standIns: certificateVolume,
  given: forEachFile('put certs/$name.pem refused; put certs/.before-new.$name.pem own-$name'),
  done: forEachFile('has certs/$name.pem own-$name'),
  keeps: ['own-ca', 'own-cert', 'own-key'],
})

tryWithEachFailure('a mount is added to fstab', {
  command: script(MOUNT_SCRIPT, '/host/data', 'nas:/export', 'nfs', 'hard'),
  standIns: { mount: '', systemctl: '' },
  given: "put /etc/fstab '/dev/root / ext4 defaults 0 1'",
  done: 'grep -q ^/dev/root /etc/fstab; grep -q ^nas:/export /etc/fstab',
  keeps: ['/dev/root'],
})
